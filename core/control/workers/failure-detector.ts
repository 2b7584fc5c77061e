/**
 * Distinguishes dead workers from slow ones. Missed heartbeats, a closed connection, a failed readiness check
 * and peer reports raise a suspicion, which a direct probe then verifies. A refused connection means dead
 * immediately. Timeouts mean dead after `maxFailedProbes` probes, unless the worker responds to a probe relayed by
 * another worker.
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
import { recordContact, type WorkerDirectory, type WorkerRecord } from './worker-directory.js';

interface Suspicion {
  token: number | null;
  startedAt: number;
  giveUpAt: number;
  silentCount: number;
  nextAt: number;
}

const relaysMax = 2;
/** Grace period after the first message from any worker, for the others that became unresponsive with it. */
const lateMs = 1_500;

export class FailureDetector {
  private readonly suspicions = new Map<WorkerId, Suspicion>();
  private readonly askedAt = new Map<WorkerId, number>();
  private token = 0;
  private hearsNobody = true;

  constructor(
    private readonly limits: Limits,
    private readonly workers: WorkerDirectory,
    private readonly emit: EffectEmitter,
    private readonly measured = new ControllerStats(),
  ) {}

  tick(now: number): void {
    const isHeard = (facts: WorkerRecord) => facts.liveness === 'alive' && this.heardRecently(facts, now);
    this.hearsNobody ||= !this.workers.all().some(isHeard);
    for (const facts of this.workers.all()) {
      if (facts.liveness === 'dead') {
        this.suspicions.delete(facts.id);
        this.askThroughOthers(facts, now);
        continue;
      }
      const suspicion = this.suspicions.get(facts.id);
      if (typeof suspicion?.token === 'number' && now >= suspicion.giveUpAt) {
        this.probed(suspicion.token, facts.id, 'silent', now);
      } else if (this.isSuspicious(facts, now)) {
        this.suspect(facts, now);
      } else if (suspicion?.token === null && now >= suspicion.nextAt) {
        this.suspicions.delete(facts.id);
      }
    }
  }

  heard(facts: WorkerRecord, via: WorkerId | null, now: number): void {
    recordContact(facts, via, now);
    if (!this.hearsNobody) return;
    this.hearsNobody = false;
    for (const other of this.workers.all()) {
      if (other.awaitedUntil === Infinity) other.awaitedUntil = now + lateMs;
    }
  }

  /** Raises a suspicion and probes the worker, for example after a disconnect or a failed readiness check. */
  suspect(facts: WorkerRecord, now: number): void {
    if (facts.liveness === 'dead') return;
    let suspicion = this.suspicions.get(facts.id);
    if (suspicion === undefined) {
      suspicion = { token: null, startedAt: now, giveUpAt: now, silentCount: 0, nextAt: now };
      this.suspicions.set(facts.id, suspicion);
      this.measured.suspected += 1;
    }
    if (suspicion.token === null && now >= suspicion.nextAt) this.probe(facts, suspicion, now);
  }

  probed(token: number, worker: WorkerId, outcome: ProbeOutcome, now: number): void {
    const suspicion = this.suspicions.get(worker);
    const facts = this.workers.get(worker);
    if (facts === undefined || suspicion?.token !== token) return;
    suspicion.token = null;
    if (outcome === 'answered') {
      suspicion.silentCount = 0;
      suspicion.nextAt = now + this.limits.heartbeatIntervalMs;
      if (facts.liveness === 'unknown') facts.liveness = 'suspected';
      return;
    }
    const heardSince = facts.heardAt > suspicion.startedAt;
    if (outcome === 'refused') {
      if (!heardSince || !facts.connected) this.declareDead(facts, 'refusal', now);
      return;
    }
    if (heardSince) {
      suspicion.silentCount = 0;
      suspicion.nextAt = now + this.limits.heartbeatIntervalMs;
      return;
    }
    suspicion.silentCount += 1;
    if (suspicion.silentCount < this.limits.maxFailedProbes) return this.probe(facts, suspicion, now);
    this.declareDead(facts, 'silence', now);
  }

  private probe(facts: WorkerRecord, suspicion: Suspicion, now: number): void {
    this.token += 1;
    suspicion.token = this.token;
    suspicion.startedAt = suspicion.silentCount === 0 ? now : suspicion.startedAt;
    suspicion.giveUpAt = now + this.limits.probeTimeoutMs + 50;
    if (facts.liveness === 'alive' && !this.heardRecently(facts, now)) facts.liveness = 'suspected';
    this.emit({ type: 'probe', token: this.token, worker: facts.id, timeoutMs: this.limits.probeTimeoutMs });
    this.sendThroughOthers(facts);
  }

  /**
   * Probes a dead worker through relays, because it may be reachable by its peers but not by the controller.
   */
  private askThroughOthers(facts: WorkerRecord, now: number): void {
    if (now - (this.askedAt.get(facts.id) ?? -Infinity) < this.limits.heartbeatTimeoutMs) return;
    this.askedAt.set(facts.id, now);
    this.sendThroughOthers(facts);
  }

  private sendThroughOthers(facts: WorkerRecord): void {
    for (const via of this.relays(facts)) {
      const request = { type: 'probe', nonce: this.token } as const;
      this.emit({ type: 'send', worker: facts.id, via, request });
    }
  }

  /** Returns up to `relaysMax` live workers that report a connection to this worker. */
  private relays(facts: WorkerRecord): WorkerId[] {
    const ids: WorkerId[] = [];
    for (const other of this.workers.all()) {
      if (ids.length >= relaysMax) break;
      if (other.id === facts.id || !other.connected || other.liveness !== 'alive') continue;
      if (other.peers.get(facts.id)?.connected === true) ids.push(other.id);
    }
    return ids;
  }

  private heardRecently(facts: WorkerRecord, now: number): boolean {
    return now - facts.heardAt <= this.limits.heartbeatTimeoutMs;
  }

  private isSuspicious(facts: WorkerRecord, now: number): boolean {
    if (!this.heardRecently(facts, now)) return true;
    if (!facts.connected && facts.liveness === 'alive') return true;
    return this.isComplainedOf(facts, now);
  }

  /**
   * Returns whether all live peers that report on the worker, and at least two, have lost their connection to
   * it. The worker must also have missed a heartbeat, so that a brief reconnect does not count.
   */
  private isComplainedOf(facts: WorkerRecord, now: number): boolean {
    let complaints = 0;
    for (const other of this.workers.all()) {
      if (other.id === facts.id || other.liveness !== 'alive') continue;
      const view = other.peers.get(facts.id);
      if (view === undefined) continue;
      if (view.connected) return false;
      complaints += 1;
    }
    return complaints >= 2 && now - facts.heardAt > this.limits.heartbeatIntervalMs;
  }

  private declareDead(facts: WorkerRecord, lostBy: 'refusal' | 'silence', now: number): void {
    this.suspicions.delete(facts.id);
    facts.liveness = 'dead';
    facts.deadAt = now;
    facts.lostBy = lostBy;
    facts.awaitedUntil = lostBy === 'silence' && this.hearsNobody ? Infinity : -Infinity;
    facts.via = null;
    facts.replicas = new Map();
    facts.complete = false;
    // A worker that has never reported may simply not have started yet.
    facts.missed = facts.storeId !== '';
    const message = facts.missed ? 'worker lost' : 'worker not reached';
    if (facts.missed) this.measured.lost += 1;
    const evidence = lostBy === 'refusal' ? 'connection refused' : 'no response';
    const event = facts.missed ? 'worker_unreachable' : 'worker_not_started';
    this.emit({ type: 'note', message, fields: { event, worker: facts.id, evidence } });
  }
}
