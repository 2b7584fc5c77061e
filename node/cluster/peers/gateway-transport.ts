/** Adapts `TcpPeers` to the transport options that the gateway uses to reach other workers. */
import { hasCapability } from '../../../core/protocol/model/boot-id.js';
import type { GatewayOptions } from '../coordinator/gateway.js';
import type { TcpPeers } from './tcp-peers.js';

type Ways = 'send' | 'isConnected' | 'hasCapability' | 'bulkBytesTo' | 'whenWritable';

export function createGatewayTransport(peers: TcpPeers): Required<Pick<GatewayOptions, Ways>> {
  return {
    send: (peer, message) => peers.send(peer, message),
    isConnected: (peer) => peers.pidOf(peer) !== null,
    hasCapability: (peer, capability) => hasCapability(peers.runIdOf(peer), capability),
    bulkBytesTo: (peer) => peers.loadOf(peer)?.bulkBytes ?? 0,
    whenWritable: (peer, run) => peers.whenWritable(peer, run),
  };
}
