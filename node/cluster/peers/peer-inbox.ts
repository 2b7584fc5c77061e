/**
 * Demultiplexes peer connections, each of which carries both replication messages and requests forwarded
 * between coordinators.
 */
import type { ControlRequest } from '../../../core/protocol/messages/control-message.js';
import type { PeerBoot } from '../../../core/protocol/messages/log-command.js';
import type { PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { WorkerInbox } from '../../ports.js';

/** The peer events that the coordinator receives. */
export interface ForwardedRequestInbox {
  peerConnected(peer: WorkerId): void;
  peerDisconnected(peer: WorkerId): void;
  peerMessage(peer: WorkerId, message: PeerMessage): void;
}

function isForward({ type }: PeerMessage): boolean {
  switch (type) {
    case 'forwardWrite':
    case 'forwardRead':
    case 'writeReply':
    case 'transactionReply':
    case 'readReply':
    case 'trace':
    case 'rpcRequest':
    case 'rpcResponse':
      return true;
    default:
      return false;
  }
}

export class PeerMessageDispatcher implements WorkerInbox {
  constructor(
    private readonly worker: WorkerInbox,
    private readonly forwards: ForwardedRequestInbox,
    /**
     * Callback that makes the worker's periodic tick run soon. Called when a controller has sent a request or
     * must be notified of a change.
     */
    private readonly wake: () => void,
  ) {}

  peerConnected(peer: PeerBoot): void {
    this.worker.peerConnected(peer);
    this.forwards.peerConnected(peer.id);
    this.wake();
  }

  peerDisconnected(peer: WorkerId): void {
    this.worker.peerDisconnected(peer);
    this.forwards.peerDisconnected(peer);
    this.wake();
  }

  peerMessages(peer: WorkerId, messages: PeerMessage[]): void {
    const others: PeerMessage[] = [];
    for (const message of messages) {
      if (isForward(message)) this.forwards.peerMessage(peer, message);
      else if (message.type !== 'alive') others.push(message);
    }
    if (others.length > 0) this.worker.peerMessages(peer, others);
  }

  controllerConnected(controller: string, runId: string): void {
    this.worker.controllerConnected(controller, runId);
  }

  controllerDisconnected(controller: string): void {
    this.worker.controllerDisconnected(controller);
  }

  controllerRequest(controller: string, request: ControlRequest): void {
    this.worker.controllerRequest(controller, request);
    this.wake();
  }
}
