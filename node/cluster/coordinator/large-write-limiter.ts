/**
 * Admission control for large writes to all partitions that this worker leads. Only as many are submitted to
 * the replicas as the disks and peers can absorb, and the rest wait in FIFO order. A write that no longer has
 * enough time to commit is rejected as definitely not applied. Small writes bypass this queue.
 */
import type { Limits } from '../../../core/limits.js';
import type { WriteOperation, WriteOutcome, WriteCallback } from '../../../core/protocol/model/operation.js';
import { WriteCongestionWindow } from '../../../core/replication/primary/write-congestion-window.js';
import type { Clock, LocalReplicas } from '../../ports.js';
import { overloadedOutcome } from '../../../core/rejections.js';

/**
 * Target commit latency of large writes, as a fraction of the request timeout. When commits are slower, fewer
 * large writes are admitted concurrently.
 */
const targetShare = 1 / 20;
/**
 * Lower and upper limit on the time that is reserved for committing a large write, as fractions of the
 * request timeout. The reserved time is estimated from the latest commit latency and clamped to these limits.
 * A queued write is rejected if its deadline is closer than the reserved time.
 */
const commitShare = { min: 1 / 2, max: 9 / 10 };
/** Safety factor applied to the latest commit latency, because the next commit may be slower. */
const commitSlack = 1.5;
/** How long the latest commit latency is used as an estimate, in milliseconds. */
const estimateTtlMs = 10_000;
/**
 * Fraction of the request timeout after which an uncommitted large write is considered stuck. A stuck write
 * no longer counts against the concurrency limit. Otherwise writes to a partition without a quorum could use
 * up the limit and block all other partitions.
 */
const stuckShare = 1 / 4;

interface LargeWrite {
  partition: number;
  epoch: number;
  operation: WriteOperation;
  /** The request deadline, in monotonic time. */
  deadline: number;
  done: WriteCallback;
}

interface InFlightWrite {
  bytes: number;
  startedAt: number;
}

export class LargeWriteLimiter {
  private readonly window: WriteCongestionWindow;
  private waiting: LargeWrite[] = [];
  private isAdmitting = false;
  /**
   * The large writes in progress that count against the concurrency limit. Writes that appear stuck are
   * removed.
   */
  private readonly inFlight = new Set<InFlightWrite>();
  /** Number of submitted writes without a response, including stuck ones. */
  private outstanding = 0;
  private latestCommit = { startedAt: -Infinity, committedAt: -Infinity };

  constructor(private readonly options: { limits: Limits; clock: Clock; local: LocalReplicas }) {
    this.window = new WriteCongestionWindow(options.limits.requestDeadlineMs * targetShare);
  }

  /**
   * Submits a large write to the local replica, or queues it if too many are in progress. `timeLeftMs` is the
   * time until the request's deadline.
   */
  write(
    partition: number,
    epoch: number,
    operation: WriteOperation,
    timeLeftMs: number,
    done: WriteCallback,
  ): void {
    const now = this.options.clock.now();
    const write = { partition, epoch, operation, deadline: now + timeLeftMs, done };
    const isFree = this.waiting.length === 0 && this.window.fits(operation.value.length);
    // If nothing is in flight, always admit the write, to find out whether commits are faster now.
    const hasTime = this.outstanding === 0 || timeLeftMs >= this.expectedCommitMs(now);
    if (isFree && hasTime) return this.submit(write, now);
    this.waiting.push(write);
    this.admitQueued();
  }

  /**
   * Returns whether a large write is too close to its deadline to be worth forwarding to the primary. That is
   * the case if less than half of the request timeout is left, because a primary rejects such a write if it
   * has to queue it.
   */
  isTooLate(timeLeftMs: number): boolean {
    return timeLeftMs < this.options.limits.requestDeadlineMs * commitShare.min;
  }

  /**
   * Returns the time that a queued large write must have left before its deadline to be admitted, in
   * milliseconds.
   */
  private requiredTimeMs(now: number): number {
    return Math.max(this.options.limits.requestDeadlineMs * commitShare.min, this.expectedCommitMs(now));
  }

  /** Estimates the commit latency from the latest commit. Returns 0 if there is no recent one. */
  private expectedCommitMs(now: number): number {
    const { startedAt, committedAt } = this.latestCommit;
    if (now - committedAt > estimateTtlMs) return 0;
    const maxMs = this.options.limits.requestDeadlineMs * commitShare.max;
    return Math.min(maxMs, commitSlack * (committedAt - startedAt));
  }

  tick(): void {
    if (this.inFlight.size + this.waiting.length === 0) return;
    const now = this.options.clock.now();
    const stuckMs = stuckShare * this.options.limits.requestDeadlineMs;
    for (const write of this.inFlight) {
      if (write.startedAt + stuckMs > now) continue;
      this.inFlight.delete(write);
      this.window.left(write.bytes);
      // If no later write has committed either, assume overload rather than a lost quorum.
      if (write.startedAt >= this.latestCommit.startedAt) this.window.late(write.startedAt, now);
    }
    this.admitQueued();
    const requiredTimeMs = this.requiredTimeMs(now);
    const late = this.waiting.filter(({ deadline }) => deadline - now < requiredTimeMs);
    if (late.length === 0) return;
    this.waiting = this.waiting.filter((write) => !late.includes(write));
    for (const { done } of late) done(overloaded);
  }

  /** Admits queued writes. It guards against re-entry, because a write can complete synchronously. */
  private admitQueued(): void {
    if (this.isAdmitting) return;
    this.isAdmitting = true;
    const now = this.options.clock.now();
    for (let next = this.waiting[0]; next !== undefined; next = this.waiting[0]) {
      const isLate = next.deadline - now < this.requiredTimeMs(now);
      if (!isLate && !this.window.fits(next.operation.value.length)) break;
      this.waiting.shift();
      if (isLate) next.done(overloaded);
      else this.submit(next, now);
    }
    this.isAdmitting = false;
  }

  private submit({ partition, epoch, operation, done }: LargeWrite, startedAt: number): void {
    const write: InFlightWrite = { bytes: operation.value.length, startedAt };
    this.inFlight.add(write);
    this.outstanding += 1;
    this.window.began(write.bytes, startedAt);
    this.options.local.write(partition, epoch, operation, (outcome) => {
      this.outstanding -= 1;
      if (outcome.type === 'applied' && startedAt >= this.latestCommit.startedAt)
        this.latestCommit = { startedAt, committedAt: this.options.clock.now() };
      if (this.inFlight.delete(write)) this.onOutcome(write, outcome);
      done(outcome);
      this.admitQueued();
    });
  }

  private onOutcome({ bytes, startedAt }: InFlightWrite, { type }: WriteOutcome): void {
    if (type === 'applied') this.window.committed(bytes, startedAt, this.options.clock.now());
    else this.window.left(bytes);
  }
}

const overloaded: WriteOutcome = overloadedOutcome('large_writes');
