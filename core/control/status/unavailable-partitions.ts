/**
 * Tracks partitions that are unavailable although enough of their workers are up: no replica is eligible as
 * primary, or the primary cannot reach a majority. Clients receive 503, so this is reported like a lost
 * quorum, except during a normal failover, which finishes before an administrator could react.
 */
import { servingPrimaryReport, type PlannerInput } from '../planning/planner-input.js';
import { reachesQuorum } from '../planning/reachability.js';
import type { ReconfigurationOutcome } from '../reconfiguration-task.js';

/** Delay before reporting. A failover takes one to two seconds once the failure is confirmed. */
const failoverMs = 10_000;
/** Shorter delay after a failed failover, whose reason is known. A transient failure is retried by then. */
const failedFailoverMs = 3_000;

export class UnavailablePartitionTracker {
  private readonly since = new Map<number, number>();
  /** Reason why the last reconfiguration of each partition failed. */
  private readonly failures = new Map<number, Pick<ReconfigurationOutcome, 'reason' | 'lostData'>>();

  /** Updates the state. Call it in every planning pass. */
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
