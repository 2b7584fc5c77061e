/**
 * Creates and wires the components of the controller: its view of the cluster (workers, local stores, the
 * persisted ring), its actions (requests, ring edits, reconfigurations), and their retry state.
 */
import type { LogFields } from '../log-event.js';
import { MarkTaking } from '../backup/mark-taking.js';
import type { Limits } from '../limits.js';
import { AccessPublisher } from './access-publisher.js';
import type { Emit } from './control-event.js';
import type { TaskOutcome } from './task.js';
import { DesiredShape } from './planning/desired-shape.js';
import type { ChosenShape } from './planning/desired-shape.js';
import { PlanSchedule } from './planning/plan-schedule.js';
import { Reconfigurations } from './reconfiguration/reconfigurations.js';
import { RetryMemory } from './reconfiguration/retry-memory.js';
import { FormatGate } from './ring/format-gate.js';
import { RingDocument } from './ring/ring-document.js';
import { RingEdits } from './ring/ring-edits.js';
import { RingOrigin } from './ring/ring-origin.js';
import { PartitionWatch } from './status/partition-watch.js';
import { WorkerRequests } from './worker-requests.js';
import { ControlMeasurements } from './workers/control-measurements.js';
import { FailureDetector } from './workers/failure-detector.js';
import { StoreRegister } from './workers/store-register.js';
import { isCompared, isPresent, WorkerDirectory } from './workers/worker-directory.js';

export interface MachineOptions extends ChosenShape {
  id: string;
  home: string;
  /** Returns the token that confirms data loss, or '' if none is set. See `planning/acceptable-loss.ts`. */
  acceptedLoss?: () => string;
  /** A `WantedRestore` as JSON from which to restore a new cluster, or '' to start empty. */
  restore?: string;
  /** Stats to update. Defaults to a new instance. */
  measurements?: ControlMeasurements;
}

export class ControlParts {
  readonly limits: Limits;
  readonly measured: ControlMeasurements;
  readonly schedule: PlanSchedule;
  readonly workers = new WorkerDirectory();
  readonly stores: StoreRegister;
  readonly document: RingDocument;
  readonly shape: DesiredShape;
  readonly detector: FailureDetector;
  readonly requests: WorkerRequests;
  readonly access: AccessPublisher;
  readonly origin: RingOrigin;
  readonly edits: RingEdits;
  readonly formats: FormatGate;
  readonly reconfigurations: Reconfigurations;
  readonly retries: RetryMemory;
  readonly marks: MarkTaking;
  readonly watch = new PartitionWatch();
  private requestId = 0;

  constructor(
    options: MachineOptions,
    private readonly emit: Emit,
    /** Called after the initial ring has been persisted. */
    ringCreated: (now: number) => void,
  ) {
    const { id, home, clusterId, limits, acceptedLoss = () => '', restore = '' } = options;
    const { workers } = this;
    this.limits = limits;
    this.measured = options.measurements ?? new ControlMeasurements();
    this.schedule = new PlanSchedule(limits.heartbeatIntervalMs);
    this.stores = new StoreRegister(id, home, workers, emit);
    this.document = new RingDocument(clusterId, limits, this.stores, emit);
    this.shape = new DesiredShape(options, this.document, workers);
    this.detector = new FailureDetector(limits, workers, emit, this.measured);
    this.requests = new WorkerRequests(limits, this.document, workers, emit);
    this.access = new AccessPublisher(limits, workers, this.requests);
    this.marks = new MarkTaking({
      record: () => (this.document.trusted ? this.document.record : null),
      runIdOf: (worker) => workers.get(worker)?.runId ?? '',
      send: (worker, request) => this.requests.send(worker, request),
    });
    const origin = { shape: this.shape, home, limits, acceptedLoss, restore };
    this.origin = new RingOrigin(origin, this.document, workers, ringCreated, emit);
    this.retries = new RetryMemory(id);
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
    this.reconfigurations = new Reconfigurations({
      limits,
      document: this.document,
      send: (worker, request) => this.requests.send(worker, request),
      present: (identity) => isPresent(workers.get(identity.id), identity),
      isCompared: (identity) => isCompared(workers.get(identity.id), identity),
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

  private taskEnded(outcome: TaskOutcome, now: number): void {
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
