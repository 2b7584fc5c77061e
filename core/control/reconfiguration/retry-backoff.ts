/**
 * Retry state for this controller's failed reconfigurations: backoff per partition, leaders to avoid, and the
 * pending attempts that this controller is responsible for finishing.
 */
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';
import type { ReconfigurationTask, ReconfigurationOutcome } from '../reconfiguration-task.js';

type Lane = 'failover' | 'move';

interface Backoff {
  failures: number;
  until: number;
}

const initialBackoffMs = { failover: 100, move: 1_000 } as const;
const maxBackoffMs = { failover: 5_000, move: 30_000 } as const;
const timeoutFactorMax = 8;
const graceMs = 1_500;
const graceSpreadMs = 1_000;

function laneOf(task: ReconfigurationTask): Lane {
  return task.kind === 'first' || task.kind === 'failover' ? 'failover' : 'move';
}

export class RetryBackoff {
  /**
   * Time that another controller is given to finish its reconfiguration before this controller intervenes, in
   * milliseconds. Each controller uses a different value, so that two of them do not preempt each other
   * forever.
   */
  readonly graceMs: number;
  private readonly backoffs = { failover: new Map<number, Backoff>(), move: new Map<number, Backoff>() };
  private readonly excludedLeaders = new Map<number, ReadonlySet<WorkerId>>();
  private readonly ownAttempts = new Map<number, number>();
  /**
   * The ring configuration's epoch counter when this controller first read it, or null until then. Epochs up
   * to this value were allocated by earlier controllers.
   */
  private inherited: number | null = null;
  /** Partitions that the previous controller left in the middle of a reconfiguration. */
  private readonly inheritedOpen = new Set<number>();

  constructor(controllerId: string) {
    let hash = 7;
    for (let index = 0; index < controllerId.length; index += 1) {
      hash = (hash * 31 + controllerId.charCodeAt(index)) % 9_973;
    }
    this.graceMs = graceMs + (hash % graceSpreadMs);
  }

  isInBackoff(lane: Lane, partition: number, now: number): boolean {
    return now < (this.backoffs[lane].get(partition)?.until ?? -Infinity);
  }

  /** Returns how many primary handovers or voter replacements of the partition have failed in a row. */
  moveFailures(partition: number): number {
    return this.backoffs.move.get(partition)?.failures ?? 0;
  }

  /**
   * Returns the multiplier for the partition's timeouts. Hosts may be slower than the limits assume, so each
   * failure doubles it, up to `timeoutFactorMax`.
   */
  timeoutFactor(partition: number): number {
    const { failover, move } = this.backoffs;
    let failures = (failover.get(partition)?.failures ?? 0) + (move.get(partition)?.failures ?? 0);
    // The previous controller's number of attempts is unknown, but it made at least one.
    if (this.inheritedOpen.has(partition)) failures += 1;
    return Math.min(timeoutFactorMax, 2 ** failures);
  }

  /**
   * Takes over the partition reconfigurations that the previous controller left unfinished, so that this
   * controller retries them immediately. Only the first call has an effect.
   *
   * If the previous controller is still running, the retry overrides its attempt, and it backs off.
   */
  inherit({ epochCounter, partitions }: RingRecord): void {
    if (this.inherited !== null) return;
    this.inherited = epochCounter;
    partitions.forEach(({ epoch, attempt }, partition) => {
      if (attempt > epoch) this.inheritedOpen.add(partition);
    });
  }

  /** Makes the next call of `inherit` take effect, because this controller has acquired the Lease. */
  inheritAgain(): void {
    this.inherited = null;
  }

  isOwnAttempt(partition: number, attempt: number): boolean {
    return attempt <= (this.inherited ?? -1) || this.ownAttempts.get(partition) === attempt;
  }

  excluded(partition: number): ReadonlySet<WorkerId> {
    return this.excludedLeaders.get(partition) ?? new Set();
  }

  taskEnded(outcome: ReconfigurationOutcome, now: number): void {
    const { task, done, achieved, epoch, failedLeader } = outcome;
    const { partition } = task;
    if (done) {
      this.inheritedOpen.delete(partition);
      this.backoffs.failover.delete(partition);
      this.excludedLeaders.delete(partition);
      this.ownAttempts.delete(partition);
    } else {
      if (epoch > 0) this.ownAttempts.set(partition, epoch);
      if (failedLeader === null) this.excludedLeaders.delete(partition);
      else this.excludedLeaders.set(partition, new Set([failedLeader]));
    }
    if (done && laneOf(task) === 'failover') return;
    if (achieved) this.backoffs.move.delete(partition);
    else this.backOff(laneOf(task), partition, now);
  }

  private backOff(lane: Lane, partition: number, now: number): void {
    const failures = (this.backoffs[lane].get(partition)?.failures ?? 0) + 1;
    const backoffMs = Math.min(maxBackoffMs[lane], initialBackoffMs[lane] * 2 ** (failures - 1));
    this.backoffs[lane].set(partition, { failures, until: now + backoffMs });
  }
}
