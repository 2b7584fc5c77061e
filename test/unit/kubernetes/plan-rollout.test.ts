/** Table-driven tests of which worker a rolling update restarts next. */
import { describe, expect, it } from '@jest/globals';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { buildObservedState, type StateDescription } from './observed-state-builder.js';

const old = { outdated: true };
const full = { outdated: true, diskFull: true };
const rows: { name: string; sketch: StateDescription; steps: string[]; awaited?: RegExp; stuck?: boolean }[] =
  [
    { name: 'does nothing when all pods are up to date', sketch: { workers: [{}, {}, {}, {}] }, steps: [] },
    {
      name: 'starts with the worker that has the fewest primaries',
      sketch: {
        workers: [{ ...old, primaries: 3 }, { ...old, primaries: 1 }, old, { ...old, primaries: 0 }],
      },
      steps: ['select kv-worker-3'],
    },
    {
      name: 'waits while a partition is under-replicated',
      sketch: { workers: [old, old, old, old], underReplicated: 1 },
      steps: [],
      awaited: /fully replicated/,
    },
    {
      name: 'waits while another worker is dead',
      sketch: { workers: [old, old, { state: 'unreachable' }, old] },
      steps: [],
      awaited: /kv-worker-2, which is unreachable/,
    },
    {
      name: 'waits while another worker is degraded',
      sketch: { workers: [old, old, { state: 'degraded' }, old] },
      steps: [],
      awaited: /kv-worker-2, which is degraded/,
    },
    {
      name: 'restarts a degraded worker although its partitions are under-replicated',
      sketch: { workers: [{ ...old, state: 'degraded', pod: 'unready' }, old, old], underReplicated: 8 },
      steps: ['delete kv-worker-0 pod-0 100'],
    },
    {
      name: 'keeps a degraded worker whose vote is needed',
      sketch: {
        workers: [{ ...old, state: 'degraded', pod: 'unready' }, old, old],
        underReplicated: 8,
        isSafeToRestart: false,
      },
      steps: [],
    },
    {
      name: 'replaces a needed worker only if its kubelet confirms that it is down',
      sketch: {
        workers: [
          { ...old, state: 'unreachable', pod: 'unready' },
          { ...old, state: 'unreachable', pod: 'onSilentNode' },
          old,
        ],
        withoutQuorum: 8,
        isSafeToRestart: false,
      },
      steps: ['delete kv-worker-0 pod-0 100'],
    },
    {
      name: 'waits while another pod is not ready',
      sketch: { workers: [old, old, { pod: 'unready' }, old] },
      steps: [],
      awaited: /kv-worker-2 to become ready/,
    },
    {
      name: 'waits while a pod is missing',
      sketch: { workers: [old, { pod: 'none' }, {}, old] },
      steps: [],
      awaited: /the pod kv-worker-1 to be created/,
    },
    {
      name: 'waits while a worker is draining',
      sketch: { spec: { workers: 4 }, workers: [old, old, old, old, { state: 'draining' }] },
      steps: [],
      awaited: /kv-worker-4 to be drained/,
    },
    {
      name: 'waits until the controller has received heartbeats from all workers',
      sketch: { workers: [old, old, old, old], settled: false },
      steps: [],
    },
    {
      name: 'does nothing while paused',
      sketch: { spec: { paused: true }, workers: [old, old, old, old] },
      steps: [],
    },
    {
      name: 'waits for the marked worker to hand over its primaries',
      sketch: {
        workers: [{ ...old, primaries: 2, state: 'leaving' }, old, old, old],
        mark: 'kv-worker-0/pod-0',
      },
      steps: [],
      awaited: /kv-worker-0 to hand over 2 primaries/,
    },
    {
      name: 'deletes the marked pod once it has no primaries',
      sketch: {
        workers: [{ ...old, primaries: 0, state: 'leaving' }, old, old, old],
        mark: 'kv-worker-0/pod-0',
      },
      steps: ['delete kv-worker-0 pod-0 100'],
    },
    {
      name: 'starts with a worker whose disk is full, because the new template may be the remedy',
      sketch: { workers: [{ ...full, primaries: 2 }, old, old, old] },
      steps: ['select kv-worker-0'],
    },
    {
      name: 'selects no worker that writes depend on while a disk is full',
      sketch: { workers: [{ diskFull: true }, old, old] },
      steps: [],
      awaited: /free disk space on kv-worker-0/,
    },
    {
      name: 'deselects the marked pod once writes depend on it, so that the full worker can be restarted',
      sketch: { workers: [{ ...old, primaries: 0 }, full, old], mark: 'kv-worker-0/pod-0' },
      steps: ['deselect kv-worker-0'],
    },
    {
      name: 'restarts no worker while two disks of a partition are full',
      sketch: { workers: [full, full, { ...old, primaries: 0 }] },
      steps: [],
      awaited: /free disk space/,
    },
    {
      name: 'names the full disk if it keeps a pod that is not ready from being restarted',
      sketch: { workers: [full, { ...old, pod: 'unready' }, old] },
      steps: [],
      awaited: /kv-worker-1 to become ready, and for free disk space on kv-worker-0/,
    },
    {
      name: 'does not wait for a full disk that stores no replicas',
      sketch: { workers: [old, old, old, { diskFull: true, holds: false }] },
      steps: ['select kv-worker-2'],
    },
    {
      name: 'deletes the marked pod if only its own disk is full',
      sketch: { workers: [{ ...full, primaries: 0 }, old, old, old], mark: 'kv-worker-0/pod-0' },
      steps: ['delete kv-worker-0 pod-0 100'],
    },
    {
      name: 'keeps the marked pod while another worker is unresponsive',
      sketch: {
        workers: [{ ...old, primaries: 0, state: 'leaving' }, { state: 'suspected' }, old, old],
        mark: 'kv-worker-0/pod-0',
      },
      steps: [],
      awaited: /kv-worker-1, which is suspected/,
    },
    {
      name: 'keeps the marked pod while a partition is under-replicated',
      sketch: {
        workers: [{ ...old, primaries: 0, state: 'leaving' }, {}, old, old],
        mark: 'kv-worker-0/pod-0',
        underReplicated: 2,
      },
      steps: [],
      awaited: /fully replicated/,
    },
    {
      name: 'keeps the restart annotation until the new pod is in sync',
      sketch: {
        workers: [{ state: 'ready' }, old, old, old],
        mark: 'kv-worker-0/before',
        underReplicated: 1,
      },
      steps: [],
    },
    {
      name: 'removes the restart annotation once the cluster is healthy',
      sketch: { workers: [{}, old, old, old], mark: 'kv-worker-0/before' },
      steps: ['deselect kv-worker-0'],
    },
    {
      name: 'removes the restart annotation when the spec is reverted',
      sketch: { workers: [{}, {}, {}, {}], mark: 'kv-worker-0/pod-0' },
      steps: ['deselect kv-worker-0'],
    },
    {
      name: 'removes the restart annotation of a worker that no longer exists',
      sketch: { workers: [{}, {}, {}], mark: 'kv-worker-5/pod-5' },
      steps: ['deselect kv-worker-5'],
    },
    {
      name: 'stalls when a new pod is broken',
      sketch: {
        workers: [{ pod: 'broken', state: 'unreachable' }, old, old, old],
        mark: 'kv-worker-0/before',
      },
      steps: [],
      awaited: /kv-worker-0 is failing after the update: CrashLoopBackOff: back-off/,
      stuck: true,
    },
    ...(['broken', 'unready', 'none'] as const).map((pod) => ({
      name: `keeps an outdated pod that is down while the only new pod does not run (${pod})`,
      sketch: {
        workers: [{ pod, state: 'unreachable' }, { ...old, pod: 'unready', state: 'unreachable' }, old],
        mark: 'kv-worker-0/before',
      } satisfies StateDescription,
      steps: [],
      stuck: pod === 'broken',
    })),
    {
      name: 'deletes an outdated pod that is down while a new pod runs without a quorum',
      sketch: { workers: [{ pod: 'unready' }, { ...old, pod: 'broken', state: 'unreachable' }, old] },
      steps: ['delete kv-worker-1 pod-1 101'],
    },
    {
      name: 'immediately deletes an outdated pod that is broken',
      sketch: {
        workers: [{ ...old, pod: 'broken', state: 'unreachable' }, old, old, old],
        mark: 'kv-worker-0/before',
      },
      steps: ['delete kv-worker-0 pod-0 100'],
    },
    {
      name: 'immediately deletes all outdated pods that never started',
      sketch: {
        noRing: true,
        workers: [1, 2, 3].map(() => ({
          ...old,
          pod: 'broken' as const,
          state: 'starting' as const,
          holds: false,
        })),
      },
      steps: ['delete kv-worker-0 pod-0 100', 'delete kv-worker-1 pod-1 101', 'delete kv-worker-2 pod-2 102'],
    },
    {
      name: 'first restarts a pod that is not ready although its worker is alive',
      sketch: { workers: [{ ...old, pod: 'unready', primaries: 4 }, old, old, old] },
      steps: ['select kv-worker-0'],
    },
  ];

describe('a rolling update', () => {
  it.each(rows)('$name', ({ sketch, steps, awaited, stuck = false }) => {
    const { rollout } = planCluster(buildObservedState(sketch));
    const reported = rollout.steps.map((step) => {
      if (step.type === 'deletePod') return `delete ${step.id} ${step.uid} ${step.resourceVersion}`;
      return `${step.type} ${step.target.pod}`;
    });
    expect(reported).toEqual(steps);
    if (awaited !== undefined) expect(rollout.waitingFor).toMatch(awaited);
    expect(rollout.stuck).toBe(stuck);
  });

  it.each([true, false])(
    'spares a pod that is down for a limited time (the new pod has replicas: %s)',
    (holds) => {
      const down = { pod: 'broken', state: 'unreachable' } as const;
      const state = buildObservedState({
        workers: [{ ...down, holds, node: 'a' }, { ...old, ...down }, old, old],
      });
      const stepsAfter = (ms: number) => planCluster({ ...state, wallMs: state.wallMs + ms }).rollout.steps;
      expect(stepsAfter(0)).toEqual([]);
      expect(stepsAfter(300_000)).toMatchObject([{ type: 'deletePod', id: 'kv-worker-1' }]);
    },
  );

  it('asks only the worker that is marked for restart to hand over its primaries', () => {
    const { expected } = planCluster(
      buildObservedState({ workers: [old, old, old, old], mark: 'kv-worker-2/pod-2' }),
    );
    expect(expected.map(({ desiredState }) => desiredState)).toEqual(['stay', 'stay', 'restart', 'stay']);
  });
});
