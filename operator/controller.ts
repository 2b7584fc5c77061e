/**
 * Connects `ControllerStateMachine`, which makes the controller's decisions but does no I/O, to the outside
 * world. Incoming calls become events for the state machine. The actions that the state machine returns, such
 * as sending a message, are executed through the injected I/O interfaces.
 */
import type { ControllerMachineOptions } from '../core/control/controller-components.js';
import type { LogFields } from '../core/log-event.js';
import { buildClusterStatus, type ClusterStatus } from '../core/control/status/cluster-status.js';
import type { ConsistentCut } from '../core/backup/consistent-cut.js';
import type { ControlEffect, ControlEvent, WorkerHandshake } from '../core/control/control-event.js';
import { ControllerStateMachine } from '../core/control/controller-state-machine.js';
import type { ControllerStatusInput } from '../core/control/status/controller-status-input.js';
import type { SerializedPolicy } from '../core/protocol/messages/access-policy-message.js';
import type { WorkerReport } from '../core/protocol/messages/control-message.js';
import { LogArchiveRunner } from './backup/log-archive-runner.js';
import { BackupRunner } from './backup/backup-runner.js';
import { KeyRestoreRunner } from './backup/key-restore-runner.js';
import { OperatorStats } from './metrics/operator-stats.js';
import type { RingRecord, WorkerId } from '../core/ring/ring-record.js';
import type { Clock, ControllerInbox, ExpectedWorker, WorkerConnections, RingStore } from './ports.js';

/** A structured log event: a constant message and its variable fields. */
export interface ControllerLogEvent {
  message: string;
  fields: LogFields;
}

/**
 * Multiplier for the tick interval while the controller is idle. It must stay small, because a longer
 * interval delays the detection of missed heartbeats.
 */
export const idleTickIntervalFactor = 4;

export interface ControllerOptions extends Omit<ControllerMachineOptions, 'home' | 'stats'> {
  /**
   * Identifies this installation of the cluster. The ID is not stored on the workers' disks, so a cluster
   * that is started elsewhere from copies of those disks has a different one. See
   * `core/protocol/model/negotiation.ts`.
   */
  deploymentId: string;
  /** Kvorum version to record in backups. */
  release?: string;
  clock: Clock;
  ringStore: RingStore;
  connections: WorkerConnections;
  /**
   * The statistics that this controller updates. Pass the same instance to a replacement controller to keep
   * the totals. Defaults to a new instance.
   */
  stats?: OperatorStats;
  observe: (note: ControllerLogEvent) => void;
  /**
   * Called once when the controller halts because of a problem that it cannot resolve. `reason` describes the
   * problem. The controller's status reports the halt until the problem is fixed.
   */
  stop: (reason: string) => void;
  /**
   * Called when an idle controller gets work to do. The caller ticks an idle controller less often, so it
   * should now schedule the next `tick` sooner.
   */
  wake?: () => void;
}

/** Runs the controller state machine, together with backups, the log archive and key restores. */
export class Controller implements ControllerInbox {
  private readonly machine: ControllerStateMachine;
  private readonly stats: OperatorStats;
  readonly backups: BackupRunner;
  readonly log: LogArchiveRunner;
  readonly keyRestores: KeyRestoreRunner;
  private running = false;
  private hasLease = true;
  private expected: ExpectedWorker[] = [];
  private access: SerializedPolicy | null = null;
  /** Events that arrived while another event was being processed. */
  private readonly queue: ControlEvent[] = [];
  private stepping = false;

  constructor(private readonly options: ControllerOptions) {
    this.stats = options.stats ?? new OperatorStats();
    const { control } = this.stats;
    this.machine = new ControllerStateMachine({
      ...options,
      home: options.deploymentId,
      stats: control,
      archivedSeq: (partition) => this.log.archivedSeq(partition),
    });
    const { clusterId, deploymentId, release = '', clock, connections, observe } = options;
    const shared = {
      ...{ clusterId, deploymentId, release, clock },
      view: () => this.controllerView(),
      takeCut: (done: Parameters<Controller['takeCut']>[0]) => this.takeCut(done),
      log: (message: string, fields: ControllerLogEvent['fields']) => observe({ message, fields }),
    };
    this.backups = new BackupRunner({
      ...shared,
      stats: this.stats.backups,
      send: (worker, command) => connections.send(worker, { type: 'backup', order: command }),
    });
    this.log = new LogArchiveRunner({
      id: options.id,
      ...shared,
      stats: this.stats.log,
      backups: this.backups,
      send: (worker, command) => connections.send(worker, { type: 'log', order: command }),
    });
    this.keyRestores = new KeyRestoreRunner({
      ...shared,
      send: (worker, command) => connections.send(worker, { type: 'keyRestore', order: command }),
    });
  }

  /**
   * Starts the controller, which begins by loading the ring configuration. If the list of workers or the
   * access policy was set before this call, it takes effect now.
   */
  start(): void {
    this.running = true;
    if (!this.hasLease) this.step({ type: 'lease', isHeld: false });
    this.step({ type: 'expected', workers: this.expected });
    if (this.access !== null) this.step({ type: 'access', policy: this.access });
    this.step({ type: 'tick' });
  }

  /**
   * Advances timers. Call it every `limits.tickIntervalMs`; while it returns `idle`, the interval may be {@link
   * idleTickIntervalFactor} times as long.
   */
  tick(): 'busy' | 'idle' {
    this.step({ type: 'tick' });
    for (const runner of [this.backups, this.log, this.keyRestores])
      if (this.running && this.hasLease) runner.tick();
    return this.machine.isIdle ? 'idle' : 'busy';
  }

  /**
   * Determines one log position per partition such that together they form a consistent snapshot of the
   * cluster, for a backup. Calls `done` with the positions or with the reason for failure. This can take up
   * to 30 seconds while partitions are moving between workers.
   */
  takeCut(done: (outcome: ConsistentCut | { refused: string }) => void): void {
    if (this.running) this.step({ type: 'cutRequested', done });
    else done({ refused: 'this controller is not the active one' });
  }

  /**
   * Prepares for shutdown by making the controller start only urgent work from now on. Returns true if the
   * controller can stop now, because no change of a partition's primary or replicas is unfinished.
   */
  finish(): boolean {
    return this.machine.finish();
  }

  /**
   * Sets whether this controller holds the Lease, which it does by default. Without the Lease, it stops backups and
   * key restores, and runs failovers only while no other controller does. May be called before `start`.
   */
  setLease(isHeld: boolean): void {
    if (isHeld === this.hasLease) return;
    this.hasLease = isHeld;
    if (!isHeld) this.stopRunners();
    this.step({ type: 'lease', isHeld });
  }

  /** Whether this controller runs failovers, with or without the Lease. */
  get isActing(): boolean {
    return this.machine.isActing;
  }

  /**
   * Stops the controller. A running backup is cancelled; the next controller completes all other work in
   * progress.
   */
  stop(): void {
    this.stopRunners();
    this.running = false;
  }

  private stopRunners(): void {
    this.backups.stop();
    this.log.stop();
    this.keyRestores.cancel();
  }

  status(): ClusterStatus {
    return buildClusterStatus(this.controllerView());
  }

  controllerView(): ControllerStatusInput {
    return this.machine.controllerView(this.options.clock.now());
  }

  /** Returns the latest ring configuration known to this controller, or null if there is none. */
  ring(): RingRecord | null {
    return this.machine.ring();
  }

  workersExpected(workers: ExpectedWorker[]): void {
    this.expected = workers;
    this.step({ type: 'expected', workers });
  }

  /** Sets the access policy to distribute to all workers. May be called before `start`. */
  accessChanged(document: SerializedPolicy): void {
    this.access = document;
    this.step({ type: 'access', policy: document });
  }

  workerConnected(worker: WorkerId, identity: WorkerHandshake): void {
    this.step({ type: 'connected', worker, ...identity });
  }

  workerDisconnected(worker: WorkerId): void {
    this.backups.handleDisconnect(worker);
    this.log.handleDisconnect(worker);
    this.keyRestores.handleDisconnect(worker);
    this.step({ type: 'disconnected', worker });
  }

  workerReport(worker: WorkerId, report: WorkerReport, via: WorkerId | null): void {
    if (report.type === 'backup') return this.backups.handleReport(worker, report.report);
    if (report.type === 'log') return this.log.handleReport(worker, report.report);
    if (report.type === 'keyRestore') return this.keyRestores.handleReport(worker, report.report);
    // The connection adapter has already unwrapped relayed reports.
    if (report.type !== 'relayed') this.step({ type: 'report', worker, report, via });
  }

  private isRunning(): boolean {
    return this.running;
  }

  private step(event: ControlEvent): void {
    if (!this.running) return;
    this.queue.push(event);
    if (this.stepping) return;
    this.stepping = true;
    const isIdle = () => this.machine.isIdle;
    const wasIdle = isIdle();
    try {
      for (let next = this.queue.shift(); next !== undefined; next = this.queue.shift()) {
        const { clock } = this.options;
        for (const effect of this.machine.step(next, clock.now(), clock.wall())) this.execute(effect);
      }
    } finally {
      this.stepping = false;
    }
    // An effect may have stopped the controller, in which case it must not be ticked again.
    if (this.isRunning() && wasIdle && !isIdle()) this.options.wake?.();
  }

  private execute(effect: ControlEffect): void {
    const { connections, ringStore, observe } = this.options;
    switch (effect.type) {
      case 'connect':
        return connections.connect(effect.workers);
      case 'send':
        if (effect.via === null) return connections.send(effect.worker, effect.request);
        return connections.sendThrough(effect.via, effect.worker, effect.request);
      case 'probe': {
        const { token, worker, timeoutMs } = effect;
        return connections.probe(worker, timeoutMs, (outcome) =>
          this.step({ type: 'probed', token, worker, outcome }),
        );
      }
      case 'load': {
        const { token } = effect;
        return ringStore.load((outcome) => this.step({ type: 'loaded', token, outcome }));
      }
      case 'swap': {
        const { token, expected, record, notes } = effect;
        const startedAt = this.options.clock.now();
        return ringStore.swap(expected, record, notes, (outcome) => {
          this.stats.recordRingWrite(outcome.status, this.options.clock.now() - startedAt);
          this.step({ type: 'swapped', token, outcome });
        });
      }
      case 'logEvent':
        return observe({ message: effect.message, fields: effect.fields });
      case 'stop':
        return this.options.stop(effect.reason);
    }
  }
}
