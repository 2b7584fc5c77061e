/**
 * Tracks partition health for status reporting: the outcomes of reconfigurations, which partitions are
 * unavailable, and which are merely not yet reported in sync. It also determines for which partitions unsafe
 * recovery is offered.
 */
import { type PlannerInput, servingPrimaryReport } from '../planning/planner-input.js';
import type { ReconfigurationOutcome } from '../reconfiguration-task.js';
import { ReconfigurationEventBatcher, type ReconfigurationEvent } from './reconfiguration-events.js';
import { SettlingPartitionTracker } from './settling-partitions.js';
import { reachesQuorum } from '../planning/reachability.js';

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
   * Updates the health of all partitions. Call it in every planning pass.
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

/**
 * Time for which a partition may be without a serving primary before it is reported as unavailable, in
 * milliseconds. A normal failover takes one to two seconds.
 */
const failoverMs = 10_000;
/**
 * Time after which a partition whose failover has failed is reported as unavailable, in milliseconds. It
 * leaves time to retry after a transient failure.
 */
const failedFailoverMs = 3_000;

/**
 * Tracks partitions that are unavailable although enough of their workers are up: no replica is eligible as
 * primary, or the primary cannot reach a majority. Clients receive 503, so this is reported like a lost
 * quorum, except during a normal failover, which finishes before an administrator could react.
 */
class UnavailablePartitionTracker {
  private readonly since = new Map<number, number>();
  /** Reason why the last reconfiguration of each partition failed. */
  private readonly failures = new Map<number, Pick<ReconfigurationOutcome, 'reason' | 'lostData'>>();

  /**
   * Records which partitions currently have no primary that can commit writes. Call it in every planning
   * pass.
   */
  update(view: PlannerInput): void {
    view.record.partitions.forEach((record, partition) => {
      if (servingPrimaryReport(view, partition) === null || !reachesQuorum(view, record)) {
        if (!this.since.has(partition)) this.since.set(partition, view.now);
      } else {
        this.since.delete(partition);
        this.failures.delete(partition);
      }
    });
  }

  taskEnded({ task, done, reason, lostData }: ReconfigurationOutcome): void {
    if (done) this.failures.delete(task.partition);
    else this.failures.set(task.partition, { reason, lostData });
  }

  /** Returns why the partition is unavailable, or '' if it is available or may still be failing over. */
  reasonOf(partition: number, now: number): string {
    const forMs = now - (this.since.get(partition) ?? now);
    const failure = this.failures.get(partition);
    if (forMs < (failure === undefined ? failoverMs : failedFailoverMs)) return '';
    return failure?.reason ?? 'its primary is not serving or cannot reach a quorum';
  }

  hasLostData(partition: number): boolean {
    return this.failures.get(partition)?.lostData === true;
  }
}
