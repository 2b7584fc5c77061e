/**
 * Decides whether this worker may vote, that is, acknowledge log entries, grant read leases, take part in
 * leader selection and lead.
 *
 * The worker's database files (its local store) may have been rolled back, for example to a disk snapshot,
 * and their content does not reveal this. After a start, the worker therefore votes only once other processes
 * have checked the files against their own records:
 *
 * - A controller that has read the ring configuration since that start can approve all partitions.
 * - The other voters of a partition can together approve that partition.
 *
 * If the files are outdated or come from a clone of the cluster, the worker does not vote until the
 * controller decides what to do with them.
 */
import {
  maxReportedQuarantinedStores,
  type ControlRequestOf,
  type WorkerReportOf,
} from '../../protocol/messages/control-message.js';
import type { PeerMessageOf } from '../../protocol/messages/peer-message.js';
import { isBootInHistory } from '../../protocol/model/boot-history.js';
import type {
  PeerBootRecord,
  RecoveredLocalStore,
  BootRecord,
} from '../../protocol/messages/log-writer-command.js';
import { includesReplica, type WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Replica } from '../state/replica.js';

/** Tracks the vote eligibility of the local store. */
export class VoteEligibility {
  runs: readonly BootRecord[] = [];
  /**
   * ID of the deployment (installation of the cluster) in which a controller last approved this worker's
   * database files. A different ID reveals that the files were copied from another deployment.
   */
  private home = '';
  private isVerified = false;
  /**
   * The peers that have checked this boot for a rollback and found none. An approval outlasts
   * the connection, because this worker's vote is needed most when that peer fails.
   */
  private readonly approvals = new Map<WorkerId, { storeId: string; promisedEpochs: readonly number[] }>();
  /** Why the local store is distrusted, or '' if it is not. */
  distrustReason = '';
  /**
   * Description of damage to this worker's database files, such as a corrupt table file, or '' if there is
   * none. Damaged files must be replaced, but the worker may keep voting until then.
   */
  private defect = '';
  /**
   * Reason why the local store must be replaced once every partition has a quorum without it, or '' if no
   * replacement is needed.
   */
  private retirement = '';

  constructor(
    private readonly context: ReplicaContext,
    /**
     * Returns a counter that grows with every durable change to this worker's log file. Other processes use
     * it to detect a disk that was rolled back.
     */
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

  /** @param epoch - The epoch in which the worker is asked to follow or lead, if any. */
  mayVote(partition: number, epoch = Infinity): boolean {
    if (!isRuleEnabled('no-vote-until-verified')) return true;
    if (this.distrustReason !== '') return false;
    return this.isVerified || this.isComparedByVoters(partition, epoch);
  }

  /**
   * Returns whether every other voter of the partition has confirmed that this worker's disk was not rolled
   * back, and had promised nothing above `epoch`. Peers do not see this worker's fence responses, so it may
   * have made the same promise and lost it unnoticed.
   */
  private isComparedByVoters(partition: number, epoch: number): boolean {
    const { ring, self } = this.context;
    const voters = ring?.partitions[partition]?.voters ?? [];
    const isVoter = voters.some(({ id, storeId }) => id === self.id && storeId === self.storeId);
    // A sole voter can be verified only by the controller.
    if (!isVoter || voters.length === 1) return false;
    return voters.every(({ id, storeId }) => {
      if (id === self.id) return true;
      const approval = this.approvals.get(id);
      if (approval?.storeId !== storeId) return false;
      return (
        epoch >= (approval.promisedEpochs[partition] ?? 0) || !isRuleEnabled('approval-carries-promises')
      );
    });
  }

  /** Returns whether a command addresses the current boot of this local store. */
  isAddressed({ storeId, bootId }: { storeId: string; bootId: string }): boolean {
    const { self } = this.context;
    return storeId === self.storeId && bootId === self.bootId;
  }

  comparedByController(answer: ControlRequestOf<'compared'>): void {
    if (!this.isAddressed(answer)) return;
    if (answer.distrustReason === '') this.confirm();
    else this.distrust(answer.distrustReason);
  }

  comparedByPeer(from: WorkerId, answer: PeerMessageOf<'compared'>): void {
    if (!this.isAddressed(answer)) return;
    const peer = this.context.peers.get(from);
    if (answer.distrustReason !== '') this.distrust(answer.distrustReason);
    else if (peer !== undefined)
      this.approvals.set(from, { storeId: peer.run.storeId, promisedEpochs: answer.promisedEpochs });
  }

  /**
   * Handles the controller's command to trust the current disks of the listed workers, after an administrator
   * has confirmed a data loss. For each peer, the listed process start is recorded as its latest, so its disk
   * no longer appears to be rolled back. If this worker is listed, it may vote again.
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
      } else if (context.peerBoots.of(run.id, run.storeId)?.bootId !== run.bootId) {
        context.peerBoots.recordPosition(run.id, run.storeId, { ...run, position }, true);
        context.peerBoots.remember(run);
        context.submit({ type: 'peerBoot', run });
      }
    }
  }

  private confirm(): void {
    if (this.isVerified || this.distrustReason !== '') return;
    this.isVerified = true;
    const home = this.context.self.deploymentId;
    if (home !== this.home) this.context.submit({ type: 'home', home });
    this.home = home;
  }

  /**
   * Checks whether this worker's disk was rolled back. `run` is the latest start of this worker that `peer`
   * has seen. If the disk has no record of that start, the disk is outdated and the worker stops voting.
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
   * Records damage to this worker's database files that a snapshot transfer cannot repair. The files stay in
   * use until other workers have all of their data. The controller then orders the worker to quarantine them.
   */
  recordDefect(defect: string): void {
    if (this.defect !== '') return;
    this.defect = defect;
    this.logReplacement(defect);
  }

  /**
   * Returns whether truncating this replica's log to match the leader's would delete entries that it knows to be
   * committed. This protects them even if the controller has no record of a data loss (see `abandoned-writes.ts`).
   *
   * If so, this also requests that the worker's database files be replaced and kept for manual review. The
   * worker keeps voting until the controller revokes its vote, because other partitions may need it for their
   * quorum.
   *
   * @param keptThrough - The last log position at which the two logs match.
   */
  wouldLose(replica: Replica, keptThrough: number): boolean {
    const committed = Math.max(replica.log.applyingSeq, replica.leftSeq, replica.log.durableCommitSeq);
    if (keptThrough >= committed || !isRuleEnabled('committed-never-truncated')) return false;
    const { partition } = replica;
    this.retire(`it has committed entries of partition ${partition} that the other replicas lost`);
    return true;
  }

  private retire(reason: string): void {
    if (this.retirement !== '') return;
    this.retirement = reason;
    this.logReplacement(reason);
  }

  private logReplacement(reason: string): void {
    this.context.logEvent('local store must be replaced', { event: 'store_replacement_required', reason });
  }

  /** Quarantines the local store and stops the worker, on the controller's command. */
  quarantine({ reason, mayBeOnlyCopy }: ControlRequestOf<'quarantine'>): void {
    const isRetained = mayBeOnlyCopy || this.retirement !== '' || this.isFromOtherDeployment;
    this.context.stop(`the controller requested quarantine of the local store: ${reason}`, isRetained);
  }

  /**
   * True if a controller last verified the local store under another deployment ID, as in a clone of the
   * cluster. Data that was written there does not exist in this cluster, so the store's files must be
   * retained.
   */
  private get isFromOtherDeployment(): boolean {
    const home = this.context.self.deploymentId;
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
    for (const replica of context.replicas.values()) replica.catchUpRetryAt = -Infinity;
  }

  private get hasDiskPressure(): boolean {
    const { diskPressure, replicas, now } = this.context;
    return diskPressure.isHigh || [...replicas.values()].some(({ catchUpRetryAt }) => now < catchUpRetryAt);
  }

  /** Builds the report on this local store that is sent to peers. */
  ownStore(): PeerMessageOf<'ownStore'> {
    const { storeId, bootId } = this.context.self;
    const votes = this.isConfirmed || this.isApprovedEverywhere;
    return { type: 'ownStore', storeId, bootId, position: this.position(), runs: [...this.runs], votes };
  }

  private get isApprovedEverywhere(): boolean {
    const { ring, self } = this.context;
    const own =
      ring?.partitions.flatMap(({ voters }, at) => (includesReplica(voters, self) ? [at] : [])) ?? [];
    return own.length > 0 && own.every((partition) => this.mayVote(partition));
  }

  report(): WorkerReportOf<'store'> {
    const { storeId, bootCount, bootId } = this.context.self;
    const quarantined = this.context.diskPressure.quarantined.slice(0, maxReportedQuarantinedStores);
    return {
      type: 'store',
      storeId,
      bootCount,
      bootId,
      home: this.home,
      position: this.position(),
      runs: this.runs.map((run) => ({ ...run })),
      votes: this.isVerified,
      distrustReason: this.distrustReason === '' ? this.defect : this.distrustReason,
      retirement: this.retirement,
      hasDiskPressure: this.hasDiskPressure,
      quarantined: quarantined.map((store) => ({ ...store })),
    };
  }
}
