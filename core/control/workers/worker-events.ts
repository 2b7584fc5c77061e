/**
 * Handles events about workers: changes to the expected set, opened and closed connections, and reports. It
 * routes each event to the relevant components, and the next planning pass acts on the result.
 */
import type { WorkerReport, WorkerReportOf } from '../../protocol/messages/control-message.js';
import { decodeRing } from '../../protocol/wire/ring-codec.js';
import { WireError } from '../../protocol/wire/wire.js';
import { epochSum } from '../../ring/elections.js';
import type { WorkerId } from '../../ring/ring-record.js';
import type { ExpectedWorker, WorkerHandshake } from '../control-event.js';
import type { ControllerComponents } from '../controller-components.js';
import { hasWorkerRecovered } from '../ring/membership.js';
import {
  recordWorkerIdentity,
  isFromCurrentBoot,
  mergeHeartbeat,
  recordHealth,
  type WorkerRecord,
} from './worker-directory.js';

export class WorkerEventHandler {
  constructor(private readonly components: ControllerComponents) {}

  expected(expectations: readonly ExpectedWorker[], now: number): void {
    const { workers, detector, requests, schedule } = this.components;
    const before = new Map(workers.all().map((worker) => [worker.id, worker.expected?.ready ?? null]));
    workers.expect(expectations, now);
    for (const { id, ready } of expectations) {
      const worker = workers.get(id);
      if (ready === false && before.get(id) !== false && worker !== undefined) detector.suspect(worker, now);
    }
    schedule.planImmediately();
    requests.connect();
  }

  connected(id: WorkerId, { storeId, bootCount, capabilities }: WorkerHandshake, now: number): void {
    const { workers, requests, schedule } = this.components;
    const worker = workers.ensure(id, now);
    if (worker === undefined) return;
    recordWorkerIdentity(worker, storeId, bootCount);
    worker.capabilities = capabilities;
    worker.connected = true;
    worker.complete = false;
    this.handleContact(worker, null, now);
    schedule.planImmediately();
    requests.requestFullReport(worker, now);
    if (!requests.hasPublishedRing(worker)) requests.sendRing(worker, now);
  }

  private handleContact(workerRecord: WorkerRecord, via: WorkerId | null, now: number): void {
    const { id: worker, deadAt } = workerRecord;
    const isRecovered = hasWorkerRecovered(workerRecord, this.components.updater.record);
    this.components.detector.handleContact(workerRecord, via, now);
    if (!isRecovered) return;
    const downMs = Math.round(now - (deadAt ?? now));
    this.components.logEvent('worker recovered', { event: 'worker_recovered', worker, downMs });
  }

  disconnected(id: WorkerId, now: number): void {
    const { workers, detector, schedule } = this.components;
    const worker = workers.get(id);
    if (worker === undefined) return;
    worker.connected = false;
    schedule.planImmediately();
    detector.suspect(worker, now);
  }

  reported(id: WorkerId, report: WorkerReport, via: WorkerId | null, now: number): void {
    const { workers, updater, initializer, reconfigurations, requests, schedule, stores } = this.components;
    const worker = workers.ensure(id, now);
    if (worker === undefined) return;
    if ('bootCount' in report && !isFromCurrentBoot(worker, report.storeId, report.bootCount)) return;
    // Late messages from a closed connection do not revive a dead worker.
    if (via !== null || worker.connected || worker.liveness !== 'dead') this.handleContact(worker, via, now);
    switch (report.type) {
      case 'heartbeat':
        // A relayed heartbeat that arrives after a reconnect can be older than the direct ones.
        if (via !== null && worker.connected) return;
        if (stores.noteRingVersion(worker, report.ringVersion, updater.record, now)) updater.reload(now);
        // Plan on the next tick, so that changes from several workers are handled together.
        if (mergeHeartbeat(worker, report, now)) schedule.planWithNextTick();
        requests.refreshReport(worker, now);
        this.remind(worker);
        if (worker.ringVersion === updater.record?.version && worker.ringEpochSum > epochSum(updater.record))
          requests.requestRing(worker, now);
        return updater.observeReplicas(worker, now);
      case 'store':
        if (stores.recordReport(worker, report, now)) updater.reload(now);
        updater.observeReplicas(worker, now);
        if (!report.votes) schedule.planImmediately();
        return;
      case 'access':
        worker.access = { version: report.version, hash: report.hash };
        return;
      case 'configuration':
        worker.rejectedConfiguration = report.rejected;
        return;
      case 'fenced':
        if (updater.observePromises(worker, 0, report.items, now))
          for (const item of report.items) this.components.reserved.spend(item.partition, item.promisedEpoch);
        if (!stores.isUnverifiedAndStale(worker, report)) reconfigurations.handleResponse(id, report, now);
        break;
      case 'leading':
      case 'writesPaused':
        reconfigurations.handleResponse(id, report, now);
        break;
      case 'consistentCut':
        return this.components.cuts.handleReport(id, report, now);
      case 'restore':
        initializer.fromBackup?.handleResponse(id, report);
        schedule.planWithNextTick();
        break;
      case 'relayed':
      case 'backup':
      case 'log':
      case 'keyRestore':
        // These reports are unwrapped or routed elsewhere before they reach the state machine.
        return;
      case 'probed':
        recordWorkerIdentity(worker, report.storeId, report.bootCount);
        recordHealth(worker, report.health, now);
        this.remind(worker);
        if (via !== null && !worker.compared) requests.requestRing(worker, now);
        if (!worker.connected) requests.refreshReport(worker, now);
        break;
      case 'ringReply':
        initializer.handleResponse(id, report);
        this.adoptElections(worker, report);
        updater.observeHighestPromise(worker, report.highestEpoch, now);
        schedule.planImmediately();
        break;
    }
    this.components.sweep();
  }

  /** Repeats the announcements that would otherwise expire on the worker. */
  private remind(worker: WorkerRecord): void {
    this.components.degradation.remind(worker);
    this.components.role.claim(worker);
  }

  /** Merges the elections in a worker's ring, unless its disk may come from a clone of this cluster. */
  private adoptElections(worker: WorkerRecord, { storeId, payload }: WorkerReportOf<'ringReply'>): void {
    const { updater, stores } = this.components;
    const { record } = updater;
    if (record === null || payload === null || worker.store?.report.storeId !== storeId) return;
    if (worker.bootId === '' || worker.distrustReason !== '' || !stores.isEvidence(worker, record)) return;
    try {
      const ring = decodeRing(payload);
      if (ring.version === record.version) updater.elected(ring.partitions);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.components.logEvent('received a malformed ring', { worker: worker.id, reason: error.message });
    }
  }
}
