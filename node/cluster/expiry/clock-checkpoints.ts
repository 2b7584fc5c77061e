/**
 * Persists the log time of partitions that contain TTLs or job claims.
 *
 * Expiry times are expressed in log time (`core/replication/state/log-time.ts`), which is stored only in log
 * entries. A replica that restarts, receives a snapshot or is restored from a backup resumes the clock at the
 * latest entry. Without checkpoints, that would extend every TTL by the partition's idle time.
 */
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { Clock } from '../../ports.js';

/** Bounds the elapsed time that a partition loses when all of its replicas restart. */
const intervalMs = 5_000;
/** Limits the checkpoints caused by a burst of ring changes. */
const minIntervalMs = 500;

export class ClockCheckpoints {
  /** Locally led partitions that have pending expiry times. */
  private readonly partitions = new Set<number>();
  private lastAt = -Infinity;
  private nextAt: number;

  /** @param write - Appends a checkpoint entry to the log of a partition. Failures need no retry. */
  constructor(
    private readonly clock: Clock,
    private readonly write: (partition: number) => void,
  ) {
    this.nextAt = clock.now() + intervalMs;
  }

  /** Starts or stops checkpointing a partition. */
  setEnabled(partition: number, isEnabled: boolean): void {
    if (isEnabled) this.partitions.add(partition);
    else this.partitions.delete(partition);
  }

  /** Brings the next checkpoint forward, so that a restarted or new replica has the time before it leads. */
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
