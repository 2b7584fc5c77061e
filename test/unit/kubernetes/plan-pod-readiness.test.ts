/**
 * Checks that pods of dead workers are marked not ready, unless the operator itself is more likely to be
 * partitioned.
 */
import { describe, expect, it } from '@jest/globals';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { buildObservedState, type StateDescription } from './observed-state-builder.js';

const withdrawn = (overrides: StateDescription) =>
  planCluster(buildObservedState(overrides)).notReadyMarks.map(({ pod }) => pod);

describe('the operator marking the pods of dead workers as not ready', () => {
  it('sets Ready to False for a dead worker and leaves other conditions unchanged', () => {
    const { notReadyMarks: withdrawals } = planCluster(
      buildObservedState({ workers: [{}, { state: 'unreachable' }, {}, {}] }),
    );
    expect(withdrawals).toEqual([
      {
        pod: 'kv-worker-1',
        resourceVersion: '101',
        conditions: [
          { type: 'PodScheduled', status: 'True' },
          {
            type: 'Ready',
            status: 'False',
            reason: 'KvorumWorkerLost',
            message: 'The Kvorum operator cannot reach this worker',
            lastTransitionTime: '2026-01-01T01:00:00Z',
          },
        ],
      },
    ]);
  });

  it('marks several pods at once only if at least half of all workers are reachable', () => {
    expect(withdrawn({ workers: [{ state: 'unreachable' }, {}, { state: 'unreachable' }, {}] })).toHaveLength(
      2,
    );
    expect(
      withdrawn({
        workers: [{ state: 'unreachable' }, {}, { state: 'unreachable' }, { state: 'suspected' }],
      }),
    ).toEqual([]);
  });

  it('marks no pod if the reachable half of the workers has no quorum', () => {
    const observation = buildObservedState({
      workers: [{ state: 'unreachable' }, {}, { state: 'unreachable' }, {}],
    });
    // Workers 1 and 3 share a node, so no partition has both of them.
    for (const [index, { voters }] of observation.controller?.ring?.partitions.entries() ?? []) {
      const ordinals = [0, 2, index % 2 === 0 ? 1 : 3];
      voters.splice(0, 3, ...ordinals.map((ordinal) => ({ id: `kv-worker-${ordinal}`, storeId: 's' })));
    }
    expect(planCluster(observation).notReadyMarks).toEqual([]);
  });

  it('does not mark the last ready pods', () => {
    const marked = { pod: 'withdrawn' } as const;
    expect(withdrawn({ workers: [marked, { state: 'unreachable' }, marked, { state: 'degraded' }] })).toEqual(
      [],
    );
  });

  it('does not count workers that have never started', () => {
    const pending = { state: 'starting', pod: 'unready', holds: false } as const;
    expect(withdrawn({ workers: [{}, { state: 'unreachable' }, {}, pending, pending] })).toEqual([
      'kv-worker-1',
    ]);
  });

  it('marks the pod of a degraded worker, and states the suspect', () => {
    const { notReadyMarks } = planCluster(buildObservedState({ workers: [{}, { state: 'degraded' }, {}] }));
    expect(notReadyMarks).toMatchObject([
      { conditions: [{}, { status: 'False', message: 'kv-worker-1 is degraded (suspect: disk)' }] },
    ]);
  });

  it('skips pods that are already not ready or are terminating', () => {
    const lost = (pod: 'withdrawn' | 'unready' | 'terminating') => ({ state: 'unreachable', pod }) as const;
    expect(withdrawn({ workers: [{}, {}, {}, lost('withdrawn')] })).toEqual([]);
    expect(withdrawn({ workers: [{}, {}, {}, lost('unready')] })).toEqual([]);
    expect(withdrawn({ workers: [{}, {}, {}, lost('terminating')] })).toEqual([]);
  });

  it('waits until the controller has had time to receive heartbeats from all workers', () => {
    expect(withdrawn({ workers: [{}, { state: 'unreachable' }, {}, {}], settled: false })).toEqual([]);
  });

  it('continues while the cluster is paused, as failover does', () => {
    expect(
      withdrawn({ spec: { paused: true }, workers: [{}, { state: 'unreachable' }, {}, {}] }),
    ).toHaveLength(1);
  });

  it('does not make a rolling update delete such a pod immediately, as it does with other unready pods', () => {
    const steps = (pod: 'withdrawn' | 'unready') =>
      planCluster(
        buildObservedState({ workers: [{}, {}, {}, { state: 'unreachable', pod, outdated: true }] }),
      ).rollout.steps;
    expect(steps('unready').map(({ type }) => type)).toEqual(['deletePod']);
    expect(steps('withdrawn').map(({ type }) => type)).not.toContain('deletePod');
  });
});
