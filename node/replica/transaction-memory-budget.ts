/**
 * Limits the stored values that the transactions in progress on a primary load and return.
 *
 * A request of 100 bytes can read 8 MiB, and its result stays in memory until it is committed or confirmed.
 * Without a limit, a hundred such requests exhaust the worker's memory and stall its heartbeats.
 */
import { largeValueThresholdBytes } from '../../core/limits.js';
import type { WriteCallback } from '../../core/replication/state/replica-effect.js';
import type { Clock } from '../ports.js';

/**
 * Memory budget for the values that transactions in progress read, in bytes. Once it is used up, further
 * transactions are rejected. The last admitted transaction may exceed the budget, so that a transaction of
 * any size can run.
 */
const reservedBytesMax = 16 * 1024 * 1024;
/**
 * If no transaction of a partition completes for this many milliseconds, its reservations stop counting
 * against other partitions. A partition without a quorum thus cannot block the others.
 */
const stalledMs = 2_000;

export class TransactionMemoryBudget {
  private readonly partitions = new Map<number, { bytes: number; progressAt: number }>();

  /**
   * Creates an empty memory budget for the values that transactions read.
   *
   * @param defer - Runs a function once, at the end of the current event loop iteration.
   */
  constructor(
    private readonly clock: Pick<Clock, 'now'>,
    private readonly defer: (run: () => void) => void,
  ) {}

  /**
   * Reserves memory for the values that a transaction reads. The reservation lasts until the end of the event
   * loop iteration in which the transaction completes. Transactions on small values are always admitted.
   *
   * @returns The callback to use instead of `done`, or null if the budget is used up.
   */
  reserve(partition: number, bytes: number, done: WriteCallback): WriteCallback | null {
    if (bytes < largeValueThresholdBytes) return done;
    const now = this.clock.now();
    let total = 0;
    for (const [other, reserved] of this.partitions)
      if (other === partition || now - reserved.progressAt < stalledMs) total += reserved.bytes;
    if (total >= reservedBytesMax) return null;
    const own = this.partitions.get(partition) ?? { bytes: 0, progressAt: now };
    this.partitions.set(partition, own);
    own.bytes += bytes;
    return (outcome) => {
      this.defer(() => {
        own.bytes -= bytes;
        own.progressAt = this.clock.now();
        if (own.bytes === 0) this.partitions.delete(partition);
      });
      done(outcome);
    };
  }
}
