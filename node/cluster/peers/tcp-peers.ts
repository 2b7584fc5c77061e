/**
 * Manages the connections to other workers. Each pair of workers has one connection, opened by the worker
 * with the smaller ID. A new connection replaces the existing one, unless it comes from an earlier start of
 * the peer's process, in which case it is rejected.
 */
import { largeValueThresholdBytes } from '../../../core/limits.js';
import {
  peerFrameCodec,
  peerMessageCodec,
  type HandshakeHello,
  type PeerMessage,
} from '../../../core/protocol/messages/peer-message.js';
import { decode, encode, WireError } from '../../../core/protocol/wire/wire.js';
import { StreamDialer, type DialerOptions } from '../../../platform/stream/stream-dialer.js';
import type { PeerBootRecord } from '../../../core/protocol/messages/log-writer-command.js';
import type { RingMember, WorkerId } from '../../../core/ring/ring-record.js';
import type { FramedStream, StreamCloseInfo } from '../../../platform/stream/framed-stream.js';
import type { HandshakeRejection } from '../../../platform/stream/handshake.js';
import type { WorkerPeerConnections, WorkerNetworkHandlers } from '../../ports.js';
import type { GatewayOptions } from '../coordinator/gateway.js';
import { partResultBytes } from '../../../core/protocol/messages/transaction-message.js';

const aliveFrame = encode(peerFrameCodec, [{ type: 'alive' }]);

interface PeerStream {
  stream: FramedStream;
  boot: PeerBootRecord;
  pid: number;
}

/**
 * Send queue sizes and idle time of a connection to another worker.
 *
 * - `queuedBytes`: total size of the queued messages.
 * - `urgentBytes`: size of the high-priority messages among them.
 * - `bulkBytes`: size of the large read responses, which have low priority.
 * - `idleForMs`: time since the peer's last message.
 */
export interface PeerSendQueueStats {
  queuedBytes: number;
  urgentBytes: number;
  bulkBytes: number;
  idleForMs: number;
}

export interface TcpPeerConnectionsOptions extends DialerOptions {
  /**
   * Returns this worker's record of the last time that `peer` started. The record is sent to `peer` in the
   * connection handshake.
   */
  seen: (peer: WorkerId) => HandshakeHello['seen'];
}

export class TcpPeerConnections implements WorkerPeerConnections {
  private readonly streams = new Map<WorkerId, PeerStream>();
  private readonly dialers = new Map<WorkerId, StreamDialer>();

  constructor(
    private readonly options: TcpPeerConnectionsOptions,
    private readonly inbox: () => WorkerNetworkHandlers,
  ) {}

  connect(members: ReadonlyMap<WorkerId, RingMember>): void {
    for (const [id, dialer] of this.dialers) {
      const member = members.get(id);
      const { host, port } = dialer.address;
      if (member?.host === host && member.peerPort === port) continue;
      this.dialers.delete(id);
      dialer.stop();
    }
    for (const [id, member] of members) {
      if (!this.isDialerFor(id) || this.dialers.has(id)) continue;
      this.dial(id, { host: member.host, port: member.peerPort });
    }
  }

  send(peer: WorkerId, message: PeerMessage): void {
    const stream = this.streams.get(peer)?.stream;
    try {
      // Log entries and leases have priority over snapshot chunks, which have priority over large read
      // responses.
      const isSnapshot = message.type === 'snapshotChunk';
      const isRead =
        (message.type === 'txnVote' && partResultBytes(message.result) >= largeValueThresholdBytes) ||
        (message.type === 'readReply' && message.value.length >= largeValueThresholdBytes) ||
        ((message.type === 'rpcResponse' || message.type === 'transactionReply') &&
          message.body.length >= largeValueThresholdBytes);
      if (isSnapshot || isRead) stream?.sendBulk(encode(peerFrameCodec, [message]), isSnapshot);
      else stream?.sendMessage(peerMessageCodec, message);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      const fields = { peer, type: message.type, reason: error.message };
      this.options.logger.error('failed to encode a peer message', fields);
    }
  }

  /**
   * Calls `run` when the connection has capacity for a large message. It is never called if there is no
   * connection, or if the connection closes first.
   */
  whenWritable(peer: WorkerId, run: () => void): void {
    this.streams.get(peer)?.stream.whenWritable(run);
  }

  /**
   * Returns whether a response of `bytes` may be queued. A small one must not fill the queue that replication uses.
   * Large ones share `bulkBytesMax`, of which the queue of a slow peer leaves a part to the others.
   */
  canQueue(peer: WorkerId, bytes: number, bulkBytesMax: number): boolean {
    const stream = bytes < 1024 ? undefined : this.streams.get(peer)?.stream;
    if (stream === undefined) return true;
    if (bytes < largeValueThresholdBytes) return stream.urgentBytes < this.options.settings.maxQueueBytes / 2;
    let free = bulkBytesMax - bytes;
    for (const other of this.streams.values()) free -= other.stream.bulkBytes;
    return stream.bulkBytes === 0 || stream.bulkBytes <= 2 * free;
  }

  /** Returns the load on a peer's connection, or null if the peer is not connected. */
  loadOf(peer: WorkerId): PeerSendQueueStats | null {
    return this.streams.get(peer)?.stream ?? null;
  }

  /** Returns the process ID of a peer, or null if it is not connected. */
  pidOf(peer: WorkerId): number | null {
    return this.streams.get(peer)?.pid ?? null;
  }

  /** Returns why an incoming connection from a worker must be rejected, or null if it is accepted. */
  checkHandshake(hello: HandshakeHello): HandshakeRejection | null {
    if (this.isDialerFor(hello.id)) return 'wrong_direction';
    const current = this.streams.get(hello.id)?.boot;
    const isStale = current?.storeId === hello.storeId && current.bootCount > hello.bootCount;
    return isStale ? 'stale_boot' : null;
  }

  /** Registers an incoming or outgoing connection after its handshake. */
  accept(stream: FramedStream, hello: HandshakeHello, onClose: (end: StreamCloseInfo) => void): void {
    const { id, storeId, bootCount, bootId } = hello;
    this.streams.get(id)?.stream.close('replaced', `by boot ${bootId}`);
    const peer: PeerStream = { stream, boot: { id, storeId, bootCount, bootId }, pid: hello.pid };
    this.streams.set(id, peer);
    stream.keepaliveFrame = aliveFrame;
    stream.handler = {
      frame: (payload) => this.inbox().peerMessages(id, decode(peerFrameCodec, payload)),
      closed: (end) => {
        onClose(end);
        if (this.streams.get(id) !== peer) return;
        this.streams.delete(id);
        this.inbox().peerDisconnected(id);
      },
    };
    this.inbox().peerConnected(peer.boot);
    // The handshake includes the peer's record of this worker's latest boot. Process it like a `remembered`
    // message.
    if (hello.seen !== null) this.inbox().peerMessages(id, [{ type: 'remembered', ...hello.seen }]);
  }

  /** Flushes and closes all connections. */
  close(): void {
    for (const dialer of this.dialers.values()) dialer.stop();
    this.dialers.clear();
    for (const { stream } of [...this.streams.values()]) stream.close('stopped');
  }

  private isDialerFor(peer: WorkerId): boolean {
    return this.options.self.id < peer;
  }

  private dial(id: WorkerId, address: StreamDialer['address']): void {
    const dialer = new StreamDialer(address, id, this.options, {
      seen: () => this.options.seen(id),
      opened: (stream, hello) => this.accept(stream, hello, (end) => dialer.onClosed(end)),
    });
    this.dialers.set(id, dialer);
    dialer.start();
  }
}

type Transport = 'send' | 'isConnected' | 'canQueue' | 'whenWritable';

/** Adapts `TcpPeerConnections` to the transport options that the gateway uses to reach other workers. */
export function createGatewayTransport(
  peers: TcpPeerConnections,
  queueBytesMax: number,
): Required<Pick<GatewayOptions, Transport>> {
  return {
    send: (peer, message) => peers.send(peer, message),
    isConnected: (peer) => peers.pidOf(peer) !== null,
    canQueue: (peer, bytes) => peers.canQueue(peer, bytes, queueBytesMax),
    whenWritable: (peer, run) => peers.whenWritable(peer, run),
  };
}
