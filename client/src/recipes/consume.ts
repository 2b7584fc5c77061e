/**
 * `consume`: the consumer loop of a job queue. It claims jobs and renews each claim while the job's handler
 * runs. A job is deleted if its handler succeeds, and released for a retry if the handler fails.
 */
import { checkArguments } from '../arguments.js';
import type { Collection } from '../collection.js';
import { ConflictError, invalidRequestError, isOutage } from '../errors.js';
import { asHttpCollection, decodeRowValue } from '../transport/json-request.js';
import { lostError, runWithKeepalive } from './keepalive.js';
import type { Lock } from './lock.js';
import {
  claimOptionTypes,
  defaultClaimTtl,
  maxClaimWaitMs,
  queueStats,
  release,
  runningClaims,
  sendClaimRequest,
  type ClaimedJob,
  type RawClaimedJob,
  type RetryOptions,
} from '../operations/queue.js';
import { sleep } from '../transport/timeout.js';

/**
 * A queued job, as passed to the handler of {@link consume}. If the consumer cannot renew its claim on the
 * job, `signal` aborts before the job can be delivered to another consumer.
 */
export interface Job<Value> extends ClaimedJob<Value>, Pick<Lock, 'signal' | 'remainingMs'> {}

/** A job whose attempt has failed. `value` is undefined if it could not be decoded. */
export interface FailedJob<Value> extends ClaimedJob<Value | undefined> {
  /** Whether the job was moved to the dead-letter queue. */
  readonly deadLettered: boolean;
}

/** Options for {@link consume}. */
export interface ConsumeOptions<Value> extends RetryOptions {
  /** Number of jobs that are processed at the same time. @defaultValue 1 */
  concurrency?: number | undefined;
  /** Seconds until a job is delivered again if this process dies. @defaultValue 30 */
  ttl?: number | undefined;
  /**
   * If true, {@link consume} returns once the queue is empty. Delayed jobs and jobs that other consumers are
   * processing count as still in the queue.
   */
  untilEmpty?: boolean | undefined;
  /** Stops claiming jobs. Jobs in progress run to completion. */
  signal?: AbortSignal | undefined;
  /**
   * Called when an attempt to process a job fails, or when a claim request fails. In the second case, `job`
   * is undefined. By default, the error is logged.
   */
  onError?: ((error: unknown, job: FailedJob<Value> | undefined) => void) | undefined;
}

/** Minimum interval between claim requests that return no job. */
const minPollMs = 500;
/** Interval at which `untilEmpty` checks whether other consumers have completed the remaining jobs. */
const emptyCheckMs = 1_000;
const maxRewrittenJobs = 1_000;

/**
 * Processes the jobs of a queue until `signal` aborts. A job is deleted when its handler returns. If the
 * handler throws, the job is retried with exponential backoff, and moves to the dead-letter queue after
 * `maxAttempts`. Delivery is at least once, so handlers should be idempotent.
 *
 * @param collection - The collection that contains the queue.
 * @param queue - The queue's prefix. It must contain a `{tag}`.
 * @param handler - Processes one job. It may settle the job itself, by deleting it or with {@link release}.
 *   Overwriting the job ends the claim, and counts as a failed attempt.
 * @param options - `concurrency` (default 1), claim `ttl` in seconds (default 30), retry policy and stop
 *   conditions.
 * @returns A promise that resolves when the consumer has stopped and the jobs in progress have finished.
 * @throws {@link AccessError}, {@link InvalidRequestError} or {@link UnsupportedError} if Kvorum rejects
 *   the claim request. Outages and responses from a proxy are retried, and passed to `onError`.
 * @example
 * await consume(kv, '{mails}/', (job) => send(job.value), { concurrency: 4, maxAttempts: 10 });
 */
export async function consume<Value>(
  collection: Collection<Value>,
  queue: string,
  handler: (job: Job<Value>) => unknown,
  options: ConsumeOptions<Value> = {},
): Promise<void> {
  checkArguments(arguments, {
    collection: 'Collection',
    queue: 'string',
    handler: 'function',
    options: {
      ...claimOptionTypes,
      concurrency: 'number',
      untilEmpty: 'boolean',
      signal: 'AbortSignal',
      onError: 'function',
    },
  });
  const { concurrency = 1, signal } = options;
  if (!Number.isInteger(concurrency) || concurrency < 1)
    throw invalidRequestError(`concurrency must be a positive integer, not ${concurrency}`);
  const consumer = new Consumer(collection, queue, handler, options);
  // Each loop has its own signal, because Node.js warns when a signal has more than ten listeners.
  const loops = Array.from({ length: concurrency }, () => new AbortController());
  const stop = () => {
    for (const loop of loops) loop.abort();
  };
  signal?.addEventListener('abort', stop);
  if (signal?.aborted === true) stop();
  const results = await Promise.allSettled(loops.map((loop) => consumer.run(loop.signal).finally(stop)));
  signal?.removeEventListener('abort', stop);
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

/** A failure of a job's handler that the server has not counted toward the job's retry limit. */
interface UnreportedFailure<Value> {
  job: FailedJob<Value>;
  error: unknown;
  isReported: boolean;
}

class Consumer<Value> {
  /**
   * Handler failures that the server has not counted toward the retry limit, indexed by job key.
   *
   * Writing to a job's key resets the job's attempt count on the server. If a handler does this,
   * the failure is not counted. The consumer stores the failure here, and reports it when it next
   * receives that job.
   */
  private readonly rewritten = new Map<string, UnreportedFailure<Value>>();
  private readonly onError: NonNullable<ConsumeOptions<Value>['onError']>;

  constructor(
    private readonly collection: Collection<Value>,
    private readonly queue: string,
    private readonly handler: (job: Job<Value>) => unknown,
    private readonly options: ConsumeOptions<Value>,
  ) {
    this.onError = options.onError ?? logError;
  }

  /** Processes one job at a time until `signal` aborts, or until the queue is empty if that was requested. */
  async run(signal: AbortSignal): Promise<void> {
    const { ttl, maxAttempts, retryAfter, maxRetryAfter, untilEmpty = false } = this.options;
    const isStopped = () => signal.aborted;
    let isIdle = false;
    while (!isStopped()) {
      const startedAt = performance.now();
      const idleWaitMs = isIdle ? emptyCheckMs : 0;
      const waitMs = untilEmpty ? idleWaitMs : maxClaimWaitMs;
      const options = { ttl, maxAttempts, retryAfter, maxRetryAfter, waitMs, signal };
      let delivery: RawClaimedJob | undefined;
      try {
        delivery = await sendClaimRequest(this.collection, this.queue, options);
        if (delivery === undefined && untilEmpty && !(await this.hasJobs(signal))) break;
      } catch (error) {
        if (isStopped()) break;
        if (!isOutage(error)) throw error;
        this.onError(error, undefined);
      }
      isIdle = delivery === undefined;
      if (delivery !== undefined) await this.process(delivery);
      else if (performance.now() - startedAt < minPollMs)
        await sleep(minPollMs, signal).catch(() => undefined);
    }
  }

  private async process(delivery: RawClaimedJob): Promise<void> {
    if (await this.reportMissedFailure(delivery)) return;
    const { key, version } = delivery.job;
    const { ttl = defaultClaimTtl } = this.options;
    const description = `The claim on job ${JSON.stringify(key)}`;
    const { collection } = this;
    const lease = { token: version, since: delivery.since, collection, key, description, ttlMs: 1_000 * ttl };
    const attempt: { claim?: Lock; value?: Value; hasReturned?: true } = {};
    const handle = async (claim: Lock) => {
      attempt.claim = claim;
      const value = await decodeRowValue(asHttpCollection(this.collection), delivery.row);
      attempt.value = value;
      await this.handler({
        ...delivery.job,
        value,
        remainingMs: claim.remainingMs,
        // Each access checks the clock, which matters after synchronous work.
        get signal() {
          return claim.signal;
        },
      });
      attempt.hasReturned = true;
    };
    // A conflict before the claim can have expired means that the job was deleted, released or rewritten.
    const earlyConflict = (error: unknown) => {
      const { cause } = (attempt.claim?.signal.reason ?? {}) as Partial<Error>;
      if (cause instanceof ConflictError) return cause;
      return error instanceof ConflictError && (attempt.claim?.remainingMs() ?? 0) > 0 ? error : undefined;
    };
    const running = { key: asHttpCollection(collection).prefix + key, version, isReleased: false };
    runningClaims.add(running);
    try {
      await runWithKeepalive({ ...lease, signal: undefined }, handle, () => Promise.resolve());
      await this.collection.delete(key, { ifMatch: version });
    } catch (cause) {
      const conflict = attempt.hasReturned && earlyConflict(cause);
      // A conflict has a version only if the job still exists.
      if (conflict === undefined || (conflict.version !== undefined && !running.isReleased)) {
        const error = conflict
          ? lostError(
              `${description} ended because the job was modified; save progress in another key`,
              cause,
            )
          : cause;
        // An expiring claim counts as a failed attempt without a request, and the cluster may be unreachable.
        const isLost = attempt.claim?.signal.aborted !== false;
        const outcome = isLost ? undefined : await release(this.collection, delivery.job).catch(asError);
        const deadLettered = outcome !== undefined && 'deadLettered' in outcome && outcome.deadLettered;
        const failed = { ...delivery.job, value: attempt.value, deadLettered };
        if (earlyConflict(outcome)?.version === undefined) this.rewritten.delete(key);
        else this.recordRewritten(failed, error);
        this.onError(error, failed);
        return;
      }
    } finally {
      runningClaims.delete(running);
    }
    this.rewritten.delete(key);
  }

  private recordRewritten(job: FailedJob<Value>, error: unknown): void {
    if (this.rewritten.size >= maxRewrittenJobs) this.rewritten.clear();
    const attempt = Math.max(job.attempt, (this.rewritten.get(job.key)?.job.attempt ?? 0) + 1);
    this.rewritten.set(job.key, { job: { ...job, attempt }, error, isReported: false });
  }

  /**
   * Reports an earlier failure of this job that the server did not count, if there is one.
   *
   * The failure is reported by releasing the job back to the queue with the correct attempt count. Returns
   * true in that case, and the caller must not process the job.
   */
  private async reportMissedFailure({ job }: RawClaimedJob): Promise<boolean> {
    const failure = this.rewritten.get(job.key);
    if (failure === undefined || failure.isReported) return false;
    failure.isReported = true;
    const { attempt } = failure.job;
    // The server has kept the count, for example because the handler released the job itself.
    if (job.attempt > attempt) return false;
    const outcome = await release(this.collection, job, { minAttempt: attempt }).catch(() => undefined);
    if (outcome?.deadLettered === true) {
      this.rewritten.delete(job.key);
      this.onError(failure.error, { ...failure.job, deadLettered: true });
    }
    return true;
  }

  /** Returns whether the queue contains any job that is not dead-lettered. */
  private async hasJobs(signal: AbortSignal): Promise<boolean> {
    const { ready, delayed, claimed } = await queueStats(this.collection, this.queue, { signal });
    return ready + delayed + claimed > 0;
  }
}

function asError(error: unknown): Error {
  return error as Error;
}

function logError(error: unknown, job: FailedJob<unknown> | undefined): void {
  const outcome = job?.deadLettered === true ? ' and was dead-lettered' : '';
  if (job === undefined) console.error('Cannot claim a job:', error);
  else console.error(`Job ${job.key} failed in attempt ${job.attempt}${outcome}:`, error);
}
