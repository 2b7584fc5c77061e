/**
 * The controller's copy of the persisted ring, and the single queue of changes to it.
 *
 * Each change is a function of the latest ring, and all queued changes are applied in one compare-and-swap.
 * Only a swap that reports success counts. After a conflict, an unknown outcome or a timeout, the ring is
 * read again before the changes are notified of the outcome.
 *
 *   unread -> reading -> loaded <-> swapping
 *               ^  \-> absent         |
 *               +---------------------+  conflict, unknown outcome, timeout, or a worker has a newer ring
 */
import type { Limits } from '../../limits.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { mergeElections } from '../../ring/elections.js';
import type { RingMetadata } from '../../ring/ring-metadata.js';
import type { PartitionRecord, RingRecord } from '../../ring/ring-record.js';
import type { LocalStoreRegistry } from '../workers/local-store-registry.js';
import type { WorkerRecord } from '../workers/worker-directory.js';
import type { EffectEmitter, RingLoadOutcome, RingUpdateOutcome } from '../control-event.js';
import { EpochClock } from './epoch-clock.js';
import { staleEpochThreshold } from './ring-bootstrap.js';

/**
 * Outcome of a queued update of the ring configuration. `swapped` means that it was persisted, and `void`
 * that it was skipped because its precondition was not met. After `conflict` or `unknown`, the ring is reread
 * and passed to the callback.
 */
export type RingChangeOutcome = 'swapped' | 'conflict' | 'unknown' | 'void';

export interface RingChange {
  /** True if this change increments the ring configuration's epoch counter to reserve a new epoch number. */
  allocates?: boolean;
  /**
   * Monotonic time after which the change is void if its write has not started. For changes whose precondition
   * `apply` cannot check, because it depends on the workers.
   */
  expiresAt?: number;
  /** Returns the changed ring, or null if the change's precondition is not met. Must not mutate `record`. */
  apply(record: RingRecord): RingRecord | null;
  done(outcome: RingChangeOutcome, record: RingRecord, now: number): void;
}

interface Swap {
  token: number;
  startedAt: number;
  changes: RingChange[];
  record: RingRecord;
  notes: RingMetadata;
  giveUpAt: number;
}

/** The methods through which {@link RingUpdater} reads and updates the metadata persisted with the ring. */
type RingMetadataProvider = Pick<
  LocalStoreRegistry,
  'inherit' | 'buildMetadata' | 'startIncarnation' | 'saved' | 'isEvidence'
>;

const loadRetryMs = 250;
/**
 * Maximum multiplier of the timeouts for reading and writing the persisted ring configuration. The multiplier
 * doubles after each timeout and shrinks slightly after each timely update, so that the controller adapts to
 * slow storage.
 */
const timeoutFactorMax = 4;
const timeoutFactorKept = 0.8;
const absentPauseMs = 1_000;
/** Interval for rereading the ring even without changes, to detect other writers or its deletion. */
const rereadMs = 10_000;
const staleReadsMax = 3;
const staleRereadMs = 700;

export class RingUpdater {
  /** The stored ring, merged with the elections that the ring store has not recorded yet. */
  record: RingRecord | null = null;
  private stored: RingRecord | null = null;
  /** True if the persisted ring configuration is missing or is known to be outdated. */
  absent = false;
  /**
   * The outdated copy in the ring store, which is to be replaced by the workers' ring. Null if there is none.
   */
  outdated: RingRecord | null = null;
  /**
   * Time at which this controller last noticed that another controller had changed the ring configuration,
   * and the number of times it has noticed that.
   */
  othersChanges = { at: -Infinity, count: 0 };
  /** Reason why this controller must not act, such as a ring of another cluster. '' if it may act. */
  halted = '';
  readonly epochs = new EpochClock();
  /** Reason why the last read failed, or '' if it succeeded. */
  unreadable = '';
  private revision: string | null = null;
  private token = 0;
  private loading: { token: number; giveUpAt: number } | null = null;
  private loadAt: number | null = 0;
  private readAt = 0;
  private confirmedAt = -Infinity;
  private swapping: Swap | null = null;
  private failed: { changes: RingChange[]; outcome: RingChangeOutcome } | null = null;
  private readonly waiting: RingChange[] = [];
  /** The highest ring version and promised epoch that any worker has reported. */
  readonly seen = { version: 0, epoch: 0 };
  /**
   * The highest ring version and promised epoch that trusted workers have reported. If either exceeds that of
   * the persisted ring configuration, the latter is outdated. `worker` is the last worker to report a higher
   * value.
   */
  private readonly evidence = { version: 0, epoch: 0, worker: '' };
  /**
   * ID of a worker that has promised an epoch which, according to the persisted ring configuration, was never
   * allocated. Such a promise proves that the persisted configuration is outdated. '' if there is no such
   * worker. See `EpochClock.isSkipped`.
   */
  private promisedSkipped = '';
  /**
   * Whether at least one trusted worker has reported its state. Before that, the controller cannot tell
   * whether the persisted ring is current or was restored from an old copy.
   */
  private hasEvidence = false;
  private staleReads = 0;
  /** ID of the last worker that reported an out-of-range epoch. Its further reports are not logged. */
  private outOfRangeReporter = '';
  private creating: ((outcome: RingChangeOutcome) => void) | null = null;
  private timeoutFactor = 1;

  constructor(
    private readonly clusterId: string,
    private readonly limits: Limits,
    private readonly metadata: RingMetadataProvider,
    private readonly emit: EffectEmitter,
    private readonly stats: { ringStoreFailures: number },
  ) {}

  /**
   * Start time of the last successful read or update of the persisted ring. The cached ring includes every
   * update made before that time. -Infinity if the cached ring is not trusted.
   */
  get knownSince(): number {
    return this.trusted ? this.confirmedAt : -Infinity;
  }

  /**
   * Whether the controller may base decisions on its cached ring configuration. True if the configuration has
   * been loaded, no worker has reported a higher ring version or epoch, and the controller has not halted.
   */
  get trusted(): boolean {
    return this.record !== null && !this.appearsStale && this.halted === '';
  }

  /** Whether no read or update of the persisted ring is in progress. */
  get quiet(): boolean {
    return this.loading === null && this.swapping === null;
  }

  /** Number of partitions whose latest election is not in the ring store. */
  get unrecorded(): number {
    const { record, stored } = this;
    return record?.partitions.filter(({ epoch }, at) => epoch !== stored?.partitions[at]?.epoch).length ?? 0;
  }

  /** Adopts completed elections immediately. The next compare-and-swap records them. */
  elected(partitions: readonly PartitionRecord[]): void {
    this.record &&= mergeElections(this.record, partitions);
  }

  private setStored(stored: RingRecord | null): void {
    this.stored = stored;
    this.record = stored && mergeElections(stored, this.record?.partitions);
  }

  /** Discards the queued changes, whose reasons may be obsolete by the time the ring store returns. */
  cancelWaiting(now: number): void {
    const { record } = this;
    if (record !== null) for (const change of this.waiting.splice(0)) change.done('void', record, now);
  }

  queue(change: RingChange): void {
    this.waiting.push(change);
  }

  /**
   * Writes a new ring configuration to the ring store, which must be empty or contain an outdated copy. The
   * write is known to have succeeded only if `done` receives `swapped`.
   */
  create(
    record: RingRecord,
    homes: readonly string[],
    now: number,
    done: (outcome: RingChangeOutcome) => void,
  ): void {
    if (!this.absent || !this.quiet) return;
    this.creating = done;
    this.metadata.startIncarnation(homes, staleEpochThreshold(record));
    this.startSwap(this.revision, record, [], now);
  }

  /**
   * Compares the ring version and the epochs in a worker's heartbeat with the persisted ring configuration.
   * Higher values on the worker indicate that the persisted configuration is outdated.
   */
  observeReplicas(worker: WorkerRecord, now: number): void {
    const isProof = this.observePromises(worker, worker.ringVersion, [...worker.replicas.values()], now);
    if (isProof && worker.complete) this.compared(worker);
  }

  private compared(worker: WorkerRecord): void {
    worker.compared = true;
    this.hasEvidence = true;
  }

  /**
   * Treats the persisted ring configuration as up to date, although no worker has confirmed that. Call it
   * when an administrator has confirmed the loss of all disks that could have a newer configuration.
   */
  assumeLatest(): void {
    this.hasEvidence = true;
  }

  /**
   * Compares the highest epoch that a worker has promised with the persisted ring configuration, to detect an
   * outdated configuration.
   *
   * A worker that has sent no heartbeat yet might belong to a clone of this cluster. Its epoch is therefore
   * ignored if it exceeds this cluster's epoch counter.
   */
  observeHighestPromise(worker: WorkerRecord, promisedEpoch: number, now: number): void {
    if (worker.bootId === '' && promisedEpoch > (this.record?.epochCounter ?? Infinity)) return;
    if (this.observePromises(worker, 0, [{ promisedEpoch }], now)) this.compared(worker);
  }

  /**
   * Records a worker's ring version and promised epochs. If they are newer than the cached ring
   * configuration, the persisted one is read again.
   *
   * @param version - The worker's ring version, or 0 if it was not reported.
   * @returns Whether the report is trustworthy enough to decide if the persisted ring is outdated.
   */
  observePromises(
    worker: WorkerRecord,
    version: number,
    promises: readonly { promisedEpoch: number }[],
    now: number,
  ): boolean {
    const { record, seen, evidence } = this;
    let epoch = 0;
    for (const { promisedEpoch } of promises) epoch = Math.max(epoch, promisedEpoch);
    if (!this.epochs.isPlausible(worker.id, Math.max(version, epoch), record)) {
      this.logOutOfRange(worker.id, Math.max(version, epoch));
      return false;
    }
    seen.version = Math.max(seen.version, version);
    seen.epoch = Math.max(seen.epoch, epoch);
    if (record === null || !this.metadata.isEvidence(worker, record)) return false;
    if (promises.some(({ promisedEpoch }) => this.epochs.isSkipped(promisedEpoch)))
      this.promisedSkipped = worker.id;
    if (version > evidence.version || epoch > evidence.epoch) {
      evidence.version = Math.max(version, evidence.version);
      evidence.epoch = Math.max(epoch, evidence.epoch);
      evidence.worker = worker.id;
    }
    if (this.appearsStale) this.reload(now);
    return true;
  }

  private logOutOfRange(worker: string, reported: number): void {
    if (this.outOfRangeReporter === worker) return;
    this.outOfRangeReporter = worker;
    this.emit({ type: 'logEvent', message: 'ignored an out-of-range epoch', fields: { worker, reported } });
  }

  reload(now: number): void {
    this.loadAt = Math.min(this.loadAt ?? now, now);
  }

  tick(now: number): void {
    if (this.loading !== null && now >= this.loading.giveUpAt) {
      this.loaded(this.loading.token, { status: 'failed', reason: 'the read timed out' }, now);
      this.extendTimeouts();
    }
    if (this.swapping !== null && now >= this.swapping.giveUpAt) {
      this.extendTimeouts();
      this.swapFailed('unknown', now);
    }
    if (this.record !== null && now - this.readAt >= rereadMs) this.reload(now);
    this.pump(now);
  }

  private extendTimeouts(): void {
    this.timeoutFactor = Math.min(timeoutFactorMax, 2 * this.timeoutFactor);
  }

  /**
   * Starts reading the persisted ring if a read is due. Otherwise, writes all queued changes in one
   * compare-and-swap.
   */
  pump(now: number): void {
    if (!this.quiet) return;
    if (this.loadAt !== null) {
      if (now < this.loadAt) return;
      this.loadAt = null;
      this.readAt = now;
      this.token += 1;
      const giveUpAt = now + 2 * this.timeoutFactor * this.limits.ringUpdateTimeoutMs;
      this.loading = { token: this.token, giveUpAt };
      this.emit({ type: 'load', token: this.token });
      return;
    }
    if (this.record === null || !this.trusted || !this.hasEvidence || this.waiting.length === 0) return;
    this.swapWaiting(this.record, now);
  }

  loaded(token: number, outcome: RingLoadOutcome, now: number): void {
    if (this.loading?.token !== token) return;
    this.loading = null;
    if (outcome.status === 'failed') {
      const { reason } = outcome;
      if (this.unreadable === '')
        this.emit({ type: 'logEvent', message: 'failed to read the ring', fields: { reason } });
      this.unreadable = reason;
      this.stats.ringStoreFailures += 1;
      this.loadAt = now + loadRetryMs;
      return;
    }
    this.unreadable = '';
    this.absent = outcome.status === 'absent';
    // Rereading the same outdated copy does not count as a change.
    const known = (this.record ?? this.outdated)?.version ?? null;
    this.outdated = null;
    if (this.absent) this.halted = '';
    if (outcome.status === 'loaded' && outcome.record.version !== known) {
      if (known !== null) this.othersChanges = { at: now, count: this.othersChanges.count + 1 };
      this.epochs.restart();
      this.promisedSkipped = '';
      // Reads that merely trail the writes of another controller do not show a rollback.
      this.staleReads = 0;
    }
    this.setStored(outcome.status === 'loaded' ? outcome.record : null);
    this.confirmedAt = this.readAt;
    if (outcome.status === 'loaded') this.metadata.inherit(outcome.notes);
    if (this.record !== null && this.record.clusterId !== this.clusterId) {
      this.halt(`the persisted ring belongs to another cluster (${this.record.clusterId})`);
    }
    this.revision = outcome.status === 'loaded' ? outcome.revision : null;
    // Poll, because another controller may create the ring.
    if (this.absent) this.loadAt = now + absentPauseMs;
    this.checkStaleness(now);
    this.settleFailed(now);
    this.pump(now);
  }

  swapped(token: number, outcome: RingUpdateOutcome, now: number): void {
    const swap = this.swapping;
    if (swap?.token !== token) return;
    if (outcome.status !== 'swapped') {
      this.swapFailed(outcome.status, now);
      this.pump(now);
      return;
    }
    this.swapping = null;
    if (now - swap.startedAt <= this.limits.ringUpdateTimeoutMs) {
      this.timeoutFactor = Math.max(1, timeoutFactorKept * this.timeoutFactor);
    }
    if (this.absent) {
      this.loadAt = null;
      this.outdated = null;
      this.promisedSkipped = '';
      this.epochs.restart();
    }
    this.absent = false;
    this.setStored(swap.record);
    this.revision = outcome.revision;
    this.confirmedAt = swap.startedAt;
    this.metadata.saved(swap.notes, now);
    this.finish(swap.changes, 'swapped', now);
    this.pump(now);
  }

  private get appearsStale(): boolean {
    const { record, evidence } = this;
    if (record === null) return false;
    const isBehind = evidence.version > record.version || evidence.epoch > record.epochCounter;
    return isBehind || this.promisedSkipped !== '';
  }

  private swapWaiting(start: RingRecord, now: number): void {
    let record = start;
    const changes: RingChange[] = [];
    const idle: RingChange[] = [];
    for (const change of this.waiting.splice(0)) {
      const next = now > (change.expiresAt ?? now) ? null : change.apply(record);
      if (next === null) {
        idle.push(change);
      } else {
        changes.push(change);
        record = next;
      }
    }
    if (changes.length > 0) {
      // A change that returns the ring unchanged only writes the metadata, so the version stays the same.
      const version = record === this.stored ? start.version : start.version + 1;
      this.startSwap(this.revision, { ...record, version }, changes, now);
    }
    for (const change of idle) change.done('void', start, now);
  }

  private startSwap(expected: string | null, record: RingRecord, changes: RingChange[], now: number): void {
    this.token += 1;
    // Allow a small margin, so that a response sent just within the limit still arrives.
    const giveUpAt = now + this.timeoutFactor * this.limits.ringUpdateTimeoutMs + 50;
    const notes = this.metadata.buildMetadata(record);
    this.swapping = { token: this.token, startedAt: now, changes, record, notes, giveUpAt };
    this.emit({ type: 'swap', token: this.token, expected, record, notes });
  }

  private swapFailed(outcome: 'conflict' | 'unknown', now: number): void {
    const swap = this.swapping;
    if (swap === null) return;
    this.swapping = null;
    if (outcome === 'unknown') this.stats.ringStoreFailures += 1;
    const assumesSuccess = outcome === 'unknown' && !isRuleEnabled('epoch-allocation-confirmed');
    const assumed = assumesSuccess ? swap.changes.filter((change) => change.allocates === true) : [];
    for (const change of assumed) change.done('swapped', swap.record, now);
    this.failed = { changes: swap.changes.filter((change) => !assumed.includes(change)), outcome };
    this.reload(now);
  }

  private settleFailed(now: number): void {
    const { failed } = this;
    this.failed = null;
    if (failed === null) return;
    // Without a ring the outcome cannot be determined, so the changes are requeued for the next ring.
    if (this.record === null) this.waiting.push(...failed.changes);
    this.finish(failed.changes, failed.outcome, now);
  }

  private finish(changes: RingChange[], outcome: RingChangeOutcome, now: number): void {
    const { creating, record } = this;
    this.creating = null;
    creating?.(outcome);
    if (record === null) return;
    for (const change of changes) change.done(outcome, record, now);
  }

  /**
   * Checks, after each read of the persisted ring, whether a worker has reported a newer ring version or
   * epoch. The persisted ring is declared outdated only after `staleReadsMax` such reads in a row, so that a
   * slow read causes no false alarm.
   */
  private checkStaleness(now: number): void {
    if (!this.appearsStale) {
      this.staleReads = 0;
      if (this.record?.clusterId === this.clusterId) this.halted = '';
      return;
    }
    this.staleReads += 1;
    this.loadAt = now + staleRereadMs;
    const { record, evidence } = this;
    if (this.staleReads < staleReadsMax || this.halted !== '' || record === null) return;
    if (this.staleReads === staleReadsMax) {
      const { version, epochCounter } = record;
      const worker = this.promisedSkipped === '' ? evidence.worker : this.promisedSkipped;
      const { version: newestVersion, epoch: newestEpoch } = evidence;
      const fields = { worker, version, epochCounter, newestVersion, newestEpoch };
      this.emit({ type: 'logEvent', message: 'the persisted ring is stale', fields });
    }
    this.outdated = record;
    this.record = null;
    this.absent = true;
  }

  private halt(reason: string): void {
    if (this.halted === reason) return;
    this.halted = reason;
    this.emit({ type: 'stop', reason });
  }
}
