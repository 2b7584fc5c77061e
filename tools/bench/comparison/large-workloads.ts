/** Workloads on the large key set: YCSB, uniform writes, and latency at a fixed rate. */
import type { Load } from '../harness/closed-loop.js';
import { randomIndex } from '../harness/indexing.js';
import { coprimeStride } from '../harness/keyspace.js';
import { measureAtRate } from '../harness/open-loop.js';
import { zipfian } from '../harness/zipfian.js';
import type { ApiConnection } from '../systems/system.js';
import { closedLoop, loadKeys, numberedKey, value, type Subject, type Workload } from './workload.js';

/** One request for the key with the given index, out of `keys` keys. */
type Operation = (connection: ApiConnection, index: number, keys: number) => Promise<void>;
/** Returns a function that picks the index of a key. */
type Distribution = (keys: number) => () => number;

const prefix = 'ycsb/user';
const maxScanLength = 100;
const key = (index: number) => numberedKey(prefix, index);
const preload = ({ api, largeKeys }: Subject) => loadKeys(api, prefix, largeKeys);

const uniform: Distribution = (keys) => () => randomIndex(keys);

/** Spreads the popular keys over the key space. */
const scatteredZipfian: Distribution = (keys) => {
  const [rankOf, stride] = [zipfian(keys), coprimeStride(keys)];
  return () => (rankOf(Math.random()) * stride) % keys;
};

const read: Operation = async (connection, index) => {
  if ((await connection.get(key(index)))?.equals(value) !== true)
    throw new Error(`${key(index)} is missing or has the wrong value`);
};

const update: Operation = (connection, index) => connection.put(key(index), value);

/** Inserts at a uniformly random position, like the hashed insert order of YCSB. */
const insert: Operation = (connection, _index, keys) =>
  connection.put(`${key(randomIndex(keys))}-${randomIndex(2 ** 32)}`, value);

/** The range has an end, because etcd counts every key in a range whatever the limit is. */
const scan: Operation = async (connection, index, keys) => {
  const length = Math.min(1 + randomIndex(maxScanLength), keys - index);
  const count = await connection.scan(key(index), key(index + length), length);
  if (count !== length) throw new Error(`the scan returned ${count} keys instead of ${length}`);
};

export const largeWorkloads = {
  ycsbA: throughput(mix(0.5, read, update), scatteredZipfian),
  ycsbB: throughput(mix(0.95, read, update), scatteredZipfian),
  ycsbC: { ...throughput(read, scatteredZipfian), writes: false },
  ycsbE: throughput(mix(0.95, scan, insert), scatteredZipfian),
  uniformPuts: throughput(update, uniform),
};

/** Measures the p99 latency of equally many reads and writes of uniformly random keys, in milliseconds. */
export function latencyAtRate(perSecond: number): Workload {
  const run: Workload['run'] = async (subject, timing) => {
    const load = defineLoad(subject, mix(0.5, read, update), uniform);
    const { latencies, ...errors } = await measureAtRate(load, perSecond, timing);
    return { value: latencies.quantileMs(0.99), ...errors };
  };
  return { writes: true, isLarge: true, preload, run };
}

function mix(firstFraction: number, first: Operation, second: Operation): Operation {
  return (...args) => (Math.random() < firstFraction ? first : second)(...args);
}

function throughput(operation: Operation, distribution: Distribution): Workload {
  const run = closedLoop((subject) => defineLoad(subject, operation, distribution));
  return { writes: true, isLarge: true, preload, run };
}

function defineLoad(
  { api, largeKeys }: Subject,
  operation: Operation,
  distribution: Distribution,
): Load<ApiConnection> {
  const pick = distribution(largeKeys);
  return {
    clients: 64,
    connect: (client) => api.connect(client),
    prepare: (connection) => () => operation(connection, pick(), largeKeys),
  };
}
