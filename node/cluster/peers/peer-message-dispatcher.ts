/**
 * Demultiplexes peer connections, each of which carries both replication messages and requests forwarded
 * between coordinators.
 */
import type { ControlRequest } from '../../../core/protocol/messages/control-message.js';
import type { PeerBootRecord } from '../../../core/protocol/messages/log-writer-command.js';
import type { PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { WorkerNetworkHandlers } from '../../ports.js';
import type { Gateway } from '../coordinator/gateway.js';

/** Returns whether a peer message belongs to a client request, as opposed to replication. */
function isForGateway({ type }: PeerMessage): boolean {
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

export class PeerMessageDispatcher implements WorkerNetworkHandlers {
  constructor(
    private readonly worker: WorkerNetworkHandlers,
    private readonly gateway: Pick<Gateway, 'peerConnected' | 'peerDisconnected' | 'peerMessage'>,
    /**
     * Callback that makes the worker run its periodic tasks soon, even if it is idle. Called after a request
     * from a controller, and after an event that controllers must learn about, such as a lost connection to
     * another worker.
     */
    private readonly wake: () => void,
  ) {}

  peerConnected(peer: PeerBootRecord): void {
    this.worker.peerConnected(peer);
    this.gateway.peerConnected(peer.id);
    this.wake();
  }

  peerDisconnected(peer: WorkerId): void {
    this.worker.peerDisconnected(peer);
    this.gateway.peerDisconnected(peer);
    this.wake();
  }

  peerMessages(peer: WorkerId, messages: PeerMessage[]): void {
    const others: PeerMessage[] = [];
    for (const message of messages) {
      if (isForGateway(message)) this.gateway.peerMessage(peer, message);
      else if (message.type !== 'alive') others.push(message);
    }
    if (others.length > 0) this.worker.peerMessages(peer, others);
  }

  controllerConnected(controller: string): void {
    this.worker.controllerConnected(controller);
  }

  controllerDisconnected(controller: string): void {
    this.worker.controllerDisconnected(controller);
  }

  controllerRequest(controller: string, request: ControlRequest): void {
    this.worker.controllerRequest(controller, request);
    this.wake();
  }
}
