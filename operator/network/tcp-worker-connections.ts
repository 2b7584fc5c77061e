/**
 * Manages the controller's connections to the workers' peer ports. Messages for a worker that the controller
 * cannot reach directly are relayed by another worker, which forwards them without decoding them.
 */
import {
  controlRequestCodec,
  workerReportCodec,
  workerReportFrameCodec,
  type ControlRequest,
  type WorkerReport,
} from '../../core/protocol/messages/control-message.js';
import { decode, encode, WireError } from '../../core/protocol/wire/wire.js';
import { StreamDialer, type Address, type DialerOptions } from '../../platform/stream/stream-dialer.js';
import { probeStream } from '../../platform/stream/stream-probe.js';
import type { RingMember, WorkerId } from '../../core/ring/ring-record.js';
import type { FramedStream } from '../../platform/stream/framed-stream.js';
import type { ProbeOutcome } from '../../core/control/control-event.js';
import type { ControllerInbox, WorkerConnections } from '../ports.js';

type Inbox = Pick<ControllerInbox, 'workerConnected' | 'workerDisconnected' | 'workerReport'>;

export class TcpWorkerConnections implements WorkerConnections {
  private readonly dialers = new Map<WorkerId, StreamDialer>();
  private readonly streams = new Map<WorkerId, { stream: FramedStream; pid: number }>();

  constructor(
    private readonly options: DialerOptions,
    private readonly inbox: () => Inbox,
  ) {}

  connect(workers: ReadonlyMap<WorkerId, Pick<RingMember, 'host' | 'peerPort'>>): void {
    for (const [id, dialer] of this.dialers) {
      const worker = workers.get(id);
      const { host, port } = dialer.address;
      if (worker?.host === host && worker.peerPort === port) continue;
      this.dialers.delete(id);
      dialer.stop();
    }
    for (const [id, worker] of workers) {
      if (!this.dialers.has(id)) this.dial(id, { host: worker.host, port: worker.peerPort });
    }
  }

  send(worker: WorkerId, request: ControlRequest): void {
    try {
      this.streams.get(worker)?.stream.sendMessage(controlRequestCodec, request);
    } catch (error) {
      this.cannotEncode(worker, request, error);
    }
  }

  sendThrough(via: WorkerId, worker: WorkerId, request: ControlRequest): void {
    try {
      const payload = encode(controlRequestCodec, request);
      this.streams.get(via)?.stream.sendMessage(controlRequestCodec, { type: 'relay', worker, payload });
    } catch (error) {
      this.cannotEncode(worker, request, error);
    }
  }

  probe(worker: WorkerId, timeoutMs: number, done: (outcome: ProbeOutcome) => void): void {
    const address = this.dialers.get(worker)?.address;
    if (address !== undefined) probeStream(address, worker, { ...this.options, timeoutMs }, done);
    // An unknown address is no evidence that the worker is down.
    else setImmediate(done, 'silent');
  }

  /** Returns the worker's process ID, or null if it is not connected. */
  pidOf(worker: WorkerId): number | null {
    return this.streams.get(worker)?.pid ?? null;
  }

  close(): void {
    for (const dialer of this.dialers.values()) dialer.stop();
    this.dialers.clear();
  }

  private dial(id: WorkerId, address: Address): void {
    const dialer = new StreamDialer(address, id, this.options, {
      seen: () => null,
      opened: (stream, hello) => {
        this.streams.set(id, { stream, pid: hello.pid });
        stream.handler = {
          frame: (payload) => this.receive(id, payload),
          closed: (end) => {
            dialer.onClosed(end);
            if (this.streams.get(id)?.stream !== stream) return;
            this.streams.delete(id);
            this.inbox().workerDisconnected(id);
          },
        };
        const { storeId, bootCount, capabilities } = hello;
        this.inbox().workerConnected(id, { storeId, bootCount, capabilities });
      },
    });
    this.dialers.set(id, dialer);
    dialer.start();
  }

  private receive(id: WorkerId, payload: Uint8Array): void {
    for (const report of decode(workerReportFrameCodec, payload)) {
      if (report.type === 'relayed') this.receiveRelayed(id, report.worker, report.payload);
      else this.inbox().workerReport(id, report, null);
    }
  }

  private receiveRelayed(via: WorkerId, worker: WorkerId, payload: Uint8Array): void {
    let report: WorkerReport;
    try {
      report = decode(workerReportCodec, payload);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      // The relaying worker did not decode the payload, so its own connection is not at fault.
      const fields = { via, worker, reason: error.message };
      return this.options.logger.warn('cannot decode a worker report that another worker relayed', fields);
    }
    if (report.type !== 'relayed') this.inbox().workerReport(worker, report, via);
  }

  private cannotEncode(worker: WorkerId, request: ControlRequest, error: unknown): void {
    if (!(error instanceof WireError)) throw error;
    const fields = { worker, type: request.type, reason: error.message };
    this.options.logger.error('cannot encode a request to a worker', fields);
  }
}
