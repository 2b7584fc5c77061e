/**
 * Tests the KvorumCluster status, in particular while replicas move, and the state that the rollout relies
 * on.
 */
import { describe, expect, it } from '@jest/globals';
import { parseRestoreFailure, formatPermanentFailure } from '../../../core/backup/restore-message.js';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { planStatus } from '../../../operator/kubernetes/plans/plan-status.js';
import {
  buildObservedState,
  type StateDescription,
  type WorkerDescription,
} from './observed-state-builder.js';

const ready = { state: 'ready' } as const;

function statusOf(overrides: Partial<StateDescription>) {
  const observation = buildObservedState({ workers: [ready, ready, ready, ready], ...overrides });
  const plan = planCluster(observation);
  const status = planStatus({ observation, ...plan, unapplied: [], rejections: [] });
  const condition = (type: string) => status?.conditions.find((known) => known.type === type)?.status;
  const { phase, message, replicated, partitions } = status ?? {};
  const degraded = status?.conditions.find(({ type }) => type === 'Degraded')?.message;
  return {
    ...{ phase, message, replicated, partitions, degraded },
    ...{ full: condition('FullyReplicated'), bad: condition('Degraded') },
  };
}

describe('the KvorumCluster status', () => {
  it.each<WorkerDescription>([{}, { pod: 'unready', holds: false }])(
    'names a degraded worker: %j',
    (worker) => {
      const message = 'kv-worker-1 is degraded (suspect: disk)';
      const status = statusOf({ workers: [ready, { ...worker, state: 'degraded' }, ready, ready] });
      expect(status).toMatchObject({ phase: 'Degraded', message, bad: 'True', degraded: message });
    },
  );

  it('does not report Degraded while replicas are catching up after a planned change', () => {
    expect(statusOf({ underReplicated: 3, settling: 3 })).toMatchObject({
      phase: 'Running',
      replicated: '8/8',
      partitions: { total: 8, fullyReplicated: 8, underReplicated: 0 },
      full: 'True',
      bad: 'False',
    });
  });

  it.each([
    ['certificate', 'the TLS certificate'],
    ['access_policy', 'the access policy'],
  ] as const)('is degraded while a worker rejects its %s', (kind, message) => {
    expect(statusOf({ rejectedConfiguration: [{ worker: 'kv-worker-1', kind }] })).toMatchObject({
      bad: 'True',
      degraded: expect.stringMatching(`^kv-worker-1 rejects .*${message}`),
    });
  });

  it('reports an under-replicated partition that no planned change explains', () => {
    expect(statusOf({ underReplicated: 3, settling: 2 })).toMatchObject({
      phase: 'Repairing',
      replicated: '7/8',
      partitions: { total: 8, fullyReplicated: 7, underReplicated: 1 },
      full: 'False',
      bad: 'True',
    });
  });
});

describe('a restore', () => {
  it('is reported as failed and degraded after a permanent error', () => {
    const restoreFailure = parseRestoreFailure(formatPermanentFailure('p003 is missing.'));
    expect(statusOf({ noRing: true, restoreFailure })).toMatchObject({
      phase: 'RestoreFailed',
      message: 'p003 is missing.',
      bad: 'True',
      degraded: 'p003 is missing.',
    });
  });

  it('keeps waiting after a transient error', () => {
    const restoreFailure = parseRestoreFailure('connection refused');
    expect(statusOf({ noRing: true, restoreFailure })).toMatchObject({ phase: 'Creating', bad: 'False' });
  });
});

describe('the BackupHealthy condition', () => {
  it('is false without a backup target, even if the last backup succeeded', () => {
    const backup = { ...buildObservedState({ workers: [] }).backup, state: 'good' as const };
    const observation = buildObservedState({ workers: [ready, ready, ready, ready], backup });
    const status = planStatus({ observation, ...planCluster(observation), rejections: [] });
    expect(status?.conditions.find(({ type }) => type === 'BackupHealthy')).toMatchObject({
      status: 'False',
      message: expect.stringContaining('spec.backup.target is not set'),
    });
  });

  it('is a separate condition that does not affect Degraded', () => {
    const late = { lastSuccessAtMs: 0, lastSuccessBytes: 0, recoveryWindow: null, message: 'It is late' };
    const observation = buildObservedState({
      workers: [ready, ready, ready, ready],
      spec: { backup: { target: { persistentVolumeClaim: { claimName: 'backups' } } } },
      backup: { state: 'late', ...late },
    });
    const plan = planCluster(observation);
    const status = planStatus({ observation, ...plan, rejections: [] });
    const condition = (type: string) => status?.conditions.find((known) => known.type === type);
    expect(condition('BackupHealthy')).toMatchObject({
      status: 'False',
      reason: 'Overdue',
      message: 'It is late',
    });
    expect(condition('Degraded')?.status).toBe('False');
  });
});

describe('a replication factor below three', () => {
  it.each([
    [1, 'each partition has only 1 replica'],
    [2, 'each partition has only 2 replicas'],
  ])('is reported when it is set to %i', (copies, expected) => {
    const { message, degraded, ...status } = statusOf({ copies });
    expect(status).toMatchObject({ phase: 'Running', replicated: '8/8', full: 'True', bad: 'True' });
    expect(message).toBe(`All 8 partitions are available, but ${expected}`);
    expect(degraded).toMatch(/^The cluster matches its spec, but each partition has only/);
  });
});

describe('a worker that is added back after a scale-down', () => {
  const gone = { state: 'unreachable', holds: false } as const;
  const withLast = (last: WorkerDescription) => statusOf({ workers: [ready, ready, ready, ready, last] });

  it('is reported as scaling up, not as degraded, while its new pod is starting', () => {
    expect(withLast({ ...gone, pod: 'unready' })).toMatchObject({ phase: 'ScalingUp', bad: 'False' });
  });

  it.each<[string, WorkerDescription]>([
    ['its pod is broken', { ...gone, pod: 'broken' }],
    ['its pod is terminating', { ...gone, pod: 'terminating' }],
    ['its pod is broken and the operator has just started', { ...gone, state: 'starting', pod: 'broken' }],
    ['it has no pod', { ...gone, pod: 'none' }],
    ['it has replicas in the ring', { state: 'unreachable', pod: 'unready' }],
  ])('is reported as degraded when %s', (_title, last) => {
    expect(withLast(last)).toMatchObject({ phase: 'Degraded', bad: 'True' });
  });
});

describe('the rollout', () => {
  it('restarts no worker until all partitions are confirmed in sync', () => {
    const workers = [{ ...ready, outdated: true }, ready, ready, ready];
    const steps = (settling: number) =>
      planCluster(buildObservedState({ workers, underReplicated: settling, settling })).rollout.steps;
    expect(steps(1)).toEqual([]);
    expect(steps(0)).toHaveLength(1);
  });
});
