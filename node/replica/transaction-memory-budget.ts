/**
 * Limits the total memory that a primary uses for the values read by transactions in progress.
 *
 * A 100-byte transaction request can read 8 MiB of values, which stay in memory until the transaction
 * completes. Without a limit, a hundred such requests could exhaust the worker's memory and delay its
 * heartbeats.
 */
import { largeValueThresholdBytes } from '../../core/limits.js';
import type { WriteCallback } from '../../core/protocol/model/operation.js';
import type { Clock } from '../ports.js';

/**
 * Memory budget for the values that transactions in progress read, in bytes. Once it is used up, further
 * transactions are rejected. The last admitted transaction may exceed the budget, so that a transaction of
 * any size can run.
 */
const reservedBytesMax = 16 * 1024 * 1024;
/**
 * Time without a completed transaction after which a partition is considered stalled, in milliseconds. All
 * partitions share one memory budget for transactions. The memory reserved by a stalled partition is ignored
 * when admitting transactions of other partitions, so that a partition without a quorum cannot block them.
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
