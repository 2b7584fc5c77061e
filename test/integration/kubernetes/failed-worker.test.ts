/**
 * Tests maintenance on a model cluster while a worker stays down, although its node is healthy or seems to be.
 *
 * @level gate
 */
import { afterEach, describe, expect, it, jest } from '@jest/globals';
import { MaintainedCluster } from './maintained-cluster.js';
import { SafetyChecker } from './safety-checker.js';

jest.setTimeout(120_000);

let cluster: MaintainedCluster;
let checker: SafetyChecker;

async function start(nodes: string, spec: object = {}): Promise<void> {
  cluster = new MaintainedCluster(nodes.split(''));
  cluster.workloads.localVolumes = true;
  checker = new SafetyChecker(cluster);
  cluster.createCluster({ replacementDelaySeconds: 10, ...spec });
  cluster.startOperator();
  await reach(() => cluster.status.phase === 'Running');
  cluster.writeAll();
  cluster.keepWriting();
  cluster.copyMs = 5_000;
}

async function reach(holds: () => boolean, withinMs = 120_000): Promise<void> {
  if ((await cluster.time.runUntil(holds, withinMs)) < 0) throw new Error(cluster.status.message);
}

const hasVoter = (worker: string) =>
  cluster.ring()?.partitions.some(({ voters }) => voters.some(({ id }) => id === worker)) === true;
const claimUid = (worker: string) =>
  cluster.api.find('api/v1/persistentvolumeclaims', `data-${worker}`)?.metadata.uid;

afterEach(async () => {
  // Writes can be checked only while their partitions have primaries.
  await cluster.time.run(1_000);
  const problems = [...checker.violations, ...cluster.lostWrites()];
  if (problems.length > 0) throw new Error(problems.slice(0, 5).join('\n'));
});

describe('a worker that stays down on a healthy node', () => {
  it.each([
    ['an automatic move', 'ab', () => cluster.workloads.addNode('c')],
    ['a requested replacement', 'abcd', () => cluster.requestReplacement(3)],
  ])('is rebuilt, and does not block %s', async (_, nodes, begin) => {
    await start(nodes);
    const before = claimUid('kv-worker-3');
    begin();
    await cluster.time.run(2_000);
    cluster.workers.get('kv-worker-0')?.kill();

    await reach(() => !hasVoter('kv-worker-0') && claimUid('kv-worker-3') !== before);
    await reach(() => cluster.status.phase === 'Degraded');
    expect(cluster.status.faultTolerance).toBe('node');
  });

  it('is rebuilt on the worker that a scale-down would remove, which stays until the recovery', async () => {
    await start('abcd');
    cluster.patchSpec({ workers: 3 });
    await cluster.time.run(2_000);
    cluster.workers.get('kv-worker-0')?.kill();

    await reach(() => !hasVoter('kv-worker-0') && cluster.status.faultTolerance === 'node');
    expect(cluster.status.message).toBe(
      'Removing kv-worker-3 would reduce the fault tolerance; waiting for kv-worker-0 to become ready',
    );
    cluster.workloads.killContainer('kv-worker-0');
    await reach(() => cluster.status.phase === 'Running' && cluster.pods().length === 3);
  });

  it('is succeeded by another temporary worker if it is one itself', async () => {
    await start('abc', { workers: 3 });
    const before = claimUid('kv-worker-2');
    cluster.requestReplacement(2);
    await reach(() => hasVoter('kv-worker-3'));
    cluster.workers.get('kv-worker-3')?.kill();

    await reach(() => cluster.status.phase === 'Running' && cluster.pods().length === 3);
    expect(claimUid('kv-worker-2')).not.toBe(before);
  });

  it('keeps the cluster degraded after its replicas have been rebuilt', async () => {
    await start('abcd');
    cluster.workers.get('kv-worker-0')?.kill();
    await reach(() => !hasVoter('kv-worker-0'));
    await cluster.time.run(5_000);
    expect([cluster.status.phase, cluster.condition('Degraded')]).toEqual(['Degraded', 'True']);
  });

  it('causes no temporary worker if it recovers within the replacement delay', async () => {
    await start('abcd');
    let most = 0;
    cluster.api.listen(() => (most = Math.max(most, cluster.pods().length)));
    cluster.requestReplacement(3);
    await cluster.time.run(2_000);
    cluster.workers.get('kv-worker-0')?.kill();
    await cluster.time.run(5_000);
    cluster.workers.get('kv-worker-0')?.start();

    await reach(() => cluster.status.phase === 'Running');
    expect(most).toBe(4);
  });
});

it('a failed node is recognized although the pods tolerate all taints', async () => {
  await start('abc', { workers: 3, pod: { tolerations: [{ operator: 'Exists' }] } });
  cluster.workloads.addNode('d');
  cluster.workloads.killNode('c');
  cluster.setNodeReady('c', false);

  await reach(() => !hasVoter('kv-worker-2') && cluster.status.faultTolerance === 'node');
  expect(hasVoter('kv-worker-3')).toBe(true);
});

it('a flapping node does not interrupt a move to another node', async () => {
  await start('abc', { workers: 5 });
  cluster.workers.get('kv-worker-2')?.kill();
  cluster.setNodeReady('c', false);
  await reach(() => !hasVoter('kv-worker-2'));
  cluster.copyMs = 10_000;
  cluster.workloads.addNode('d');

  for (let cycle = 0; cycle < 8 && cluster.status.faultTolerance !== 'node'; cycle += 1) {
    await cluster.time.run(7_000);
    cluster.setNodeReady('c', true);
    await cluster.time.run(10_000);
    cluster.setNodeReady('c', false);
  }
  expect(cluster.status.faultTolerance).toBe('node');
});
