/** The workloads that are compared with etcd, and their targets. */
import { defaultPartitionCount } from '../../../core/ring/partition-count.js';
import { partitionOf } from '../../../core/ring/hash.js';
import type { Load } from '../harness/closed-loop.js';
import { randomIndex, roundRobin, times } from '../harness/indexing.js';
import { Keyspace } from '../harness/keyspace.js';
import { measureAtRate } from '../harness/open-loop.js';
import type { ApiConnection, Endpoint } from '../systems/system.js';
import { largeWorkloads, latencyAtRate } from './large-workloads.js';
import { measureEventCpu, measureEventLatency } from './watch-workloads.js';
import {
  closedLoop,
  loadKeys,
  numberedKey,
  toReading,
  value,
  type Subject,
  type Workload,
  type WorkloadBenchmark,
} from './workload.js';

const ttlSeconds = 3_600;
/** The default number of partitions, which the benchmarked cluster uses. */
const partitionCount = defaultPartitionCount(4);

const preloadSmall = keyspacePreloader(256);
const preloadMedium = keyspacePreloader(1_024);
const preloadListed = listPreloader('page/');
const preloadLibrary = ({ library, keys }: Subject) => library.preload(keys);
const put64 = keyValue({ clients: 64, valueBytes: 256, readFraction: 0, preload: preloadSmall });
const twoPartitions = uncontendedPairs(twoPartitionPair);
const put256 = keyValue({ clients: 256, valueBytes: 256, readFraction: 0, preload: preloadSmall });
const put4k = keyValue({ clients: 256, valueBytes: 4_096, readFraction: 0 });
const get = keyValue({ clients: 64, valueBytes: 256, readFraction: 1, preload: preloadSmall });
const mixed = keyValue({ clients: 64, valueBytes: 1_024, readFraction: 0.8, preload: preloadMedium });
const list100 = listing('page/', 100, preloadListed);
const putWithTtl = ttlPuts();

const defaultBenchmarks: WorkloadBenchmark[] = [
  onLeader(rate('ycsb-a', 'YCSB A: 50% reads, 50% updates', 1.2, largeWorkloads.ycsbA)),
  onLeader(rate('ycsb-b', 'YCSB B: 95% reads, 5% updates', 1.2, largeWorkloads.ycsbB)),
  onLeader(rate('ycsb-c', 'YCSB C: only reads', 1.2, largeWorkloads.ycsbC)),
  onLeader(rate('ycsb-e', 'YCSB E: 95% scans, 5% inserts', 1.2, largeWorkloads.ycsbE)),
  rate('put-large', 'PUT, large key set', null, largeWorkloads.uniformPuts),
  {
    id: 'p99',
    title: 'p99 latency at 2,000 requests/s, large key set',
    unit: 'ms',
    workload: latencyAtRate(2_000),
  },
  onLeader(rate('get', 'GET', 1.3, get)),
  onLeader(rate('put-64', 'PUT', 1.3, put64)),
  onLeader(rate('mixed', '80% GET and 20% PUT, 1 KiB', 1.3, mixed)),
  rate('ttl', 'PUT with a TTL', 1.5, putWithTtl),
  { ...rate('ttl-cost', 'PUT with a TTL ÷ plain PUT', 0.85, putWithTtl), reference: put64 },
  rate('list-100', 'List 100 keys', 2, list100),
  rate('list-1000', 'List 1,000 keys', 1.1, listing('page/', 1_000, preloadListed)),
  rate('list-writes', 'List 100 keys during 500 writes/s', null, duringWrites(list100, 'page/', 500)),
  rate('txn-etcd', 'Two-partition transactions', 0.5, twoPartitions),
  { ...rate('txn-contended', 'Transactions on 2 of 10 keys', null, contendedPairs(10)), isContended: true },
  rate('client-get', 'Client library, GET, 256 concurrent calls', 10, library('get', 256)),
  rate('client-put', 'Client library, PUT, 256 concurrent calls', 4.5, library('put', 256)),
  // This is last because it leaves the most background work.
  onLeader(rate('put-4k', 'PUT, 4 KiB, 256 clients', 0.9, put4k)),
];

const optionalBenchmarks: WorkloadBenchmark[] = [
  rate('client-get-sequential', 'Client library, GET, sequential calls', 1.2, library('get', 1)),
  rate('client-put-sequential', 'Client library, PUT, sequential calls', 1.2, library('put', 1)),
  onLeader(rate('put-256', 'PUT, 256 clients', 1.4, put256)),
  rate('transaction', 'Keys written in transactions of 100', 0.9, transactions()),
  {
    ...rate('txn-cross', 'Two-partition ÷ single-partition transactions', 0.25, twoPartitions),
    reference: uncontendedPairs((name) => [`pair/{${name}}/0`, `pair/{${name}}/1`]),
  },
  rate('list-tag', 'List page of 1,000 keys with one hash tag', null, listing('{page}/', 1_000)),
  rate('batch', 'Keys written in batches of 100 (etcd: single puts)', null, batches()),
  rate('renew', 'TTL renewals, 64 clients', null, renewals(64, 1)),
  rate('renew-batch', 'TTL renewals in batches of 1,000', null, renewals(4, 1_000)),
  {
    id: 'watch-latency',
    title: 'Median time from a write to its watch event',
    unit: 'ms',
    workload: {
      writes: true,
      choosesServers: true,
      run: ({ api }, { seconds }) => measureEventLatency(api, seconds),
    },
  },
  {
    id: 'watch-cpu',
    title: 'Server CPU time per watcher and event',
    unit: 'CPU µs',
    workload: {
      writes: true,
      choosesServers: true,
      run: ({ api }, { seconds }) => measureEventCpu(api, seconds),
    },
  },
];

export const workloadBenchmarks: WorkloadBenchmark[] = [
  ...defaultBenchmarks,
  ...optionalBenchmarks.map((benchmark) => ({ ...benchmark, isOptional: true })),
];

function rate(id: string, title: string, atLeast: number | null, workload: Workload): WorkloadBenchmark {
  return { id, title, unit: 'ops/s', target: atLeast === null ? undefined : { atLeast }, workload };
}

function onLeader(benchmark: WorkloadBenchmark): WorkloadBenchmark {
  return { ...benchmark, isTargetOnLeader: true };
}

function apiLoop(defineLoad: (keys: number) => Omit<Load<ApiConnection>, 'connect'>): Workload['run'] {
  return closedLoop(({ api, keys }) => ({ ...defineLoad(keys), connect: (client) => api.connect(client) }));
}

function library(operation: 'get' | 'put', concurrency: number): Workload {
  return {
    writes: operation === 'put',
    choosesServers: true,
    preload: preloadLibrary,
    run: async (subject, timing) =>
      toReading(await subject.library.measure({ operation, concurrency, keys: subject.keys, ...timing })),
  };
}

function keyspacePreloader(valueBytes: number): Workload['preload'] {
  return ({ api, keys }) => new Keyspace(keys, valueBytes).preload(api, { clients: 64 });
}

function keyValue(
  options: { clients: number; valueBytes: number; readFraction: number } & Pick<Workload, 'preload'>,
): Workload {
  const { clients, valueBytes, readFraction, preload } = options;
  return {
    writes: readFraction < 1,
    preload,
    run: closedLoop(({ api, keys }) => new Keyspace(keys, valueBytes).load(api, clients, readFraction)),
  };
}

function ttlPuts(): Workload {
  const endpoint = ({ api }: Subject): Endpoint => ({
    name: api.name,
    async connect(client) {
      const connection = await api.connect(client);
      return { ...connection, put: (key, bytes) => connection.putWithTtl(`ttl/${key}`, bytes, ttlSeconds) };
    },
  });
  return {
    writes: true,
    preload: (subject) => new Keyspace(subject.keys).preload(endpoint(subject), { clients: 64 }),
    run: closedLoop((subject) => new Keyspace(subject.keys).load(endpoint(subject), 64)),
  };
}

function listPreloader(prefix: string): Workload['preload'] {
  return ({ api, keys }) => loadKeys(api, prefix, keys);
}

function listing(prefix: string, limit: number, preload = listPreloader(prefix)): Workload {
  const run = apiLoop((keys) => ({
    clients: 8,
    prepare: (connection) => async () => {
      const count = await connection.list(prefix, numberedKey(prefix, randomIndex(keys - limit - 1)), limit);
      if (count !== limit) throw new Error(`the listing returned ${count} keys instead of ${limit}`);
    },
  }));
  return { writes: false, preload, run };
}

/** Overwrites the keys with `prefix` at a fixed rate while `workload` runs. */
function duringWrites(workload: Workload, prefix: string, perSecond: number): Workload {
  const run: Workload['run'] = async (subject, timing) => {
    const load: Load<ApiConnection> = {
      clients: 64,
      connect: (client) => subject.api.connect(client),
      prepare: (connection) => () => connection.put(numberedKey(prefix, randomIndex(subject.keys)), value),
    };
    const [reading, writes] = await Promise.all([
      workload.run(subject, timing),
      measureAtRate(load, perSecond, timing),
    ]);
    // A system must not gain by starving the writes.
    const lag = writes.latencies.quantileMs(0.5) > 500 ? 'the writes fell behind their schedule' : null;
    const firstError = reading.firstError ?? writes.firstError ?? lag;
    return { ...reading, failed: reading.failed + writes.failed, firstError };
  };
  return { ...workload, writes: true, run };
}

function transactions(): Workload {
  const run = apiLoop(() => ({
    clients: 8,
    operationsPerStep: 100,
    prepare: (connection) => () => {
      const tag = randomIndex(500);
      const keys = times(100, (index) => `{${tag}}/${index}`);
      return connection.putTransaction(keys, value);
    },
  }));
  return { writes: true, run };
}

/** Returns two keys that start with `name` and are in different partitions. */
function twoPartitionPair(name: string): string[] {
  const key = (index: number) => `pair/${name}/${index}`;
  const partition = (index: number) => partitionOf(Buffer.from(key(index)), partitionCount);
  let second = 1;
  while (partition(second) === partition(0)) second += 1;
  return [key(0), key(second)];
}

/** Writes two keys per transaction. No two clients share a key. */
function uncontendedPairs(pairOf: (name: string) => string[]): Workload {
  const clients = 64;
  const run = apiLoop((keys) => ({
    clients,
    prepare(connection, client) {
      const pairs = times(Math.ceil(keys / clients / 2), (index) => pairOf(`${client}-${index}`));
      return () => connection.putTransaction(roundRobin(pairs, randomIndex(pairs.length)), value);
    },
  }));
  return { writes: true, run };
}

/** Writes two random keys per transaction, out of `keys` keys that all clients share. */
function contendedPairs(keys: number): Workload {
  const run = apiLoop(() => ({
    clients: 64,
    prepare: (connection) => () => {
      const first = randomIndex(keys);
      const second = (first + 1 + randomIndex(keys - 1)) % keys;
      return connection.putTransaction([`hot/${first}`, `hot/${second}`], value);
    },
  }));
  return { writes: true, run };
}

function batches(): Workload {
  const run = apiLoop((count) => ({
    clients: 8,
    operationsPerStep: 100,
    prepare: (connection) => () => {
      const keys = times(100, () => `write/${randomIndex(count)}`);
      return connection.putBatch(keys, value);
    },
  }));
  return { writes: true, run };
}

function renewals(clients: number, batchSize: number): Workload {
  const run = apiLoop(() => ({
    clients,
    operationsPerStep: batchSize,
    async prepare(connection, client) {
      const keys = times(batchSize, (index) => `renew/${batchSize}/${client}/${index}`);
      for (const key of keys) await connection.putWithTtl(key, value, ttlSeconds);
      return () => connection.renew(keys, ttlSeconds);
    },
  }));
  return { writes: true, run };
}
