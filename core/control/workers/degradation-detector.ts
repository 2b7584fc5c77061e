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
import type { DegradedWorker, Suspect } from '../../protocol/model/degradation.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { PlanningScheduler } from '../planning/planning-scheduler.js';
import type { WorkerRequestSender } from '../worker-request-sender.js';
import { HealthComparison } from './health-comparison.js';
import { isDegraded, type WorkerDirectory, type WorkerRecord } from './worker-directory.js';

/** The rejoin delay doubles with each relapse, up to this multiple of `rejoinDelayMs`. */
const maxBackoffFactor = 30;
/** Time for a restarted worker to connect to its peers. Their next heartbeats reflect that. */
const startupGraceMs = 3_500;

interface History {
  /** Multiplier of the rejoin delay. */
  factor: number;
  /** Total time with a fault since the worker was degraded. */
  faultMs: number;
  /** Time at which the worker's process was last seen to be stopping, stopped or replaced. */
  stoppedAt: number;
  runId: string;
}

interface Dependencies {
  limits: Limits;
  workers: WorkerDirectory;
  requests: Pick<WorkerRequestSender, 'send'>;
  schedule: PlanningScheduler;
  logEvent(message: string, fields: LogFields): void;
}

export class DegradationDetector {
  private readonly histories = new WeakMap<WorkerRecord, History>();
  private tickedAt = Infinity;

  constructor(private readonly components: Dependencies) {}

  tick(now: number): void {
    const { limits, workers } = this.components;
    const all = workers.all();
    for (const worker of all) this.observeProcess(worker, now);
    const live = all.filter(({ liveness }) => liveness === 'alive' || liveness === 'suspected');
    const startedBefore = now - startupGraceMs - limits.heartbeatIntervalMs;
    const running = live.filter((worker) => this.historyOf(worker).stoppedAt <= startedBefore);
    // At least half of the live workers stay in service.
    const maxDegraded = Math.floor(live.length / 2);
    const faulty = this.findFaults(running, maxDegraded, now);
    for (const [worker, suspect] of faulty) this.degrade(worker, suspect, now);
    // A worker that has recovered cannot wait for its rejoin delay if it has to take over from another one.
    const isNeeded =
      live.filter(isDegraded).length > maxDegraded ||
      [...faulty.keys()].some((worker) => !worker.isPersistentlyDegraded);
    for (const worker of running) {
      if (isDegraded(worker) && !faulty.has(worker) && (isNeeded || now >= worker.rejoinAt))
        this.restore(worker);
    }
    this.tickedAt = now;
  }

  /** Returns up to `limit` workers that have a fault now. */
  private findFaults(running: WorkerRecord[], limit: number, now: number): Map<WorkerRecord, Suspect> {
    const comparison = new HealthComparison(this.components.limits, now);
    const faulty = new Map<WorkerRecord, Suspect>();
    // The order decides between the two ends of a broken connection. Every controller chooses the same one.
    const ordered = running.toSorted(
      (a, b) => Number(isDegraded(b)) - Number(isDegraded(a)) || (a.id < b.id ? 1 : -1),
    );
    for (const worker of ordered) {
      if (faulty.size === limit) break;
      // A known fault must not mask another one.
      const suspect = comparison.findSuspect(
        worker,
        running.filter((other) => other !== worker && !faulty.has(other)),
      );
      if (suspect !== null) faulty.set(worker, suspect);
    }
    return faulty;
  }

  /** Repeats the current decision to a worker, on which it would otherwise expire. */
  remind({ id }: WorkerRecord): void {
    const workers = this.list();
    if (workers.length > 0) this.components.requests.send(id, { type: 'degraded', workers });
  }

  private observeProcess(worker: WorkerRecord, now: number): void {
    const history = this.historyOf(worker);
    const isDead = worker.liveness === 'dead';
    const isReplaced = history.runId !== '' && history.runId !== worker.runId;
    history.runId = worker.runId;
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

  private degrade(worker: WorkerRecord, suspect: Suspect, now: number): void {
    const before = worker.degraded;
    const since = before?.since ?? now;
    worker.degraded = { suspect, since };
    const history = this.historyOf(worker);
    history.faultMs = before === null ? 0 : history.faultMs + now - this.tickedAt;
    worker.isPersistentlyDegraded = history.faultMs >= this.components.limits.replacementDelayMs;
    this.recordFault(worker, now);
    if (before !== null) return;
    this.components.logEvent('worker degraded', { event: 'worker_degraded', worker: worker.id, suspect });
    this.announce();
  }

  private restore(worker: WorkerRecord): void {
    worker.degraded = null;
    worker.isPersistentlyDegraded = false;
    this.components.logEvent('worker no longer degraded', { event: 'worker_restored', worker: worker.id });
    this.announce();
  }

  private announce(): void {
    const { workers, requests, schedule } = this.components;
    const request = { type: 'degraded', workers: this.list() } as const;
    for (const { id, liveness } of workers.all()) if (liveness !== 'dead') requests.send(id, request);
    schedule.planImmediately();
  }

  private list(): DegradedWorker[] {
    return this.components.workers
      .all()
      .flatMap(({ id, degraded, liveness }) =>
        degraded === null || liveness === 'dead' ? [] : [{ id, suspect: degraded.suspect }],
      );
  }

  private historyOf(worker: WorkerRecord): History {
    const history = this.histories.get(worker) ?? { factor: 1, faultMs: 0, stoppedAt: -Infinity, runId: '' };
    this.histories.set(worker, history);
    return history;
  }
}
