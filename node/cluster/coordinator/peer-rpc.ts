/**
 * RPCs between workers for requests other than single-key reads and writes. They have no side effects, so a
 * caller that gets no response can retry.
 */
import type { PeerMessage, PeerMessageOf } from '../../../core/protocol/messages/peer-message.js';
import { WireError } from '../../../core/protocol/wire/wire.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { Clock } from '../../ports.js';

/**
 * Why an RPC failed. `late`: it timed out. `gone`: the peer is not connected. `unsupported`: the peer cannot
 * decode the request.
 */
export type RpcFailure = 'late' | 'gone' | 'overloaded' | 'unsupported';
/** The reason for an error message, to follow the peer's name. */
export const describeRpcFailure: Record<RpcFailure, string> = {
  late: 'has not answered in time',
  gone: 'cannot be reached',
  overloaded: 'is overloaded',
  unsupported: 'does not support this request',
};
export type RpcCallback = (answer: Uint8Array | RpcFailure) => void;
/** An RPC handler. It must call `answer` exactly once. */
export type RpcHandler = (body: Uint8Array, answer: (body: Uint8Array) => void) => void;

export interface PeerRpcOptions {
  clock: Clock;
  /** Sends a message to a peer. The message may be dropped. */
  send: (peer: WorkerId, message: PeerMessage) => void;
  isConnected: (peer: WorkerId) => boolean;
}

interface Question {
  peer: WorkerId;
  giveUpAt: number;
  answered: RpcCallback;
}

/**
 * Maximum number of incoming RPCs in progress per kind. The limit is per kind so that long polls cannot block
 * other RPCs.
 */
const inWorkMax = 256;
const noBody = new Uint8Array(0);

export class PeerRpc {
  private readonly open = new Map<number, Question>();
  private readonly answerers = new Map<string, { answerer: RpcHandler; inWork: number }>();
  private nextId: number;

  constructor(private readonly options: PeerRpcOptions) {
    // Derive IDs from the wall clock, so that a late response to an earlier boot matches no request of this
    // one.
    this.nextId = Math.max(0, Math.floor(options.clock.wall())) * 1_000 + 1;
  }

  answer(kind: string, answerer: RpcHandler): void {
    this.answerers.set(kind, { answerer, inWork: 0 });
  }

  /**
   * Sends an RPC with a timeout of `patienceMs`. `answered` is called exactly once, and never synchronously.
   */
  ask(peer: WorkerId, kind: string, body: Uint8Array, patienceMs: number, answered: RpcCallback): void {
    const { clock, send, isConnected } = this.options;
    const id = this.nextId;
    this.nextId += 1;
    const canAnswer = isConnected(peer);
    this.open.set(id, { peer, giveUpAt: canAnswer ? clock.now() + patienceMs : -Infinity, answered });
    if (canAnswer)
      send(peer, { type: 'ask', id, kind, body, deadlineMs: Math.max(0, Math.ceil(patienceMs)) });
  }

  message(from: WorkerId, message: PeerMessage): void {
    if (message.type === 'ask') this.asked(from, message);
    else if (message.type === 'answer') this.take(from, message);
  }

  peerDisconnected(peer: WorkerId): void {
    for (const [id, question] of [...this.open]) if (question.peer === peer) this.settle(id, 'gone');
  }

  get isIdle(): boolean {
    return this.open.size === 0;
  }

  tick(): void {
    if (this.open.size === 0) return;
    const { clock, isConnected } = this.options;
    const now = clock.now();
    for (const [id, { giveUpAt, peer }] of [...this.open]) {
      if (giveUpAt > now) continue;
      this.settle(id, isConnected(peer) ? 'late' : 'gone');
    }
  }

  private settle(id: number, answer: Uint8Array | RpcFailure): void {
    const question = this.open.get(id);
    if (question === undefined) return;
    this.open.delete(id);
    question.answered(answer);
  }

  private take(from: WorkerId, { id, result, body }: PeerMessageOf<'answer'>): void {
    if (this.open.get(id)?.peer !== from) return;
    // Copy the body, which would otherwise keep a much larger buffer alive. See `byte-arena.ts`.
    if (result === 'answered') this.settle(id, body.slice());
    else this.settle(id, result === 'unknownKind' ? 'unsupported' : 'overloaded');
  }

  private asked(from: WorkerId, { id, kind, body }: PeerMessageOf<'ask'>): void {
    const { send } = this.options;
    const known = this.answerers.get(kind);
    if (known === undefined || known.inWork >= inWorkMax) {
      const result = known === undefined ? 'unknownKind' : 'overloaded';
      send(from, { type: 'answer', id, result, body: noBody });
      return;
    }
    known.inWork += 1;
    try {
      known.answerer(body.slice(), (answer) => {
        known.inWork -= 1;
        send(from, { type: 'answer', id, result: 'answered', body: answer });
      });
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      // Another release may use a different request format. That must not close the connection, which writes
      // also use.
      known.inWork -= 1;
      send(from, { type: 'answer', id, result: 'unknownKind', body: noBody });
    }
  }
}
