/**
 * Converts controller log events into user-facing cluster events, and emits an event when the cluster has
 * recovered from a disruption.
 */
import type { PartitionCounts } from '../../core/control/status/cluster-status.js';
import type { ControllerLogEvent } from '../controller.js';
import type { Timers } from '../ports.js';
import { EventBatcher, type ClusterEventSink } from './event-batcher.js';
import { RecoveryDetector } from './recovery-detector.js';

export interface ClusterEventInput {
  /**
   * Returns the number of partitions in each health state, or null if this process has not loaded a ring
   * configuration.
   */
  counts: () => PartitionCounts | null;
  /**
   * Returns whether to emit a cluster event when the given worker becomes unreachable. It should return false
   * for a worker that has not started yet.
   */
  shouldReportLoss: (worker: string) => boolean;
}

export class ClusterEvents {
  private readonly batcher: EventBatcher;
  private readonly recovery: RecoveryDetector;

  constructor(
    timers: Timers,
    private readonly input: ClusterEventInput,
    emit: ClusterEventSink,
  ) {
    this.batcher = new EventBatcher(timers, emit);
    this.recovery = new RecoveryDetector(timers, input.counts, (...args) => {
      // Emit the events that led to the recovery before the recovery event.
      this.batcher.flush();
      emit(...args);
    });
  }

  handle(logEvent: ControllerLogEvent): void {
    const { event, worker } = logEvent.fields;
    if (event === 'worker_unreachable' && !this.input.shouldReportLoss(String(worker))) return;
    this.batcher.handle(logEvent);
    this.recovery.handle(logEvent);
  }
}
