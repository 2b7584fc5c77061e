/**
 * Random sequences of overlapping maintenance operations must finish, and must neither break a quorum nor block a repair.
 *
 * @level nightly
 */
import { beforeAll, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { MaintainedCluster } from './maintained-cluster.js';
import { SafetyChecker } from './safety-checker.js';

const sequences = fc.record({
  nodes: fc.constantFrom('abc', 'abcd', 'abcde'),
  workers: fc.integer({ min: 3, max: 5 }),
  localVolumes: fc.constantFrom(true, true, false),
  copyMs: fc.constantFrom(0, 8_000),
  /** The node that fails and is deleted, or the worker that hangs. A second failure could break a quorum. */
  victim: fc.constantFrom('a', 'b', 'c', 'kv-worker-0', 'kv-worker-1', 'kv-worker-2'),
  steps: fc.array(
    fc.record({
      operation: fc.constantFrom(
        ...(['upgrade', 'upgrade', 'fail', 'fail', 'add node', 'drain'] as const),
        ...(['scale', 'change factor', 'replace', 'restart operator'] as const),
      ),
      choice: fc.nat(2),
      pauseMs: fc.constantFrom(0, 60, 60, 300, 2_000, 15_000),
    }),
    { minLength: 3, maxLength: 6 },
  ),
});

type Sequence = typeof sequences extends fc.Arbitrary<infer Value> ? Value : never;

/** Returns whether every partition has a quorum of running voters without a node or a worker. */
function toleratesLoss(cluster: MaintainedCluster, victim: string): boolean {
  const others = cluster
    .pods()
    .filter(({ spec, metadata }) => (spec?.nodeName ?? victim) !== victim && !metadata.deletionTimestamp)
    .map(({ metadata }) => metadata.name)
    .filter((name) => name !== victim);
  const partitions = cluster.ring()?.partitions ?? [];
  return partitions.every(
    ({ voters }) => 2 * voters.filter(({ id }) => others.includes(id)).length > voters.length,
  );
}

/** Returns whether all voters are running, or too few workers are running to replace the others. */
function isRepaired(cluster: MaintainedCluster): boolean {
  const running = [...cluster.workers.values()].filter(({ alive }) => alive).map(({ id }) => id);
  const { replicationFactor = 0, partitions = [] } = cluster.ring() ?? {};
  const voters = partitions.flatMap((partition) => partition.voters);
  return running.length < replicationFactor || voters.every(({ id }) => running.includes(id));
}

async function runSequence({ nodes, workers, localVolumes, copyMs, victim, steps }: Sequence): Promise<void> {
  const cluster = new MaintainedCluster(nodes.split(''));
  const { workloads, time } = cluster;
  const checker = new SafetyChecker(cluster);
  const isRunning = () => cluster.status.phase === 'Running';
  workloads.localVolumes = localVolumes;
  cluster.createCluster({ workers, partitions: 16 });
  cluster.startOperator();
  await time.runUntil(isRunning, 60_000);
  cluster.writeAll();
  cluster.keepWriting();
  cluster.copyMs = copyMs;

  let replicationFactor = 3;
  let hasFailed = false;
  for (const [index, { operation, choice, pauseMs }] of steps.entries()) {
    if (operation === 'upgrade') cluster.patchSpec({ image: `kvorum:next-${index}` });
    else if (operation === 'add node') workloads.addNode(`added-${index}`);
    else if (operation === 'drain') cluster.drain(nodes.charAt(choice));
    else if (operation === 'replace') cluster.requestReplacement(choice);
    else if (operation === 'restart operator') cluster.restartOperator();
    else if (operation !== 'fail') {
      if (operation === 'change factor') replicationFactor = replicationFactor === 3 ? 5 : 3;
      cluster.patchSpec({ replicationFactor, workers: replicationFactor + choice });
    } else if (!hasFailed && toleratesLoss(cluster, victim)) {
      hasFailed = true;
      if (nodes.includes(victim)) workloads.deleteNode(victim);
      else cluster.workers.get(victim)?.kill();
      // The budget cannot allow for a failure that has not been detected yet.
      checker.suspended = true;
      cluster.after(3_000, () => (checker.suspended = false));
      if (nodes.length === 3) workloads.addNode('spare');
    }
    await time.run(pauseMs);
  }
  await time.run(10_000);
  for (const node of nodes) cluster.setCordon(node, false);
  await time.run(2_000);
  await time.runUntil(() => isRepaired(cluster), 200_000);
  expect(isRepaired(cluster) ? 'repaired' : cluster.status.message).toBe('repaired');
  if (cluster.workers.get(victim)?.alive === false) workloads.killContainer(victim);
  await time.runUntil(isRunning, 400_000);

  expect(`${cluster.status.phase}: ${cluster.status.message}`).toMatch(/^Running/);
  expect([...checker.violations, ...cluster.lostWrites()]).toEqual([]);
}

const count = 40;
let sampled: Sequence[];

beforeAll(async () => {
  sampled = await fc.sample<Sequence>(sequences, { numRuns: count, plugins: [fc.unbiased()] });
});

it.each([...Array(count).keys()])(
  'sequence %d finishes',
  async (index) => {
    const sequence = sampled[index];
    if (sequence === undefined) throw new Error('Too few sequences were sampled');
    await runSequence(sequence).catch((cause: unknown) => {
      throw new Error(`The sequence failed: ${JSON.stringify(sequence)}`, { cause });
    });
  },
  400_000,
);
