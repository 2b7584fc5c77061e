/** The Kubernetes Events that report changes to the workers. */
import { describeTooFewPartitions } from '../../core/ring/partition-count.js';
import type { EventRecorder } from './event-recorder.js';
import type { StatefulSet } from './api/api-objects.js';
import type { Replacement } from './plans/plan-replacement.js';
import type { RolloutStep } from './plans/plan-rollout.js';
import type { ObservedState } from './objects/observed-state.js';

/**
 * Emits a Kubernetes Event after the workers' StatefulSet has been created or updated.
 *
 * @param before - The previous StatefulSet; null if there was none.
 * @param to - The new number of workers.
 * @param partitionCount - Undefined if the cluster has no ring yet.
 */
export function reportStatefulSetApplied(
  events: EventRecorder,
  { statefulSet: before, controller }: ObservedState,
  applied: StatefulSet,
  to: number,
): void {
  const from = before?.spec?.replicas ?? 0;
  if (before === null) events.emit('Normal', 'Created', `Starting ${to} workers`);
  else if (to > from) events.emit('Normal', 'ScalingUp', `Scaling up from ${from} to ${to} workers`);
  else if (to < from) events.emit('Normal', 'ScaledDown', `Scaled down from ${from} to ${to} workers`);
  else if (before.metadata?.generation !== applied.metadata?.generation) {
    const message = 'The pod template changed; workers will be restarted one at a time';
    events.emit('Normal', 'SettingsChanged', message);
  }
  const warning = describeTooFewPartitions(controller?.ring?.partitionCount ?? Infinity, to);
  if (to > from && warning !== null) events.emit('Warning', 'TooFewPartitions', `Scaling up, but ${warning}`);
}

/** Reports a completed step of a rolling restart. */
export function reportRolloutStep(events: EventRecorder, step: RolloutStep): void {
  if (step.type === 'deletePod')
    return events.emit('Normal', 'WorkerRestarting', `Restarting ${step.id}: ${step.reason}`);
  const { pod } = step.target;
  if (step.type === 'deselect')
    events.emit('Normal', 'WorkerRestarted', `${pod} has restarted and is in sync`);
  else events.emit('Normal', 'RestartPlanned', `${pod} is handing over its primaries before restarting`);
}

/** Reports that a worker's pod was deleted in order to move or replace it. */
export function reportReplacement(
  events: EventRecorder,
  { worker, keepsVolume, lostNode, reason }: Replacement,
): void {
  if (keepsVolume) return events.emit('Normal', 'WorkerMoved', `Rescheduling ${worker.id}: ${reason}`);
  const type = lostNode === undefined ? 'Normal' : 'Warning';
  events.emit(type, 'VolumeReplaced', `Replacing the volume of ${worker.id}: ${reason}`);
}
