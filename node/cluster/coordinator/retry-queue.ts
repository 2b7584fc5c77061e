/**
 * The requests that are waiting for a retry. Each waits for a backoff delay, a newer ring, a peer connection,
 * or capacity on a connection.
 */
import type { NotAppliedReason } from '../../../core/protocol/model/operation.js';
import type { RingRecord, WorkerId } from '../../../core/ring/ring-record.js';
import type { CoordinatorOptions } from './coordinator-options.js';
import { isWaitingForCapacity, type Request } from './request.js';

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
   * Queues a request for a retry, which happens when its backoff elapses or a peer connects. If `ringVersion`
   * is newer than this worker's ring configuration, the arrival of that version also triggers the retry.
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
    Object.assign(request, { stage, reason: 'overloaded', detail: `the send queue to ${peer} is full` });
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
   * Yields the waiting requests that a new ring configuration may unblock: those that were waiting for its
   * version, and those whose partition has a new replication epoch.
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
