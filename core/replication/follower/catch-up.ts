/**
 * Follower side of log reconciliation. A follower or learner durably promises the new leader's epoch, reports
 * its log, buffers the entries that the leader sends, and installs them atomically with one log command.
 * Buffered entries have no effect until then.
 *
 *   message from a higher epoch -> promise durable -> report -> log segments -----------------> synced
 *                                                           \-> snapshot offer -> staged -> report -^
 */
import type { Limits } from '../../limits.js';
import { parseEntry, type Entry } from '../../protocol/wire/log-entry.js';
import type { EpochStart } from '../../protocol/messages/log-writer-command.js';
import type { PeerMessageOf } from '../../protocol/messages/peer-message.js';
import { WireError } from '../../protocol/wire/wire.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { findLastCoveredPosition } from '../primary/log-divergence.js';
import type { LogEntryApplier } from '../table/log-entry-applier.js';
import type { ReplicaContext } from '../state/replica-context.js';
import { resetLogTimeFromEntry, resetLogTime } from '../state/partition-clock.js';
import { maxRetainedEpochStarts, type SyncLogToLeaderCommand } from '../state/partition-log.js';
import {
  sumEntryBytesUpToSeq,
  releaseAppliedEntries,
  type IncomingSnapshot,
  type FollowerSyncState,
  type Replica,
} from '../state/replica.js';

const resyncEveryMs = 2_000;
/** How long a partition waits to retry a snapshot or a sync that did not fit on the disk, in milliseconds. */
const diskFullBackoffMs = 5_000;
/**
 * Maximum time that a rate-limited follower waits before it requests the next snapshot chunk, in
 * milliseconds. It is half the time after which the leader aborts an idle transfer.
 */
const chunkPauseMsMax = 5_000;

type PartitionEpoch = Pick<PeerMessageOf<'sync'>, 'partition' | 'epoch'>;

/** A replica that is catching up with its leader, and the progress of that catch-up. */
interface ActiveSync {
  replica: Replica;
  receiver: FollowerSyncState;
}

/** Returns the incoming snapshot of a sync if it is completely stored on disk, and otherwise null. */
function stagedSnapshot(receiver: FollowerSyncState | null): IncomingSnapshot | null {
  return receiver?.snapshot?.staged === true ? receiver.snapshot : null;
}

/** Returns the time without progress after which a snapshot transfer is aborted, in milliseconds. */
function snapshotTimeoutMs(limits: Limits): number {
  return 20 * limits.syncStallTimeoutMs;
}

/**
 * Returns the delay before requesting the next snapshot chunk, in milliseconds, which enforces the transfer
 * rate limit. The delay is capped so that a large chunk at a low rate cannot make the transfer time out.
 */
function chunkPauseMs(bytes: number, limits: Limits): number {
  const paceMs = (bytes * 1_000) / limits.maxTransferRate;
  return Math.min(paceMs, chunkPauseMsMax, snapshotTimeoutMs(limits) / 2);
}

/** Brings a replica in sync with its leader, from log entries or from a snapshot. */
export class FollowerCatchUp {
  constructor(
    private readonly context: ReplicaContext,
    private readonly applier: LogEntryApplier,
  ) {}

  /**
   * Starts bringing a replica's log in sync with a new leader. Call this when a message arrives from a leader
   * whose epoch is higher than the epoch in which the log was last synced.
   */
  startSync(replica: Replica, epoch: number, leader: WorkerId): void {
    const { now, limits } = this.context;
    const known = replica.receiver;
    const same = known?.epoch === epoch && known.leader === leader;
    // Allow more time during a snapshot transfer: a chunk may wait for a checkpoint on either disk, and a
    // timeout restarts the transfer.
    const timeoutMs =
      (known?.snapshot ?? null) === null ? limits.syncStallTimeoutMs : snapshotTimeoutMs(limits);
    if (same && known.reported && now - known.progressAt < timeoutMs) return;
    if (replica.tableBusy || replica.deleting || (same && now < replica.catchUpRetryAt)) return;
    replica.receiver = this.newReceiver(epoch, leader, same ? stagedSnapshot(known) : null);
    if (replica.durablePromise >= epoch || !isRuleEnabled('promise-first')) this.promised(replica);
  }

  /**
   * Requests a snapshot from the leader to replace this replica's corrupt key-value table. The replica's log
   * is already in sync, and only the table needs repair.
   */
  wantResync(replica: Replica, epoch: number, leader: WorkerId): void {
    const known = replica.receiver;
    const timeoutMs =
      (known?.snapshot ?? null) === null ? resyncEveryMs : snapshotTimeoutMs(this.context.limits);
    if (known?.reported === true && this.context.now - known.progressAt < timeoutMs) return;
    if (replica.tableBusy || replica.log.durable.syncedEpoch !== epoch) return;
    replica.receiver = this.newReceiver(epoch, leader, stagedSnapshot(known));
    this.sendReport(replica, replica.receiver);
  }

  private newReceiver(epoch: number, leader: WorkerId, snapshot: IncomingSnapshot | null): FollowerSyncState {
    const progressAt = this.context.now;
    return { epoch, leader, reported: false, progressAt, cutTo: 0, buffered: [], bufferedBytes: 0, snapshot };
  }

  /**
   * Sends the new leader a description of this replica's log, so that the leader can determine which entries
   * to send. Call this once the replica's promise of the leader's epoch is on disk.
   */
  promised(replica: Replica): void {
    const { receiver } = replica;
    if (receiver === null || receiver.reported) return;
    if (receiver.epoch < replica.promisedEpoch && isRuleEnabled('reject-below-promise')) return;
    if (replica.durablePromise < receiver.epoch && isRuleEnabled('promise-first')) return;
    this.sendReport(replica, receiver);
  }

  private sendReport(replica: Replica, receiver: FollowerSyncState): void {
    receiver.reported = true;
    const { durable } = replica.log;
    const staged = stagedSnapshot(receiver);
    this.context.send(receiver.leader, {
      type: 'report',
      partition: replica.partition,
      epoch: receiver.epoch,
      syncedEpoch: durable.syncedEpoch,
      epochStarts: durable.epochStarts.slice(-maxRetainedEpochStarts),
      baseSeq: durable.baseSeq,
      lastSeq: durable.lastSeq,
      // A replica whose log was discarded may still have rows, which only a snapshot replaces. It must not
      // appear empty.
      appliedSeq: replica.lostLog ? Math.max(1, replica.log.applyingSeq) : replica.log.applyingSeq,
      wantsSnapshot: replica.corrupt && durable.syncedEpoch === receiver.epoch,
      staged: staged === null ? null : { number: staged.number, atSeq: staged.atSeq },
    });
  }

  /**
   * Handles the message in which the leader states up to which position its log matches this replica's.
   * Aborts the sync if replacing the local log would lose committed entries.
   */
  shared(from: WorkerId, message: PeerMessageOf<'shared'>): void {
    const found = this.receiverFor(from, message);
    if (found === null || found.replica.log.syncedEpoch === message.epoch) return;
    const { replica } = found;
    if (this.context.eligibility.wouldLose(replica, message.throughSeq)) replica.receiver = null;
  }

  /**
   * Looks up the log sync in progress to which a leader's message belongs. Returns the sync state and its
   * replica, or null if the message is stale.
   */
  private receiverFor(from: WorkerId, message: PartitionEpoch): ActiveSync | null {
    const replica = this.context.replicas.get(message.partition);
    const receiver = replica?.receiver ?? null;
    if (replica === undefined || receiver === null || replica.stalled || replica.deleting) return null;
    if (receiver.epoch !== message.epoch || receiver.leader !== from || !receiver.reported) return null;
    if (message.epoch < replica.promisedEpoch && isRuleEnabled('reject-below-promise')) return null;
    return { replica, receiver };
  }

  sync(from: WorkerId, message: PeerMessageOf<'sync'>): void {
    const again = isRuleEnabled('no-truncation-in-synced-epoch') ? null : this.receiverWithin(from, message);
    const found = this.receiverFor(from, message) ?? again;
    if (found === null) return;
    const { replica, receiver } = found;
    const snapshot = stagedSnapshot(receiver);
    if (message.snapshotNumber !== (snapshot?.number ?? 0)) return;
    if (receiver.buffered.length === 0) receiver.cutTo = message.cutTo;
    const expected = receiver.cutTo + receiver.buffered.length;
    if (message.cutTo !== receiver.cutTo || message.previousSeq !== expected) return;
    const entries = this.parseEntries(message, expected);
    if (entries === null) return;
    receiver.progressAt = this.context.now;
    const bytes = sumEntryBytesUpToSeq(Infinity, entries);
    receiver.bufferedBytes += bytes;
    this.context.stats.catchUpBytesReceived += bytes;
    receiver.buffered.push(...entries);
    // The leader may hold up to `maxApplyLagBytes` of unapplied entries in memory, so at least that much must
    // be accepted.
    const { maxSyncBytes, maxApplyLagBytes } = this.context.limits;
    if (receiver.bufferedBytes > 2 * Math.max(maxSyncBytes, maxApplyLagBytes)) {
      replica.receiver = null;
    } else if (message.last) {
      if (this.context.diskPressure.hasSpaceToCatchUp(receiver.bufferedBytes))
        this.installSync(found, message.epochStarts);
      else this.postponeSync(found);
    }
  }

  /** Discards a sync that does not fit on the disk. It restarts after a backoff, or in the next epoch. */
  private postponeSync({ replica, receiver }: ActiveSync): void {
    replica.catchUpRetryAt = this.context.now + diskFullBackoffMs;
    replica.receiver = this.newReceiver(receiver.epoch, receiver.leader, stagedSnapshot(receiver));
  }

  private parseEntries(message: PeerMessageOf<'sync'>, afterSeq: number): Entry[] | null {
    try {
      const entries = message.entries.map((bytes) => parseEntry(bytes, this.context.checksum));
      return entries.every((entry, index) => entry.seq === afterSeq + index + 1) ? entries : null;
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.context.logEvent('received a malformed entry during a sync', { reason: error.message });
      return null;
    }
  }

  /**
   * Returns the log entries to keep after a snapshot replaces a replica's corrupt table. If the local log
   * extends beyond the snapshot, these are its own later entries. Otherwise they are the `buffered` entries
   * from the leader. Returns null if the required local entries are no longer in memory.
   */
  private ownLogAfter(replica: Replica, snapshot: IncomingSnapshot, buffered: Entry[]): Entry[] | null {
    return snapshot.atSeq >= replica.log.lastSeq ? buffered : replica.log.slice(snapshot.atSeq);
  }

  /** Installs the buffered entries. A single log command makes the log match the leader's. */
  private installSync({ replica, receiver }: ActiveSync, leaderStarts: EpochStart[]): void {
    const snapshot = stagedSnapshot(receiver);
    const { cutTo, epoch, leader } = receiver;
    replica.receiver = null;
    const within = replica.log.syncedEpoch === epoch;
    const mayCut = !within || !isRuleEnabled('no-truncation-in-synced-epoch');
    if (snapshot === null && (!mayCut || cutTo > replica.log.lastSeq || cutTo < replica.log.durable.baseSeq))
      return;
    const incoming = { epochStarts: leaderStarts, lastSeq: cutTo + receiver.buffered.length };
    const covered = Math.min(incoming.lastSeq, findLastCoveredPosition(incoming, replica.log.durable));
    const keptThrough = snapshot === null ? cutTo : covered;
    if (!within && this.context.eligibility.wouldLose(replica, keptThrough)) return;
    const ownLog =
      within && snapshot !== null ? this.ownLogAfter(replica, snapshot, receiver.buffered) : null;
    if (snapshot !== null && within && ownLog === null)
      return this.abandon(replica, 'the snapshot is older than the table');
    const buffered = ownLog ?? receiver.buffered;
    const epochStarts = within && cutTo < replica.log.lastSeq ? replica.log.epochStarts : leaderStarts;
    const command: SyncLogToLeaderCommand = {
      type: 'sync',
      partition: replica.partition,
      epoch,
      cutTo,
      epochStarts,
      entries: buffered,
      snapshot: snapshot === null ? null : { number: snapshot.number, atSeq: snapshot.atSeq },
    };
    replica.log.sync(command);
    replica.catchUpEntries += buffered.length;
    if (snapshot !== null) replica.tableBusy = true;
    resetLogTimeFromEntry(this.context, replica, buffered.at(-1));
    this.context.unmeasuredBytes = Infinity;
    this.context.diskPressure.recordEntry(receiver.bufferedBytes, 0);
    this.context.persist(replica, command, {
      done: () => {
        replica.log.markSynced(command);
        Object.assign(replica, { lostLog: false, leftSeq: 0 });
        if (snapshot !== null) this.installSnapshot(replica, snapshot);
        releaseAppliedEntries(replica);
        this.applier.wake(replica);
        this.context.changed(replica);
        if (snapshot !== null) replica.corrupt = false;
        this.acknowledgeSync(replica, epoch, leader);
      },
      failed: () => {
        replica.tableBusy = false;
        this.applier.wake(replica);
      },
    });
  }

  private installSnapshot(replica: Replica, snapshot: IncomingSnapshot): void {
    replica.tableGeneration += 1;
    this.context.stats.snapshotsInstalled += 1;
    replica.log.installSnapshot(snapshot.atSeq);
    this.context.emit({
      type: 'installSnapshot',
      partition: replica.partition,
      number: snapshot.number,
      done: (logTime) => {
        replica.tableBusy = false;
        replica.log.markCheckpointed(snapshot.atSeq);
        if (replica.log.lastSeq === snapshot.atSeq) resetLogTime(this.context, replica, logTime);
        this.applier.wake(replica);
        this.context.changed(replica);
      },
    });
  }

  private acknowledgeSync(replica: Replica, epoch: number, leader: WorkerId): void {
    if (replica.promisedEpoch > epoch) return;
    const { partition, log } = replica;
    const noLease = { round: 0, sentAt: 0, leaseMs: 0 };
    this.context.send(leader, { type: 'ack', partition, epoch, ...noLease, durableSeq: log.durable.lastSeq });
  }

  snapshotOffer(from: WorkerId, message: PeerMessageOf<'snapshotOffer'>): void {
    const found = this.receiverFor(from, message) ?? this.receiverWithin(from, message);
    if (found === null) return;
    const { replica, receiver } = found;
    // If space is merely low, staging decides whether the snapshot fits: it may be smaller than the local
    // replica.
    const isDiskFull =
      !this.context.diskPressure.accepts('catchUp') || this.context.now < replica.catchUpRetryAt;
    const { number, atSeq } = message;
    if (receiver.snapshot?.number === number) return;
    if (isDiskFull) return this.declineSnapshot(found, { number, nextChunk: 0 });
    receiver.snapshot = { number, atSeq, nextChunk: 0, staging: false, staged: false, pullAt: 0 };
    receiver.buffered = [];
    receiver.bufferedBytes = 0;
    receiver.progressAt = this.context.now;
    this.context.changed(replica);
    this.pull(replica, receiver, receiver.snapshot);
  }

  /**
   * Starts a catch-up for a follower that is already in the leader's epoch, but has fallen so far behind that
   * the leader has compacted the missing entries. Returns the new catch-up state, or null if the replica is
   * busy or is in another epoch.
   */
  private receiverWithin(from: WorkerId, message: PartitionEpoch): ActiveSync | null {
    const replica = this.context.replicas.get(message.partition);
    if (replica?.log.durable.syncedEpoch !== message.epoch || replica.promisedEpoch > message.epoch)
      return null;
    if (replica.receiver !== null || replica.tableBusy || replica.stalled || replica.deleting) return null;
    replica.receiver = this.newReceiver(message.epoch, from, null);
    replica.receiver.reported = true;
    return { replica, receiver: replica.receiver };
  }

  private pull(
    { partition }: Replica,
    { leader, epoch }: FollowerSyncState,
    snapshot: IncomingSnapshot,
  ): void {
    snapshot.pullAt = Infinity;
    const { number, nextChunk: chunk } = snapshot;
    this.context.send(leader, { type: 'snapshotPull', partition, epoch, number, chunk });
  }

  snapshotChunk(from: WorkerId, message: PeerMessageOf<'snapshotChunk'>): void {
    const found = this.receiverFor(from, message);
    const snapshot = found?.receiver.snapshot ?? null;
    if (found === null || snapshot === null || snapshot.staging || snapshot.staged) return;
    if (snapshot.number !== message.number || snapshot.nextChunk !== message.chunk) return;
    const { replica, receiver } = found;
    snapshot.staging = true;
    replica.stagedRows = true;
    receiver.progressAt = this.context.now;
    const startedAt = this.context.now;
    const { number, atSeq } = snapshot;
    const { chunk, rows, last } = message;
    this.context.emit({
      type: 'stage',
      partition: replica.partition,
      stage: { number, atSeq, chunk, rows, last },
      done: (outcome) => {
        if (replica.receiver !== receiver || receiver.snapshot !== snapshot) return;
        snapshot.staging = false;
        receiver.progressAt = this.context.now;
        if (outcome === 'full') {
          replica.catchUpRetryAt = this.context.now + diskFullBackoffMs;
          this.declineSnapshot(found, snapshot);
        }
        if (outcome !== 'staged')
          return this.abandon(replica, outcome === 'full' ? 'the disk is full' : 'a chunk is malformed');
        this.context.stats.snapshotBytesReceived += rows.length;
        snapshot.nextChunk += 1;
        const complete = last || !isRuleEnabled('snapshot-before-log');
        if (complete) {
          snapshot.staged = true;
          this.sendReport(replica, receiver);
        } else {
          snapshot.pullAt = startedAt + chunkPauseMs(rows.length, this.context.limits);
          if (snapshot.pullAt <= this.context.now) this.pull(replica, receiver, snapshot);
        }
      },
    });
  }

  snapshotEnd(from: WorkerId, message: PeerMessageOf<'snapshotEnd'>): void {
    const found = this.receiverFor(from, message);
    if (found?.receiver.snapshot?.number === message.number && !found.receiver.snapshot.staged) {
      this.abandon(found.replica, 'the leader aborted the transfer');
    }
  }

  /**
   * Declines a snapshot because this worker lacks disk space. To decline, the replica deliberately requests
   * the wrong chunk number, which makes the leader abort the transfer immediately. An open snapshot
   * blocks the leader's WAL checkpoints, so waiting for a timeout could fill the leader's disk too.
   */
  private declineSnapshot(
    { replica, receiver }: ActiveSync,
    { number, nextChunk }: Pick<IncomingSnapshot, 'number' | 'nextChunk'>,
  ): void {
    const { partition } = replica;
    const { leader, epoch } = receiver;
    this.context.send(leader, { type: 'snapshotPull', partition, epoch, number, chunk: nextChunk + 2 });
  }

  private abandon(replica: Replica, reason: string): void {
    this.context.logEvent('snapshot transfer aborted', { partition: replica.partition, reason });
    this.context.stats.snapshotsAborted += 1;
    replica.receiver = null;
    this.context.changed(replica);
  }

  /**
   * Handles a closed peer connection. If the peer is the leader, messages in flight are lost, so the replica
   * reports its log again after the leader's next message.
   */
  disconnected(replica: Replica, peer: WorkerId): void {
    if (replica.receiver?.leader !== peer) return;
    if (replica.receiver.snapshot?.staged === true) replica.receiver.reported = false;
    else replica.receiver = null;
  }

  tick(replica: Replica): void {
    const { receiver } = replica;
    const snapshot = receiver?.snapshot ?? null;
    if (receiver === null) return;
    // An active sync pins the in-memory entries that its snapshot will need, so drop it when it is idle.
    const idle = this.context.now - receiver.progressAt >= snapshotTimeoutMs(this.context.limits);
    if (idle && snapshot?.staging !== true) {
      replica.receiver = null;
      this.context.changed(replica);
    } else if (snapshot?.staging === false && !snapshot.staged && snapshot.pullAt <= this.context.now) {
      this.pull(replica, receiver, snapshot);
    }
  }
}
