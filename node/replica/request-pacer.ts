/**
 * Spreads the expensive requests of a worker's replicas over event loop iterations.
 *
 * The time slices of the HTTP server do not bound this work, because one multiplexed request or one read from a
 * peer starts hundreds of operations, and the cost of each depends on the stored data.
 */
import type { NotAppliedOutcome, WriteOperation } from '../../core/protocol/model/operation.js';
import { tryDecodeTransaction } from '../../core/protocol/model/transaction.js';
import { overloadedOutcome } from '../../core/rejections.js';
import { EventLoopBudget } from '../cluster/event-loop-budget.js';
import type { WorkerOptions } from '../ports.js';

/** Budget for reading large values in one event loop iteration, in bytes. */
const largeBytesPerIteration = 512 * 1024;
/** Budget of one partition for evaluating slow requests in one event loop iteration, in milliseconds. */
const slowRequestMsPerIteration = 10;
/** Requests that take less time are not charged, so that ordinary batches never wait. */
const slowRequestMs = 0.25;

/** The outcomes of requests that have waited too long. The coordinator retries them until their deadline. */
export const tooManyValues = overloadedOutcome('large_reads', 'unavailable');
const tooManySlowRequests = overloadedOutcome('slow_requests', 'unavailable');

type Reject = (outcome: NotAppliedOutcome) => void;

/**
 * Returns whether a write needs pacing, because it reads idempotency records or evaluates a transaction. A clock
 * checkpoint must not wait, because a backup relies on its position in the log.
 */
export function canBeSlow(operation: WriteOperation): boolean {
  if (operation.type !== 'transaction') return operation.idempotencyKey !== '';
  return tryDecodeTransaction(operation)?.operations[0]?.type !== 'checkpointClock';
}

export class RequestPacer {
  /** The budget for loading large values, in bytes. */
  readonly largeReads: EventLoopBudget;
  /** Each partition has its own budget, so that its backlog does not delay the others. */
  private readonly slowRequests = new Map<number, EventLoopBudget>();

  constructor(private readonly options: Pick<WorkerOptions, 'clock' | 'limits' | 'defer'>) {
    this.largeReads = new EventLoopBudget(largeBytesPerIteration, options.defer);
  }

  /** Queues `run` until `largeReads` is renewed, or calls `reject` if that takes too long. */
  waitToLoad(run: () => void, reject: Reject): void {
    this.wait(this.largeReads, run, () => reject(tooManyValues));
  }

  /**
   * Runs a request as soon as its partition has time left, and charges the time that it takes. Calls `reject` instead
   * if the wait is too long.
   */
  pace(partition: number, run: () => void, reject: Reject): void {
    const { clock, defer } = this.options;
    const budget = this.slowRequests.get(partition) ?? new EventLoopBudget(slowRequestMsPerIteration, defer);
    if (budget.isSpent) {
      const retry = () => this.pace(partition, run, reject);
      return this.wait(budget, retry, () => reject(tooManySlowRequests));
    }
    this.slowRequests.set(partition, budget);
    const startedAt = clock.now();
    run();
    const elapsedMs = clock.now() - startedAt;
    if (elapsedMs >= slowRequestMs) budget.spend(elapsedMs);
  }

  /** Queues `run`, and calls `reject` instead after a long wait, so that expired requests do not accumulate. */
  private wait(budget: EventLoopBudget, run: () => void, reject: () => void): void {
    const { clock, limits } = this.options;
    const deadline = clock.now() + limits.requestDeadlineMs / 4;
    budget.wait(() => (clock.now() < deadline ? run() : reject()));
  }
}
