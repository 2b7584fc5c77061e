/**
 * Tests node drains, the moving and replacing of workers, and hibernation on a model cluster.
 *
 * @level full
 */
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { MaintainedCluster } from './maintained-cluster.js';
import { SafetyChecker } from './safety-checker.js';

jest.setTimeout(120_000);

const pvcs = 'api/v1/persistentvolumeclaims';
let cluster: MaintainedCluster;
let checker: SafetyChecker;
/** The PVCs that were deleted while the ring had replicas on them. */
let deletedInUse: string[];

async function start(nodes: string[], spec: object = {}, localVolumes = true): Promise<void> {
  cluster = new MaintainedCluster(nodes);
  cluster.workloads.localVolumes = localVolumes;
  checker = new SafetyChecker(cluster);
  deletedInUse = [];
  cluster.api.listen(({ collection, type, object: { metadata } }) => {
    if (collection !== pvcs || type !== 'DELETED') return;
    const voters = cluster.ring()?.partitions.flatMap((partition) => partition.voters) ?? [];
    if (voters.some(({ id }) => `data-${id}` === metadata.name)) deletedInUse.push(metadata.name);
  });
  cluster.createCluster({ replacementDelaySeconds: 30, ...spec });
  cluster.startOperator();
  await settle(nodes.length >= 3 ? 'node' : 'worker');
  cluster.writeAll();
  cluster.keepWriting();
}

async function reach(holds: () => boolean, withinMs = 240_000): Promise<void> {
  if ((await cluster.time.runUntil(holds, withinMs)) < 0)
    throw new Error(`${layout()}: ${cluster.status.message}\n${cluster.log.slice(-12).join('\n')}`);
}

async function settle(tolerance = 'node'): Promise<void> {
  await cluster.time.run(2_000);
  await reach(
    () =>
      cluster.status.phase === 'Running' &&
      cluster.status.faultTolerance === tolerance &&
      cluster.pods().length === cluster.wanted,
  );
  await cluster.time.run(2_000);
}

const layout = () =>
  cluster
    .pods()
    .map(({ spec }) => spec?.nodeName ?? '-')
    .sort()
    .join('');
const claimUids = () => cluster.api.all(pvcs).map(({ metadata }) => metadata.uid);
const countEvents = (reason: string) =>
  cluster.api.all('apis/events.k8s.io/v1/events').filter((event) => event.reason === reason).length;
const drained = (node: string, withinMs?: number) => reach(() => !layout().includes(node), withinMs);

afterEach(() => {
  const problems = [...checker.violations, ...cluster.lostWrites()];
  if (problems.length > 0) throw new Error(problems.slice(0, 5).join('\n'));
});

describe('a node drain', () => {
  it.each(['local', 'network'])(
    'finishes on each node without a repair, and keeps %s volumes',
    async (kind) => {
      await start(['a', 'b', 'c'], {}, kind === 'local');
      const before = claimUids();
      for (const node of 'abca') {
        cluster.drain(node);
        await drained(node, 20_000);
        await cluster.time.run(3_000);
        cluster.setCordon(node, false);
        await settle();
      }
      expect(claimUids()).toEqual(before);
    },
  );

  it.each([
    ['a', 'b'],
    ['b', 'a'],
  ])('of %s blocks a concurrent drain of %s, with a reason', async (first, second) => {
    await start(['a', 'b', 'c']);
    for (const node of [first, second]) cluster.drain(node);
    await drained(first);
    await cluster.time.run(5_000);
    expect(cluster.status.message).toContain(`The drain of ${second} is blocked`);
    cluster.setCordon(first, false);
    await drained(second);
    cluster.setCordon(second, false);
    await settle();
  });

  it('evicts only one worker while no operator is running', async () => {
    await start(['a', 'b', 'c']);
    cluster.operators[0]?.kill();
    for (const node of 'ab') cluster.drain(node);
    await cluster.time.run(20_000);
    expect(layout()).toBe('-abc');
    cluster.startOperator();
    await drained('a');
  });

  it('finishes once the replicas of a lost worker have been rebuilt', async () => {
    await start(['a', 'b', 'c', 'd']);
    cluster.workloads.killNode('d');
    await cluster.time.run(6_000);
    cluster.drain('a');
    await cluster.time.run(10_000);
    expect(layout()).toBe('abcd');
    await drained('a');
  });

  it('has no budget to wait for if the budget is disabled', async () => {
    await start(['a', 'b', 'c']);
    expect(cluster.budget()).toBeDefined();
    cluster.patchSpec({ podDisruptionBudget: { enabled: false } });
    await reach(() => cluster.budget() === undefined);
  });
});

describe.each([3, 4])('with %i workers on local volumes', (workers) => {
  it('every node can be drained and deleted in turn', async () => {
    await start(['a', 'b', 'c'], { workers });
    for (const [old, added] of [
      ['a', 'x'],
      ['b', 'y'],
      ['c', 'z'],
    ] as const) {
      cluster.workloads.addNode(added);
      cluster.drain(old);
      await drained(old);
      cluster.workloads.deleteNode(old);
    }
    await settle();
    expect(layout()).toMatch(/^x+y+z+$/);
  });

  it('all nodes can be drained into a new pool before any is deleted', async () => {
    await start(['a', 'b', 'c'], { workers });
    for (const node of 'xyz') cluster.workloads.addNode(node);
    for (const node of 'abc') cluster.setCordon(node, true);
    for (const node of 'bac') {
      cluster.drain(node);
      await drained(node);
    }
    expect(deletedInUse).toEqual([]);
    for (const node of 'abc') cluster.workloads.deleteNode(node);
    await settle();
  });

  it('a worker moves to a third node after its replicas are copied, despite an operator restart', async () => {
    await start(['a', 'b'], { workers });
    cluster.workloads.addNode('c');
    await reach(() => cluster.status.phase === 'Replacing');
    cluster.restartOperator();
    await settle();
    expect(layout()).toMatch(/^a+b+c$/);
    expect([deletedInUse, claimUids().length, countEvents('VolumeReplaced')]).toEqual([[], workers, 1]);
  });

  it('a temporary worker restores the tolerance until a failed node is deleted', async () => {
    await start(['a', 'b', 'c'], { workers });
    const before = claimUids();
    cluster.workloads.addNode('x');
    cluster.workloads.killNode('a');
    const taints = [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }];
    cluster.updateNode('a', (node) => (node.spec = { taints }));
    await reach(() => cluster.status.faultTolerance === 'none');
    await reach(() => cluster.status.faultTolerance === 'node');
    await cluster.time.run(20_000);
    expect(cluster.status.faultTolerance).toBe('node');
    expect(claimUids()).toEqual(expect.arrayContaining(before));
    expect(countEvents('VolumeReplaced')).toBe(0);
    cluster.workloads.deleteNode('a');
    await settle();
    expect(claimUids()).toHaveLength(workers);
  });

  it('a move is not repeated if the scheduler rejects the new node', async () => {
    await start(['a', 'b'], { workers });
    cluster.workloads.deadNodes.add('c');
    cluster.workloads.addNode('c');
    await cluster.time.run(60_000);
    cluster.setCordon('c', true);
    await cluster.time.run(3_000);
    cluster.setCordon('c', false);
    cluster.restartOperator();
    await cluster.time.run(60_000);
    expect([cluster.status.phase, countEvents('VolumeReplaced')]).toEqual(['Running', 1]);
  });

  it('a requested replacement keeps the fault tolerance', async () => {
    await start(['a', 'b', 'c'], { workers });
    const before = claimUids();
    const tolerances = new Set();
    cluster.api.listen(() => tolerances.add(cluster.status.faultTolerance));
    cluster.requestReplacement(1);
    await settle();
    expect(claimUids().filter((uid) => !before.includes(uid))).toHaveLength(1);
    expect([deletedInUse, [...tolerances]]).toEqual([[], ['node']]);
  });
});

it('a replacement keeps the volume while no other worker can take the replicas, and can be canceled', async () => {
  await start(['a', 'b', 'c'], { workers: 3 });
  const before = claimUids();
  cluster.workloads.full = true;
  cluster.requestReplacement(1);
  await cluster.time.run(40_000);
  expect(cluster.status.message).toContain('waiting for enough other workers');
  cluster.requestReplacement(1, 'false');
  await settle();
  expect(claimUids()).toEqual(before);
});

it('a move skips a temporary worker whose retained volume is on a drained node', async () => {
  await start(['a', 'b', 'c']);
  cluster.patchSpec({ workers: 3 });
  await settle();
  cluster.workloads.addNode('x');
  cluster.drain('a');
  await settle();
  expect([layout(), deletedInUse, claimUids().length]).toEqual(['bcx', [], 4]);
});

it('a move skips a temporary worker whose retained volume is on a node that rejects pods', async () => {
  await start(['a', 'b', 'c', 'd']);
  cluster.patchSpec({ workers: 3 });
  await settle();
  cluster.workloads.deadNodes.add('d');
  cluster.workloads.addNode('x');
  cluster.drain('a');
  await settle();
  expect([layout(), deletedInUse]).toEqual(['bcx', []]);
});

it('a replacement keeps the tolerance if a retained volume ties a temporary worker to a shared node', async () => {
  await start(['a', 'b', 'c']);
  cluster.patchSpec({ workers: 3 });
  await settle();
  const tolerances = new Set();
  cluster.api.listen(() => tolerances.add(cluster.status.faultTolerance));
  cluster.requestReplacement(1);
  await settle();
  expect([countEvents('VolumeReplaced'), [...tolerances]]).toEqual([1, ['node']]);
});

it('a new node restores the node tolerance although the third zone rejects pods', async () => {
  await start(['a', 'b']);
  const setZone = (name: string, zone: string) =>
    cluster.updateNode(name, ({ metadata }) => {
      metadata.labels = { ...metadata.labels, 'topology.kubernetes.io/zone': zone };
    });
  cluster.workloads.deadNodes.add('c');
  cluster.workloads.addNode('c');
  for (const name of 'abc') setZone(name, name);
  await reach(() => countEvents('VolumeReplaced') === 1);
  await settle('worker');
  cluster.workloads.addNode('d');
  setZone('d', 'a');
  await reach(() => cluster.status.faultTolerance === 'node', 700_000);
  expect(deletedInUse).toEqual([]);
});

it('two workers on drained nodes move to a new pool, although one replacement was slow', async () => {
  await start(['a', 'b', 'c'], { workers: 3 });
  for (const node of 'xyz') cluster.workloads.addNode(node);
  for (const node of 'abc') cluster.drain(node);
  await reach(() => layout().includes('x'));
  cluster.workloads.full = true;
  await cluster.time.run(20_000);
  cluster.workloads.full = false;
  await settle();
  expect([layout(), deletedInUse]).toEqual(['xyz', []]);
});

it('a cluster stays ready while an automatic move lacks capacity', async () => {
  await start(['a', 'b'], { workers: 3 });
  cluster.workloads.full = true;
  cluster.workloads.addNode('c');
  await reach(() => layout() === '-aab');
  await cluster.time.run(130_000);
  expect([cluster.status.phase, cluster.condition('Ready')]).toEqual(['Balancing', 'True']);
});

it('a scale-down moves a remaining worker to the node that it would vacate', async () => {
  await start(['a', 'b'], { workers: 3 });
  cluster.patchSpec({ workers: 4 });
  cluster.workloads.addNode('c');
  await settle();
  expect([layout(), countEvents('VolumeReplaced')]).toEqual(['aabc', 0]);
  const tolerances = new Set();
  cluster.api.listen(() => tolerances.add(cluster.status.faultTolerance));
  cluster.patchSpec({ workers: 3 });
  await settle();
  expect([layout(), [...tolerances], claimUids().length]).toEqual(['abc', ['node'], 4]);
});

it('hibernation stops all workers, survives an operator restart, and resumes with the same volumes', async () => {
  await start(['a', 'b', 'c'], { storage: { whenScaled: 'Delete' } });
  const before = claimUids();
  cluster.patchSpec({ hibernate: true });
  await reach(() => cluster.status.phase === 'Hibernated');
  cluster.restartOperator();
  await cluster.time.run(60_000);
  expect([layout(), cluster.status.phase, cluster.controllers.size]).toEqual(['', 'Hibernated', 0]);
  expect(['Ready', 'Available', 'Degraded'].map((type) => cluster.condition(type))).toEqual([
    'False',
    'False',
    'False',
  ]);
  // Stopping all workers is the purpose of hibernation.
  checker.violations.length = 0;
  cluster.patchSpec({ hibernate: null });
  await settle();
  expect(claimUids()).toEqual(before);
});

it.each([0, 50, 200, 800])(
  'a drain that starts %i ms into a rebalancing keeps every quorum, and the workers spread out again',
  async (delayMs) => {
    await start(['a', 'b', 'c'], { partitions: 16 }, false);
    cluster.shutdownDelayMs = 5_000;
    cluster.setCordon('a', true);
    cluster.drain('b');
    // On two nodes, the workers of node a no longer need to host different partitions.
    await reach(() => layout() === 'aacc');
    cluster.setCordon('b', false);
    await cluster.time.run(delayMs);
    cluster.drain('a');
    await drained('a');
    await reach(() => layout() === 'bbcc');
    cluster.setCordon('a', false);
    await settle();
    expect(layout()).toMatch(/^a+b+c+$/);
  },
);

describe('a change of the replication factor', () => {
  const hasVoters = (count: number) =>
    cluster.ring()?.partitions.every(({ voters }) => voters.length === count) === true;

  it.each([30, 35, 60])('keeps every quorum if a drain starts %i ms after a decrease', async (delayMs) => {
    await start(['a', 'b', 'c'], { workers: 5, replicationFactor: 5 });
    cluster.shutdownDelayMs = 5_000;
    cluster.patchSpec({ replicationFactor: 3 });
    await cluster.time.run(delayMs);
    cluster.drain('a');
    await drained('a');
    cluster.setCordon('a', false);
    await settle();
    expect(hasVoters(3)).toBe(true);
  });

  it.each([60, 200])('finishes if it is an increase %i ms into a rolling restart', async (delayMs) => {
    await start(['a', 'b', 'c', 'd', 'e'], { workers: 5 });
    cluster.patchSpec({ image: 'kvorum:next' });
    await cluster.time.run(delayMs);
    cluster.patchSpec({ replicationFactor: 5 });
    await settle();
    expect(hasVoters(5)).toBe(true);
  });
});

it.each(['drained', 'failed'])(
  'a rolling restart finishes if a %s node is deleted after a worker was selected',
  async (cause) => {
    await start(['a', 'b', 'c', 'd'], { partitions: 32, replacementDelaySeconds: 60 });
    cluster.patchSpec({ image: 'kvorum:next' });
    if (cause === 'drained') {
      cluster.onRestartSelection(() => cluster.drain('b'));
      await drained('b');
    } else {
      cluster.copyMs = 15_000;
      cluster.workloads.killNode('b');
      await cluster.time.run(20_000);
    }
    cluster.workloads.deleteNode('b');
    await settle();
    expect(new Set(cluster.pods().map(({ spec }) => spec?.containers?.[0]?.image))).toEqual(
      new Set(['kvorum:next']),
    );
  },
);

it('drains keep every quorum while the watch of the budget is stale', async () => {
  await start(['a', 'b', 'c', 'd', 'e'], { workers: 5, replicationFactor: 5 });
  cluster.delayWatches((collection) => (collection.endsWith('budgets') ? 600_000 : 0));
  // The budget releases two workers while their pods are not ready.
  for (const node of 'ab') cluster.workloads.deadNodes.add(node);
  for (const pod of cluster.pods().slice(0, 2)) cluster.workloads.setReady(pod, false);
  await cluster.time.run(1_000);
  cluster.workloads.deadNodes.clear();
  await cluster.time.run(2_000);
  cluster.patchSpec({ replicationFactor: 3 });
  await cluster.time.run(10_000);
  for (const node of 'ab') cluster.drain(node);
  await cluster.time.run(10_000);
  expect(cluster.condition('Available')).toBe('True');
});

describe('two workers that keep running under a failed kubelet', () => {
  const taints = [{ key: 'node.kubernetes.io/unreachable', effect: 'NoSchedule' }];
  const podsOn = (node: string) => cluster.pods().filter(({ spec }) => spec?.nodeName === node);
  const hasVoter = (worker: string) =>
    cluster.ring()?.partitions.some(({ voters }) => voters.some(({ id }) => id === worker)) === true;
  const isVacated = (node: string) => !podsOn(node).some(({ metadata }) => hasVoter(metadata.name));

  beforeEach(async () => {
    await start(['a', 'b', 'c'], { partitions: 32 });
    cluster.copyMs = 3_000;
    cluster.workloads.addNode('x');
    cluster.workloads.deadNodes.add('a');
    for (const pod of podsOn('a')) cluster.workloads.setReady(pod, false);
    cluster.updateNode('a', (node) => (node.spec = { taints }));
    await reach(() => isVacated('a'));
  });

  it('are both vacated, and return with their volumes', async () => {
    cluster.workloads.deadNodes.clear();
    cluster.updateNode('a', (node) => (node.spec = {}));
    await settle();
    expect([layout(), countEvents('VolumeReplaced')]).toEqual(['aabc', 0]);
  });

  it('host replicas again if the temporary worker fails, until another node is added', async () => {
    cluster.workloads.killNode('x');
    cluster.updateNode('x', (node) => (node.spec = { taints }));
    await reach(() => isVacated('x'));
    cluster.workloads.addNode('y');
    await reach(() => isVacated('a') && cluster.status.faultTolerance === 'node');
    await cluster.time.run(10_000);
    expect(deletedInUse).toEqual([]);
  });
});
