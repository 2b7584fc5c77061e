/**
 * Decides which workers are degraded, and when a worker that has failed is trusted again.
 *
 *   healthy --(much slower than the others)--> degraded --(no fault for the rejoin delay)--> healthy
 *
 * A degraded worker still votes, so a wrong decision costs a failover but never a quorum. A worker that crashes
 * serves clients as soon as it has restarted, but waits for the same delay before it regains its primaries.
 */
import type { Limits } from '../../limits.js';
import type { LogFields } from '../../log-event.js';
import type { DegradedWorker } from '../../protocol/model/degradation.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { PlanningScheduler } from '../planning/planning-scheduler.js';
import type { WorkerRequestSender } from '../worker-request-sender.js';
import { HealthComparison } from './health-comparison.js';
import {
  isDegraded,
  severities,
  severityOf,
  type Fault,
  type WorkerDirectory,
  type WorkerRecord,
} from './worker-directory.js';

/** The rejoin delay doubles with each relapse, up to this multiple of `rejoinDelayMs`. */
const maxBackoffFactor = 30;
/** Time for a restarted worker to connect to its peers. Their next heartbeats reflect that. */
const startupGraceMs = 3_500;
/** Time for random packet loss to show on a second connection, which identifies the faulty end of the first. */
const tieBreakDelayMs = 2_000;

class History {
  /** Multiplier of the rejoin delay. */
  factor = 1;
  /** Total time with a fault since the worker was degraded. */
  faultMs = 0;
  /** Time at which the worker's process was last seen to be stopping, stopped or replaced. */
  stoppedAt = -Infinity;
  bootId = '';
  /** Latest time at which no slow connection could be attributed to the worker. */
  unsuspectedAt = -Infinity;
}

interface Dependencies {
  limits: Limits;
  workers: WorkerDirectory;
  requests: Pick<WorkerRequestSender, 'send'>;
  schedule: PlanningScheduler;
  role: { isActing: boolean };
  logEvent(message: string, fields: LogFields): void;
}

export class DegradationDetector {
  private readonly histories = new WeakMap<WorkerRecord, History>();
  private tickedAt = Infinity;

  constructor(private readonly components: Dependencies) {}

  tick(now: number): void {
    const all = this.components.workers.all();
    for (const worker of all) this.observeProcess(worker, now);
    // The order decides between the two ends of a broken connection: a recent fault first, then the ID.
    const hasJustFailed = ({ rejoinAt }: WorkerRecord) => Number(now < rejoinAt);
    const live = all
      .filter(({ liveness }) => liveness === 'alive' || liveness === 'suspected')
      .sort(
        (a, b) =>
          severityOf(b) - severityOf(a) || hasJustFailed(b) - hasJustFailed(a) || (a.id < b.id ? 1 : -1),
      );
    const faults = this.findFaults(live, now);
    for (const worker of live) {
      if (faults.has(worker)) this.recordFault(worker, now);
      else if (worker.degraded !== null && (now < worker.rejoinAt || this.isRestarting(worker, now)))
        faults.set(worker, { ...worker.degraded, severity: severities.recovered });
    }
    // The less impaired half of the live workers always stays in service.
    const ranked = [...faults].sort(([, a], [, b]) => b.severity - a.severity);
    const worst = new Map(ranked.slice(0, Math.floor(live.length / 2)));
    for (const worker of live) this.update(worker, worst.get(worker) ?? null, now);
    this.tickedAt = now;
  }

  private findFaults(live: readonly WorkerRecord[], now: number): Map<WorkerRecord, Fault> {
    const restarting = new Set(live.filter((worker) => this.isRestarting(worker, now)));
    const comparison = new HealthComparison(this.components.limits, now, restarting);
    const faults = new Map<WorkerRecord, Fault>();
    for (const worker of live) {
      // A known fault must not mask another one.
      const others = (part: Fault['suspect']) =>
        live.filter((other) => other !== worker && faults.get(other)?.suspect !== part);
      const network = this.findNetworkFault(comparison, worker, others('network'), now);
      const disk = comparison.findDiskFault(worker, others('disk'));
      // The network wins a tie, because a process that stalls as a whole also overestimates its disk's delay.
      const fault = (disk?.severity ?? 0) > (network?.severity ?? 0) ? disk : network;
      if (fault !== null) faults.set(worker, fault);
    }
    return faults;
  }

  private findNetworkFault(
    comparison: HealthComparison,
    worker: WorkerRecord,
    others: readonly WorkerRecord[],
    now: number,
  ): Fault | null {
    const history = this.historyOf(worker);
    const fault = comparison.findNetworkFault(worker, others);
    if (fault === null) history.unsuspectedAt = now;
    const mayGuess = now < worker.rejoinAt || now - history.unsuspectedAt > tieBreakDelayMs;
    return fault === null || mayGuess ? fault : comparison.findNetworkFault(worker, others, false);
  }

  private isRestarting(worker: WorkerRecord, now: number): boolean {
    return (
      now - this.historyOf(worker).stoppedAt < startupGraceMs + this.components.limits.heartbeatIntervalMs
    );
  }

  /** Repeats the current decision to a worker, on which it would otherwise expire. */
  remind({ id }: WorkerRecord): void {
    const workers = this.list();
    if (workers.length > 0 && this.components.role.isActing)
      this.components.requests.send(id, { type: 'degraded', workers });
  }

  private observeProcess(worker: WorkerRecord, now: number): void {
    const history = this.historyOf(worker);
    const isDead = worker.liveness === 'dead';
    const isReplaced = history.bootId !== '' && history.bootId !== worker.bootId;
    history.bootId = worker.bootId;
    // A host that loses power is degraded before it is declared dead. Its restart shows that this was a crash.
    if (isReplaced && worker.lostBy === 'silence' && !worker.isPersistentlyDegraded)
      this.update(worker, null, now);
    if (worker.leaving || isReplaced || (isDead && (worker.lostBy === 'refusal' || !worker.missed)))
      history.stoppedAt = now;
    // A graceful restart is not a fault, and is how an administrator ends a long backoff.
    if (worker.leaving) worker.rejoinAt = -Infinity;
    else if (isDead && worker.missed) this.recordFault(worker, now);
  }

  private recordFault(worker: WorkerRecord, now: number): void {
    const { rejoinDelayMs } = this.components.limits;
    const history = this.historyOf(worker);
    if (now >= worker.rejoinAt) {
      const isRelapse = now - worker.rejoinAt < maxBackoffFactor * rejoinDelayMs;
      history.factor = isRelapse ? Math.min(maxBackoffFactor, 2 * history.factor) : 1;
    }
    worker.rejoinAt = isRuleEnabled('rejoin-after-delay') ? now + history.factor * rejoinDelayMs : now;
  }

  private update(worker: WorkerRecord, fault: Fault | null, now: number): void {
    const history = this.historyOf(worker);
    const wasDegraded = isDegraded(worker);
    if ((fault?.severity ?? severities.none) !== severityOf(worker))
      this.components.schedule.planImmediately();
    worker.degraded = fault;
    if (fault === null || !wasDegraded) history.faultMs = 0;
    else if (fault.severity > severities.recovered) history.faultMs += now - this.tickedAt;
    worker.isPersistentlyDegraded = history.faultMs >= this.components.limits.replacementDelayMs;
    if (wasDegraded === isDegraded(worker)) return;
    const { id } = worker;
    if (fault === null)
      this.components.logEvent('worker no longer degraded', { event: 'worker_restored', worker: id });
    else
      this.components.logEvent('worker degraded', {
        event: 'worker_degraded',
        worker: id,
        suspect: fault.suspect,
      });
    if (this.components.role.isActing) this.announce();
  }

  private announce(): void {
    const { workers, requests } = this.components;
    const request = { type: 'degraded', workers: this.list() } as const;
    for (const { id, liveness } of workers.all()) if (liveness !== 'dead') requests.send(id, request);
  }

  private list(): DegradedWorker[] {
    return this.components.workers
      .all()
      .flatMap(({ id, degraded, liveness }) =>
        degraded === null || liveness === 'dead' ? [] : [{ id, suspect: degraded.suspect }],
      );
  }

  private historyOf(worker: WorkerRecord): History {
    const history = this.histories.get(worker) ?? new History();
    this.histories.set(worker, history);
    return history;
  }
}
