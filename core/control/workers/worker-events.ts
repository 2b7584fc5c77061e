/**
 * Handles events about workers: changes to the expected set, opened and closed connections, and reports. It
 * routes each event to the relevant components, and the next planning pass acts on the result.
 */
import type { WorkerReport } from '../../protocol/messages/control-message.js';
import type { WorkerId } from '../../ring/ring-record.js';
import type { ExpectedWorker } from '../control-event.js';
import type { ControllerComponents } from '../controller-components.js';
import { hasRecovered } from '../ring/membership.js';
import {
  recordWorkerIdentity,
  isFromCurrentBoot,
  mergeHeartbeat,
  type WorkerRecord,
} from './worker-directory.js';

export class WorkerEventHandler {
  constructor(private readonly parts: ControllerComponents) {}

  expected(expectations: readonly ExpectedWorker[], now: number): void {
    const { workers, detector, requests, schedule } = this.parts;
    const before = new Map(workers.all().map((facts) => [facts.id, facts.expected?.ready ?? null]));
    workers.expect(expectations, now);
    for (const { id, ready } of expectations) {
      const facts = workers.get(id);
      if (ready === false && before.get(id) !== false && facts !== undefined) detector.suspect(facts, now);
    }
    schedule.planAtOnce();
    requests.connect();
  }

  connected(id: WorkerId, storeId: string, bootCount: number, now: number): void {
    const { workers, requests, schedule } = this.parts;
    const facts = workers.ensure(id, now);
    if (facts === undefined) return;
    facts.connected = false;
    recordWorkerIdentity(facts, storeId, bootCount);
    facts.connected = true;
    facts.complete = false;
    this.heardOf(facts, null, now);
    schedule.planAtOnce();
    requests.askForAll(facts, now);
    if (facts.ringVersion < requests.publishedVersion) requests.sendRing(facts, now);
  }

  private heardOf(facts: WorkerRecord, via: WorkerId | null, now: number): void {
    const { id: worker, deadAt } = facts;
    const back = hasRecovered(facts, this.parts.document.record);
    this.parts.detector.heard(facts, via, now);
    if (back)
      this.parts.logEvent('worker back', {
        event: 'worker_recovered',
        worker,
        awayMs: Math.round(now - (deadAt ?? now)),
      });
  }

  disconnected(id: WorkerId, now: number): void {
    const { workers, detector, measured, schedule } = this.parts;
    const facts = workers.get(id);
    if (facts === undefined) return;
    facts.connected = false;
    schedule.planAtOnce();
    measured.streamEnded(facts, now);
    detector.suspect(facts, now);
  }

  reported(id: WorkerId, report: WorkerReport, via: WorkerId | null, now: number): void {
    const { workers, document, origin, reconfigurations, requests, schedule, stores } = this.parts;
    const facts = workers.ensure(id, now);
    if (facts === undefined) return;
    if ('bootCount' in report && !isFromCurrentBoot(facts, report.storeId, report.bootCount)) return;
    // Late messages from a closed connection do not revive a dead worker.
    if (via !== null || facts.connected || facts.liveness !== 'dead') this.heardOf(facts, via, now);
    switch (report.type) {
      case 'heartbeat':
        // Plan on the next tick, so that changes from several workers are handled together.
        if (mergeHeartbeat(facts, report, now)) schedule.planWithNextTick();
        requests.askAgain(facts, now);
        return document.sawReplicas(facts, now);
      case 'store':
        if (stores.heard(facts, report, now)) document.reload(now);
        document.sawReplicas(facts, now);
        if (!report.votes) schedule.planAtOnce();
        return;
      case 'access':
        facts.access = { version: report.version, hash: report.hash };
        return;
      case 'configuration':
        facts.rejectedConfiguration = report.rejected;
        return;
      case 'fenced':
        document.sawPromises(facts, 0, report.items, now);
        reconfigurations.answered(id, report, now);
        break;
      case 'leading':
      case 'writesPaused':
        reconfigurations.answered(id, report, now);
        break;
      case 'mark':
        return this.parts.marks.answered(id, report, now);
      case 'restore':
        origin.fromBackup?.answered(id, report);
        schedule.planWithNextTick();
        break;
      case 'relayed':
      case 'backup':
      case 'log':
      case 'keyRestore':
        // These reports are unwrapped or routed elsewhere before they reach the state machine.
        return;
      case 'probed':
        recordWorkerIdentity(facts, report.storeId, report.bootCount);
        if (via !== null && !facts.compared) requests.askForRing(facts, now);
        break;
      case 'ringReply':
        origin.answered(id, report);
        document.sawHighestPromise(facts, report.highestEpoch, now);
        schedule.planAtOnce();
        break;
    }
    this.parts.sweep();
  }
}
