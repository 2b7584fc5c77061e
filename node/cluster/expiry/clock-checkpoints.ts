/**
 * Persists the log time of partitions that contain TTLs or job claims.
 *
 * Expiry times are expressed in log time (`core/replication/state/partition-clock.ts`), which is stored only in log
 * entries. A replica that restarts, receives a snapshot or is restored from a backup resumes the clock at the
 * latest entry. Without checkpoints, that would extend every TTL by the partition's idle time.
 */
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { Clock } from '../../ports.js';

/**
 * Interval at which a partition's clock is written to its log, in milliseconds. It limits how much TTLs are
 * extended when all replicas of the partition restart.
 */
const intervalMs = 5_000;
/**
 * Minimum time between two writes of a partition's clock, in milliseconds. It limits the writes that a burst
 * of ring configuration changes triggers.
 */
const minIntervalMs = 500;

export class ClockCheckpoints {
  /** Partitions that this worker leads and that contain TTLs or job claims. */
  private readonly partitions = new Set<number>();
  private lastAt = -Infinity;
  private nextAt: number;

  /**
   * Creates a scheduler that periodically persists each partition's clock.
   *
   * @param write - Appends an entry with the current time to a partition's log. Failures need no retry.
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
   * Schedules the next write of the partition clocks as soon as possible, so that a new or restarted replica
   * learns the current time before it can become primary.
   */
  expedite(): void {
    this.nextAt = Math.min(this.nextAt, this.lastAt + minIntervalMs);
  }

  /** Writes the checkpoints if they are due. */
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
