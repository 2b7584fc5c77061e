/** The workloads that are compared with etcd, and their targets. */
import { defaultPartitionCount } from '../../../core/ring/partition-count.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { measure, type Load, type Sample } from '../harness/closed-loop.js';
import { randomIndex, roundRobin, times } from '../harness/indexing.js';
import { Keyspace } from '../harness/keyspace.js';
import { retry } from '../harness/timing.js';
import type { ClientProcess } from '../systems/client-process.js';
import type { Api, ApiConnection, Endpoint } from '../systems/system.js';
import type { Benchmark, Reading } from './results.js';
import { measureEventCpu, measureEventLatency } from './watch-workloads.js';

/** A running system with all the ways of connecting to it. */
export interface Subject {
  api: Api;
  /** Endpoint for single reads and writes. For etcd, it connects to the leader. */
  endpoint: Endpoint;
  /** The system's Node.js client library. */
  library: ClientProcess;
  /** Number of keys in each key set. */
  keys: number;
}

export interface Timing {
  seconds: number;
  /** Duration of unmeasured load directly before the measurement. */
  leadInSeconds: number;
}

export interface Workload {
  /** Whether the workload causes background work that continues after its requests have completed. */
  writes: boolean;
  /** Writes the keys that the workload needs. Each distinct function is called once per system. */
  preload?: (subject: Subject) => Promise<void>;
  run(subject: Subject, timing: Timing): Promise<Reading>;
}

export interface WorkloadBenchmark extends Benchmark {
  workload: Workload;
  /** Workload on Kvorum that is the reference. By default, the reference is the same workload on etcd. */
  reference?: Workload;
}

const value = Buffer.alloc(256, 'v');
const ttlSeconds = 3_600;
/** The default number of partitions, which the benchmarked cluster uses. */
const partitionCount = defaultPartitionCount(4);
const listedKey = (prefix: string, index: number) => prefix + String(index).padStart(8, '0');

const preloadSmall = keyspacePreloader(256);
const preloadMedium = keyspacePreloader(1_024);
const preloadListed = listPreloader('page/');
const preloadLibrary = ({ library, keys }: Subject) => library.preload(keys);
const put64 = keyValue({ clients: 64, valueBytes: 256, readFraction: 0, preload: preloadSmall });
const twoPartitions = uncontendedPairs(twoPartitionPair);

export const workloadBenchmarks: WorkloadBenchmark[] = [
  rate('client-get', 'Client library, GET, 256 concurrent calls', 6, library('get', 256)),
  rate('client-put', 'Client library, PUT, 256 concurrent calls', 3.5, library('put', 256)),
  rate('client-get-sequential', 'Client library, GET, sequential calls', 1.2, library('get', 1)),
  rate('client-put-sequential', 'Client library, PUT, sequential calls', 1.2, library('put', 1)),
  rate('put-64', 'PUT, 64 clients (leader)', 1.5, put64),
  rate(
    'put-256',
    'PUT, 256 clients (leader)',
    1.4,
    keyValue({ clients: 256, valueBytes: 256, readFraction: 0, preload: preloadSmall }),
  ),
  rate(
    'get',
    'GET, 64 clients (leader)',
    1.3,
    keyValue({ clients: 64, valueBytes: 256, readFraction: 1, preload: preloadSmall }),
  ),
  rate(
    'mixed',
    '80% GET and 20% PUT, 1 KiB, 64 clients (leader)',
    1.1,
    keyValue({ clients: 64, valueBytes: 1_024, readFraction: 0.8, preload: preloadMedium }),
  ),
  { ...rate('ttl', 'PUT with a TTL ÷ plain PUT, 64 clients', 0.85, ttlPuts()), reference: put64 },
  rate('list-100', 'List page of 100 keys', 1, listing('page/', 100, preloadListed)),
  rate('list-1000', 'List page of 1,000 keys', 0.6, listing('page/', 1_000, preloadListed)),
  rate('transaction', 'Keys written in transactions of 100', 0.9, transactions()),
  {
    ...rate('txn-cross', 'Two-partition ÷ single-partition transactions, 64 clients', 0.25, twoPartitions),
    reference: uncontendedPairs((name) => [`pair/{${name}}/0`, `pair/{${name}}/1`]),
  },
  { ...rate('txn-etcd', 'Two-partition transactions, 64 clients', null, twoPartitions), runsByDefault: true },
  {
    ...rate('txn-contended', 'Transactions on 2 of 10 keys, 64 clients', null, contendedPairs(10)),
    runsByDefault: true,
    isContended: true,
  },
  rate(
    'put-4k',
    'PUT, 4 KiB, 256 clients (leader)',
    0.9,
    keyValue({ clients: 256, valueBytes: 4_096, readFraction: 0 }),
  ),
  rate('list-tag', 'List page of 1,000 keys with one hash tag', null, listing('{page}/', 1_000)),
  rate('batch', 'Keys written in batches of 100 (etcd: single puts)', null, batches()),
  rate('renew', 'TTL renewals, 64 clients', null, renewals(64, 1)),
  rate('renew-batch', 'TTL renewals in batches of 1,000', null, renewals(4, 1_000)),
  {
    id: 'watch-latency',
    title: 'Median time from a write to its watch event',
    unit: 'ms',
    workload: { writes: true, run: ({ api }, { seconds }) => measureEventLatency(api, seconds) },
  },
  {
    id: 'watch-cpu',
    title: 'Server CPU time per watcher and event',
    unit: 'CPU µs',
    workload: { writes: true, run: ({ api }, { seconds }) => measureEventCpu(api, seconds) },
  },
];

function rate(id: string, title: string, atLeast: number | null, workload: Workload): WorkloadBenchmark {
  return { id, title, unit: 'ops/s', target: atLeast === null ? undefined : { atLeast }, workload };
}

function toReading({ perSecond, slowestClientSteps, failed, firstError }: Sample): Reading {
  return { value: perSecond, slowestClientSteps, failed, firstError };
}

function closedLoop<Client extends { close(): void }>(
  defineLoad: (subject: Subject) => Load<Client>,
): Workload['run'] {
  return async (subject, { seconds, leadInSeconds }) =>
    toReading(await measure(subject.api.processes, defineLoad(subject), seconds, leadInSeconds));
}

function apiLoop(defineLoad: (keys: number) => Omit<Load<ApiConnection>, 'connect'>): Workload['run'] {
  return closedLoop(({ api, keys }) => ({ ...defineLoad(keys), connect: (client) => api.connect(client) }));
}

function library(operation: 'get' | 'put', concurrency: number): Workload {
  return {
    writes: operation === 'put',
    preload: preloadLibrary,
    run: async (subject, timing) =>
      toReading(await subject.library.measure({ operation, concurrency, keys: subject.keys, ...timing })),
  };
}

function keyspacePreloader(valueBytes: number): Workload['preload'] {
  return ({ endpoint, keys }) => new Keyspace(keys, valueBytes).preload(endpoint, { clients: 64 });
}

function keyValue(
  options: { clients: number; valueBytes: number; readFraction: number } & Pick<Workload, 'preload'>,
): Workload {
  const { clients, valueBytes, readFraction, preload } = options;
  return {
    writes: readFraction < 1,
    preload,
    run: closedLoop(({ endpoint, keys }) =>
      new Keyspace(keys, valueBytes).load(endpoint, clients, readFraction),
    ),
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
  return async ({ api, keys }) => {
    const connection = await api.connect(0);
    for (let from = 0; from < keys; from += 500) {
      const batch = times(500, (index) => listedKey(prefix, from + index));
      await retry(() => connection.putBatch(batch, value));
    }
    connection.close();
  };
}

function listing(prefix: string, limit: number, preload = listPreloader(prefix)): Workload {
  const run = apiLoop((keys) => ({
    clients: 8,
    prepare: (connection) => async () => {
      const count = await connection.list(prefix, listedKey(prefix, randomIndex(keys - limit - 1)), limit);
      if (count !== limit) throw new Error(`the listing returned ${count} keys instead of ${limit}`);
    },
  }));
  return { writes: false, preload, run };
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
