/**
 * Starts and ends the leadership of a replica. A replica becomes leader on a controller's `lead` command, and
 * serves clients once the ring configuration lists it as primary. It steps down if it is fenced by a higher
 * epoch, a newer configuration replaces it, or a write to its own log fails.
 */
import { IndexOverlay } from '../../operations/index-overlay.js';
import type { ControlRequestOf, WorkerReportOf } from '../../protocol/messages/control-message.js';
import { decodeLogEntryChanges } from '../../protocol/wire/log-entry-changes.js';
import { decodeEntryContent, toKeyString } from '../../protocol/wire/log-entry.js';
import { idempotencyLookupId } from '../../protocol/model/idempotency.js';
import {
  commitQuorumSize,
  localStoreKey,
  type ReplicaIdentity,
  type PartitionRecord,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { acknowledgedPositions, type LogEntryApplier } from '../table/log-entry-applier.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { SnapshotSender } from '../primary/snapshot-sender.js';
import { initializeLogTime } from '../state/partition-clock.js';
import { indexUnappliedEntry, updateVotersAndLearners, type LeaderState } from '../state/leader.js';
import { maxRetainedEpochStarts, type SyncLogToLeaderCommand } from '../state/partition-log.js';
import type { Replica, UnresolvedWrite } from '../state/replica.js';
import { notAppliedOutcome, type WriteOutcome } from '../../protocol/model/operation.js';
import { isReplicaSuspended } from './fencing.js';
import type { TransactionProtocol } from '../transactions/transaction-protocol.js';

type LeadingItem = WorkerReportOf<'leading'>['items'][number];
type LeadItem = ControlRequestOf<'lead'>['items'][number];

const primaryChanged: WriteOutcome = { type: 'unknown', reason: 'the primary changed' };

/** Manages the leader state of replicas, and resolves the writes that were in flight at a step-down. */
export class Leadership {
  constructor(
    private readonly context: ReplicaContext,
    private readonly applier: LogEntryApplier,
    private readonly snapshots: SnapshotSender,
    private readonly transactions: TransactionProtocol,
  ) {}

  lead(controller: string, request: ControlRequestOf<'lead'>): void {
    const items: LeadingItem[] = [];
    for (const item of request.items) {
      if (!this.context.isPartition(item.partition)) continue;
      const replica = this.context.replica(item.partition);
      const origin = { controller, requestId: request.requestId };
      const current = replica.leader;
      if (current?.epoch === request.epoch) {
        current.origin = origin;
        items.push(this.progressItem(replica, current));
        continue;
      }
      const refused = this.refusal(replica, request, item);
      if (refused === '') this.start(replica, request.epoch, item.voters, origin);
      else items.push({ partition: item.partition, refused, synced: [], progress: 0 });
    }
    if (items.length > 0) this.reportItems(controller, request.requestId, request.epoch, items);
  }

  private refusal(replica: Replica, request: ControlRequestOf<'lead'>, item: LeadItem): string {
    const { durable } = replica.log;
    if (replica.stalled || replica.deleting || replica.tableBusy) return 'busy';
    if (!this.context.eligibility.mayVote(replica.partition, request.epoch))
      return 'its local store is not eligible to vote';
    if (isReplicaSuspended(this.context, replica)) return 'its corrupt log was discarded';
    if (replica.promisedEpoch > request.epoch) return 'promised a higher epoch';
    if (replica.failedAppendEpoch >= request.epoch) return 'an append failed in this epoch';
    if (!isRuleEnabled('lead-matches-selection')) return '';
    if (request.storeId !== this.context.self.storeId) return 'different local store';
    if (replica.durablePromise !== request.epoch) return 'did not promise this epoch';
    const same = durable.syncedEpoch === item.syncedEpoch && durable.lastSeq === item.lastSeq;
    return same && replica.log.lastSeq === item.lastSeq ? '' : 'its log changed after it was selected';
  }

  private start(
    replica: Replica,
    epoch: number,
    voters: ReplicaIdentity[],
    origin: LeaderState['origin'],
  ): void {
    replica.receiver = null;
    initializeLogTime(this.context, replica);
    this.context.stats.epochsStarted += 1;
    const startSeq = replica.log.lastSeq + 1;
    const leader: LeaderState = {
      epoch,
      startSeq,
      ready: false,
      active: false,
      voters,
      learners: [],
      peers: new Map(),
      round: 0,
      loggedSeq: replica.log.lastSeq,
      submitted: [],
      pending: [],
      pendingBytes: 0,
      reads: [],
      unapplied: new Map(),
      renewals: new Map(),
      generation: this.context.rowCache.newGeneration(),
      idempotency: new Map(),
      indexOverlay: new IndexOverlay(),
      locks: null,
      readAt: -Infinity,
      pause: null,
      wantsRound: false,
      origin,
      progress: 0,
    };
    updateVotersAndLearners(
      leader,
      this.context.self.id,
      { voters, learners: [] },
      startSeq,
      this.context.now,
    );
    // Drop epochs without entries, which would otherwise accumulate during repeated failed reconfigurations.
    const written = replica.log.epochStarts.filter(({ firstSeq }) => firstSeq < startSeq);
    const epochStarts = [...written.slice(1 - maxRetainedEpochStarts), { epoch, firstSeq: startSeq }];
    replica.leader = leader;
    const { partition } = replica;
    const unchanged = { cutTo: startSeq - 1, entries: [], snapshot: null };
    const command: SyncLogToLeaderCommand = { type: 'sync', partition, epoch, epochStarts, ...unchanged };
    replica.log.sync(command);
    this.context.persist(replica, command, {
      done: () => {
        replica.log.markSynced(command);
        leader.ready = true;
        this.context.changed(replica);
        this.context.wantFlush(replica);
        if (replica.leader === leader) this.attemptProgressed(replica, leader);
      },
      failed: () => this.stepDown(replica, 'the local sync failed'),
    });
  }

  /** Reports the progress of a pending reconfiguration to the controller. */
  attemptProgressed(replica: Replica, leader: LeaderState): void {
    const { controller, requestId } = leader.origin;
    this.reportItems(controller, requestId, leader.epoch, [this.progressItem(replica, leader)]);
  }

  private progressItem(replica: Replica, leader: LeaderState): LeadingItem {
    const { id, storeId } = this.context.self;
    const synced: ReplicaIdentity[] = leader.ready ? [{ id, storeId }] : [];
    for (const progress of leader.peers.values()) {
      if (progress.synced) synced.push({ id: progress.id, storeId: progress.storeId });
    }
    return { partition: replica.partition, refused: '', synced, progress: leader.progress };
  }

  private reportItems(controller: string, requestId: number, epoch: number, items: LeadingItem[]): void {
    const { storeId, bootCount } = this.context.self;
    this.context.report(controller, { type: 'leading', requestId, epoch, storeId, bootCount, items });
  }

  /**
   * Lets a new leader start serving clients, once the ring configuration lists it as primary. Also marks all
   * of its log entries from earlier epochs as committed.
   */
  activate(replica: Replica, leader: LeaderState, record: PartitionRecord): void {
    leader.active = true;
    this.context.stats.epochsServed += 1;
    this.configure(replica, leader, record);
    replica.log.markCommitted(leader.startSeq - 1);
    for (const entry of replica.log.tail) {
      if (entry.seq <= replica.log.appliedSeq) continue;
      for (const change of decodeLogEntryChanges(entry))
        indexUnappliedEntry(leader, toKeyString(change.key), entry.seq, change);
      const { idempotencyKey } = decodeEntryContent(entry);
      if (idempotencyKey !== '') leader.idempotency.set(idempotencyLookupId(idempotencyKey), entry.seq);
    }
    this.transactions.activated({ replica, leader });
    this.applier.wake(replica);
    const { partition } = replica;
    this.context.logEvent('serving', { partition, epoch: leader.epoch, lastSeq: replica.log.lastSeq });
  }

  /** Applies a change of voters or learners within the epoch. */
  configure(replica: Replica, leader: LeaderState, record: PartitionRecord): void {
    const nextSeq = replica.log.lastSeq + 1;
    const gone = updateVotersAndLearners(leader, this.context.self.id, record, nextSeq, this.context.now);
    for (const progress of gone) this.snapshots.end(progress);
    this.context.changed(replica);
    this.context.wantFlush(replica);
    for (const progress of leader.peers.values()) progress.sentAt = -Infinity;
  }

  /**
   * Returns whether a replica may serve as the primary of its partition. All of the following are required:
   *
   * - `record` names this worker as primary, and the worker has not restarted or changed disks since.
   * - The replica's log on disk is up to date for the epoch of `record`.
   * - No write to the log has failed in that epoch.
   * - The replica has not been fenced by a higher epoch.
   */
  isListedPrimary(replica: Replica, record: PartitionRecord): boolean {
    const { self } = this.context;
    if (record.primary.id !== self.id || record.primary.storeId !== self.storeId) return false;
    const sameRun = record.primary.bootCount === self.bootCount || !isRuleEnabled('restart-ends-leadership');
    if (!sameRun && isRuleEnabled('boot-count-in-record')) return false;
    if (replica.log.durable.syncedEpoch !== record.epoch || replica.failedAppendEpoch >= record.epoch)
      return false;
    return replica.promisedEpoch <= record.epoch || !isRuleEnabled('fenced-primary-stops');
  }

  /**
   * Resumes leadership without a reconfiguration. This is unsafe, and is reachable only when a mutation test
   * disables a safety rule.
   */
  resume(replica: Replica, record: PartitionRecord): void {
    const start = replica.log.epochStarts.find(({ epoch }) => epoch === record.epoch);
    this.start(replica, record.epoch, record.voters, { controller: '', requestId: 0 });
    const { leader } = replica;
    if (leader === null) return;
    Object.assign(leader, { ready: true, startSeq: start?.firstSeq ?? leader.startSeq });
  }

  /**
   * Ends the replica's leadership and rejects its waiting reads. Uncommitted writes that have already reached
   * the log may still be committed by the next leader, so their responses are deferred until the outcome is
   * known. Other pending writes are rejected.
   */
  stepDown(replica: Replica, reason: string): void {
    const { leader } = replica;
    if (leader === null) return;
    replica.acks = new Map(acknowledgedPositions(replica).map((memory) => [localStoreKey(memory), memory]));
    replica.leader = null;
    this.context.stats.stepDowns += 1;
    const giveUpAt = this.context.now + 2 * this.context.limits.requestDeadlineMs;
    for (const write of leader.pending) {
      for (const done of [write.done, ...write.retries]) {
        const { seq, created, result } = write;
        if (seq > leader.loggedSeq) this.context.respond(() => done(notAppliedOutcome('moved', reason)));
        else replica.unresolved.push({ epoch: leader.epoch, seq, created, result, giveUpAt, done });
      }
    }
    for (const read of leader.reads) this.context.respond(() => read.refuse(reason));
    this.transactions.steppedDown({ replica, leader });
    for (const progress of leader.peers.values()) this.snapshots.end(progress);
    // Discard the entries that were never submitted to the log or sent to a peer. They were not applied.
    if (leader.loggedSeq < replica.log.lastSeq) replica.log.truncate(leader.loggedSeq);
    this.context.changed(replica);
    const { partition } = replica;
    this.context.logEvent('stepped down', { partition, epoch: leader.epoch, reason });
  }

  /**
   * Determines the outcome of writes that were in flight when this replica stepped down as leader. That is
   * possible once the replica has synced with the new primary. Writes that time out before then get an
   * unknown outcome.
   */
  resolve(replica: Replica, record: PartitionRecord): void {
    if (replica.unresolved.length === 0) return;
    const { syncedEpoch } = replica.log.durable;
    const isConfirmed = syncedEpoch === record.epoch || !isRuleEnabled('not-applied-needs-ring');
    const settledEpoch = isConfirmed ? syncedEpoch : 0;
    replica.unresolved = replica.unresolved.filter((write) => {
      const isSettled = write.epoch < settledEpoch;
      if (!isSettled && this.context.now < write.giveUpAt) return true;
      const outcome = isSettled ? settledOutcome(replica, write, record) : primaryChanged;
      this.context.respond(() => write.done(outcome));
      return false;
    });
  }
}

/**
 * Returns the outcome of a write that was still uncommitted when this replica stepped down as leader. The
 * write succeeded if its entry is still in the log. Call this only after the log has been reconciled with the
 * new primary's.
 */
function settledOutcome(replica: Replica, write: UnresolvedWrite, record: PartitionRecord): WriteOutcome {
  const { epoch, seq, created, result } = write;
  if (!replica.log.hasDurable(epoch, seq))
    return notAppliedOutcome('moved', 'the new primary does not have the write');
  return {
    type: 'applied',
    version: { epoch, seq },
    partition: replica.partition,
    created,
    replayed: false,
    // The ring confirms a leader only after a majority of its voters has the leader's log.
    acks: commitQuorumSize(record.voters.length),
    ...(result === null ? {} : { result }),
  };
}
