/**
 * Detects worker disks that were rolled back to an earlier state, by tracking the latest boot (process start)
 * and write position of each local store (a worker's database files). This state is persisted with the ring
 * configuration, so that the next controller has it too.
 *
 * After a worker starts, the controller rereads the persisted state, checks the local store against it, and
 * only then allows the worker to vote.
 */
import type { WorkerReportOf } from '../../protocol/messages/control-message.js';
import type { EffectEmitter } from '../control-event.js';
import { detectStaleDisk } from '../../protocol/model/boot-history.js';
import {
  maxRecordedDataLosses,
  type ConfirmedDataLoss,
  type WorkerDiskRecord,
  type RingMetadata,
} from '../../ring/ring-metadata.js';
import {
  fenceQuorumSize,
  includesReplica,
  isDataLossConfirmed,
  hostsAnyReplica,
  type PartitionRecord,
  type RingRecord,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { hasAbandonedWrites } from './abandoned-writes.js';
import {
  arePromisedEpochsVerified,
  mayBeOnlyCopy,
  type WorkerDirectory,
  type WorkerRecord,
} from './worker-directory.js';

type StoreReport = WorkerReportOf<'store'>;

/** Maximum number of local stores tracked per worker. The most recently seen are kept. */
const storesMax = 4;
const saveEveryMs = 60_000;

export class LocalStoreRegistry {
  private stores: WorkerDiskRecord[] = [];
  /**
   * By worker, the latest state of a known disk that no controller has verified since it restarted. With the approval
   * of its peers, it acknowledges writes throughout a ring store outage. These records are not persisted.
   */
  private readonly unverified = new Map<string, WorkerDiskRecord>();
  private homes: string[] = [];
  /**
   * Whether `homes`, the list of deployments (Kvorum installations) in which this cluster has run, is
   * complete. It becomes true once the metadata stored with the ring configuration has been read or written.
   */
  private knowsDeployments = false;
  /**
   * ID of the cluster's current incarnation. A new incarnation begins when the ring configuration is created,
   * is recovered from the workers, or is moved to another deployment. '' until the persisted ID has been
   * loaded or a new one assigned.
   */
  life = '';
  /** Persisted data losses, oldest first. A disk can return after several losses of its partition. */
  private losses: ConfirmedDataLoss[] = [];
  private epochsAbove = 0;
  private isSaved = true;
  private savedAt = -Infinity;

  constructor(
    private readonly controller: string,
    private readonly home: string,
    private readonly workers: WorkerDirectory,
    private readonly emit: EffectEmitter,
  ) {}

  /**
   * Loads the metadata that is persisted with the ring configuration into this registry: known worker disks,
   * deployment IDs and confirmed data losses. If the registry already knows a disk, the more recent state is
   * kept.
   */
  inherit(metadata: RingMetadata | null): void {
    this.life = metadata?.life ?? this.life;
    this.epochsAbove = metadata?.epochsAbove ?? this.epochsAbove;
    this.knowsDeployments ||= metadata !== null;
    this.losses = this.withLosses(metadata?.losses ?? []);
    for (const home of metadata?.homes ?? []) if (!this.homes.includes(home)) this.homes.push(home);
    for (const store of metadata?.stores ?? []) {
      const known = this.find(store.id, store.storeId);
      if (known === undefined || isNewer(store, known)) this.remember(store);
    }
  }

  /**
   * Starts a new cluster incarnation, because the ring configuration is being created or recovered.
   *
   * @param homes - IDs of other deployments in which the workers' local stores were last used.
   * @param epochsAbove - See {@link RingMetadata.epochsAbove}.
   */
  startIncarnation(homes: readonly string[], epochsAbove: number): void {
    this.life = '';
    this.epochsAbove = epochsAbove;
    for (const home of homes) if (!this.homes.includes(home)) this.homes.unshift(home);
  }

  /** Returns the metadata to persist with the next change of the ring. */
  buildMetadata({ version, partitions }: RingRecord): RingMetadata {
    const isNewDeployment = this.home !== '' && !this.homes.includes(this.home);
    if (isNewDeployment) this.homes.push(this.home);
    if (isNewDeployment || this.life === '') this.life = `${this.controller}-${version}`;
    const stores = this.stores.map((store) => ({ ...store }));
    const { life, epochsAbove } = this;
    const metadata = { life, epochsAbove, homes: [...this.homes], stores };
    const losses = this.withLosses(
      partitions.flatMap((record, index) => this.describeLoss(index, record) ?? []),
    );
    return losses.length > 0 ? { ...metadata, losses } : metadata;
  }

  /** Returns the known losses, followed by those of `added` that are new. */
  private withLosses(added: readonly ConfirmedDataLoss[]): ConfirmedDataLoss[] {
    const keyOf = ({ partition, code }: ConfirmedDataLoss) => `${partition} ${code}`;
    const known = new Set(this.losses.map(keyOf));
    return [...this.losses, ...added.filter((loss) => !known.has(keyOf(loss)))].slice(-maxRecordedDataLosses);
  }

  /**
   * Returns the data loss that a partition's record confirms, or null. The result is exact only in the ring update
   * that confirms the loss, because later updates overwrite `record.attempt` with a higher epoch.
   */
  private describeLoss(partition: number, record: PartitionRecord): ConfirmedDataLoss | null {
    if (!isDataLossConfirmed(record)) return null;
    const { id, storeId: code } = record.primary;
    const { syncedEpoch = 0, lastSeq = 0 } = this.workers.get(id)?.replicas.get(partition) ?? {};
    return { partition, code, epoch: record.attempt, syncedEpoch, lastSeq };
  }

  /**
   * Timeline number of the cluster's data. It increases whenever an administrator confirms a data loss.
   * Point-in-time recovery cannot replay writes of the current timeline onto a backup from an earlier one.
   */
  get branch(): number {
    return this.losses.reduce((sum, { epoch }) => sum + epoch + 1, 0);
  }

  get hasLoss(): boolean {
    return this.losses.length > 0;
  }

  /** Records that `metadata` was persisted. Its data losses take effect only now, because the write could fail. */
  saved(metadata: RingMetadata, now: number): void {
    this.losses = metadata.losses ?? [];
    this.knowsDeployments = true;
    this.isSaved = true;
    this.savedAt = now;
  }

  isDue(now: number): boolean {
    return !this.isSaved && now - this.savedAt >= saveEveryMs;
  }

  /**
   * Records a worker's report about its local store (its database files). Returns true if this is the first
   * report since the worker started and the worker is not yet allowed to vote. The caller must then reread
   * the persisted ring configuration, so that the files can be checked for a rollback.
   */
  recordReport(worker: WorkerRecord, report: StoreReport, now: number): boolean {
    const before = worker.store;
    const isFirst = before?.report.bootId !== report.bootId;
    // Ignore a reordered report: within one boot, the position only increases and a granted vote remains.
    const hadVote = before?.report.votes === true && !report.votes;
    if (!isFirst && (report.position < before.report.position || hadVote)) return false;
    worker.store = { report, lastSeenAt: isFirst ? now : before.lastSeenAt };
    if (report.distrustReason !== '') worker.distrustReason = report.distrustReason;
    if (report.votes) this.rememberReported(worker.id, report);
    else this.trackUnverified(worker.id, report);
    return isFirst && !report.votes;
  }

  /**
   * Postpones the verdict on an unknown local store that starts to report a later ring than `record`. Another
   * controller may have just written that ring. Returns true if the caller must reread the persisted one.
   */
  noteRingVersion(worker: WorkerRecord, version: number, record: RingRecord | null, now: number): boolean {
    if (record === null || version <= Math.max(worker.ringVersion, record.version)) return false;
    if (worker.store === null || !this.isUnknownStore(worker.id, worker.storeId, record)) return false;
    worker.store.lastSeenAt = now;
    return true;
  }

  private trackUnverified(
    id: string,
    { storeId, bootCount, bootId, position, runs, home, distrustReason }: StoreReport,
  ): void {
    if (this.find(id, storeId) === undefined || distrustReason !== '' || !this.isOwnDeployment(home)) return;
    if (this.findRollback(id, storeId, runs) === '' && isRuleEnabled('unverified-boots-tracked'))
      this.unverified.set(id, { id, storeId, bootCount, bootId, position });
  }

  /** Returns how a disk's boot history contradicts the records, or '' if it does not. */
  private findRollback(id: string, storeId: string, runs: StoreReport['runs']): string {
    const reasons = [this.find(id, storeId), this.unverified.get(id)].map((known) =>
      known?.storeId === storeId ? detectStaleDisk(known, runs) : '',
    );
    return reasons.find((reason) => reason !== '') ?? '';
  }

  /**
   * Returns whether a worker's disk was rolled back, judging by its fence response and the boots recorded in
   * memory. Applies only to disks that no controller has verified yet: their worker may already vote, because
   * its peers can have approved it from older records.
   */
  isUnverifiedAndStale(
    { id, store }: WorkerRecord,
    { storeId, bootId, runs }: WorkerReportOf<'fenced'>,
  ): boolean {
    if (!isRuleEnabled('no-vote-until-verified')) return false;
    const report = store?.report.bootId === bootId ? store.report : undefined;
    if (report?.votes === true) return false;
    if (report === undefined && !isRuleEnabled('fence-carries-boot-history')) return false;
    return this.findRollback(id, storeId, runs) !== '';
  }

  private rememberReported(id: string, { storeId, bootCount, bootId, position }: StoreReport): void {
    this.unverified.delete(id);
    this.remember({ id, storeId, bootCount, bootId, position });
  }

  /**
   * Checks the disks of workers that are waiting for permission to vote, and sends each worker its result.
   *
   * @param readAt - Time at which `record` was last known to match the persisted ring configuration.
   */
  compare(record: RingRecord, readAt: number): void {
    this.trustSurvivors(record);
    for (const worker of this.workers.all()) {
      const { store } = worker;
      worker.isOfAnotherCluster = store !== null && this.isOfAnotherCluster(worker, store.report, record);
      this.updateRetirement(worker, record);
      worker.needsReview = this.needsReview(worker);
      if (store === null || store.report.votes || store.report.distrustReason !== '') continue;
      if (readAt < store.lastSeenAt) continue;
      // Wait until an unknown store has reported all its replicas.
      if (!worker.complete && this.isUnknownStore(worker.id, worker.storeId, record)) continue;
      // If the ring is a stale copy, a store that was added later also looks like a leftover.
      if (this.isLeftOver(worker, record) && !isConfirmedByVoters(record, this.workers)) continue;
      if (worker.distrustReason === '') this.verify(worker, store.report, record);
      worker.isOfAnotherCluster = this.isOfAnotherCluster(worker, store.report, record);
      const { storeId, bootId } = store.report;
      const request = { type: 'compared', storeId, bootId, distrustReason: worker.distrustReason } as const;
      this.emit({ type: 'send', worker: worker.id, via: worker.via, request });
    }
  }

  /** Determines whether a worker's local store must be replaced because it has writes that the cluster lost. */
  private updateRetirement(worker: WorkerRecord, record: RingRecord): void {
    const loss = this.losses.find((one) => hasAbandonedWrites(worker, one, record));
    const reason =
      loss === undefined
        ? (worker.store?.report.retirement ?? '')
        : `it may have writes to partition ${loss.partition} that the other replicas lost`;
    if (reason !== '' && worker.retirement === '') {
      const fields = { event: 'store_replacement_required', worker: worker.id, reason } as const;
      this.emit({ type: 'logEvent', message: 'local store must be replaced', fields });
    }
    worker.retirement = reason;
  }

  private needsReview(worker: WorkerRecord): boolean | null {
    const report = worker.store?.report;
    // After a data loss, even a store that was quarantined as unreadable may have the lost writes.
    const hasRetainedFiles =
      report?.quarantined.some(({ isRetained }) => isRetained || this.hasLoss) === true;
    if (hasRetainedFiles || mayBeOnlyCopy(worker)) return true;
    return worker.complete && report?.votes === true ? false : null;
  }

  /** Adopts the Lease holder's verdicts as the workers report them. A standby calls this instead of `compare`. */
  adoptVerdicts(): void {
    for (const worker of this.workers.all())
      worker.distrustReason = worker.store?.report.distrustReason ?? '';
  }

  /** Checks a worker's local store, and records either its boot or the reason why it is not trusted. */
  private verify(worker: WorkerRecord, report: StoreReport, record: RingRecord): void {
    worker.distrustReason = this.findDistrustReason(worker, report, record);
    if (worker.distrustReason === '') return this.rememberReported(worker.id, report);
    const fields = { event: 'vote_suspended', worker: worker.id, reason: worker.distrustReason } as const;
    this.emit({ type: 'logEvent', message: 'local store is not eligible to vote', fields });
  }

  /**
   * Clears the suspicion against disks that looked rolled back but that unsafe recovery has chosen as voters.
   * An administrator has confirmed the data loss, so the current state of these disks is accepted as their
   * latest. All workers are instructed to accept it too.
   */
  private trustSurvivors({ partitions }: RingRecord): void {
    const named = partitions.filter(isDataLossConfirmed).flatMap(({ voters }) => voters);
    const stores = this.workers.all().flatMap((worker) => {
      const { id, store, distrustReason } = worker;
      if (store === null || distrustReason === '' || !includesReplica(named, { id, storeId: worker.storeId }))
        return [];
      const { storeId, bootCount, bootId, position } = store.report;
      this.rememberReported(id, store.report);
      if (store.report.distrustReason === '') worker.distrustReason = '';
      return [{ id, storeId, bootCount, bootId, position }];
    });
    if (stores.length === 0) return;
    for (const { id, store, via } of this.workers.all()) {
      if (store !== null)
        this.emit({ type: 'send', worker: id, via, request: { type: 'trustBoots', stores } });
    }
  }

  /** Returns why a worker's local store cannot be trusted to vote, or '' if it passes all checks. */
  private findDistrustReason(worker: WorkerRecord, report: StoreReport, record: RingRecord): string {
    const { id } = worker;
    const { storeId, home, runs } = report;
    if (!this.isOwnDeployment(home)) return 'it belongs to a clone of this cluster';
    if (home !== '' && home !== this.home && !this.homes.includes(home)) this.homes.unshift(home);
    if (this.isLeftOver(worker, record)) return 'it was left over from an earlier cluster';
    return this.findRollback(id, storeId, runs);
  }

  /**
   * Returns whether a worker's disk contains data left over from another cluster. That is the case if this
   * cluster has no record of the disk, and one of the following applies:
   * - Its replicas were last synced in an epoch from before this cluster was created.
   * - Its ring version is higher than this cluster's.
   */
  private isLeftOver({ id, storeId, ringVersion, replicas }: WorkerRecord, record: RingRecord): boolean {
    const synced = Math.max(0, ...[...replicas.values()].map(({ syncedEpoch }) => syncedEpoch));
    const isEarlier = synced > 0 && synced <= this.epochsAbove;
    return (isEarlier || ringVersion > record.version) && this.isUnknownStore(id, storeId, record);
  }

  private isUnknownStore(id: string, storeId: string, record: RingRecord): boolean {
    return this.find(id, storeId) === undefined && !hostsAnyReplica(record, { id, storeId });
  }

  /**
   * Returns whether an untrusted local store comes from another cluster, in which case it may have data that
   * this cluster lacks.
   */
  private isOfAnotherCluster(worker: WorkerRecord, report: StoreReport, record: RingRecord): boolean {
    if (worker.distrustReason === '') return false;
    return !this.isOwnDeployment(report.home) || this.isUnknownStore(worker.id, report.storeId, record);
  }

  /**
   * Returns whether `home` is the ID of a deployment (installation) in which this cluster runs or has run. If
   * the list of those deployments was lost, every ID is accepted.
   */
  private isOwnDeployment(home: string): boolean {
    if (!this.knowsDeployments || !isRuleEnabled('vote-needs-known-deployment')) return true;
    return home === '' || home === this.home || this.homes.includes(home);
  }

  /**
   * Returns whether the controller may use a worker's reports as proof that the persisted ring configuration
   * is outdated. The ring configuration must list the worker's disk as hosting a replica. The disk must also
   * not have been used in a clone of this cluster, whose versions and epochs are unrelated.
   */
  isEvidence({ id, storeId, bootId, store }: WorkerRecord, record: RingRecord): boolean {
    if (!hostsAnyReplica(record, { id, storeId })) return false;
    // A relayed response can arrive before the worker's first heartbeat and store report.
    if (bootId === '') return true;
    return store !== null && this.isOwnDeployment(store.report.home);
  }

  private find(id: string, storeId: string): WorkerDiskRecord | undefined {
    return this.stores.find((store) => store.id === id && store.storeId === storeId);
  }

  private remember(store: WorkerDiskRecord): void {
    const others = this.stores.filter(({ id, storeId }) => id !== store.id || storeId !== store.storeId);
    const surplus = others.filter(({ id }) => id === store.id).slice(0, 1 - storesMax);
    this.stores = [...others.filter((other) => !surplus.includes(other)), store];
    this.isSaved = false;
  }
}

/**
 * Returns whether the workers' reports prove that `record` has the latest voters. For each
 * partition, a quorum of voters must have had their promised epochs compared with `record`. Any later
 * change of voters would have left a higher promised epoch on at least one voter in that quorum.
 */
export function isConfirmedByVoters(record: RingRecord, workers: WorkerDirectory): boolean {
  return record.partitions.every(({ voters }) => {
    const checked = voters.filter((voter) => arePromisedEpochsVerified(workers.get(voter.id), voter));
    return checked.length >= fenceQuorumSize(voters.length);
  });
}

function isNewer(store: WorkerDiskRecord, known: WorkerDiskRecord): boolean {
  if (store.bootCount > known.bootCount) return true;
  return store.bootId === known.bootId && store.position > known.position;
}
