/** Checks that the KvorumCluster status is consistent for every combination of up to three observed changes. */
import { expect, it } from '@jest/globals';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { planStatus } from '../../../operator/kubernetes/plans/plan-status.js';
import {
  buildObservedState,
  type StateDescription,
  type WorkerDescription,
} from './observed-state-builder.js';

interface Change extends Partial<StateDescription> {
  worker?: WorkerDescription;
  unapplied?: string[];
}

const smallClaim = {
  metadata: { name: 'data-kv-worker-0' },
  spec: { resources: { requests: { storage: '10Gi' } } },
  status: { phase: 'Bound', capacity: { storage: '1Gi' } },
};

/** Changes to a healthy cluster, each of which rules out `Ready`. */
const blocking: Change[] = [
  { withoutQuorum: 2 },
  { underReplicated: 2 },
  { claims: [smallClaim] },
  { unapplied: ['Service kv'] },
  { noRing: true },
  { haltReason: 'the ring is invalid' },
  ...[3, 5, 'many'].map((workers) => ({ spec: { workers } })),
  ...(['unready', 'broken', 'terminating', 'none'] as const).map((pod) => ({ worker: { pod } })),
  { worker: { outdated: true } },
  { worker: { state: 'degraded' } },
];
/** Changes that leave the cluster ready, but could hide another change. */
const harmless: Change[] = [
  { moving: 1 },
  { copies: 2 },
  { spec: { paused: true } },
  { worker: { holds: false } },
  { faultTolerance: { current: 'worker', expected: 'worker' } },
  { faultTolerance: { current: 'worker', expected: 'node' } },
];

function combinations(changes: readonly Change[], sizeMax: number): Change[][] {
  if (sizeMax === 0) return [[]];
  const startingAt = (change: Change, at: number) =>
    combinations(changes.slice(at + 1), sizeMax - 1).map((rest) => [change, ...rest]);
  return [[], ...changes.flatMap(startingAt)];
}

function observe(changes: readonly Change[]) {
  const state = changes.reduce<Change>(
    (all, one) => ({
      ...all,
      ...one,
      spec: { ...all.spec, ...one.spec },
      worker: { ...all.worker, ...one.worker },
    }),
    { spec: { workers: 4 } },
  );
  const observation = buildObservedState({ ...state, workers: [{}, state.worker ?? {}, {}, {}] });
  const unapplied = state.unapplied ?? [];
  const status = planStatus({ observation, ...planCluster(observation), unapplied, rejections: [] });
  if (status === null) throw new Error('no status');
  return {
    ...status,
    changes,
    is: (type: string) => status.conditions.some((one) => one.type === type && one.status === 'True'),
    claimsHealth: status.conditions.some(({ message }) => message === 'No problems detected'),
  };
}

type Predicate = (status: ReturnType<typeof observe>) => boolean;
const statuses = combinations([...blocking, ...harmless], 3).map(observe);
const isBlocked: Predicate = ({ changes }) => changes.some((change) => blocking.includes(change));

it.each<[string, Predicate, Predicate]>([
  ['a fault or pending change rules out Ready', isBlocked, ({ is }) => !is('Ready')],
  ['every other cluster is Ready', (status) => !isBlocked(status), ({ is }) => is('Ready')],
  [
    'Ready implies the other conditions',
    ({ is }) => is('Ready'),
    ({ is }) => is('Available') && is('FullyReplicated') && !is('UpgradeInProgress'),
  ],
  [
    '"No problems detected" implies Ready and FaultTolerant',
    ({ claimsHealth }) => claimsHealth,
    ({ is }) => is('Ready') && is('FaultTolerant'),
  ],
  [
    'an unavailable partition implies Degraded',
    ({ partitions }) => partitions.withoutQuorum > 0,
    ({ is }) => is('Degraded') && !is('Available'),
  ],
  ['the phase Running implies Ready', ({ phase }) => phase === 'Running', ({ is }) => is('Ready')],
  [
    'a failure phase implies Degraded',
    ({ phase }) => /Degraded|Invalid|Halted|Stalled/.test(phase),
    ({ is }) => is('Degraded'),
  ],
])('in the KvorumCluster status, %s', (_title, premise, conclusion) => {
  const matching = statuses.filter(premise);
  expect(matching).not.toHaveLength(0);
  expect(matching.find((status) => !conclusion(status))).toBeUndefined();
});

it('a cluster on a single node reports its fault tolerance and no problem', () => {
  const status = observe([{ faultTolerance: { current: 'worker', expected: 'worker' } }]);
  expect(status).toMatchObject({ phase: 'Running', faultTolerance: 'worker', claimsHealth: true });
});
