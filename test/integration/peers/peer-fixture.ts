/** Stub workers that consist only of the peer port and an inbox that records incoming messages. */
import { connect, type Socket } from 'node:net';
import { defaultLimits } from '../../../core/limits.js';
import type { HandshakeHello, PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import { TcpControllerConnections } from '../../../node/cluster/peers/tcp-controller-connections.js';
import { TcpListener } from '../../../node/cluster/peers/tcp-listener.js';
import { TcpPeerConnections } from '../../../node/cluster/peers/tcp-peers.js';
import { SystemClock } from '../../../platform/time/clock.js';
import { EndOfTickScheduler } from '../../../platform/time/end-of-tick.js';
import { createLogger } from '../../../platform/logger.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { dial as dialWithKey } from '../../../platform/stream/transport.js';
import type { ClusterKeys } from '../../../platform/stream/cluster-keys.js';
import { createStreamSettings } from '../../../platform/stream/framed-stream.js';
import { StreamMetrics } from '../../../platform/stream/stream-metrics.js';
import type { ControlRequest } from '../../../core/protocol/messages/control-message.js';
import type { PeerBootRecord } from '../../../core/protocol/messages/log-writer-command.js';
import type { RingMember } from '../../../core/ring/ring-record.js';
import type { WorkerNetworkHandlers } from '../../../node/ports.js';
import { testKeys } from '../../support/cluster-keys.js';
import { localProtocolVersions } from '../../../core/protocol/model/negotiation.js';

export const host = '127.0.0.1';
export const logger = createLogger({ level: 'silent', format: 'json', fields: {} });
const closers: (() => void)[] = [];

/** Registers a cleanup function for `closeAll` to run at the end of the test. */
export function closeLater(close: () => void): void {
  closers.push(close);
}

export function closeAll(): void {
  for (const close of closers.splice(0)) close();
}

export class RecordingInbox implements WorkerNetworkHandlers {
  readonly connected: PeerBootRecord[] = [];
  readonly disconnected: string[] = [];
  readonly messages: { peer: string; message: PeerMessage }[] = [];
  /** Number of keepalive messages, which can arrive at any time and are not listed in `messages`. */
  keepalives = 0;
  readonly controllers: string[] = [];
  readonly requests: ControlRequest[] = [];

  peerConnected(peer: PeerBootRecord): void {
    this.connected.push(peer);
  }
  peerDisconnected(peer: string): void {
    this.disconnected.push(peer);
  }
  peerMessages(peer: string, messages: PeerMessage[]): void {
    for (const message of messages) {
      if (message.type === 'alive') this.keepalives += 1;
      else this.messages.push({ peer, message });
    }
  }
  controllerConnected(controller: string): void {
    this.controllers.push(controller);
  }
  controllerDisconnected(controller: string): void {
    this.controllers.splice(this.controllers.indexOf(controller), 1);
  }
  controllerRequest(_controller: string, request: ControlRequest): void {
    this.requests.push(request);
  }
}

interface WorkerSettings {
  clusterId?: string;
  storeId?: string;
  bootCount?: number;
  bootId?: string;
  port?: number;
  queueBytesMax?: number;
  silentMs?: number;
  seen?: HandshakeHello['seen'];
  keys?: ClusterKeys;
}

export async function startWorker(id: string, settings: WorkerSettings = {}) {
  const inbox = new RecordingInbox();
  const metrics = new Metrics();
  const seen = () => settings.seen ?? null;
  const options = {
    self: {
      role: 'worker' as const,
      clusterId: settings.clusterId ?? 'c1',
      deploymentId: 'here',
      id,
      storeId: settings.storeId ?? `store-${id}`,
      bootCount: settings.bootCount ?? 1,
      bootId: settings.bootId ?? 'run-1',
      pid: 4_321,
    },
    keys: settings.keys ?? testKeys,
    settings: createStreamSettings(
      {
        maxPeerQueueBytes: settings.queueBytesMax ?? defaultLimits.maxPeerQueueBytes,
        peerIdleTimeoutMs: settings.silentMs ?? 1_500,
      },
      new SystemClock(),
      new EndOfTickScheduler(),
    ),
    connectTimeoutMs: 500,
    helloTimeoutMs: 500,
    logger,
    metrics: new StreamMetrics(metrics),
    seen,
  };
  const peers = new TcpPeerConnections(options, () => inbox);
  const controllers = new TcpControllerConnections(logger, () => inbox);
  const listener = new TcpListener(options, peers, controllers);
  const port = await listener.listen({ host, port: settings.port ?? 0 });
  const stop = () => {
    listener.close();
    peers.close();
    controllers.close();
  };
  closers.push(stop);
  const count = async (series: string) => {
    const line = (await metrics.text()).split('\n').find((text) => text.startsWith(`kvorum_${series} `));
    return Number(line?.split(' ')[1]);
  };
  return { id, inbox, peers, controllers, port, stop, count, options };
}

export type StartedWorker = Awaited<ReturnType<typeof startWorker>>;

export function members(...workers: { id: string; port: number }[]): Map<string, RingMember> {
  const rest = { host, clientPort: 1, zone: 'z', node: '', state: 'active' as const };
  return new Map(workers.map(({ id, port }) => [id, { ...rest, peerPort: port }]));
}

export function join(...workers: StartedWorker[]): void {
  for (const worker of workers) worker.peers.connect(members(...workers));
}

export function helloOf(changes: Partial<HandshakeHello> = {}): HandshakeHello {
  const versions = { protocolVersions: localProtocolVersions, protocolVersion: localProtocolVersions.max };
  const rest = { role: 'worker' as const, clusterId: 'c1', storeId: 's', seen: null };
  return {
    ...versions,
    ...rest,
    capabilities: [],
    deploymentId: 'here',
    id: 'a',
    bootCount: 1,
    bootId: 'r',
    pid: 0,
    ...changes,
  };
}

export function framed(payload: Uint8Array): Uint8Array {
  const frame = new Uint8Array(4 + payload.length);
  new DataView(frame.buffer).setUint32(0, payload.length);
  frame.set(payload, 4);
  return frame;
}

/** Connects with the test key and sends `parts`. */
export function dial(port: number, ...parts: Uint8Array[]): Socket {
  return send(dialWithKey({ host, port }, testKeys.forAttempt(0)), parts);
}

/** Connects without TLS and sends `parts`. */
export function dialPlaintext(port: number, ...parts: Uint8Array[]): Socket {
  return send(connect({ host, port }), parts);
}

function send(socket: Socket, parts: Uint8Array[]): Socket {
  socket.on('error', () => undefined);
  closers.push(() => socket.destroy());
  for (const part of parts) socket.write(part);
  return socket;
}
