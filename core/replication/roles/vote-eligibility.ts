/**
 * Decides whether this worker's local store may vote, that is, acknowledge entries, grant read leases,
 * respond to fences and lead.
 *
 * A disk may have been rolled back to an earlier state, which cannot be detected from its content. A newly
 * opened local store therefore cannot vote until it has been verified, either by a controller that has read
 * the ring since, or, for a single partition, by all other voters of that partition. A local store that is
 * stale or comes from a clone of the cluster remains ineligible until the controller decides what to do with
 * it.
 */
import {
  maxReportedQuarantinedStores,
  type ControlRequestOf,
  type WorkerReportOf,
} from '../../protocol/messages/control-message.js';
import type { PeerMessageOf } from '../../protocol/messages/peer-message.js';
import { parseDeploymentId } from '../../protocol/model/boot-id.js';
import { isBootInHistory, retiringStoreReasonPrefix } from '../../protocol/model/boot-history.js';
import type {
  PeerBootRecord,
  RecoveredLocalStore,
  BootRecord,
} from '../../protocol/messages/log-writer-command.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Replica } from '../state/replica.js';

/** Tracks the vote eligibility of the local store. */
export class VoteEligibility {
  private runs: readonly BootRecord[] = [];
  /** The deployment ID under which a controller last confirmed the local store. */
  private home = '';
  private isVerified = false;
  /** Why the local store is distrusted, or '' if it is not. */
  distrustReason = '';
  /**
   * Description of a defect, such as a corrupt table file, for which the local store must be replaced. It may
   * still vote meanwhile. '' if there is no defect.
   */
  private defect = '';
  /**
   * Reason why the local store must be replaced once every partition has a quorum without it, or '' if no
   * replacement is needed.
   */
  private retirement = '';
  /**
   * True if the local store may have the only copy of some data. If the store is quarantined, its files are
   * then never deleted automatically.
   */
  private mayBeOnlyCopy = false;
  /** For each partition that was reset by an unsafe recovery, the last epoch before the reset. */
  private readonly losses = new Map<number, number>();

  constructor(
    private readonly context: ReplicaContext,
    /** Returns the durable position of the local store. */
    private readonly position: () => number,
  ) {}

  opened({ runs, home }: RecoveredLocalStore): void {
    this.runs = runs;
    this.home = home;
  }

  /** True if a controller has verified the local store and it is not distrusted. */
  get isConfirmed(): boolean {
    return (this.isVerified && this.distrustReason === '') || !isRuleEnabled('no-vote-until-verified');
  }

  mayVote(partition: number): boolean {
    if (!isRuleEnabled('no-vote-until-verified')) return true;
    if (this.distrustReason !== '') return false;
    return this.isVerified || this.isComparedByVoters(partition);
  }

  /**
   * Returns whether every other voter of the partition has confirmed that this worker's disk was not rolled
   * back.
   */
  private isComparedByVoters(partition: number): boolean {
    const { ring, self, peers } = this.context;
    const voters = ring?.partitions[partition]?.voters ?? [];
    const isVoter = voters.some(({ id, storeId }) => id === self.id && storeId === self.storeId);
    // A sole voter can be verified only by the controller.
    if (!isVoter || voters.length === 1) return false;
    return voters.every(({ id, storeId }) => {
      const peer = peers.get(id);
      return id === self.id || (peer?.run.storeId === storeId && peer.hasCompared);
    });
  }

  /** Returns whether a command addresses the current boot of this local store. */
  isAddressed({ storeId, runId }: { storeId: string; runId: string }): boolean {
    const { self } = this.context;
    return storeId === self.storeId && runId === self.runId;
  }

  comparedByController(answer: ControlRequestOf<'compared'>): void {
    if (!this.isAddressed(answer)) return;
    this.mayBeOnlyCopy ||= answer.isOfAnotherCluster;
    for (const { partition, epoch } of answer.losses) this.losses.set(partition, epoch);
    if (answer.distrustReason === '') this.confirm();
    else this.distrust(answer.distrustReason);
  }

  comparedByPeer(from: WorkerId, answer: PeerMessageOf<'compared'>): void {
    if (!this.isAddressed(answer)) return;
    const peer = this.context.peers.get(from);
    if (answer.distrustReason !== '') this.distrust(answer.distrustReason);
    else if (peer !== undefined) peer.hasCompared = true;
  }

  /**
   * Accepts the listed boots (process starts) as the latest state of their local stores, after an unsafe
   * recovery. The list may include a boot of this worker.
   */
  trustBoots(stores: ControlRequestOf<'trustBoots'>['stores']): void {
    const { context } = this;
    for (const { position, ...run } of stores) {
      if (run.id === context.self.id) {
        if (!this.isAddressed(run)) continue;
        const previousReason = this.distrustReason;
        if (previousReason !== '')
          context.logEvent('data loss confirmed; local store may vote again', { previousReason });
        this.distrustReason = '';
        this.confirm();
      } else if (context.peerBoots.of(run.id, run.storeId)?.runId !== run.runId) {
        context.peerBoots.recordPosition(run.id, run.storeId, { ...run, position });
        context.peerBoots.remember(run);
        context.submit({ type: 'peerRun', run });
      }
    }
  }

  private confirm(): void {
    if (this.isVerified || this.distrustReason !== '') return;
    this.isVerified = true;
    const home = parseDeploymentId(this.context.self.runId);
    if (home !== this.home) this.context.submit({ type: 'home', home });
    this.home = home;
  }

  /**
   * Handles a peer's message about the latest boot (process start) that it has seen of this local store. If
   * the store has no record of that boot, its disk was rolled back and it loses its vote.
   */
  remembered(peer: WorkerId, run: Omit<PeerBootRecord, 'id'>): void {
    if (run.storeId !== this.context.self.storeId || !isRuleEnabled('boot-count-not-reused')) return;
    if (!isBootInHistory(run, this.runs)) this.distrust(`its disk is stale: ${peer} has seen a later boot`);
  }

  distrust(reason: string): void {
    if (this.distrustReason !== '') return;
    this.distrustReason = reason;
    this.context.logEvent('local store is not eligible to vote', { event: 'vote_suspended', reason });
  }

  /**
   * Records a defect that no snapshot can repair. The local store stays in use, because it may be needed,
   * until the other workers have all its data and the controller orders its quarantine.
   */
  recordDefect(defect: string): void {
    if (this.defect !== '') return;
    this.defect = defect;
    this.logReplacement(defect);
  }

  /**
   * Returns whether adopting the leader's log would delete committed entries from this replica.
   *
   * If so, the local store is marked for replacement, so that the entries are kept for manual review. The
   * store keeps voting until the controller revokes its vote, because other partitions may need it for their
   * quorum.
   *
   * @param keptThrough - The last position that the leader's log shares with this replica.
   */
  wouldLose(replica: Replica, keptThrough: number): boolean {
    const known = this.predatesRecovery(replica) ? replica.log.durable.lastSeq : replica.log.durableCommitSeq;
    const committed = Math.max(replica.log.applyingSeq, replica.leftSeq, known);
    if (keptThrough >= committed || !isRuleEnabled('committed-never-truncated')) return false;
    this.mayBeOnlyCopy = true;
    const { partition } = replica;
    this.retire(`it has committed entries of partition ${partition} that the other replicas lost`);
    return true;
  }

  private retire(reason: string): void {
    if (this.retirement !== '') return;
    this.retirement = retiringStoreReasonPrefix + reason;
    this.logReplacement(reason);
  }

  private logReplacement(reason: string): void {
    this.context.logEvent('local store must be replaced', { event: 'store_replacement_required', reason });
  }

  /**
   * Returns whether the replica's log dates from before its partition was reset after a confirmed data loss.
   * Callers must treat such a log as fully committed, because a restarted replica does not know its exact
   * commit position.
   */
  private predatesRecovery({ partition, log }: Replica): boolean {
    const isConfigured = (this.context.ring?.partitions[partition]?.epoch ?? 0) > 0;
    return isConfigured && log.syncedEpoch <= (this.losses.get(partition) ?? 0);
  }

  /** Quarantines the local store and stops the worker, on the controller's command. */
  quarantine(reason: string): void {
    const isRetained = this.mayBeOnlyCopy || this.isFromOtherDeployment;
    this.context.stop(`the controller requested quarantine of the local store: ${reason}`, isRetained);
  }

  /**
   * True if a controller last verified the local store under another deployment ID, as in a clone of the
   * cluster. Data that was written there does not exist in this cluster, so the store's files must be
   * retained.
   */
  private get isFromOtherDeployment(): boolean {
    const home = parseDeploymentId(this.context.self.runId);
    return home !== '' && this.home !== '' && home !== this.home;
  }

  /**
   * Deletes quarantined files on the controller's command, unless they are retained for review. Idempotent.
   */
  deleteQuarantined(number: number): void {
    const { context } = this;
    const found = context.diskPressure.quarantined.find((store) => store.number === number);
    if (found === undefined || found.isRetained) return;
    context.logEvent('deleting quarantined files to free disk space', { number, bytes: found.bytes });
    context.emit({ type: 'deleteQuarantined', number });
    // A snapshot that did not fit may fit now.
    for (const replica of context.replicas.values()) replica.snapshotRetryAt = -Infinity;
  }

  private get hasDiskPressure(): boolean {
    const { diskPressure, replicas, now } = this.context;
    return diskPressure.isHigh || [...replicas.values()].some(({ snapshotRetryAt }) => now < snapshotRetryAt);
  }

  /** Builds the report on this local store that is sent to peers. */
  ownStore(): PeerMessageOf<'ownStore'> {
    const { storeId, runId } = this.context.self;
    return { type: 'ownStore', storeId, runId, position: this.position(), runs: [...this.runs] };
  }

  report(): WorkerReportOf<'store'> {
    const { storeId, bootCount, runId } = this.context.self;
    const reasons = [this.distrustReason, this.defect, this.retirement];
    const quarantined = this.context.diskPressure.quarantined.slice(0, maxReportedQuarantinedStores);
    return {
      type: 'store',
      storeId,
      bootCount,
      runId,
      home: this.home,
      position: this.position(),
      runs: this.runs.map((run) => ({ ...run })),
      votes: this.isVerified,
      distrustReason: reasons.find((reason) => reason !== '') ?? '',
      hasDiskPressure: this.hasDiskPressure,
      quarantined: quarantined.map((store) => ({ ...store })),
    };
  }
}
