/**
 * Modeled workers behind real peer ports. A controller process exchanges the same encrypted messages with them
 * as with real workers, but one process can host many of them.
 */
import { defaultLimits } from '../../../core/limits.js';
import type { WorkerReport } from '../../../core/protocol/messages/control-message.js';
import { decodeRing, encodeRing } from '../../../core/protocol/wire/ring-codec.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { closeLater, host, startWorker, type StartedWorker } from '../../integration/peers/peer-fixture.js';
import type { WorkerDependencies } from '../../unit/control/fake-cluster.js';
import { FakeWorker } from '../../unit/control/fake-worker.js';

export class ModeledWorkers implements WorkerDependencies {
  readonly workers = new Map<string, FakeWorker>();
  readonly controllers = new Map<string, null>();
  readonly restoreError = '';
  readonly encoded = encodeRing;
  private readonly ports = new Map<string, StartedWorker>();
  private readonly rings = new Map<string, RingRecord>();

  get now(): number {
    return performance.now();
  }

  /** Starts a worker that `closeAll` stops, and returns its entry for the controller's `--workers`. */
  async add(id: string, zone: string): Promise<string> {
    const worker = new FakeWorker(id, this);
    const port = await startWorker(id, { storeId: worker.storeId, bootId: worker.bootId, silentMs: 60_000 });
    this.workers.set(id, worker);
    this.ports.set(id, port);
    port.inbox.controllerConnected = (controller) => void this.controllers.set(controller, null);
    port.inbox.controllerRequest = (controller, request) => {
      if (request.type === 'ring') worker.takeRing(this.decodeOnce(request.payload));
      else worker.receive(controller, request);
    };
    const timer = setInterval(() => worker.beat(), defaultLimits.heartbeatIntervalMs);
    closeLater(() => clearInterval(timer));
    return `${id}@${host}:${port.port}:1/${zone}`;
  }

  after(delayMs: number, run: () => void): void {
    setTimeout(run, delayMs).unref();
  }

  freshId(): string {
    return crypto.randomUUID();
  }

  fromWorker({ id }: FakeWorker, controller: string, report: WorkerReport): void {
    this.ports.get(id)?.controllers.send(controller, report);
  }

  joined(...ids: string[]): boolean {
    return ids.every((id) => this.workers.get(id)?.alive === true);
  }

  workerDied({ id }: FakeWorker): void {
    this.ports.get(id)?.stop();
  }

  workerStarted({ id }: FakeWorker): void {
    throw new Error(`${id} cannot restart`);
  }

  /** Shares a ring between the workers, because decoding it for each would delay their heartbeats. */
  private decodeOnce(payload: Uint8Array): RingRecord {
    const text = Buffer.from(payload).toString('latin1');
    const ring = this.rings.get(text) ?? decodeRing(payload);
    if (this.rings.size > 16) this.rings.clear();
    this.rings.set(text, ring);
    return ring;
  }
}
