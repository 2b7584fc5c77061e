/**
 * Queue of the client requests that are waiting to be retried. A request is retried when its backoff delay
 * ends, a newer ring configuration arrives, another worker connects, or a full send queue has space again.
 */
import type { NotAppliedReason } from '../../../core/protocol/model/operation.js';
import type { RingRecord, WorkerId } from '../../../core/ring/ring-record.js';
import type { CoordinatorOptions } from './coordinator-options.js';
import { isWaitingForCapacity, type Request } from './request.js';
import { overloadedOutcome } from '../../../core/rejections.js';

const minBackoffMs = 25;
const maxBackoffMs = 200;

/** Returns the next delay of an exponential backoff, in milliseconds. Pass 0 to get the first delay. */
export function nextBackoffMs(previousMs: number): number {
  return Math.min(maxBackoffMs, Math.max(minBackoffMs, previousMs * 2));
}

export class RetryQueue {
  private readonly requests = new Set<Request>();

  constructor(private readonly options: CoordinatorOptions) {}

  /**
   * Queues a failed request to be retried after a backoff delay, or sooner if another worker connects.
   *
   * @param ringVersion - A version of the ring configuration to wait for. If this worker does not have that
   *   version yet, the request is also retried as soon as it arrives.
   */
  pause(request: Request, reason: NotAppliedReason, detail: string, ringVersion = 0): void {
    const { clock, local } = this.options;
    request.backoffMs = nextBackoffMs(request.backoffMs);
    request.reason = reason;
    request.detail = detail;
    const known = local.ring()?.version ?? 0;
    const retryAt = clock.now() + request.backoffMs;
    request.stage = { type: 'waiting', retryAt, ringVersion: ringVersion > known ? ringVersion : 0 };
    this.requests.add(request);
  }

  /**
   * Pauses a request until the connection to `peer` has capacity. Then calls `send`, unless the request has
   * been retried or has timed out.
   */
  pauseUntilWritable(request: Request, peer: WorkerId, send: () => void): void {
    const stage = { type: 'waiting', retryAt: Infinity, ringVersion: 0, blockedOnPeer: peer } as const;
    const { reason, detail } = overloadedOutcome('peer_send_queue');
    Object.assign(request, { stage, reason, detail });
    this.requests.add(request);
    this.options.whenWritable?.(peer, () => {
      if (request.stage !== stage) return;
      this.delete(request);
      send();
    });
  }

  delete(request: Request): void {
    if (this.requests.size > 0) this.requests.delete(request);
  }

  /** Yields the requests whose backoff has elapsed. */
  due(now: number): Iterable<Request> {
    return this.matching(({ stage }) => stage.type === 'waiting' && stage.retryAt <= now);
  }

  /** Yields the requests that a new peer connection may unblock. */
  forConnection(): Iterable<Request> {
    return this.matching((request) => request.reason !== 'moving' && !isWaitingForCapacity(request));
  }

  /** Yields the requests that were waiting for capacity on a connection that has closed. */
  waitingForCapacity(peer: WorkerId): Iterable<Request> {
    return this.matching((request) => isWaitingForCapacity(request, peer));
  }

  /**
   * Yields the waiting requests that should be retried because the ring configuration `ring` has arrived. A
   * request qualifies if it was waiting for this ring version or an earlier one. It also qualifies if its
   * partition's epoch has changed since the last attempt, as happens when the primary changes.
   */
  forRing(ring: RingRecord): Iterable<Request> {
    return this.matching(({ stage, partition, epochTried }) => {
      const wanted = stage.type === 'waiting' ? stage.ringVersion : 0;
      return ring.partitions[partition]?.epoch !== epochTried || (wanted > 0 && ring.version >= wanted);
    });
  }

  /**
   * Yields the waiting requests that pass `test`. Each is tested just before it is yielded, because handling
   * one request can change others.
   */
  private *matching(test: (request: Request) => boolean): Generator<Request> {
    for (const request of [...this.requests]) if (this.requests.has(request) && test(request)) yield request;
  }
}
