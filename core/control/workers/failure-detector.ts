/**
 * Distinguishes dead workers from slow ones. Missed heartbeats, a closed connection, a failed readiness check
 * and peer reports raise a suspicion, which a direct probe then verifies. A refused connection means dead
 * immediately, and timeouts mean dead after `maxFailedProbes` probes. Neither applies to a worker that responds to
 * probes relayed by another worker.
 *
 *   unknown, alive --(missed heartbeats, disconnect, peer reports)--> suspected --(refused, timeouts)--> dead
 *      ^                                                                  |                               |
 *      +---------------------- any message from the worker ---------------+-------------------------------+
 *
 * If the controller receives nothing from any worker, the fault may be its own or its host's. Workers that it
 * declared dead by timeout meanwhile get a grace period once the first message arrives, because failing over
 * a healthy primary would itself cause an outage.
 */
import type { Limits } from '../../limits.js';
import { ControllerStats } from './controller-stats.js';
import type { WorkerId } from '../../ring/ring-record.js';
import type { EffectEmitter, ProbeOutcome } from '../control-event.js';
import { recordWorkerContact, type WorkerDirectory, type WorkerRecord } from './worker-directory.js';

interface Suspicion {
  token: number | null;
  startedAt: number;
  giveUpAt: number;
  timeouts: number;
  nextAt: number;
}

const relaysMax = 2;
/**
 * Time that the remaining workers are given to respond when the controller regains contact after losing it
 * with all workers, in milliseconds.
 */
const regainedContactGraceMs = 1_500;

export class FailureDetector {
  private readonly suspicions = new Map<WorkerId, Suspicion>();
  private readonly requestedAt = new Map<WorkerId, number>();
  private token = 0;
  private isIsolated = true;

  constructor(
    private readonly limits: Limits,
    private readonly workers: WorkerDirectory,
    private readonly emit: EffectEmitter,
    private readonly stats = new ControllerStats(),
  ) {}

  tick(now: number): void {
    const isResponsive = (worker: WorkerRecord) =>
      worker.liveness === 'alive' && this.hasRecentContact(worker, now);
    this.isIsolated ||= !this.workers.all().some(isResponsive);
    for (const worker of this.workers.all()) {
      if (worker.liveness === 'dead') {
        this.suspicions.delete(worker.id);
        this.probeDeadWorker(worker, now);
        continue;
      }
      const suspicion = this.suspicions.get(worker.id);
      if (typeof suspicion?.token === 'number' && now >= suspicion.giveUpAt) {
        this.probed(suspicion.token, worker.id, 'silent', now);
      } else if (this.isSuspicious(worker, now)) {
        this.suspect(worker, now);
      } else if (suspicion?.token === null && now >= suspicion.nextAt) {
        this.suspicions.delete(worker.id);
      }
    }
  }

  handleContact(worker: WorkerRecord, via: WorkerId | null, now: number): void {
    recordWorkerContact(worker, via, now);
    if (!this.isIsolated) return;
    this.isIsolated = false;
    for (const other of this.workers.all()) {
      if (other.graceUntil === Infinity) other.graceUntil = now + regainedContactGraceMs;
    }
  }

  /**
   * Starts checking whether a worker has failed, by sending it a probe. Call this on a sign of failure, such
   * as a closed connection or a failed readiness check. Does nothing if the worker is already declared dead.
   */
  suspect(worker: WorkerRecord, now: number): void {
    if (worker.liveness === 'dead') return;
    let suspicion = this.suspicions.get(worker.id);
    if (suspicion === undefined) {
      suspicion = { token: null, startedAt: now, giveUpAt: now, timeouts: 0, nextAt: now };
      this.suspicions.set(worker.id, suspicion);
      this.stats.suspected += 1;
    }
    if (suspicion.token === null && now >= suspicion.nextAt) this.probe(worker, suspicion, now);
  }

  probed(token: number, worker: WorkerId, outcome: ProbeOutcome, now: number): void {
    const suspicion = this.suspicions.get(worker);
    const workerRecord = this.workers.get(worker);
    if (workerRecord === undefined || suspicion?.token !== token) return;
    // A firewall can refuse connections to a worker that responds through a relay. Let this probe time out instead.
    if (outcome === 'refused' && workerRecord.via !== null && this.relays(workerRecord).length > 0) return;
    suspicion.token = null;
    if (outcome === 'answered') {
      suspicion.timeouts = 0;
      suspicion.nextAt = now + this.limits.heartbeatIntervalMs;
      if (workerRecord.liveness === 'unknown') workerRecord.liveness = 'suspected';
      return;
    }
    const hasResponded = workerRecord.lastSeenAt > suspicion.startedAt;
    if (outcome === 'refused') {
      if (!hasResponded || !workerRecord.connected) this.declareDead(workerRecord, 'refusal', now);
      return;
    }
    if (hasResponded) {
      suspicion.timeouts = 0;
      suspicion.nextAt = now + this.limits.heartbeatIntervalMs;
      return;
    }
    suspicion.timeouts += 1;
    if (suspicion.timeouts < this.limits.maxFailedProbes) return this.probe(workerRecord, suspicion, now);
    this.declareDead(workerRecord, 'silence', now);
  }

  private probe(worker: WorkerRecord, suspicion: Suspicion, now: number): void {
    this.token += 1;
    suspicion.token = this.token;
    suspicion.startedAt = suspicion.timeouts === 0 ? now : suspicion.startedAt;
    suspicion.giveUpAt = now + this.limits.probeTimeoutMs + 50;
    if (worker.liveness === 'alive' && !this.hasRecentContact(worker, now)) worker.liveness = 'suspected';
    this.emit({ type: 'probe', token: this.token, worker: worker.id, timeoutMs: this.limits.probeTimeoutMs });
    this.probeViaRelays(worker);
  }

  /**
   * Asks other workers to forward a probe to a worker that was declared dead. That worker may still be
   * running, with only its connection to the controller broken. At most one such attempt is made per
   * `heartbeatTimeoutMs`.
   */
  private probeDeadWorker(worker: WorkerRecord, now: number): void {
    if (now - (this.requestedAt.get(worker.id) ?? -Infinity) < this.limits.heartbeatTimeoutMs) return;
    this.requestedAt.set(worker.id, now);
    this.probeViaRelays(worker);
  }

  private probeViaRelays(worker: WorkerRecord): void {
    for (const via of this.relays(worker)) {
      const request = { type: 'probe', nonce: this.token } as const;
      this.emit({ type: 'send', worker: worker.id, via, request });
    }
  }

  /**
   * Returns the IDs of up to `relaysMax` workers that can forward a probe to `worker`. Each of them is alive
   * and is connected to both the controller and `worker`.
   */
  private relays(worker: WorkerRecord): WorkerId[] {
    const live = this.workers.all().filter(({ connected, liveness }) => connected && liveness === 'alive');
    const relays = live.filter(({ id, peers }) => id !== worker.id && peers.get(worker.id) === true);
    return relays.slice(0, relaysMax).map(({ id }) => id);
  }

  private hasRecentContact(worker: WorkerRecord, now: number): boolean {
    return now - worker.lastSeenAt <= this.limits.heartbeatTimeoutMs;
  }

  private isSuspicious(worker: WorkerRecord, now: number): boolean {
    if (!this.hasRecentContact(worker, now)) return true;
    if (!worker.connected && worker.liveness === 'alive') return true;
    return this.isReportedDown(worker, now);
  }

  /**
   * Returns whether other workers report this worker as down. That requires at least two live peers to have
   * lost their connection to it, and none to be connected. The worker must also have missed a heartbeat, so
   * that a brief reconnect does not count.
   */
  private isReportedDown(worker: WorkerRecord, now: number): boolean {
    let complaints = 0;
    for (const other of this.workers.all()) {
      if (other.id === worker.id || other.liveness !== 'alive') continue;
      const isConnected = other.peers.get(worker.id);
      if (isConnected === true) return false;
      if (isConnected === false) complaints += 1;
    }
    return complaints >= 2 && now - worker.lastSeenAt > this.limits.heartbeatIntervalMs;
  }

  private declareDead(worker: WorkerRecord, lostBy: 'refusal' | 'silence', now: number): void {
    this.suspicions.delete(worker.id);
    worker.liveness = 'dead';
    worker.deadAt = now;
    worker.lostBy = lostBy;
    worker.graceUntil = lostBy === 'silence' && this.isIsolated ? Infinity : -Infinity;
    worker.via = null;
    worker.replicas = new Map();
    worker.complete = false;
    // A worker that has never reported may simply not have started yet.
    worker.missed = worker.storeId !== '';
    const message = worker.missed ? 'worker unreachable' : 'worker has not started';
    if (worker.missed) this.stats.lost += 1;
    const evidence = lostBy === 'refusal' ? 'connection refused' : 'no response';
    const event = worker.missed ? 'worker_unreachable' : 'worker_not_started';
    this.emit({ type: 'logEvent', message, fields: { event, worker: worker.id, evidence } });
  }
}
