/**
 * Manages the connections from controllers, by controller ID. Two controllers may be connected during a
 * takeover.
 */
import {
  controlRequestFrameCodec,
  workerReportCodec,
  type WorkerReport,
} from '../../../core/protocol/messages/control-message.js';
import { decode, WireError } from '../../../core/protocol/wire/wire.js';
import type { HandshakeHello } from '../../../core/protocol/messages/peer-message.js';
import type { Logger } from '../../../platform/logger.js';
import type { FramedStream, StreamCloseInfo } from '../../../platform/stream/framed-stream.js';
import type { HandshakeRejection } from '../../../platform/stream/handshake.js';
import type { ControllerConnections, WorkerNetworkHandlers } from '../../ports.js';

const controllersMax = 16;
/**
 * Multiplier of the idle timeout for controller connections. A controller that has just started must load all
 * state and may be unresponsive for a while. Closing its connection would delay failovers, whereas keeping a
 * dead one open is harmless.
 */
const idleTimeoutFactor = 3;

export class TcpControllerConnections implements ControllerConnections {
  private readonly streams = new Map<string, FramedStream>();

  constructor(
    private readonly logger: Logger,
    private readonly inbox: () => WorkerNetworkHandlers,
  ) {}

  send(controller: string, report: WorkerReport): void {
    try {
      this.streams.get(controller)?.sendMessage(workerReportCodec, report);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      const fields = { controller, type: report.type, reason: error.message };
      this.logger.error('failed to encode a report for the controller', fields);
    }
  }

  /** Returns why a controller's connection must be rejected, or null if it is accepted. */
  checkHandshake(hello: HandshakeHello): HandshakeRejection | null {
    return this.streams.size >= controllersMax && !this.streams.has(hello.id) ? 'too_many_connections' : null;
  }

  accept(stream: FramedStream, hello: HandshakeHello, onClose: (end: StreamCloseInfo) => void): void {
    const { id } = hello;
    this.streams.get(id)?.close('replaced', `by boot ${hello.bootId}`);
    this.streams.set(id, stream);
    stream.idleTimeoutMs *= idleTimeoutFactor;
    stream.handler = {
      frame: (payload) => {
        const requests = decode(controlRequestFrameCodec, payload);
        for (const request of requests) this.inbox().controllerRequest(id, request);
      },
      closed: (end) => {
        onClose(end);
        if (this.streams.get(id) !== stream) return;
        this.streams.delete(id);
        this.inbox().controllerDisconnected(id);
      },
    };
    this.inbox().controllerConnected(id);
  }

  close(): void {
    for (const stream of [...this.streams.values()]) stream.close('stopped');
  }
}
