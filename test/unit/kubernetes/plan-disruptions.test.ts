/** Tests which evictions the planned PodDisruptionBudget allows. */
import { expect, it } from '@jest/globals';
import { nameOf, type DisruptionBudget } from '../../../operator/kubernetes/api/api-objects.js';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { mayEvict } from '../../support/fake-api/fake-eviction.js';
import {
  buildObservedState,
  type StateDescription,
  type WorkerDescription,
} from './observed-state-builder.js';

interface Situation extends Partial<StateDescription> {
  /** Changes to the workers 0 to 3. Workers 2 and 3 are on node c, and share no partition. */
  changes?: Record<number, WorkerDescription>;
  cordoned?: string;
  /** The ordinal of a learner in the partition whose voters are the workers 0 to 2. */
  learner?: number;
  current?: DisruptionBudget;
}

function plan({ changes = {}, cordoned = '', current, learner, ...rest }: Situation) {
  const workers = ['a', 'b', 'c', 'c'].map((node, ordinal) => ({ node, ...changes[ordinal] }));
  const state = buildObservedState({ workers, zones: { a: '', b: '', c: '' }, ...rest });
  for (const [name, node] of state.nodes ?? []) node.spec = { unschedulable: cordoned.includes(name) };
  if (learner !== undefined)
    state.controller?.ring?.partitions[0]?.learners.push({ id: `kv-worker-${learner}`, storeId: 's' });
  const { disruptions, expected } = planCluster({ ...state, budgets: current ? [current] : [] });
  const { budget } = disruptions;
  const announced = expected
    .flatMap(({ id, isEvictable }) => (isEvictable === true ? id.at(-1) : []))
    .join('');
  if (budget === null || budget === 'absent') throw new Error('no budget is planned');
  const body = budget.body as DisruptionBudget;
  const evictable = state.pods.filter((pod) => mayEvict(pod, state.pods, body));
  return { body, state, announced, evictable: evictable.map((pod) => nameOf(pod).at(-1)).join('') };
}

const degraded = { state: 'degraded', pod: 'withdrawn' } as const;
const lost = { state: 'unreachable', pod: 'unready' } as const;
const evicted = { pod: 'terminating' } as const;
const full = { diskFull: true };

it.each<[string, Situation, string]>([
  ['any worker of a healthy cluster, even if other nodes are cordoned', { cordoned: 'ab' }, '0123'],
  ['the other worker on a node that is being drained', { changes: { 2: evicted }, cordoned: 'abc' }, '23'],
  ['that worker even if nodes cannot be read', { changes: { 2: evicted }, zones: undefined }, '23'],
  [
    'no worker that is about to share a partition with an evicted one',
    { changes: { 2: evicted }, cordoned: 'c', learner: 3 },
    '2',
  ],
  ['any one worker during a rebalancing', { learner: 3 }, '0123'],
  ['any worker once a lost one has no replicas', { changes: { 3: { ...lost, holds: false } } }, '0123'],
  [
    'a degraded worker, but none that would depend on its vote',
    { changes: { 0: degraded }, cordoned: 'b' },
    '0',
  ],
  ['no degraded worker whose vote is needed', { changes: { 0: degraded, 1: lost }, cordoned: 'a' }, ''],
  [
    'no worker while a ready pod is out of sync',
    { changes: { 0: { state: 'starting' } }, cordoned: 'b' },
    '',
  ],
  [
    'only the worker that a rollout has selected',
    { changes: { 0: { outdated: true } }, mark: 'kv-worker-0/pod-0', cordoned: 'b' },
    '0',
  ],
  [
    'only the worker whose eviction is in progress',
    { current: { status: { disruptedPods: { 'kv-worker-1': '' } } }, cordoned: 'abc' },
    '1',
  ],
  [
    'any worker after the target of a rollout has returned',
    { changes: { 3: { ...lost, holds: false } }, mark: 'kv-worker-0/old' },
    '0123',
  ],
  ['no worker that is needed in place of a full disk', { changes: { 0: full }, cordoned: 'b' }, ''],
  ['no worker that has the only disk with space', { changes: { 0: full, 1: full }, cordoned: 'c' }, ''],
  ['a worker whose disk is full', { changes: { 0: full }, cordoned: 'a' }, '0'],
  ['a lost worker while another disk is full', { changes: { 0: full, 1: lost }, cordoned: 'b' }, '1'],
  ['no full worker that is needed in place of another', { changes: { 0: full, 1: full }, cordoned: 'a' }, ''],
  ['no worker that has the only replica', { copies: 1, cordoned: 'a' }, ''],
  ['only a lost worker while the cluster is paused', { changes: { 0: lost }, spec: { paused: true } }, '0'],
  ['only workers that are not ready while there is no ring', { changes: { 0: lost }, noRing: true }, '0'],
])('allows the eviction of %s', (_name, situation, expected) => {
  expect(plan(situation).evictable).toBe(expected);
});

it('does not count a lost worker as a replica with disk space', () => {
  const workers = [full, lost, {}, {}, {}].map((worker, ordinal) => ({ ...worker, node: 'abccc'[ordinal] }));
  expect(plan({ workers, copies: 5, cordoned: 'c' }).evictable).toBe('1');
});

it('names the full disk that blocks a drain', () => {
  const { state } = plan({ changes: { 0: full }, cordoned: 'b' });
  expect(planCluster(state).disruptions.blocked).toBe(
    'The drain of b is blocked: without kv-worker-1, writes would need free disk space on kv-worker-0',
  );
});

it('revokes a release before it allows other evictions', () => {
  const revoked = plan({ current: plan({ changes: { 2: evicted }, cordoned: 'c' }).body });
  expect(revoked.evictable).toBe('');
  expect(plan({ current: revoked.body }).evictable).toBe('0123');
});

it('announces a released worker to the controller until the release is seen to be revoked', () => {
  const released = plan({ changes: { 2: evicted }, cordoned: 'c' });
  const revoked = plan({ current: released.body });
  expect([released.announced, revoked.announced, plan({ current: revoked.body }).announced]).toEqual([
    '23',
    '23',
    '',
  ]);
});

it('leaves the budget unchanged while the state of the workers is unknown', () => {
  expect(() => plan({ settled: false })).toThrow('no budget is planned');
});

it('allows no sequence of evictions that breaks a quorum, even if it is never updated', () => {
  const faults = [{}, degraded, lost];
  for (let code = 0; code < 3 ** 4; code += 1) {
    const changes = [0, 1, 2, 3].map((ordinal) => faults[Math.floor(code / 3 ** ordinal) % 3] ?? {});
    const { body, state } = plan({ changes, cordoned: 'abc' });
    const { controller } = state;
    const explore = (pods: typeof state.pods) => {
      for (const pod of pods.filter((one) => mayEvict(one, pods, body))) {
        const rest = pods.filter((other) => other !== pod);
        controller?.ring?.partitions.forEach(({ voters }, partition) => {
          if (!voters.some(({ id }) => id === nameOf(pod))) return;
          const inSync = controller.inSyncVoters(partition);
          expect(rest.filter((other) => inSync.includes(nameOf(other))).length).toBeGreaterThanOrEqual(2);
        });
        explore(rest);
      }
    };
    explore(state.pods);
  }
});
