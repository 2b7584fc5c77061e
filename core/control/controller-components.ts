/**
 * Creates and wires the components of the controller: its view of the cluster (workers, local stores, the
 * persisted ring), its actions (requests, ring edits, reconfigurations), and their retry state.
 */
import type { LogFields } from '../log-event.js';
import { ConsistentCutCoordinator } from '../backup/consistent-cut-coordinator.js';
import type { Limits } from '../limits.js';
import { PolicyPublisher } from './policy-publisher.js';
import type { EffectEmitter } from './control-event.js';
import type { ReconfigurationOutcome } from './reconfiguration-task.js';
import { DesiredTopology, type ConfiguredTopology } from './planning/desired-topology.js';
import { PlanSchedule } from './planning/plan-schedule.js';
import { ActiveReconfigurations } from './reconfiguration/active-reconfigurations.js';
import { RetryBackoff } from './reconfiguration/retry-backoff.js';
import { FormatGate } from './ring/format-gate.js';
import { RingUpdater } from './ring/ring-updater.js';
import { RingEdits } from './ring/ring-edits.js';
import { RingInitializer } from './ring/ring-initializer.js';
import { PartitionHealthTracker } from './status/partition-health.js';
import { WorkerRequests } from './worker-requests.js';
import { ControllerStats } from './workers/controller-stats.js';
import { FailureDetector } from './workers/failure-detector.js';
import { LocalStoreRegistry } from './workers/local-store-registry.js';
import { arePromisesChecked, isWorkerUp, WorkerDirectory } from './workers/worker-directory.js';

export interface ControllerMachineOptions extends ConfiguredTopology {
  id: string;
  home: string;
  /** Returns the token that confirms data loss, or '' if none is set. See `planning/unsafe-recovery.ts`. */
  acceptedLoss?: () => string;
  /** A `RestoreSpec` as JSON from which to restore a new cluster, or '' to start empty. */
  restore?: string;
  /** Stats to update. Defaults to a new instance. */
  measurements?: ControllerStats;
}

export class ControllerComponents {
  readonly limits: Limits;
  readonly measured: ControllerStats;
  readonly schedule: PlanSchedule;
  readonly workers = new WorkerDirectory();
  readonly stores: LocalStoreRegistry;
  readonly document: RingUpdater;
  readonly shape: DesiredTopology;
  readonly detector: FailureDetector;
  readonly requests: WorkerRequests;
  readonly access: PolicyPublisher;
  readonly origin: RingInitializer;
  readonly edits: RingEdits;
  readonly formats: FormatGate;
  readonly reconfigurations: ActiveReconfigurations;
  readonly retries: RetryBackoff;
  readonly marks: ConsistentCutCoordinator;
  readonly watch = new PartitionHealthTracker();
  private requestId = 0;

  constructor(
    options: ControllerMachineOptions,
    private readonly emit: EffectEmitter,
    /** Called after the initial ring has been persisted. */
    ringCreated: (now: number) => void,
  ) {
    const { id, home, clusterId, limits, acceptedLoss = () => '', restore = '' } = options;
    const { workers } = this;
    this.limits = limits;
    this.measured = options.measurements ?? new ControllerStats();
    this.schedule = new PlanSchedule(limits.heartbeatIntervalMs);
    this.stores = new LocalStoreRegistry(id, home, workers, emit);
    this.document = new RingUpdater(clusterId, limits, this.stores, emit);
    this.shape = new DesiredTopology(options, this.document, workers);
    this.detector = new FailureDetector(limits, workers, emit, this.measured);
    this.requests = new WorkerRequests(limits, this.document, workers, emit);
    this.access = new PolicyPublisher(limits, workers, this.requests);
    this.marks = new ConsistentCutCoordinator({
      record: () => (this.document.trusted ? this.document.record : null),
      runIdOf: (worker) => workers.get(worker)?.runId ?? '',
      send: (worker, request) => this.requests.send(worker, request),
    });
    const origin = { shape: this.shape, home, limits, acceptedLoss, restore };
    this.origin = new RingInitializer(origin, this.document, workers, ringCreated, emit);
    this.retries = new RetryBackoff(id);
    this.formats = new FormatGate(limits.rollbackWindowMs, workers);
    this.edits = new RingEdits(this.shape, this.document, workers, {
      note: (message, fields) => this.logEvent(message, fields),
      isBusy: (partition) => this.reconfigurations.isAtWorkOn(partition),
      acceptedLoss,
      changed: (now) => {
        this.schedule.planAtOnce();
        this.requests.publish(now);
        this.requests.connect();
      },
    });
    this.reconfigurations = new ActiveReconfigurations({
      limits,
      document: this.document,
      send: (worker, request) => this.requests.send(worker, request),
      present: (identity) => isWorkerUp(workers.get(identity.id), identity),
      isCompared: (identity) => arePromisesChecked(workers.get(identity.id), identity),
      bootCountOf: (worker) => workers.get(worker)?.bootCount ?? 0,
      timeoutFactor: (partition) => this.retries.timeoutFactor(partition),
      nextRequestId: () => (this.requestId += 1),
      taskEnded: (outcome, now) => this.taskEnded(outcome, now),
      committed: (now) => this.requests.publish(now),
    });
  }

  logEvent(message: string, fields: LogFields): void {
    this.emit({ type: 'note', message, fields });
  }

  private taskEnded(outcome: ReconfigurationOutcome, now: number): void {
    this.schedule.planAtOnce();
    this.retries.taskEnded(outcome, now);
    this.measured.taskEnded(outcome, now);
    this.watch.taskEnded(outcome);
  }

  /** Removes finished reconfigurations, and triggers planning so that others can start. */
  sweep(): void {
    if (this.reconfigurations.sweep()) this.schedule.planAtOnce();
  }
}
