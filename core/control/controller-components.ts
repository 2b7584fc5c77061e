/**
 * Creates and wires the components of the controller: its view of the cluster (workers, local stores, the
 * persisted ring), its actions (requests, ring edits, reconfigurations), and their retry state.
 */
import type { LogFields } from '../log-event.js';
import { ConsistentCutCoordinator } from '../backup/consistent-cut-coordinator.js';
import type { Limits } from '../limits.js';
import { AccessPolicyPublisher } from './access-policy-publisher.js';
import type { EffectEmitter } from './control-event.js';
import { ControllerRole } from './controller-role.js';
import type { ReconfigurationOutcome } from './reconfiguration-task.js';
import { DesiredTopology, type ConfiguredTopology } from './planning/desired-topology.js';
import { PlanningScheduler } from './planning/planning-scheduler.js';
import { ActiveReconfigurations } from './reconfiguration/active-reconfigurations.js';
import { RetryBackoff } from './reconfiguration/retry-backoff.js';
import { DataFormatUpgradeGate } from './ring/data-format-upgrade-gate.js';
import { ReservedEpochs } from './ring/reserved-epochs.js';
import { RingUpdater } from './ring/ring-updater.js';
import { RingEditor } from './ring/ring-editor.js';
import { RingInitializer } from './ring/ring-initializer.js';
import { PartitionHealthTracker } from './status/partition-health.js';
import { WorkerRequestSender } from './worker-request-sender.js';
import { ControllerStats } from './workers/controller-stats.js';
import { DegradationDetector } from './workers/degradation-detector.js';
import { FailureDetector } from './workers/failure-detector.js';
import { LocalStoreRegistry } from './workers/local-store-registry.js';
import { WorkerDirectory } from './workers/worker-directory.js';

export interface ControllerMachineOptions extends ConfiguredTopology {
  /** ID of this controller. It determines the owner of reserved epochs, so no other run may ever use it. */
  id: string;
  /** Number of epochs to reserve for each controller. Tests lower it to exhaust a reservation. Defaults to 16. */
  reservedEpochs?: number;
  /** ID of the deployment (installation) in which this controller runs. */
  home: string;
  limits: Limits;
  /**
   * Returns the token that an administrator has set to confirm a data loss, '' if none is set, or null if
   * the setting cannot be read. See `planning/unsafe-recovery.ts`.
   */
  confirmedLossToken?: () => string | null;
  /**
   * The backup from which to restore a new cluster, as a JSON-encoded `RestoreSpec`. '' starts an empty
   * cluster.
   */
  restore?: string;
  /** See `PlannerInput.archivedSeq`. By default, there is no log archive. */
  archivedSeq?: (partition: number) => number;
  /** Stats to update. Defaults to a new instance. */
  stats?: ControllerStats;
}

export class ControllerComponents {
  readonly limits: Limits;
  readonly stats: ControllerStats;
  readonly archivedSeq: (partition: number) => number;
  readonly schedule: PlanningScheduler;
  readonly workers = new WorkerDirectory();
  readonly stores: LocalStoreRegistry;
  readonly updater: RingUpdater;
  readonly reserved: ReservedEpochs;
  readonly role: ControllerRole;
  readonly topology: DesiredTopology;
  readonly detector: FailureDetector;
  readonly degradation: DegradationDetector = new DegradationDetector(this);
  readonly requests: WorkerRequestSender;
  readonly access: AccessPolicyPublisher;
  readonly initializer: RingInitializer;
  readonly edits: RingEditor;
  readonly formats: DataFormatUpgradeGate;
  readonly reconfigurations: ActiveReconfigurations;
  readonly retries: RetryBackoff;
  readonly cuts: ConsistentCutCoordinator;
  readonly health = new PartitionHealthTracker();
  private requestId = 0;

  constructor(
    options: ControllerMachineOptions,
    private readonly emit: EffectEmitter,
    /** Called after the initial ring has been persisted. */
    ringCreated: (now: number) => void,
  ) {
    const { id, home, clusterId, limits, confirmedLossToken = () => '', restore = '' } = options;
    const { workers } = this;
    this.limits = limits;
    this.archivedSeq = options.archivedSeq ?? (() => Infinity);
    this.stats = options.stats ?? new ControllerStats();
    this.schedule = new PlanningScheduler(limits.heartbeatIntervalMs);
    this.stores = new LocalStoreRegistry(id, home, workers, emit);
    this.updater = new RingUpdater(clusterId, limits, this.stores, emit, this.stats);
    this.reserved = new ReservedEpochs(id, this.updater, workers, options.reservedEpochs);
    this.role = new ControllerRole(id, this);
    this.topology = new DesiredTopology(options, this.updater, workers);
    this.detector = new FailureDetector(limits, workers, emit, this.stats);
    this.requests = new WorkerRequestSender(limits, this.updater, workers, emit);
    this.access = new AccessPolicyPublisher(this);
    this.cuts = new ConsistentCutCoordinator({
      record: () => (this.updater.trusted ? this.updater.record : null),
      hasSentHeartbeat: (worker) => (workers.get(worker)?.bootId ?? '') !== '',
      send: (worker, request) => this.requests.send(worker, request),
    });
    const initializer = { topology: this.topology, home, limits, confirmedLossToken, restore };
    this.initializer = new RingInitializer(initializer, this.updater, workers, ringCreated, emit);
    this.retries = new RetryBackoff(id);
    this.formats = new DataFormatUpgradeGate(limits.rollbackWindowMs, workers);
    this.edits = new RingEditor(this, confirmedLossToken);
    this.reconfigurations = new ActiveReconfigurations(this);
  }

  /** Returns a new ID for the requests of one step of a reconfiguration. */
  nextRequestId(): number {
    return (this.requestId += 1);
  }

  logEvent(message: string, fields: LogFields): void {
    this.emit({ type: 'logEvent', message, fields });
  }

  taskEnded(outcome: ReconfigurationOutcome, now: number): void {
    this.schedule.planImmediately();
    this.retries.taskEnded(outcome, now);
    this.stats.taskEnded(outcome, now);
    this.health.taskEnded(outcome);
  }

  /**
   * Removes the partition reconfigurations (such as failovers) that have finished. If there were any,
   * triggers the planner so that it can start new ones.
   */
  sweep(): void {
    if (this.reconfigurations.sweep()) this.schedule.planImmediately();
  }
}
