/** Tracks the requests that were forwarded to other workers, and matches responses to them. */
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { CoordinatorOptions } from './coordinator-options.js';
import { toForwardReadMessage, toForwardWriteMessage } from './forward-message.js';
import type { ReadRequest, Request } from './request.js';

/**
 * Time after which an unanswered read is sent again, in milliseconds. The message may have been dropped from
 * a full queue.
 */
const resendAfterMs = 1_000;

export class RequestForwarder {
  /**
   * Forwarded requests that await a response, keyed by request ID minus `firstId`. The full IDs are too large
   * to be fast map keys.
   */
  private readonly pending = new Map<number, Request>();
  /**
   * Earlier attempts of forwarded reads that were resent for lack of a response. The map has the same keys as
   * `pending`.
   *
   * A late response to an earlier attempt is still accepted, because it was served while the client was
   * waiting. Otherwise no read would complete if the primary always took longer than the retry timeout.
   */
  private readonly superseded = new Map<number, { request: ReadRequest; peer: WorkerId }>();
  /**
   * ID of the first request that this process forwards. It is derived from the wall clock, so that a late
   * response to a request from before a restart matches no current request.
   */
  private readonly firstId: number;
  private nextNumber = 0;

  constructor(private readonly options: CoordinatorOptions) {
    this.firstId = Math.max(0, Math.floor(options.clock.wall())) * 1_000 + 1;
  }

  /** Forwards a request to a peer. `epoch` is the partition's epoch in this worker's ring. */
  send(request: Request, peer: WorkerId, epoch: number): void {
    const { clock, send, traces } = this.options;
    const now = clock.now();
    const number = this.nextNumber;
    this.nextNumber += 1;
    const id = this.firstId + number;
    request.stage = { type: 'forwarded', peer, number, at: now };
    this.pending.set(number, request);
    const deadlineMs = Math.max(0, Math.ceil(request.deadline - now));
    const header = { id, partition: request.partition, epoch, deadlineMs };
    if (request.kind === 'read') return send(peer, toForwardReadMessage(header, request.operation));
    const { trace } = request.operation;
    if (traces === true && trace !== undefined) send(peer, { type: 'trace', id, traceparent: trace });
    const headOnly = request.operation.headOnly === true && this.options.hasCapability?.(peer, 'tx') === true;
    send(peer, toForwardWriteMessage(header, request.operation, headOnly));
  }

  /**
   * Removes and returns the request that a response belongs to. Returns null if it is no longer outstanding
   * or was sent to another peer.
   */
  take(from: WorkerId, id: number): Request | null {
    const number = id - this.firstId;
    const request = this.pending.get(number);
    if (request?.stage.type !== 'forwarded' || request.stage.peer !== from) return null;
    this.pending.delete(number);
    return request;
  }

  /**
   * Looks up a late response among the reads that have since been sent again. Returns the read that it
   * responds to, or null if there is none. A second response with the same ID is not matched.
   */
  takeSuperseded(from: WorkerId, id: number): ReadRequest | null {
    const number = id - this.firstId;
    const attempt = this.superseded.get(number);
    if (attempt?.peer !== from) return null;
    this.superseded.delete(number);
    return attempt.request;
  }

  /**
   * Yields the requests that were forwarded to `peer`, and stops tracking them. Called when that peer
   * disconnects. Each request is checked just before it is yielded, because handling one can change others.
   */
  *takeAllOf(peer: WorkerId): Generator<Request> {
    for (const request of [...this.pending.values()]) {
      if (request.stage.type !== 'forwarded' || request.stage.peer !== peer) continue;
      this.deletePending(request);
      yield request;
    }
  }

  /** Yields the outstanding reads. Only reads may be resent, because a write could be applied twice. */
  *reads(): Generator<ReadRequest> {
    for (const request of [...this.pending.values()])
      if (request.kind === 'read' && request.stage.type === 'forwarded') yield request;
  }

  /** Yields the reads whose retry timeout has passed. */
  *overdueReads(now: number): Generator<ReadRequest> {
    for (const request of this.reads()) {
      // Back off exponentially, because more requests do not help a slow primary.
      const timeoutMs = resendAfterMs * 2 ** request.supersededAttempts.length;
      if (request.stage.type === 'forwarded' && request.stage.at + timeoutMs <= now) yield request;
    }
  }

  /**
   * Prepares a forwarded read to be sent again. A late response to the attempt already sent will still be
   * accepted.
   */
  supersede(request: ReadRequest): void {
    const { stage } = request;
    if (stage.type !== 'forwarded') return;
    this.pending.delete(stage.number);
    this.superseded.set(stage.number, { request, peer: stage.peer });
    request.supersededAttempts = [...request.supersededAttempts, stage.number];
  }

  /** Stops tracking a request that has completed or timed out. */
  remove(request: Request): void {
    this.deletePending(request);
    if (request.kind === 'read')
      for (const number of request.supersededAttempts) this.superseded.delete(number);
  }

  private deletePending({ stage }: Request): void {
    if (stage.type === 'forwarded') this.pending.delete(stage.number);
  }
}
