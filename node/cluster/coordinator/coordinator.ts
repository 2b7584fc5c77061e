/**
 * The coordinator runs on every worker and routes each client request to a replica that can serve it.
 *
 * A request that was definitely not applied is retried until its deadline, so clients notice a change of
 * primary only as latency. A retry is triggered by a new ring configuration, a new connection to another
 * worker, or a short backoff.
 *
 * A write that was sent to a replica and got no response may have been applied. It is retried only if it has
 * an idempotency key. Unless a retry succeeds or reports an idempotency key conflict, the outcome is reported
 * as *unknown*, never as *not applied*.
 *
 * The coordinator has no clock, socket or timer of its own. The caller must invoke `tick` every
 * `limits.tickIntervalMs`.
 */
import { assert } from '../../../core/assert.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { largeValueThresholdBytes, lockWaitMs } from '../../../core/limits.js';
import {
  omittedValueOutcome,
  type ReadOperation,
  type ReadOutcome,
  type WriteOperation,
  type WriteOutcome,
  type NotAppliedReason,
  type ReadCallback,
  type WriteCallback,
} from '../../../core/protocol/model/operation.js';
import type { PeerMessage, PeerMessageOf } from '../../../core/protocol/messages/peer-message.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { PartitionRecord, WorkerId } from '../../../core/ring/ring-record.js';
import { CoordinatorRequestStats, type CoordinatorOptions } from './coordinator-options.js';
import {
  outcomeAfterAmbiguousWrite,
  canReadFromAnyVoter,
  createReadRequest,
  createWriteRequest,
  InFlightRequests,
  isRetryable,
  timedOutReadOutcome,
  requestValueSizeBytes,
  timedOutWriteOutcome,
  type ReadRequest,
  type Request,
  type WriteRequest,
} from './request.js';
import { replyToOutcome, toReadOutcome } from './forward-message.js';
import { ForwardedRequestHandler } from './forwarded-request-handler.js';
import { RequestForwarder } from './request-forwarder.js';
import { LargeWriteLimiter } from './large-write-limiter.js';
import { StallDetector } from './stall-detector.js';
import { routeToPrimary, routeToVoter } from './route.js';
import { RetryQueue } from './retry-queue.js';
import { overloadedOutcome } from '../../../core/rejections.js';

/**
 * A partition counts as stalled while one of its requests has waited for `afterMs`. Its new requests may use only
 * `share` of the request memory, so that the rest remains available to the other partitions.
 */
const stalled = { afterMs: 1_000, share: 1 / 2 };

/** Routes and retries single-key reads and writes. */
export class Coordinator {
  readonly counts = new CoordinatorRequestStats();
  private readonly requests = new InFlightRequests();
  private readonly stalledPartitions = new Set<number>();
  private readonly retryQueue: RetryQueue;
  private readonly outbound: RequestForwarder;
  /** Serves the requests that other workers forward to this worker. */
  private readonly inbound: ForwardedRequestHandler;
  private readonly largeWrites: LargeWriteLimiter;
  private readonly stallDetector: StallDetector;

  constructor(private readonly options: CoordinatorOptions) {
    this.stallDetector = new StallDetector(options.limits, options.clock.now());
    this.retryQueue = new RetryQueue(options);
    this.outbound = new RequestForwarder(options);
    this.largeWrites = new LargeWriteLimiter(options);
    this.inbound = new ForwardedRequestHandler({ ...options, largeWrites: this.largeWrites });
  }

  /**
   * Executes a write. `done` is called exactly once. It is called synchronously only if the write is
   * rejected.
   */
  write(operation: WriteOperation, done: WriteCallback): void {
    const deadline = this.deadline();
    const mayHaveWaited = this.stallDetector.hasJustResumed(deadline - this.options.limits.requestDeadlineMs);
    if (mayHaveWaited && isRuleEnabled('no-writes-after-long-pause')) {
      const detail = 'this worker has just resumed from a long pause, so the write may be outdated';
      return done({ type: 'notApplied', reason: 'unavailable', detail });
    }
    this.begin(createWriteRequest(operation, deadline, done));
  }

  /**
   * Reads one key and calls `done` exactly once with the result. The value passed to `done` may point into a
   * network buffer. Copy the value if you need it after the current event loop iteration.
   */
  read(operation: ReadOperation, done: ReadCallback): void {
    this.begin(createReadRequest(operation, this.deadline(), done));
  }

  peerMessage(from: WorkerId, message: PeerMessage): void {
    switch (message.type) {
      case 'forwardWrite':
        return this.inbound.write(from, message);
      case 'forwardRead':
        return this.inbound.read(from, message);
      case 'trace':
        return this.inbound.trace(from, message);
      case 'writeReply':
      case 'transactionReply':
        return this.onWriteReply(from, message);
      case 'readReply':
        return this.onReadReply(from, message);
      default:
    }
  }

  peerConnected(_peer: WorkerId): void {
    for (const request of this.retryQueue.forConnection()) this.retry(request);
  }

  /**
   * Handles a closed peer connection. Reads forwarded to the peer are retried, and forwarded writes have an
   * unknown outcome.
   */
  peerDisconnected(peer: WorkerId): void {
    this.inbound.peerDisconnected(peer);
    for (const request of this.retryQueue.waitingForCapacity(peer)) this.retry(request);
    for (const request of this.outbound.takeAll((_, to) => to === peer)) {
      this.counts.forwardFailures += 1;
      const detail = `the connection to ${peer} closed before it responded`;
      if (request.kind === 'write') this.onWriteOutcome(request, { type: 'unknown', reason: detail }, 0);
      else this.retryQueue.pause(request, 'unavailable', detail);
    }
  }

  /**
   * Handles a new ring configuration by retrying the waiting requests that it affects. Other requests keep
   * waiting.
   */
  ringChanged(): void {
    const ring = this.options.local.ring();
    if (ring === null) return;
    // A degraded worker keeps its connection open, but may never learn the outcome of its last writes.
    const isAbandoned = (request: Request, peer: WorkerId) =>
      request.kind === 'write' &&
      request.operation.idempotencyKey !== '' &&
      ring.partitions[request.partition]?.primary.id !== peer &&
      this.options.isDegraded?.(peer) === true;
    for (const request of this.outbound.takeAll(isAbandoned)) {
      if (request.kind === 'write')
        this.onWriteOutcome(
          request,
          { type: 'unknown', reason: 'the primary was replaced before it responded' },
          0,
        );
    }
    for (const request of this.retryQueue.forRing(ring)) {
      request.backoffMs = 0;
      this.retry(request);
    }
    for (const request of this.outbound.reads()) {
      const isMoved = ring.partitions[request.partition]?.epoch !== request.epochTried;
      if (isMoved && !canReadFromAnyVoter(request)) this.resendRead(request);
    }
  }

  /**
   * Fails the requests whose deadline has passed, and starts the retries that are due. Call it periodically.
   */
  tick(): void {
    const now = this.options.clock.now();
    this.stallDetector.tick(now);
    this.largeWrites.tick();
    for (let next = this.requests.first; next !== null && next.deadline <= now; next = this.requests.first)
      this.expire(next);
    for (const request of this.retryQueue.due(now)) this.retry(request);
    for (const request of this.outbound.overdueReads(now)) this.resendRead(request);
    this.findStalledPartitions();
  }

  private findStalledPartitions(): void {
    if (this.stalledPartitions.size > 0) this.stalledPartitions.clear();
    const latestDeadline = this.deadline() - stalled.afterMs;
    for (let next = this.requests.first; next !== null && next.deadline <= latestDeadline; next = next.next)
      this.stalledPartitions.add(next.partition);
  }

  private isStalled({ operation }: Request): boolean {
    const ring = this.stalledPartitions.size === 0 ? null : this.options.local.ring();
    return ring !== null && this.stalledPartitions.has(partitionOf(operation.key, ring.partitionCount));
  }

  private deadline(): number {
    return this.options.clock.now() + this.options.limits.requestDeadlineMs;
  }

  private timeLeftMs(request: Request): number {
    return request.deadline - this.options.clock.now();
  }

  private begin(request: Request): void {
    const mustYield = request.operation.isFromLightClient !== true && this.isStalled(request);
    if (mustYield && this.options.memory.utilization('requests') > stalled.share)
      return request.done(overloadedOutcome('request_memory'));
    this.requests.add(request);
    this.counts.inFlight = this.requests.size;
    this.attempt(request);
  }

  private attempt(request: Request): void {
    const { local } = this.options;
    const ring = local.ring();
    if (ring === null)
      return this.retryQueue.pause(request, 'unavailable', 'this worker has not received a ring yet');
    if (request.partition < 0) request.partition = partitionOf(request.operation.key, ring.partitionCount);
    const { partition } = request;
    const record = ring.partitions[partition];
    if (record === undefined)
      return this.retryQueue.pause(request, 'unavailable', `partition ${partition} is not in the ring`);
    const route = canReadFromAnyVoter(request)
      ? routeToVoter(this.options, partition, record, request.attempts)
      : routeToPrimary(this.options, partition, record);
    request.attempts += 1;
    request.epochTried = record.epoch;
    if (route.type === 'none') return this.retryQueue.pause(request, route.reason, route.detail);
    if (route.type === 'peer') {
      if (requestValueSizeBytes(request) < largeValueThresholdBytes)
        this.forward(request, route.peer, record);
      else this.forwardWhenWritable(request, route.peer, record);
      return;
    }
    request.stage = { type: 'local' };
    if (request.kind === 'write') {
      const { operation } = request;
      const done = (outcome: WriteOutcome) => this.onWriteOutcome(request, outcome, 0);
      if (operation.value.length < largeValueThresholdBytes)
        local.write(partition, record.epoch, operation, done);
      else this.largeWrites.write(partition, record.epoch, operation, this.timeLeftMs(request), done);
    } else {
      const done = (outcome: ReadOutcome) => this.onReadOutcome(request, outcome, 0);
      local.read(partition, record.epoch, request.operation, done);
    }
  }

  /**
   * Forwards a large write to another worker as soon as the connection's send queue has space. Until then the
   * write has not left this worker, so after a timeout the client can be told that it was definitely not
   * applied.
   */
  private forwardWhenWritable(request: Request, peer: WorkerId, record: PartitionRecord): void {
    if (this.options.whenWritable === undefined) return this.forward(request, peer, record);
    let hasWaited = false;
    this.retryQueue.pauseUntilWritable(request, peer, () => {
      // With so little time left, the primary would most likely reject it.
      if (hasWaited && this.largeWrites.isTooLate(this.timeLeftMs(request))) this.expire(request);
      else this.forward(request, peer, record);
    });
    hasWaited = true;
  }

  private forward(request: Request, peer: WorkerId, record: PartitionRecord): void {
    this.counts.forwarded += 1;
    this.outbound.send(request, peer, record.epoch);
  }

  private onWriteReply(from: WorkerId, message: PeerMessageOf<'writeReply' | 'transactionReply'>): void {
    const request = this.outbound.take(from, message.id);
    if (request?.kind === 'write')
      this.onWriteOutcome(request, replyToOutcome(message, request.partition), message.ringVersion);
  }

  private onReadReply(from: WorkerId, message: PeerMessageOf<'readReply'>): void {
    const current = this.outbound.take(from, message.id);
    const request = current ?? this.outbound.takeSuperseded(from, message.id);
    if (request?.kind !== 'read') return;
    const outcome = toReadOutcome(message, request.partition);
    // Ignore the rejection of an earlier attempt, because the read has already been retried.
    if (current === null && outcome.type === 'notApplied') return;
    this.onReadOutcome(request, outcome, message.ringVersion);
  }

  private onWriteOutcome(request: WriteRequest, outcome: WriteOutcome, ringVersion: number): void {
    if (request.stage.type === 'finished') return;
    if (outcome.type === 'unknown' && request.operation.idempotencyKey !== '') {
      request.mayBeApplied = true;
      return this.retryQueue.pause(request, 'unavailable', outcome.reason, ringVersion);
    }
    if (outcome.type === 'notApplied' && this.mayRetryWrite(request, outcome.reason))
      return this.retryQueue.pause(request, outcome.reason, outcome.detail, ringVersion);
    this.finish(request);
    request.done(request.mayBeApplied ? outcomeAfterAmbiguousWrite(outcome) : outcome);
  }

  /**
   * Returns whether a rejected write is retried. After a lock timeout, it is retried only if it has time to wait
   * once more. If it were still on the primary at its deadline, its outcome would have to be reported as unknown.
   */
  private mayRetryWrite(request: WriteRequest, reason: NotAppliedReason): boolean {
    if (reason !== 'blocked') return this.mayRetry(request, reason);
    return this.timeLeftMs(request) > 1.25 * lockWaitMs(this.options.limits);
  }

  /** A primary cannot tell clients apart. A light client has not caused its overload, and is therefore retried. */
  private mayRetry(request: Request, reason: NotAppliedReason): boolean {
    if (reason !== 'overloaded' || request.operation.isFromLightClient !== true) return isRetryable(reason);
    return !this.largeWrites.isTooLate(this.timeLeftMs(request));
  }

  private onReadOutcome(request: ReadRequest, outcome: ReadOutcome, ringVersion: number): void {
    if (request.stage.type === 'finished') return;
    if (
      outcome.type === 'notApplied' &&
      outcome.detail !== omittedValueOutcome.detail &&
      this.mayRetry(request, outcome.reason)
    )
      return this.retryQueue.pause(request, outcome.reason, outcome.detail, ringVersion);
    this.finish(request);
    request.done(outcome);
  }

  private retry(request: Request): void {
    this.retryQueue.delete(request);
    assert(request.stage.type !== 'finished', 'a finished request must not be retried');
    this.counts.retried += 1;
    this.attempt(request);
  }

  /**
   * Retries a forwarded read whose previous attempt has not been answered yet. Writes must not be retried
   * this way, because both attempts could be applied.
   */
  private resendRead(request: ReadRequest): void {
    this.outbound.supersede(request);
    this.retry(request);
  }

  private expire(request: Request): void {
    const deadlineMs = this.options.limits.requestDeadlineMs;
    this.counts.timedOut += 1;
    if (request.kind === 'write') {
      const outcome = timedOutWriteOutcome(request, deadlineMs);
      this.finish(request);
      request.done(outcome);
    } else {
      const outcome = timedOutReadOutcome(request, deadlineMs);
      this.finish(request);
      request.done(outcome);
    }
  }

  private finish(request: Request): void {
    assert(request.stage.type !== 'finished', 'a request must finish only once');
    this.outbound.remove(request);
    this.retryQueue.delete(request);
    request.stage = { type: 'finished' };
    this.requests.delete(request);
    this.counts.inFlight = this.requests.size;
  }
}
