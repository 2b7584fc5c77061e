/**
 * Creates a ring configuration (the assignment of partitions to workers) when the persisted one is missing or
 * outdated. It bootstraps a new cluster, restores a cluster from a backup, or recovers the configuration from
 * the workers' copies.
 */
import type { RestoreFailure } from '../../backup/restore-message.js';
import type { WorkerReportOf } from '../../protocol/messages/control-message.js';
import type { Limits } from '../../limits.js';
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';
import { dataLossConfirmedEvent, type UnconfirmedDataLoss } from '../planning/unsafe-recovery.js';
import { RingBootstrap, hasRingOrLogEntries } from './ring-bootstrap.js';
import type { EffectEmitter } from '../control-event.js';
import type { RingUpdater } from './ring-updater.js';
import { RestoredRingBuilder } from './restored-ring-builder.js';
import { RingRecovery, type RingRecoveryOptions, type RingRecoveryStep } from './ring-recovery.js';
import type { WorkerDirectory } from '../workers/worker-directory.js';

type Adopted = Pick<Extract<RingRecoveryStep, { type: 'adopt' }>, 'homes' | 'accepted'>;

const noneAdopted: Adopted = { homes: [], accepted: null };

interface InitializerOptions extends Omit<RingRecoveryOptions, 'replacementDelayMs'> {
  limits: Limits;
  /**
   * The backup from which to restore a new cluster, as a JSON-encoded `RestoreSpec`. '' starts an empty
   * cluster.
   */
  restore: string;
}

export class RingInitializer {
  private readonly bootstrap: RingBootstrap;
  private recovery: RingRecovery;
  readonly fromBackup: RestoredRingBuilder | null;
  /** The error that blocked the restore in the latest step, if any. */
  restoreFailure: RestoreFailure | undefined;
  private recoveries = 0;

  constructor(
    private readonly options: InitializerOptions,
    private readonly updater: RingUpdater,
    private readonly workers: WorkerDirectory,
    private readonly created: (now: number) => void,
    private readonly emit: EffectEmitter,
  ) {
    this.bootstrap = new RingBootstrap(options.topology, options.limits);
    this.recovery = this.nextRecovery();
    const { restore, topology } = options;
    this.fromBackup = restore === '' ? null : new RestoredRingBuilder(restore, topology, workers, emit);
  }

  /**
   * Creates a new `RingRecovery`. Worker responses collected during one recovery must not be reused if the
   * ring configuration is lost again.
   */
  private nextRecovery(): RingRecovery {
    this.recoveries += 1;
    const options = { ...this.options, replacementDelayMs: this.options.limits.replacementDelayMs };
    return new RingRecovery(options, this.workers, this.recoveries, this.emit);
  }

  /**
   * Describes the data that may be lost if the ring configuration is recovered without the missing disks.
   * Recovery continues once an administrator confirms this loss. Null if no confirmation is pending.
   */
  get loss(): UnconfirmedDataLoss | null {
    return this.updater.absent ? this.recovery.loss : null;
  }

  /**
   * Cancels any recovery of the ring configuration that is in progress, and discards the worker responses
   * collected for it. Call this when a persisted ring configuration has been found.
   */
  found(): void {
    if (this.recovery.isInProgress) this.recovery = this.nextRecovery();
  }

  handleResponse(worker: WorkerId, response: WorkerReportOf<'ringReply'>): void {
    this.recovery.handleResponse(worker, response);
  }

  /**
   * Performs the next step of bootstrapping, restoring or recovering the ring configuration. Returns status
   * text that describes what the controller is waiting for.
   */
  step(now: number, wall: number): string {
    const { updater, workers, fromBackup } = this;
    this.restoreFailure = undefined;
    if (!updater.quiet) return 'the ring store';
    if (fromBackup !== null && updater.outdated === null && !workers.all().some(hasRingOrLogEntries)) {
      const found = fromBackup.step(now, wall);
      if (found.type === 'create') return this.write(found.record, noneAdopted, now);
      this.restoreFailure = found.failure;
      return found.waitingFor;
    }
    if (updater.outdated === null) {
      const first = this.bootstrap.step(workers, updater.seen, now);
      if (first.type === 'create') return this.create(first.record, noneAdopted, now);
      if (first.type === 'wait') return first.waitingFor;
    }
    const found = this.recovery.step(updater.outdated, updater.seen, now);
    return found.type === 'wait' ? found.waitingFor : this.create(found.record, found, now);
  }

  private create(found: RingRecord, adopted: Adopted, now: number): string {
    return this.write({ ...found, ...this.updater.epochs.countersAbove(found) }, adopted, now);
  }

  private write(record: RingRecord, { homes, accepted }: Adopted, now: number): string {
    const { version, epochCounter } = record;
    this.updater.create(record, homes, now, (outcome) => {
      if (outcome !== 'swapped') return;
      const fields = { event: 'ring_created', version, epochCounter } as const;
      this.emit({ type: 'logEvent', message: 'ring created', fields });
      if (accepted !== null) this.emit({ type: 'logEvent', ...dataLossConfirmedEvent(accepted) });
      this.found();
      this.created(now);
    });
    return 'the ring store';
  }
}
