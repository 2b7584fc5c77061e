/** Runs a Kvorum cluster with the launcher, and connects to it over HTTP. */
import { randomBytes } from 'node:crypto';
import { openSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { parse } from 'yaml';
import type { LogEventName } from '../../../core/log-event.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { hashToken, generateToken } from '../../../platform/access/static-token.js';
import type { Harness } from '../harness/harness.js';
import { roundRobin } from '../harness/indexing.js';
import type { ProcessGroup } from '../harness/process-group.js';
import { cpuMicros, memoryMegabytes, resetPeakMemory } from '../harness/procfs.js';
import { sum } from '../harness/statistics.js';
import { HttpConnection, type Credentials } from '../wire/http-connection.js';
import { distDirectory } from './build.js';
import type { Connection, Endpoint, System } from './system.js';

/** The fields of the controller's `/v1/status` that the benchmarks use. */
export interface Status {
  controller: { pid: number };
  workers: { id: string; url: string; pid: number; state: string; suspect?: string }[];
  partitions: { total: number; fullyReplicated: number; moving: number };
  ringStore?: { reservedEpochs: number };
}

interface ClusterOptions {
  /** Name of the data directory. Starting a cluster with the same name again reuses its data. */
  name?: string;
  port?: number;
  /** Directory of the compiled code to run. The default is that of the working tree. */
  dist?: string;
  /** Additional launcher arguments. */
  args?: string[];
  /** Additional environment variables for every process. */
  env?: NodeJS.ProcessEnv;
}

export class Cluster {
  readonly workers: Status['workers'];
  readonly urls: URL[];
  readonly controllerPid: number;
  /** Endpoint without client-side routing, which distributes the clients across all workers. */
  readonly endpoint: Endpoint;
  private readonly killedWorkers = new Set<string>();

  private constructor(
    readonly processes: ProcessGroup,
    readonly dataDirectory: string,
    readonly controllerUrl: URL,
    status: Status,
  ) {
    this.workers = status.workers;
    this.urls = status.workers.map(({ url }) => new URL(url));
    this.controllerPid = status.controller.pid;
    this.endpoint = anyWorker(this.urls);
  }

  /** Starts a controller and, by default, four workers. Resolves when all partitions are fully replicated. */
  static async start(harness: Harness, options: ClusterOptions = {}): Promise<Cluster> {
    const { name = 'kvorum', port = harness.port, dist = distDirectory, args = [], env } = options;
    const directory = harness.path(name);
    const controllerUrl = new URL(`http://127.0.0.1:${port}`);
    const processes = harness.createProcessGroup();
    const launcher = path.join(dist, 'cli/local/main.js');
    const launcherArgs = [launcher, '--port', String(port), '--data-dir', directory, ...args];
    processes.start(process.execPath, launcherArgs, `${directory}.log`, env);
    const ready = await processes.waitUntilReady(name, async () => {
      const status = await getJson<Status>(controllerUrl, '/v1/status');
      // If the ports were already in use, the status would come from a different cluster.
      const pids = processes.pids();
      return status.workers.every(({ pid }) => pids.includes(pid)) && isReplicated(status) ? status : null;
    });
    const cluster = new Cluster(processes, directory, controllerUrl, ready);
    // The descriptor remains readable after the data directory has been removed.
    const log = openSync(path.join(directory, 'logs/controller.log'), 'r');
    harness.evictionReaders.push(() =>
      parseEvictions(readFileSync(log, 'utf8'))
        .filter(({ worker }) => !cluster.killedWorkers.has(worker))
        .map((eviction) => ({ cluster: name, ...eviction })),
    );
    return cluster;
  }

  status(): Promise<Status> {
    return getJson(this.controllerUrl, '/v1/status');
  }

  /** Returns the ID of each partition's primary, indexed by partition. */
  primaries(): Promise<string[]> {
    return fetchPrimaries(this.controllerUrl);
  }

  /** Returns the cumulative CPU time of all workers, in microseconds. */
  workerCpuMicros(): number {
    return sum(this.workers.map(({ pid }) => cpuMicros(pid)));
  }

  /** Returns each worker's peak memory since its start or `resetPeakMemory`, or 0 if it has exited. */
  peakMegabytes(): number[] {
    return this.workers.map(({ pid }) => memoryMegabytes(pid, 'VmHWM'));
  }

  resetPeakMemory(): void {
    for (const { pid } of this.workers) resetPeakMemory(pid);
  }

  /** Sends SIGKILL to a worker. An eviction of this worker then does not fail the benchmark. */
  killWorker({ id, pid }: { id: string; pid: number }): void {
    this.killedWorkers.add(id);
    process.kill(pid, 'SIGKILL');
  }

  /** Sends SIGKILL to all workers, then to the controller and the launcher. */
  async kill(): Promise<void> {
    for (const { pid } of this.workers) process.kill(pid, 'SIGKILL');
    process.kill(this.controllerPid, 'SIGKILL');
    await this.processes.stop('SIGKILL');
  }
}

export function isReplicated({ partitions }: Status): boolean {
  return partitions.total > 0 && partitions.fullyReplicated === partitions.total;
}

/** Returns the `worker_degraded` events in a controller's JSON log. */
export function parseEvictions(log: string): Record<'time' | 'worker' | 'suspect', string>[] {
  const event: LogEventName = 'worker_degraded';
  return log
    .split('\n')
    .filter((line) => line.includes(`"event":"${event}"`))
    .map((line) => JSON.parse(line) as Record<'time' | 'worker' | 'suspect', string>)
    .map(({ time, worker, suspect }) => ({ time, worker, suspect }));
}

/** Returns the ID of each partition's primary, indexed by partition. */
export async function fetchPrimaries(controllerUrl: URL): Promise<string[]> {
  const ring = await getJson<{ partitions: { primary: { id: string } }[] }>(controllerUrl, '/v1/ring');
  return ring.partitions.map(({ primary }) => primary.id);
}

export async function getJson<Body>(base: URL, target: string): Promise<Body> {
  const response = await fetch(new URL(target, base));
  if (!response.ok) throw new Error(`GET ${response.url} returned ${response.status}`);
  return (await response.json()) as Body;
}

/** Returns the memory limit of a worker in the Helm chart's default values, in MB. */
export function workerMemoryLimitMegabytes(): number {
  const file = path.join(distDirectory, '../charts/kvorum/values.yaml');
  const values = parse(readFileSync(file, 'utf8')) as {
    cluster: { resources: { limits: { memory: string } } };
  };
  const [, amount, unit = ''] = /^(\d+)([KMG]i)?$/.exec(values.cluster.resources.limits.memory) ?? [];
  return (Number(amount) * 1_024 ** ['', 'Ki', 'Mi', 'Gi'].indexOf(unit)) / 1e6;
}

/** Returns an endpoint that connects each client to one of `urls`. That worker forwards requests as needed. */
export function anyWorker(
  urls: readonly URL[],
  options: { name?: string; credentials?: Credentials; idempotencyKeys?: boolean } = {},
): Endpoint {
  return {
    name: options.name ?? 'kvorum',
    async connect(client) {
      const connection = await HttpConnection.open(roundRobin(urls, client), options.credentials);
      return keyValueConnection([connection], () => connection, options.idempotencyKeys);
    },
  };
}

/** Returns an endpoint that uses the ring to send each request directly to the key's primary. */
async function primaryRouting(cluster: Cluster, name: string): Promise<Endpoint> {
  const workerIds = cluster.workers.map(({ id }) => id);
  const workerByPartition = (await cluster.primaries()).map((id) => workerIds.indexOf(id));
  return {
    name,
    async connect() {
      const connections = await Promise.all(cluster.urls.map((url) => HttpConnection.open(url)));
      return keyValueConnection(connections, (key) => {
        const worker = workerByPartition[partitionOf(Buffer.from(key), workerByPartition.length)];
        const connection = connections[worker ?? -1];
        if (connection === undefined) throw new Error(`the primary of key ${key} is unknown`);
        return connection;
      });
    },
  };
}

/** Implements `Connection` over `connections`, from which `route` selects one for each key. */
export function keyValueConnection(
  connections: readonly HttpConnection[],
  route: (key: string) => HttpConnection,
  idempotencyKeys = false,
): Connection {
  const clientId = randomBytes(6).toString('base64url');
  let writes = 0;
  return {
    async put(key, value) {
      const headers = idempotencyKeys ? `Idempotency-Key: ${clientId}-${writes++}\r\n` : '';
      const { status, body } = await route(key).request('PUT', `/v1/kv/${key}`, value, headers);
      if (status !== 200 && status !== 201) throw new Error(`PUT returned ${status}: ${body.toString()}`);
    },
    async get(key) {
      const { status, body } = await route(key).request('GET', `/v1/kv/${key}`);
      if (status === 404) return null;
      if (status !== 200) throw new Error(`GET returned ${status}: ${body.toString()}`);
      return body;
    },
    close: () => connections.forEach((connection) => connection.close()),
  };
}

/** Kvorum with the defaults of `npm start`: four workers. */
export const kvorum: System = {
  name: 'kvorum',
  guarantees: {
    write: 'fsync on 2 of 3 replicas; survives the loss of any one worker',
    read: 'linearizable (read lease)',
  },
  requires: null,
  endpoints: ['kvorum', 'kvorum-primary'],
  async start(harness, port) {
    const cluster = await Cluster.start(harness, { port });
    const direct = await primaryRouting(cluster, 'kvorum-primary');
    return { processes: cluster.processes, endpoints: [cluster.endpoint, direct] };
  },
};

/** Kvorum with client TLS and token authentication. */
export const kvorumTls: System = {
  ...kvorum,
  name: 'kvorum-tls',
  endpoints: ['kvorum-tls'],
  async start(harness, port) {
    const { name } = this;
    const token = generateToken();
    const policyFile = harness.path('access-policy.yaml');
    const spec = {
      subjects: [{ tokenSha256: hashToken(token) }],
      rules: [{ keys: ['*'], verbs: ['read', 'write'] }],
    };
    const policy = { apiVersion: 'kvorum.dev/v1alpha1', kind: 'KvorumAccess', metadata: { name }, spec };
    writeFileSync(policyFile, JSON.stringify(policy));
    const cluster = await Cluster.start(harness, {
      name,
      port,
      args: ['--tls', '--access-policy-file', policyFile],
    });
    const ca = readFileSync(path.join(cluster.dataDirectory, 'tls/ca.crt'), 'utf8');
    const credentials = { ca, headers: `Authorization: Bearer ${token}\r\n` };
    return { processes: cluster.processes, endpoints: [anyWorker(cluster.urls, { name, credentials })] };
  },
};
