/** The Kubernetes Events that report changes to the workers. */
import type { ClusterEventSink } from '../events/event-batcher.js';
import type { StatefulSet } from './api/api-objects.js';
import type { RolloutStep } from './plans/plan-rollout.js';

interface Recorder {
  emit: ClusterEventSink;
}

/**
 * Emits a Kubernetes Event for the creation or update of the workers' StatefulSet, which now has `to`
 * replicas. `before` is null if it was created.
 */
export function reportStatefulSetApplied(
  events: Recorder,
  before: StatefulSet | null,
  applied: StatefulSet,
  to: number,
): void {
  const from = before?.spec?.replicas ?? 0;
  if (before === null) events.emit('Normal', 'Created', `Starting ${to} workers`);
  else if (to > from) events.emit('Normal', 'ScalingUp', `Scaling up from ${from} to ${to} workers`);
  else if (to < from) events.emit('Normal', 'ScaledDown', `Scaled down from ${from} to ${to} workers`);
  else if (before.metadata?.generation !== applied.metadata?.generation) {
    events.emit(
      'Normal',
      'SettingsChanged',
      'The pod template changed; workers will be restarted one at a time',
    );
  }
}

/** Reports a completed step of a rolling restart. */
export function reportRolloutStep(events: Recorder, step: RolloutStep): void {
  switch (step.type) {
    case 'mark':
      return events.emit(
        'Normal',
        'RestartPlanned',
        `${step.id} is handing over its primaries before restarting`,
      );
    case 'unmark':
      return events.emit('Normal', 'WorkerRestarted', `${step.mark.pod} has restarted and is in sync`);
    case 'deletePod':
      return events.emit('Normal', 'WorkerRestarting', `Restarting ${step.id}: ${step.reason}`);
  }
}
