/** Starts Kvorum or etcd on a test bed, and connects the clients of each path. */
import { connect } from '@kvorum/client';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { partitionOf } from '../../../core/ring/hash.js';
import { workerNodeOptions } from '../../../platform/node-options.js';
import { workerProbes } from '../../../platform/worker-probes.js';
import { roundRobin, times } from '../harness/indexing.js';
import { sleep } from '../harness/timing.js';
import { distDirectory } from '../systems/build.js';
import { findLeader, memberArguments } from '../systems/etcd.js';
import { fetchPrimaries, getJson, isReplicated, parseEvictions, type Status } from '../systems/kvorum.js';
import { target } from './analysis.js';
import { checkHealth, startService, type Send } from './service.js';
import type { Host, TestBed } from './test-bed.js';

export interface ProbeClient {
  put(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<string | null>;
}

export interface StateChange {
  atMs: number;
  worker: string;
  /** The state in the controller's status, followed by the suspect if there is one. */
  state: string;
}

export interface ProbedCluster {
  servers: Host[];
  controller?: Host;
  /** Returns the current primary of a probed key, or the current etcd leader. */
  findVictim(): Promise<Host | undefined>;
  keys: string[];
  /** The clients of each path, by the path's name. */
  paths: Record<string, ProbeClient[]>;
  /** Grows while the cluster runs. */
  stateChanges: StateChange[];
  /** Returns the worker of each eviction since the cluster started. */
  evictions(): string[];
}

const keyCount = 16;

export async function startKvorum(bed: TestBed, workers: number): Promise<ProbedCluster> {
  const servers = await Promise.all(times(workers, (index) => bed.addHost(`worker-${index + 1}`)));
  const controller = await bed.addHost('controller');
  const { port, dataDirectory } = bed.options;
  const keyFile = path.join(dataDirectory, 'cluster-key');
  writeFileSync(keyFile, randomBytes(32).toString('hex'), { mode: 0o600 });
  const start = (host: Host, ...args: string[]) =>
    host.start([
      ...[process.execPath, ...args, '--cluster-id', 'faults', '--deployment-id', 'faults'],
      ...['--cluster-key-file', keyFile, '--data-dir', host.dataDirectory],
      ...['--host', host.ip, '--port', String(port)],
    ]);
  const worker = [...workerNodeOptions(), path.join(distDirectory, 'node/main.js')];
  for (const host of servers) start(host, ...worker, '--id', host.name, '--peer-port', String(port + 1));
  // If all workers are up first, the initial ring needs no rebalancing.
  for (const host of servers)
    await bed.processes.waitUntilReady(
      host.name,
      async () => (await checkHealth(host, workerProbes.liveness)) || null,
    );
  const addresses = servers.map(({ name, ip }) => `${name}@${ip}:${port + 1}:${port}`);
  start(controller, path.join(distDirectory, 'operator/main.js'), '--workers', addresses.join());
  const keys = await bed.processes.waitUntilReady('Kvorum', async () =>
    isReplicated(await getJson(controller.url, '/v1/status'))
      ? spreadKeys(servers, await fetchPrimaries(controller.url))
      : null,
  );
  await bed.processes.waitUntilReady('reserved epochs', async () => {
    const { ringStore } = await getJson<Status>(controller.url, '/v1/status');
    return (ringStore?.reservedEpochs ?? 0) > 0 || null;
  });
  const stateChanges: StateChange[] = [];
  void followStatus(controller, servers, stateChanges);
  const paths = {
    Service: startService(servers).map(kvorumHttpClient),
    'client, 1 s': libraryClients(servers, { timeoutMs: target.deadlineMs }),
    'client, default': libraryClients(servers, {}),
  };
  const evictions = () =>
    parseEvictions(readFileSync(controller.logFile, 'utf8')).map((event) => event.worker);
  const findVictim = async () => {
    const primary = primaryOf(roundRobin(keys, 1), await fetchPrimaries(controller.url));
    return servers.find(({ name }) => name === primary);
  };
  return { servers, controller, findVictim, keys, paths, stateChanges, evictions };
}

export async function startEtcd(bed: TestBed): Promise<ProbedCluster> {
  const servers = await Promise.all(times(3, (member) => bed.addHost(`m${member}`)));
  const urls = servers.map(({ url }) => url);
  servers.forEach((host, member) =>
    host.start(['etcd', ...memberArguments(urls, member, host.dataDirectory)]),
  );
  const findVictim = async () => servers[(await findLeader(urls)) ?? -1];
  const keys = times(keyCount, (index) => `key-${index}`);
  const paths = { etcd: startService(servers).map(etcdHttpClient) };
  return { servers, findVictim, keys, paths, stateChanges: [], evictions: () => [] };
}

/** Returns keys whose primaries alternate between the workers, or null if the primaries are unbalanced. */
function spreadKeys(servers: readonly Host[], primaries: readonly string[]): string[] | null {
  const fewest = Math.min(...servers.map(({ name }) => primaries.filter((id) => id === name).length));
  if (fewest < primaries.length / servers.length / 2) return null;
  const keys: string[] = [];
  for (let index = 0; keys.length < keyCount; index += 1) {
    const key = `key-${index}`;
    if (primaryOf(key, primaries) === roundRobin(servers, keys.length).name) keys.push(key);
  }
  return keys;
}

function primaryOf(key: string, primaries: readonly string[]): string | undefined {
  return primaries[partitionOf(Buffer.from(key), primaries.length)];
}

/** Records changes of the workers' states, and marks pods like the operator's `planNotReadyPods`. */
async function followStatus(
  controller: Host,
  servers: readonly Host[],
  changes: StateChange[],
): Promise<never> {
  for (;;) {
    await sleep(0.25);
    const { workers } = await getJson<Status>(controller.url, '/v1/status');
    const unfit = workers.filter(({ state }) => state === 'unreachable' || state === 'degraded');
    for (const host of servers)
      host.isMarked = 2 * unfit.length <= servers.length && unfit.some(({ id }) => id === host.name);
    for (const { id, state: name, suspect = null } of workers) {
      const state = suspect === null ? name : `${name} (${suspect})`;
      if (changes.findLast(({ worker }) => worker === id)?.state !== state)
        changes.push({ atMs: performance.now(), worker: id, state });
    }
  }
}

/** Returns one client per worker. Each starts on a different worker, so that one is certain to meet the fault. */
function libraryClients(servers: readonly Host[], options: { timeoutMs?: number }): ProbeClient[] {
  const urls = servers.map(({ url }) => url.origin);
  return times(urls.length, (index) => {
    const { random } = Math;
    Math.random = () => (index + 0.5) / urls.length;
    const kv = connect(urls, options);
    Math.random = random;
    return {
      put: (key, value) => kv.put(key, value),
      get: async (key) => (await kv.get(key))?.value ?? null,
    };
  });
}

function kvorumHttpClient(send: Send): ProbeClient {
  return {
    put: (key, value) => send('PUT', `/v1/kv/${key}`, value),
    get: (key) => send('GET', `/v1/kv/${key}`),
  };
}

function etcdHttpClient(send: Send): ProbeClient {
  return {
    put: (key, value) => send('POST', '/v3/kv/put', JSON.stringify({ key: btoa(key), value: btoa(value) })),
    async get(key) {
      const body = await send('POST', '/v3/kv/range', JSON.stringify({ key: btoa(key) }));
      const { kvs } = JSON.parse(body ?? '') as { kvs?: [{ value: string }] };
      return kvs === undefined ? null : atob(kvs[0].value);
    },
  };
}
