/**
 * RPCs between workers for requests other than single-key reads and writes. They have no side effects, so a
 * caller that gets no response can retry.
 */
import type { PeerMessage, PeerMessageOf } from '../../../core/protocol/messages/peer-message.js';
import { decode, WireError, type Codec } from '../../../core/protocol/wire/wire.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { CoordinatorOptions } from './coordinator-options.js';
import { firstRequestId } from './request-ids.js';

/**
 * Why an RPC failed. `late`: it timed out. `gone`: the peer is not connected. `unsupported`: the peer cannot
 * decode the request.
 */
export type RpcFailure = 'late' | 'gone' | 'overloaded' | 'unsupported';
/**
 * Error text for each kind of RPC failure. It is appended to the peer's name, as in "worker-1 is overloaded".
 */
export const rpcFailureMessages: Record<RpcFailure, string> = {
  late: 'did not respond in time',
  gone: 'cannot be reached',
  overloaded: 'is overloaded',
  unsupported: 'does not support this request',
};
export type RpcCallback = (response: Uint8Array | RpcFailure) => void;
/** An RPC handler. It must call `respond` exactly once. */
export type RpcHandler = (body: Uint8Array, respond: (body: Uint8Array) => void) => void;

export type PeerRpcOptions = Pick<
  CoordinatorOptions,
  'bootId' | 'clock' | 'send' | 'isConnected' | 'memory' | 'canQueue'
>;

/** Dependencies of a service that reads from the local replicas, and from other workers through RPCs. */
export interface RpcServiceOptions extends Pick<
  CoordinatorOptions,
  'id' | 'clock' | 'local' | 'isConnected'
> {
  rpc: PeerRpc;
}

interface PendingCall {
  peer: WorkerId;
  deadline: number;
  callback: RpcCallback;
}

const noBody = new Uint8Array(0);

export class PeerRpc {
  private readonly pending = new Map<number, PendingCall>();
  private readonly handlers = new Map<string, { handler: RpcHandler; bytes: number }>();
  private nextId: number;

  constructor(private readonly options: PeerRpcOptions) {
    this.nextId = firstRequestId(options.bootId);
  }

  /** Registers a handler. `bytes` of memory are reserved for each call before it starts. */
  register(kind: string, bytes: number, handler: RpcHandler): void {
    this.handlers.set(kind, { handler, bytes });
  }

  /**
   * Sends an RPC with a timeout of `timeoutMs`. `callback` is called exactly once, and never synchronously.
   */
  call(peer: WorkerId, kind: string, body: Uint8Array, timeoutMs: number, callback: RpcCallback): void {
    const { clock, send, isConnected } = this.options;
    const id = this.nextId;
    this.nextId += 1;
    const isReachable = isConnected(peer);
    this.pending.set(id, { peer, deadline: isReachable ? clock.now() + timeoutMs : -Infinity, callback });
    if (isReachable)
      send(peer, { type: 'rpcRequest', id, kind, body, deadlineMs: Math.max(0, Math.ceil(timeoutMs)) });
  }

  peerMessage(from: WorkerId, message: PeerMessage): void {
    if (message.type === 'rpcRequest') this.onRequest(from, message);
    else if (message.type === 'rpcResponse') this.onResponse(from, message);
  }

  peerDisconnected(peer: WorkerId): void {
    for (const [id, call] of [...this.pending]) if (call.peer === peer) this.settle(id, 'gone');
  }

  tick(): void {
    if (this.pending.size === 0) return;
    const { clock, isConnected } = this.options;
    const now = clock.now();
    for (const [id, { deadline, peer }] of [...this.pending])
      if (deadline <= now) this.settle(id, isConnected(peer) ? 'late' : 'gone');
  }

  private settle(id: number, response: Uint8Array | RpcFailure): void {
    const call = this.pending.get(id);
    if (call === undefined) return;
    this.pending.delete(id);
    call.callback(response);
  }

  private onResponse(from: WorkerId, { id, result, body }: PeerMessageOf<'rpcResponse'>): void {
    if (this.pending.get(id)?.peer !== from) return;
    // Copy the body, which would otherwise keep a much larger buffer alive. See `byte-arena.ts`.
    if (result === 'answered') this.settle(id, body.slice());
    else this.settle(id, result === 'unknownKind' ? 'unsupported' : 'overloaded');
  }

  private onRequest(from: WorkerId, { id, kind, body }: PeerMessageOf<'rpcRequest'>): void {
    const { send, canQueue } = this.options;
    const memory = this.options.memory.open('peers', `${from} ${kind}`);
    const respond = (result: PeerMessageOf<'rpcResponse'>['result'], response: Uint8Array = noBody) => {
      memory.release();
      send(from, { type: 'rpcResponse', id, result, body: response });
    };
    const registered = this.handlers.get(kind);
    if (registered === undefined) return respond('unknownKind');
    const request = body.slice();
    memory.growWhenFree(registered.bytes, (isGranted) => {
      if (!isGranted) return respond('overloaded');
      try {
        registered.handler(request, (response) =>
          canQueue?.(from, response.length) === false ? respond('overloaded') : respond('answered', response),
        );
      } catch (error) {
        if (!(error instanceof WireError)) throw error;
        // Another release may use a different request format. That must not close the connection, which writes
        // also use.
        respond('unknownKind');
      }
    });
  }
}

/** Decodes a response. Returns null if the call failed or the response is malformed. */
export function decodeRpcResponse<T>(codec: Codec<T>, response: Uint8Array | RpcFailure): T | null {
  try {
    return typeof response === 'string' ? null : decode(codec, response);
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
