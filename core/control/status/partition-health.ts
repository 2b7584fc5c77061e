/**
 * Tracks partition health for status reporting: the outcomes of reconfigurations, which partitions are
 * unavailable, and which are merely not yet reported in sync. It also determines for which partitions unsafe
 * recovery is offered.
 */
import { type PlannerInput, servingPrimaryReport } from '../planning/planner-input.js';
import type { ReconfigurationOutcome } from '../reconfiguration-task.js';
import { ReconfigurationEventBatcher, type ReconfigurationEvent } from './reconfiguration-events.js';
import { OutOfSyncPartitionTracker } from './out-of-sync-partitions.js';
import { blockingDisks, primaryReachesQuorum } from '../planning/reachability.js';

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

export class PartitionHealthTracker {
  readonly settling = new OutOfSyncPartitionTracker();
  /** Time since which each partition has had no primary that can commit writes. */
  private readonly unavailableSince = new Map<number, number>();
  /** Reason why the last reconfiguration of each partition failed. */
  private readonly failures = new Map<number, Pick<ReconfigurationOutcome, 'reason' | 'lostData'>>();
  /** The stalled disks that keep a serving primary from committing writes, by partition. */
  private readonly stalledDisks = new Map<number, string>();
  private readonly outcomeEvents = new ReconfigurationEventBatcher();
  private readonly quorumEvents: ReconfigurationEvent[] = [];
  private withoutQuorum = 0;

  /**
   * Updates which partitions are unavailable, and queues a log event if more partitions lack a quorum than
   * before. Call it each time the controller plans its next actions.
   *
   * @param absent - The partitions that lack a majority, with the reason.
   */
  update(view: PlannerInput, absent: ReadonlyMap<number, string>): void {
    this.settling.update(view);
    const reasons = new Map(absent);
    this.stalledDisks.clear();
    for (const [partition, record] of view.record.partitions.entries()) {
      if (servingPrimaryReport(view, partition) !== null && primaryReachesQuorum(view, record)) {
        this.unavailableSince.delete(partition);
        this.failures.delete(partition);
        const stalled = blockingDisks(view, record);
        if (stalled.length > 0) this.stalledDisks.set(partition, stalled.join(', '));
      } else if (!this.unavailableSince.has(partition)) this.unavailableSince.set(partition, view.now);
      const reason = this.unavailableReason(partition, view.now);
      if (reason !== '' && !reasons.has(partition)) reasons.set(partition, reason);
    }
    if (reasons.size > this.withoutQuorum) {
      const [reason = ''] = reasons.values();
      const fields = { event: 'quorum_lost', count: reasons.size, reason } as const;
      this.quorumEvents.push({ message: 'partitions without quorum', fields });
    }
    this.withoutQuorum = reasons.size;
  }

  taskEnded(outcome: ReconfigurationOutcome): void {
    if (outcome.done) this.failures.delete(outcome.task.partition);
    else this.failures.set(outcome.task.partition, outcome);
    this.outcomeEvents.add(outcome);
  }

  /**
   * Returns why the partition is unavailable, or '' if it is available.
   *
   * A partition can be unavailable although enough workers are up, for example if no replica is eligible as
   * primary or the primary cannot reach a majority. Brief outages are not reported, because a normal failover
   * finishes before an administrator could react.
   */
  unavailableReason(partition: number, now: number): string {
    const stalled = this.stalledDisks.get(partition);
    if (stalled !== undefined) return `disk operations have stalled on ${stalled}`;
    const forMs = now - (this.unavailableSince.get(partition) ?? now);
    const failure = this.failures.get(partition);
    if (forMs < (failure === undefined ? failoverMs : failedFailoverMs)) return '';
    return failure?.reason ?? 'its primary is not serving or cannot reach a quorum';
  }

  hasLostData(partition: number): boolean {
    return this.failures.get(partition)?.lostData === true;
  }

  /** Returns the events to log since the last call. */
  take(): ReconfigurationEvent[] {
    return [...this.quorumEvents.splice(0), ...this.outcomeEvents.take()];
  }
}
