/**
 * Periodically writes the current time to the replication log of each partition in which something can expire
 * (a key's TTL or a consumer's claim on a job).
 *
 * Expiry is measured by a per-partition clock (`core/replication/state/partition-clock.ts`), which is
 * persisted only as the timestamps of log entries. After a restart, snapshot transfer or restore, that clock
 * continues from the timestamp of the last entry. Without periodic writes, the time since the last client
 * write would be lost, and all keys would expire that much later.
 */
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { Clock } from '../../ports.js';

/**
 * Interval at which the current time is written to the log of a partition that has TTLs, in milliseconds. If
 * all replicas restart, the partition's TTL clock continues from the last time written, so keys expire later
 * by up to this interval, plus the downtime.
 */
const intervalMs = 5_000;
/**
 * Minimum time between two writes of the current time to a partition's log, in milliseconds. A change of the
 * ring configuration triggers an early write, and this limit keeps a burst of changes from causing a burst of
 * writes.
 */
const minIntervalMs = 500;

export class ClockCheckpoints {
  /** Partitions that this worker leads and that contain TTLs or job claims. */
  private readonly partitions = new Set<number>();
  private lastAt = -Infinity;
  private nextAt: number;

  /**
   * Creates a scheduler that periodically records the current time in the logs of partitions, so that TTLs
   * stay accurate after a restart.
   *
   * @param write - Appends an entry with the current time to a partition's log. A failed write need not be
   *   retried.
   */
  constructor(
    private readonly clock: Clock,
    private readonly write: (partition: number) => void,
  ) {
    this.nextAt = clock.now() + intervalMs;
  }

  /** Starts or stops periodically writing the current time to a partition's log. */
  setEnabled(partition: number, isEnabled: boolean): void {
    if (isEnabled) this.partitions.add(partition);
    else this.partitions.delete(partition);
  }

  /**
   * Schedules the next periodic write of the current time to the partitions' logs as early as allowed. A new
   * or restarted replica learns the time for TTL expiry from the log, and should know it before becoming
   * primary.
   */
  expedite(): void {
    this.nextAt = Math.min(this.nextAt, this.lastAt + minIntervalMs);
  }

  /**
   * Writes the current time to the log of each registered partition, if the next such write is due. Call it
   * periodically.
   */
  tick(): void {
    if (this.partitions.size > 0 && this.clock.now() >= this.nextAt) this.writeAll();
  }

  /** Writes the checkpoints of all partitions in one event loop iteration, so that they share one fsync. */
  writeAll(): void {
    this.lastAt = this.clock.now();
    this.nextAt = this.lastAt + intervalMs;
    if (!isRuleEnabled('ttl-clock-is-persisted')) return;
    for (const partition of this.partitions) this.write(partition);
  }
}
