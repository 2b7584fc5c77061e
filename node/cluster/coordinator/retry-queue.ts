/**
 * The requests that are waiting for a retry. Each waits for a backoff delay, a newer ring, a peer connection,
 * or capacity on a connection.
 */
import type { NotAppliedReason } from '../../../core/protocol/model/operation.js';
import type { RingRecord, WorkerId } from '../../../core/ring/ring-record.js';
import type { CoordinatorOptions } from './coordinator-options.js';
import { isWaitingForCapacity, type Request } from './request.js';

const pauseFirstMs = 25;
const pauseMaxMs = 200;

export class RetryQueue {
  private readonly requests = new Set<Request>();

  constructor(private readonly options: CoordinatorOptions) {}

  /**
   * Pauses a request until its backoff elapses, a peer connects, or the ring reaches `ringVersion` (if that
   * is newer than this worker's).
   */
  pause(request: Request, reason: NotAppliedReason, detail: string, ringVersion: number): void {
    const { clock, local } = this.options;
    request.pauseMs = Math.min(pauseMaxMs, Math.max(pauseFirstMs, request.pauseMs * 2));
    request.reason = reason;
    request.detail = detail;
    const known = local.ring()?.version ?? 0;
    const retryAt = clock.now() + request.pauseMs;
    request.stage = { type: 'waiting', retryAt, ringVersion: ringVersion > known ? ringVersion : 0 };
    this.requests.add(request);
  }

  /**
   * Pauses a request until the connection to `peer` has capacity. Then calls `send`, unless the request has
   * been retried or has timed out.
   */
  pauseForRoom(request: Request, peer: WorkerId, send: () => void): void {
    const stage = { type: 'waiting', retryAt: Infinity, ringVersion: 0, roomTo: peer } as const;
    Object.assign(request, { stage, reason: 'overloaded', detail: `too much waits to be sent to ${peer}` });
    this.requests.add(request);
    this.options.whenRoom?.(peer, () => {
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
    return this.those(({ stage }) => stage.type === 'waiting' && stage.retryAt <= now);
  }

  /** Yields the requests that a new peer connection may unblock. */
  forConnection(): Iterable<Request> {
    return this.those((request) => request.reason !== 'moving' && !isWaitingForCapacity(request));
  }

  /** Yields the requests that were waiting for capacity on a connection that has closed. */
  forRoomTo(peer: WorkerId): Iterable<Request> {
    return this.those((request) => isWaitingForCapacity(request, peer));
  }

  /** Yields the requests that were waiting for this ring, or whose partition has another epoch in it. */
  forRing(ring: RingRecord): Iterable<Request> {
    return this.those(({ stage, partition, epochTried }) => {
      const wanted = stage.type === 'waiting' ? stage.ringVersion : 0;
      return ring.partitions[partition]?.epoch !== epochTried || (wanted > 0 && ring.version >= wanted);
    });
  }

  /** Checks each request just before yielding it, because handling one request can change others. */
  private *those(test: (request: Request) => boolean): Generator<Request> {
    for (const request of [...this.requests]) if (this.requests.has(request) && test(request)) yield request;
  }
}
