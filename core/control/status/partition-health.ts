/**
 * Tracks partition health for status reporting: the outcomes of reconfigurations, which partitions are
 * unavailable, and which are merely not yet reported in sync. It also determines for which partitions unsafe
 * recovery is offered.
 */
import type { PlannerInput } from '../planning/planner-input.js';
import type { ReconfigurationOutcome } from '../reconfiguration-task.js';
import { ReconfigurationEventBatcher, type ReconfigurationEvent } from './reconfiguration-events.js';
import { SettlingPartitionTracker } from './settling-partitions.js';
import { UnavailablePartitionTracker } from './unavailable-partitions.js';

export interface QuorumEvent {
  message: string;
  fields: { event: 'quorum_lost'; count: number; reason: string };
}

export class PartitionHealthTracker {
  private readonly settling = new SettlingPartitionTracker();
  private readonly unavailable = new UnavailablePartitionTracker();
  private readonly outcomeEvents = new ReconfigurationEventBatcher();
  private quorumEvents: QuorumEvent[] = [];
  private withoutQuorum = 0;

  /**
   * Updates the state. Call it in every planning pass.
   *
   * @param absent - The partitions that lack a majority, with the reason.
   */
  update(view: PlannerInput, absent: ReadonlyMap<number, string>): void {
    this.settling.update(view);
    this.unavailable.update(view);
    const reasons = new Map(absent);
    for (const partition of view.record.partitions.keys()) {
      const reason = this.unavailableReason(partition, view.now);
      if (reason !== '' && !reasons.has(partition)) reasons.set(partition, reason);
    }
    if (reasons.size > this.withoutQuorum) {
      const [reason = ''] = reasons.values();
      this.quorumEvents.push({
        message: 'partitions without quorum',
        fields: { event: 'quorum_lost', count: reasons.size, reason },
      });
    }
    this.withoutQuorum = reasons.size;
  }

  taskEnded(outcome: ReconfigurationOutcome): void {
    this.unavailable.taskEnded(outcome);
    this.outcomeEvents.add(outcome);
  }

  isSettling(partition: number, now: number): boolean {
    return this.settling.isSettling(partition, now);
  }

  isAboutToServe(partition: number, now: number): boolean {
    return this.settling.isAboutToServe(partition, now);
  }

  unavailableReason(partition: number, now: number): string {
    return this.unavailable.reasonOf(partition, now);
  }

  hasLostData(partition: number): boolean {
    return this.unavailable.hasLostData(partition);
  }

  /** Returns the events to log since the last call. */
  take(): (QuorumEvent | ReconfigurationEvent)[] {
    return [...this.quorumEvents.splice(0), ...this.outcomeEvents.take()];
  }
}
