/** Converts controller log events into user-facing cluster events, including the recovery event. */
import type { PartitionCounts } from '../../core/control/status/cluster-status.js';
import type { ControllerLogEvent } from '../controller.js';
import type { Timers } from '../ports.js';
import { EventBatcher, type ClusterEventSink } from './event-batcher.js';
import { RecoveryDetector } from './recovery-detector.js';

export interface ClusterEventInput {
  /** Returns the partition counts, or null if there is no ring or this process has not loaded it. */
  counts: () => PartitionCounts | null;
  /** Whether the worker's absence should be reported. False for a worker that has never been up. */
  isMissed: (worker: string) => boolean;
}

export class ClusterEvents {
  private readonly batcher: EventBatcher;
  private readonly recovery: RecoveryDetector;

  constructor(
    timers: Timers,
    private readonly facts: ClusterEventInput,
    tell: ClusterEventSink,
  ) {
    this.batcher = new EventBatcher(timers, tell);
    this.recovery = new RecoveryDetector(timers, facts.counts, (...told) => {
      // Emit the events that led to the recovery before the recovery event.
      this.batcher.flush();
      tell(...told);
    });
  }

  note(note: ControllerLogEvent): void {
    if (note.fields.event === 'worker_unreachable' && !this.facts.isMissed(String(note.fields.worker)))
      return;
    this.batcher.note(note);
    this.recovery.note(note);
  }
}
