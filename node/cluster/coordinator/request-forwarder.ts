/** Tracks the requests that were forwarded to other workers, and matches responses to them. */
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { CoordinatorOptions } from './coordinator-options.js';
import { firstRequestId } from './request-ids.js';
import { toForwardReadMessage, toForwardWriteMessage } from './forward-message.js';
import type { ReadRequest, Request } from './request.js';

/**
 * Time after which an unanswered read is sent again, in milliseconds. The message may have been dropped from
 * a full queue.
 */
const resendAfterMs = 1_000;

export class RequestForwarder {
  /**
   * The requests that were forwarded to other workers and have no response yet. The map key is the request ID
   * minus `firstId`, because a `Map` is faster with small integers as keys.
   */
  private readonly pending = new Map<number, Request>();
  /**
   * Unanswered attempts of forwarded reads that have since been retried. The map key is the attempt's request
   * ID minus `firstId`.
   *
   * The attempts are kept so that a late response can still complete the read. That is safe, because the
   * value was read while the client was waiting. Without this, no read would complete if the primary always
   * responded more slowly than the retry timeout.
   */
  private readonly superseded = new Map<number, { request: ReadRequest; peer: WorkerId }>();
  private readonly firstId: number;
  private nextNumber = 0;

  constructor(private readonly options: CoordinatorOptions) {
    this.firstId = firstRequestId(options.bootId);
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
    send(peer, toForwardWriteMessage(header, request.operation));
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
   * Matches a late response to a forwarded read that has since been retried. Returns the read whose earlier
   * attempt was sent to the worker `from` with this `id`, or null if there is none. The attempt is removed,
   * so it matches only once.
   */
  takeSuperseded(from: WorkerId, id: number): ReadRequest | null {
    const number = id - this.firstId;
    const attempt = this.superseded.get(number);
    if (attempt?.peer !== from) return null;
    this.superseded.delete(number);
    return attempt.request;
  }

  /**
   * Removes and yields the unanswered requests that match, given the peer to which each was forwarded.
   * A request is skipped if it completes or is rerouted while the caller handles an earlier one.
   */
  *takeAll(matches: (request: Request, peer: WorkerId) => boolean): Generator<Request> {
    for (const request of [...this.pending.values()]) {
      if (request.stage.type !== 'forwarded' || !matches(request, request.stage.peer)) continue;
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
