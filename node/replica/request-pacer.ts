/**
 * Spreads the expensive requests of a worker's replicas over event loop iterations.
 *
 * The time slices of the HTTP server do not bound this work, because one multiplexed request or one read from a
 * peer starts hundreds of operations, and the cost of each depends on the stored data.
 */
import { definitionOf } from '../../core/operations/registry.js';
import type { NotAppliedOutcome, WriteOperation } from '../../core/protocol/model/operation.js';
import { tryDecodeTransaction } from '../../core/protocol/model/transaction.js';
import { overloadedOutcome } from '../../core/rejections.js';
import { EventLoopBudget } from '../cluster/event-loop-budget.js';
import type { WorkerOptions } from '../ports.js';

/** Budget for reading large values in one event loop iteration, in bytes. */
const largeBytesPerIteration = 512 * 1024;
/** Budget for evaluating slow requests in one event loop iteration, in milliseconds. */
const slowRequestMsPerIteration = 10;
/** Requests that take less time are not charged, so that ordinary batches never wait. */
const slowRequestMs = 0.25;

/** The outcomes of requests that have waited too long. The coordinator retries them until their deadline. */
export const tooManyValues = overloadedOutcome('large_reads', 'unavailable');
const tooManySlowRequests = overloadedOutcome('slow_requests', 'unavailable');

type Reject = (outcome: NotAppliedOutcome) => void;

/**
 * A `simple` request changes one key and searches no index, like a renewal. These have their own queue, so that
 * leases and claims survive a backlog of `complex` requests.
 */
type RequestClass = 'simple' | 'complex';
const simpleReadsMax = 4;

/**
 * Returns the class of a write that reads idempotency records or evaluates a transaction, or null if the write needs
 * no pacing. A clock checkpoint must not wait, because a backup relies on its position in the log.
 */
export function pacingClassOf(operation: WriteOperation): RequestClass | null {
  if (operation.type !== 'transaction') return operation.idempotencyKey === '' ? null : 'simple';
  const { conditions = [], operations = [], reads = [] } = tryDecodeTransaction(operation) ?? {};
  if (operations[0]?.type === 'checkpointClock') return null;
  const isSmall = operations.length <= 1 && conditions.length + reads.length <= simpleReadsMax;
  return isSmall && operations.every((each) => !definitionOf(each).indexRead) ? 'simple' : 'complex';
}

export class RequestPacer {
  /** The budget for loading large values, in bytes. */
  readonly largeReads: EventLoopBudget;
  /** The budget for evaluating slow requests, in milliseconds. */
  private readonly slowRequests: EventLoopBudget;
  /** The `afterWait` callbacks of each waiting request. A request is identified by its `reject` callback. */
  private readonly waiting = new Map<Reject, (() => void)[]>();

  constructor(private readonly options: Pick<WorkerOptions, 'clock' | 'limits' | 'defer'>) {
    this.largeReads = new EventLoopBudget(largeBytesPerIteration, options.defer);
    this.slowRequests = new EventLoopBudget(slowRequestMsPerIteration, options.defer);
  }

  /**
   * Queues `run` until `largeReads` is renewed, or calls `reject` if that takes too long. Its time is charged to the
   * same budget, because a request that needed two budgets at once might never find both available.
   *
   * @param queue - Writes that return no value, such as renewals, do not wait behind requests that return one.
   */
  waitToLoad(run: () => void, reject: Reject, queue: 'read' | 'write' = 'read'): void {
    const bytesPerMs = largeBytesPerIteration / slowRequestMsPerIteration;
    const load = () => this.largeReads.spend(this.measure(run) * bytesPerMs);
    this.largeReads.wait(this.startWait(load, reject, tooManyValues), queue);
  }

  /**
   * Runs a request as soon as the worker has time left, and charges the time that it takes. Calls `reject` instead if
   * the wait is too long. Each partition has a queue for each class, so that one backlog does not hold up the others.
   */
  pace(partition: number, kind: RequestClass, run: () => void, reject: Reject): void {
    const budget = this.slowRequests;
    const evaluate = () => budget.spend(this.measure(run));
    if (!budget.isSpent) return evaluate();
    budget.wait(this.startWait(evaluate, reject, tooManySlowRequests), `${partition} ${kind}`);
  }

  /** Calls `run` as soon as the request with this `reject` callback does not wait for any budget. */
  afterWait(reject: Reject, run: () => void): void {
    const callbacks = this.waiting.get(reject);
    if (callbacks === undefined) run();
    else callbacks.push(run);
  }

  /** Runs a request and returns the time to charge for it, in milliseconds. */
  private measure(run: () => void): number {
    const { clock } = this.options;
    const startedAt = clock.now();
    run();
    const elapsedMs = clock.now() - startedAt;
    return elapsedMs < slowRequestMs ? 0 : elapsedMs;
  }

  /**
   * Returns the function that ends a request's wait. It calls `run`, or `reject` after a long wait, so that expired
   * requests do not accumulate.
   */
  private startWait(run: () => void, reject: Reject, outcome: NotAppliedOutcome): () => void {
    const { clock, limits } = this.options;
    const deadline = clock.now() + limits.requestDeadlineMs / 4;
    const callbacks: (() => void)[] = [];
    this.waiting.set(reject, callbacks);
    return () => {
      this.waiting.delete(reject);
      if (clock.now() < deadline) run();
      else reject(outcome);
      for (const callback of callbacks) this.afterWait(reject, callback);
    };
  }
}
