/** Requests that were handed to other workers and are not answered yet, and whom their replies are for. */
import type { WorkerId } from '../../core/ring/ring-record.js';
import type { CoordinatorOptions } from './coordinator-options.js';
import { EarlierQuestions } from './earlier-questions.js';
import { forwardRead, forwardWrite } from './forward-message.js';
import type { ReadRequest, Request } from './request.js';

/**
 * A read without an answer for this long is asked again: the message may have been dropped from a full
 * queue.
 */
const askAgainMs = 1_000;

export class Forwards {
  /** Requests by their numbers: ids are too large to be quick keys. */
  private readonly open = new Map<number, Request>();
  private readonly earlier = new EarlierQuestions();
  /**
   * Ids grow with time too, so that a late answer to an earlier run of this worker fits no request of this
   * one.
   */
  private readonly firstId: number;
  private nextNumber = 0;

  constructor(private readonly options: CoordinatorOptions) {
    this.firstId = Math.max(0, Math.floor(options.clock.wall())) * 1_000 + 1;
  }

  /** `epoch`: of the partition, as this worker knows it. */
  send(request: Request, peer: WorkerId, epoch: number): void {
    const { clock, send, traces } = this.options;
    const now = clock.now();
    const number = this.nextNumber;
    this.nextNumber += 1;
    const id = this.firstId + number;
    request.stage = { type: 'forwarded', peer, number, at: now };
    this.open.set(number, request);
    const deadlineMs = Math.max(0, Math.ceil(request.deadline - now));
    const header = { id, partition: request.partition, epoch, deadlineMs };
    if (request.kind === 'read') return send(peer, forwardRead(header, request.operation));
    const { trace } = request.operation;
    if (traces === true && trace !== undefined) send(peer, { type: 'trace', id, traceparent: trace });
    const headOnly = request.operation.headOnly === true && this.options.hasCapability?.(peer, 'tx') === true;
    send(peer, forwardWrite(header, request.operation, headOnly));
  }

  /** The request that a reply belongs to; null if it was given up, or if another peer was asked. */
  take(from: WorkerId, id: number): Request | null {
    const number = id - this.firstId;
    const request = this.open.get(number);
    if (request?.stage.type !== 'forwarded' || request.stage.peer !== from) return null;
    this.open.delete(number);
    return request;
  }

  /** The read that a reply belongs to, if it was asked again since. */
  takeEarlier(from: WorkerId, id: number): ReadRequest | null {
    return this.earlier.take(id - this.firstId, from);
  }

  /**
   * The stream to the peer has ended: these get no answer from it. As with all that is gone through here,
   * each is looked at when its turn comes, since what is done with one may change others.
   */
  *takeAllOf(peer: WorkerId): Generator<Request> {
    for (const request of [...this.open.values()]) {
      if (request.stage.type !== 'forwarded' || request.stage.peer !== peer) continue;
      this.close(request);
      yield request;
    }
  }

  /** Reads alone may be asked again: a write could be applied twice. */
  *reads(): Generator<ReadRequest> {
    for (const request of [...this.open.values()])
      if (request.kind === 'read' && request.stage.type === 'forwarded') yield request;
  }

  /** Reads that have waited for so long that they are to be asked again. */
  *lateReads(now: number): Generator<ReadRequest> {
    for (const request of this.reads()) {
      // A primary that is slow is not helped by being asked more often.
      const patienceMs = askAgainMs * 2 ** request.earlierQuestions.length;
      if (request.stage.type === 'forwarded' && request.stage.at + patienceMs <= now) yield request;
    }
  }

  /** The read is about to be asked again; the answer to this question is still as good as any. */
  supersede(request: ReadRequest): void {
    const { stage } = request;
    if (stage.type !== 'forwarded') return;
    this.open.delete(stage.number);
    this.earlier.add(stage.number, stage.peer, request);
  }

  /** The request has its answer, or its time is up. */
  forget(request: Request): void {
    this.close(request);
    if (request.kind === 'read') this.earlier.forget(request);
  }

  private close({ stage }: Request): void {
    if (stage.type === 'forwarded') this.open.delete(stage.number);
  }
}
