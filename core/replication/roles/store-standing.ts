/**
 * Whether this worker's store may vote: acknowledge, grant leases, answer fences, lead. A disk may have come
 * back as an older image of itself, and nothing on it says so. So a store that was just opened has no vote
 * until somebody who knows better has compared it: a controller that has read the ring document since, or for
 * one partition all of its other voters. One that is found to be an older image, or to come from a copy of
 * the cluster, stays without a vote until its controller orders what becomes of it.
 */
import { putAsideMax } from '../../protocol/control-message.js';
import type { ControlRequestOf, WorkerReportOf } from '../../protocol/control-message.js';
import type { PeerMessageOf } from '../../protocol/peer-message.js';
import { homeOfRun } from '../../protocol/run-id.js';
import { isRunOf, retiringPrefix } from '../../protocol/store-runs.js';
import type { PeerRun, RecoveredStore, StoreRun } from '../../protocol/log-command.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { holds } from '../../rules.js';
import type { Context } from '../state/context.js';
import type { Replica } from '../state/replica.js';

export class StoreStanding {
  private runs: readonly StoreRun[] = [];
  /** Where it was confirmed before this run. */
  private home = '';
  private isVouched = false;
  /** Why the store cannot be believed; '' if nothing speaks against it. */
  doubt = '';
  /** Why another store has to take its place, though all that it says can be believed; '' if none has to. */
  private defect = '';
  /** Why the store must be replaced once every partition can do without its vote; '' if it need not. */
  private retirement = '';
  /** It may hold what no other store has: it is never deleted, whoever orders it to be given up. */
  private mayBeOnlyCopy = false;
  /** Of partitions that began anew after a loss was accepted: the last epoch before. */
  private readonly losses = new Map<number, number>();

  constructor(
    private readonly context: Context,
    /** Durable position of the log. */
    private readonly position: () => number,
  ) {}

  opened({ runs, home }: RecoveredStore): void {
    this.runs = runs;
    this.home = home;
  }

  /** A controller stands for what the store holds. */
  get isConfirmed(): boolean {
    return (this.isVouched && this.doubt === '') || !holds('no-vote-until-compared');
  }

  mayVote(partition: number): boolean {
    if (!holds('no-vote-until-compared')) return true;
    if (this.doubt !== '') return false;
    return this.isVouched || this.isComparedByVoters(partition);
  }

  /** Returns whether every other voter has confirmed that this run matches what it knows of the store. */
  private isComparedByVoters(partition: number): boolean {
    const { ring, self, peers } = this.context;
    const voters = ring?.partitions[partition]?.voters ?? [];
    const isVoter = voters.some(({ id, storeId }) => id === self.id && storeId === self.storeId);
    // A voter without others has nobody but the controller who could know better.
    if (!isVoter || voters.length === 1) return false;
    return voters.every(({ id, storeId }) => {
      const peer = peers.get(id);
      return id === self.id || (peer?.run.storeId === storeId && peer.hasCompared);
    });
  }

  /** An order is for this very run of this store. */
  isMeant({ storeId, runId }: { storeId: string; runId: string }): boolean {
    const { self } = this.context;
    return storeId === self.storeId && runId === self.runId;
  }

  comparedByController(answer: ControlRequestOf<'compared'>): void {
    if (!this.isMeant(answer)) return;
    this.mayBeOnlyCopy ||= answer.isOfAnotherCluster;
    for (const { partition, epoch } of answer.losses) this.losses.set(partition, epoch);
    if (answer.doubt === '') this.confirm();
    else this.distrust(answer.doubt);
  }

  comparedByPeer(from: WorkerId, answer: PeerMessageOf<'compared'>): void {
    if (!this.isMeant(answer)) return;
    const peer = this.context.peers.get(from);
    if (answer.doubt !== '') this.distrust(answer.doubt);
    else if (peer !== undefined) peer.hasCompared = true;
  }

  /** Nobody has newer states of these stores, the own one among them. */
  believe(stores: ControlRequestOf<'believe'>['stores']): void {
    const { context } = this;
    for (const { position, ...run } of stores) {
      if (run.id === context.self.id) {
        if (!this.isMeant(run)) continue;
        if (this.doubt !== '')
          context.logEvent('a loss was accepted: the store has a vote again', { was: this.doubt });
        this.doubt = '';
        this.confirm();
      } else if (context.peerMemory.of(run.id, run.storeId)?.runId !== run.runId) {
        context.peerMemory.heard(run.id, run.storeId, { ...run, position });
        context.peerMemory.remember(run);
        context.submit({ type: 'peerRun', run });
      }
    }
  }

  private confirm(): void {
    if (this.isVouched || this.doubt !== '') return;
    this.isVouched = true;
    const home = homeOfRun(this.context.self.runId);
    if (home !== this.home) this.context.submit({ type: 'home', home });
    this.home = home;
  }

  /** The newest run of this very store that a peer remembers. */
  remembered(peer: WorkerId, run: Omit<PeerRun, 'id'>): void {
    if (run.storeId !== this.context.self.storeId || !holds('boot-count-remembered')) return;
    if (!isRunOf(run, this.runs)) this.distrust(`${peer} remembers a newer run of it`);
  }

  distrust(reason: string): void {
    if (this.doubt !== '') return;
    this.doubt = reason;
    this.context.logEvent('the store has no vote', { reason });
  }

  /**
   * No copy of a partition can mend it. It goes on, since it may be needed, until the others hold everything
   * and the controller orders it to be given up.
   */
  breaks(defect: string): void {
    if (this.defect !== '') return;
    this.defect = defect;
    this.context.logEvent('the store has to be replaced', { reason: defect });
  }

  /**
   * Returns whether following the leader would delete committed entries. They are then kept for manual review,
   * which requires replacing the store. The store keeps its vote until the controller revokes it, because its
   * other partitions are intact and may need it for their quorum.
   *
   * @param keptThrough - The last position that the leader's log shares with this replica.
   */
  wouldLose(replica: Replica, keptThrough: number): boolean {
    const known = this.isOfBefore(replica) ? replica.log.durable.lastSeq : replica.log.durableCommitSeq;
    const committed = Math.max(replica.log.applyingSeq, replica.leftSeq, known);
    if (keptThrough >= committed || !holds('committed-never-cut')) return false;
    this.mayBeOnlyCopy = true;
    const { partition } = replica;
    this.retire(`it holds entries of partition ${partition} that were committed and that others lost`);
    return true;
  }

  private retire(reason: string): void {
    if (this.retirement !== '') return;
    this.retirement = retiringPrefix + reason;
    this.context.logEvent('the store has to be replaced', { reason });
  }

  /**
   * It was away when the partition began anew. After a start a disk does not know how much of the end of its
   * log was committed: here all of it may be.
   */
  private isOfBefore({ partition, log }: Replica): boolean {
    const hasBegun = (this.context.ring?.partitions[partition]?.epoch ?? 0) > 0;
    return hasBegun && log.syncedEpoch <= (this.losses.get(partition) ?? 0);
  }

  /** By the controller's order. */
  giveUp(reason: string): void {
    const isKept = this.mayBeOnlyCopy || this.isFromElsewhere;
    this.context.stop(`the controller orders this store to be given up: ${reason}`, isKept);
  }

  /** Whatever else speaks against it, what was written there is not here. */
  private get isFromElsewhere(): boolean {
    const home = homeOfRun(this.context.self.runId);
    return home !== '' && this.home !== '' && home !== this.home;
  }

  /** By the controller's order, which may come twice. */
  deletePutAside(number: number): void {
    const { context } = this;
    const found = context.diskPressure.putAside.find((store) => store.number === number);
    if (found === undefined || found.isKept) return;
    context.logEvent('files put aside are deleted: the disk lacks room', { number, bytes: found.bytes });
    context.emit({ type: 'deletePutAside', number });
    // What did not fit may fit now.
    for (const replica of context.replicas.values()) replica.copyRestUntil = -Infinity;
  }

  private get hasDiskPressure(): boolean {
    const { diskPressure, replicas, now } = this.context;
    return diskPressure.isHigh || [...replicas.values()].some(({ copyRestUntil }) => now < copyRestUntil);
  }

  /** For other workers. */
  ownStore(): PeerMessageOf<'ownStore'> {
    const { storeId, runId } = this.context.self;
    return { type: 'ownStore', storeId, runId, position: this.position(), runs: [...this.runs] };
  }

  report(): WorkerReportOf<'store'> {
    const { storeId, bootCount, runId } = this.context.self;
    const { home, isVouched: votes } = this;
    const doubt = [this.doubt, this.defect, this.retirement].find((reason) => reason !== '') ?? '';
    const runs = this.runs.map((run) => ({ ...run }));
    return {
      type: 'store',
      storeId,
      bootCount,
      runId,
      home,
      position: this.position(),
      runs,
      votes,
      doubt,
      hasDiskPressure: this.hasDiskPressure,
      putAside: this.context.diskPressure.putAside.slice(0, putAsideMax).map((store) => ({ ...store })),
    };
  }
}
