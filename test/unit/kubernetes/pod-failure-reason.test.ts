/** Checks that a pod counts as broken based on how long it has not been ready, not on its age. */
import { expect, it } from '@jest/globals';
import { podFailureReason } from '../../../operator/kubernetes/objects/pod-failure-reason.js';
import { planCluster } from '../../../operator/kubernetes/plans/plan-cluster.js';
import { buildObservedState, wallMs } from './observed-state-builder.js';

const ago = (seconds: number) => new Date(wallMs - seconds * 1_000).toISOString();

it.each([
  {
    what: 'missed a probe after an hour',
    created: 3_600,
    unready: 3,
    awaited: /kv-worker-0 to become ready/,
  },
  { what: 'is still starting', created: 60, unready: 60, awaited: /kv-worker-0 to become ready/ },
  {
    what: 'has not been ready for a long time',
    created: 151,
    unready: 150,
    awaited: /kv-worker-0 is failing after the update: it has not been ready for 150 s/,
  },
  {
    what: 'has no status from its kubelet yet',
    created: 150,
    unready: null,
    awaited: /kv-worker-0 is failing after the update: it has not been ready for 150 s/,
  },
])(
  'an upgrade uses the time that a pod has not been ready when it $what',
  ({ created, unready, awaited }) => {
    const observation = buildObservedState({
      workers: [{ pod: 'unready' }, { outdated: true }, {}, {}],
      mark: 'kv-worker-0/before',
    });
    const [pod] = observation.pods;
    Object.assign(pod?.metadata ?? {}, { creationTimestamp: ago(created) });
    const readiness = pod?.status?.conditions?.find(({ type }) => type === 'Ready');
    if (unready !== null) Object.assign(readiness ?? {}, { lastTransitionTime: ago(unready) });
    expect(planCluster(observation).rollout.waitingFor).toMatch(awaited);
  },
);

it.each([
  [5, 'its container exited 2 times, exit code 137 (OOMKilled)'],
  [600, ''],
])('a running container that last crashed %i s ago is described as "%s"', (seconds, expected) => {
  const terminated = { exitCode: 137, reason: 'OOMKilled', finishedAt: ago(seconds) };
  const containerStatuses = [{ restartCount: 2, state: { running: {} }, lastState: { terminated } }];
  expect(podFailureReason({ status: { containerStatuses } }, wallMs)).toBe(expected);
});

it('a pod that the kubelet has rejected is described by the reason for the rejection', () => {
  const status = { phase: 'Failed', reason: 'SysctlForbidden', message: 'forbidden sysctl' };
  expect(podFailureReason({ status }, wallMs)).toBe('SysctlForbidden: forbidden sysctl');
});

it('the failure reason of a pod quotes the error about an invalid setting', () => {
  const terminated = { exitCode: 2, message: 'kvorum-worker: KVORUM_HISTORY_BYTES must be a size\n' };
  const container = { state: { waiting: { reason: 'CrashLoopBackOff' } }, lastState: { terminated } };
  expect(podFailureReason({ status: { containerStatuses: [container] } }, 0)).toBe(
    'a setting is invalid: kvorum-worker: KVORUM_HISTORY_BYTES must be a size',
  );
});
