/**
 * Leader side of log replication. Streams new entries to followers and learners, sends empty appends as
 * heartbeats and read lease requests, and processes the responses.
 */
import { largeValueThresholdBytes } from '../../limits.js';
import type { Entry } from '../../protocol/wire/log-entry.js';
import type { PeerMessageOf } from '../../protocol/messages/peer-message.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { fullyReplicatedSeq } from '../table/log-entry-applier.js';
import type { SnapshotSender } from './snapshot-sender.js';
import type { ReplicaContext, PeerState } from '../state/replica-context.js';
import type { LeaderState, FollowerProgress } from '../state/leader.js';
import { sumEntryBytesUpToSeq, takeEntriesUpToBytes, type Replica } from '../state/replica.js';
import { leftBehindMs, recordFollowerLag } from '../state/replica-lag.js';
import type { Leadership } from '../roles/leadership.js';
import type { WriteHandler } from './writes.js';

const messageEntriesBytesMax = 2 * 1024 * 1024;
/**
 * Maximum size of an `append` message, in bytes, to a follower that has rejected entries as busy. It applies
 * until the follower accepts entries again.
 */
const probeEntriesBytesMax = 16 * 1024;
/** Maximum number of unacknowledged entries per follower. Beyond it, sending waits for acknowledgements. */
const windowEntriesMax = 4_096;
const reofferIntervalMs = 30_000;

/** Replicates a leader's log and tracks the progress of its followers and learners. */
export class LogSender {
  constructor(
    private readonly context: ReplicaContext,
    private readonly writes: WriteHandler,
    private readonly snapshots: SnapshotSender,
    private readonly leadership: Leadership,
  ) {}

  /**
   * Writes the leader's new entries to its own log and sends them to the followers. If a read is waiting for
   * a quorum to confirm the leadership, every connected follower is sent a message, even if there are no new
   * entries.
   */
  flush(replica: Replica, leader: LeaderState): void {
    if (replica.stalled || !leader.ready) return;
    this.appendLocally(replica, leader);
    const round = leader.wantsRound;
    leader.wantsRound = false;
    for (const progress of leader.peers.values()) {
      const behind = progress.state === 'inSync' && progress.nextSeq <= leader.loggedSeq;
      const mustSend = round || progress.sentAt === -Infinity;
      // A follower that is in sync is always connected.
      if (behind || (mustSend && this.context.peers.has(progress.id)))
        this.sendNext(replica, leader, progress, mustSend);
    }
  }

  private appendLocally(replica: Replica, leader: LeaderState): void {
    if (leader.loggedSeq >= replica.log.lastSeq) return;
    const entries = replica.log.slice(leader.loggedSeq);
    if (entries === null) return;
    const lastSeq = replica.log.lastSeq;
    const { stats, now: submittedAt } = this.context;
    stats.recordSubmitted(leader, leader.loggedSeq, lastSeq, submittedAt);
    leader.loggedSeq = lastSeq;
    const { epoch } = leader;
    const command = { type: 'append', partition: replica.partition, epoch, entries } as const;
    this.context.persist(replica, command, {
      done: () => {
        replica.log.markDurable(lastSeq);
        stats.recordLocalFsync(entries.length, submittedAt, this.context.now);
        if (replica.leader === leader) this.writes.advanceCommit(replica, leader);
      },
      failed: () => {
        if (isRuleEnabled('failed-append-ends-leadership'))
          replica.failedAppendEpoch = Math.max(replica.failedAppendEpoch, epoch);
        this.leadership.stepDown(replica, 'the local append failed');
      },
    });
  }

  /**
   * Sends the next log entries to a follower. If there are none and `empty` is true, sends a heartbeat.
   *
   * An entry is never sent before it has been submitted to the leader's own log. If the leader steps down,
   * its unsubmitted entries therefore exist nowhere else, and their writes can safely be reported as not
   * applied.
   */
  private sendNext(replica: Replica, leader: LeaderState, progress: FollowerProgress, empty: boolean): void {
    // A heartbeat makes a follower restart a sync that appears to be stalled. While the leader is still preparing
    // the next segment, each restart would discard that work and queue another log read.
    if (progress.state === 'syncing' && (progress.reading || progress.nextPart !== null)) return;
    const isInSync = progress.state === 'inSync';
    const isPaused =
      this.context.now < progress.retryAt || !this.context.diskPressure.mayFill(leader, progress.id);
    const wanted = isInSync && !isPaused && progress.nextSeq <= leader.loggedSeq;
    const isInWindow = progress.nextSeq - progress.matchSeq <= windowEntriesMax;
    let entries: Entry[] = [];
    if (wanted && isInWindow && !progress.reading) {
      const waiting = replica.log.slice(progress.nextSeq - 1, leader.loggedSeq);
      if (waiting === null) this.readFromDisk(replica, leader, progress);
      else entries = this.sendable(replica, progress, waiting);
    }
    if (entries.length > 0 || empty) this.sendAppend(replica, leader, progress, entries);
  }

  private sendable(replica: Replica, progress: FollowerProgress, waiting: Entry[]): Entry[] {
    const bytesMax = progress.refusedEntries ? probeEntriesBytesMax : messageEntriesBytesMax;
    const entries = takeEntriesUpToBytes(waiting, bytesMax);
    const bytes = sumEntryBytesUpToSeq(Infinity, entries);
    return bytes < largeValueThresholdBytes || this.mayTake(replica, progress, bytes) ? entries : [];
  }

  private mayTake(replica: Replica, { id }: FollowerProgress, bytes: number): boolean {
    return this.context.peers.get(id)?.share.take(replica, bytes, this.context.now) ?? true;
  }

  /**
   * Resumes replication to a peer whose connection was congested, for the partitions that were waiting to
   * send.
   */
  resumeSending({ run, share }: PeerState): void {
    for (let next = share.next(this.context.now); next !== null; next = share.next(this.context.now)) {
      const progress = next.leader?.peers.get(run.id);
      if (next.leader === null || next.stalled || progress?.state !== 'inSync') continue;
      this.sendNext(next, next.leader, progress, false);
    }
  }

  sendAppend(replica: Replica, leader: LeaderState, progress: FollowerProgress, entries: Entry[]): void {
    const previousSeq = progress.nextSeq - 1;
    progress.nextSeq += entries.length;
    this.context.stats.catchUpBytesSent += sumEntryBytesUpToSeq(replica.log.commitSeq, entries);
    progress.sentAt = this.context.now;
    progress.sentCommitSeq = replica.log.commitSeq;
    leader.round += 1;
    this.context.send(progress.id, {
      type: 'append',
      partition: replica.partition,
      epoch: leader.epoch,
      previousSeq,
      commitSeq: leader.active ? replica.log.commitSeq : Math.min(replica.log.commitSeq, leader.startSeq - 1),
      allSeq: fullyReplicatedSeq(replica),
      round: leader.round,
      sentAt: this.context.now,
      wantsLease: this.wantsLease(replica, leader),
      entries: entries.map((entry) => entry.bytes),
    });
  }

  /**
   * Returns whether the leader should request read leases from its followers. It requests none after it has
   * released its leases in this epoch.
   *
   * It also requests none until the ring configuration confirms it as primary. An unconfirmed leader serves
   * no reads. If its election failed, the next leader would have to wait for the leases to expire.
   */
  private wantsLease(replica: Replica, leader: LeaderState): boolean {
    if (!leader.active) return false;
    return replica.releasedEpoch < leader.epoch || !isRuleEnabled('no-lease-after-release');
  }

  /** Reads entries from disk for a follower that needs entries which are no longer in memory. */
  private readFromDisk(replica: Replica, leader: LeaderState, progress: FollowerProgress): void {
    const fromSeq = progress.nextSeq;
    if (fromSeq <= replica.log.durable.baseSeq) return this.snapshots.offer(replica, leader, progress);
    if (!this.mayTake(replica, progress, messageEntriesBytesMax)) return;
    progress.reading = true;
    this.context.emit({
      type: 'readLog',
      partition: replica.partition,
      fromSeq,
      bytesMax: messageEntriesBytesMax,
      done: (entries) => {
        progress.reading = false;
        if (replica.leader !== leader || progress.nextSeq !== fromSeq || progress.state !== 'inSync') return;
        if (entries.length === 0) this.snapshots.offer(replica, leader, progress);
        else this.sendAppend(replica, leader, progress, entries);
      },
    });
  }

  ack(
    message: PeerMessageOf<'ack'>,
    replica: Replica,
    leader: LeaderState,
    progress: FollowerProgress,
  ): void {
    // Reordered responses can make a follower appear to have lost entries. It is trusted again only when it
    // acknowledges its earlier position.
    if (progress.state === 'distrusted' && message.durableSeq < progress.matchSeq) return;
    const wasInSync = progress.state === 'inSync';
    if (progress.state === 'copying' && message.durableSeq < (progress.snapshot?.atSeq ?? 0)) return;
    progress.state = 'inSync';
    progress.synced = true;
    progress.ackedAt = this.context.now;
    progress.ackedSentAt = Math.max(progress.ackedSentAt, message.sentAt);
    progress.ackedRound = Math.max(progress.ackedRound, message.round);
    if (message.durableSeq > progress.matchSeq) progress.refusedEntries = false;
    if (message.durableSeq >= progress.matchSeq) {
      progress.matchSeq = Math.min(message.durableSeq, replica.log.lastSeq);
      progress.matchRound = Math.max(progress.matchRound, message.round);
    }
    progress.nextSeq = Math.max(progress.matchSeq + 1, wasInSync ? progress.nextSeq : 0);
    if (message.leaseMs > 0) this.takeLease(progress, message);
    if (progress.matchSeq >= replica.log.appliedSeq) progress.isReplaying = false;
    else if (!wasInSync && progress.snapshot !== null) progress.isReplaying = true;
    if (!wasInSync) {
      this.snapshots.end(progress);
      if (!leader.active) this.leadership.attemptProgressed(replica, leader);
    }
    if (progress.voter) this.context.stats.recordFollowerAck(leader, progress.matchSeq, this.context.now);
    if (leader.active) this.writes.advanceCommit(replica, leader);
    if (progress.nextSeq <= replica.log.lastSeq) this.sendNext(replica, leader, progress, false);
    const peer = this.context.peers.get(progress.id);
    if (peer !== undefined) this.resumeSending(peer);
  }

  private takeLease(progress: FollowerProgress, message: PeerMessageOf<'ack'>): void {
    if (message.sentAt <= this.context.leasesFrom && isRuleEnabled('clock-jump-drops-leases')) return;
    const from = isRuleEnabled('grant-echoes-send-time') ? message.sentAt : this.context.now;
    const until = from + message.leaseMs - this.context.limits.readLeaseMarginMs;
    progress.leaseUntil = Math.max(progress.leaseUntil, until);
  }

  refusal(
    message: PeerMessageOf<'refusal'>,
    replica: Replica,
    leader: LeaderState,
    progress: FollowerProgress,
  ): void {
    if (message.reason === 'promised') return;
    if (progress.state === 'distrusted' && message.lastSeq < progress.matchSeq) {
      return this.sendLostEntries(replica, leader, progress);
    }
    if (progress.state === 'copying') return;
    progress.ackedAt = this.context.now;
    if (message.reason === 'busy') return this.backOff(progress, leader);
    if (message.round <= progress.rewoundAtRound) return;
    if (message.round > progress.matchRound && message.lastSeq < progress.matchSeq) {
      if (progress.voter) return this.distrust(replica, leader, progress);
      // A learner's replica is deleted when the learner is removed, and it may have been added again since.
      progress.matchSeq = message.lastSeq;
    }
    progress.rewoundAtRound = leader.round;
    progress.nextSeq = Math.min(Math.max(message.lastSeq, progress.matchSeq), replica.log.lastSeq) + 1;
    progress.state = 'inSync';
    this.sendNext(replica, leader, progress, false);
  }

  /**
   * Pauses sending entries to a follower that has rejected them because it is overloaded or its disk is full.
   * The pause lasts at most `readLeaseRenewIntervalMs`. Heartbeats are still sent.
   */
  private backOff(progress: FollowerProgress, leader: LeaderState): void {
    const { readLeaseRenewIntervalMs } = this.context.limits;
    progress.refusedEntries = true;
    progress.retryAt =
      (Math.floor(this.context.now / readLeaseRenewIntervalMs) + 1) * readLeaseRenewIntervalMs;
    progress.rewoundAtRound = leader.round;
    if (progress.state === 'inSync') progress.nextSeq = progress.matchSeq + 1;
  }

  /**
   * Stops replicating to a follower that has fewer entries than it previously acknowledged, which means that
   * its disk has lost data.
   */
  private distrust(replica: Replica, leader: LeaderState, progress: FollowerProgress): void {
    if (!isRuleEnabled('lost-acks-detected')) return;
    this.snapshots.end(progress);
    progress.state = 'distrusted';
    progress.synced = false;
    progress.leaseUntil = -Infinity;
    this.context.changed(replica);
    const { partition } = replica;
    this.context.logEvent('peer lost acknowledged entries', { peer: progress.id, partition });
    this.sendLostEntries(replica, leader, progress);
  }

  private sendLostEntries({ partition }: Replica, { epoch }: LeaderState, progress: FollowerProgress): void {
    this.context.send(progress.id, { type: 'lostEntries', partition, epoch, seq: progress.matchSeq });
  }

  /**
   * Returns the leader's replication progress for the follower or learner `from`. Returns null if that worker
   * is not a connected member of the partition, if its disk is distrusted, or if its disk is not the one in
   * the partition's configuration.
   */
  progressOf(from: WorkerId, leader: LeaderState): FollowerProgress | null {
    const progress = leader.peers.get(from);
    const peer = this.context.peers.get(from);
    if (progress === undefined || peer === undefined || peer.distrusted) return null;
    if (peer.run.storeId !== progress.storeId && isRuleEnabled('store-id-in-record')) return null;
    return progress;
  }

  /**
   * Returns whether heartbeats to a follower can slow down: there were no recent reads, and the follower has
   * all entries and has been sent the commit position.
   */
  private isIdle(replica: Replica, leader: LeaderState, progress: FollowerProgress): boolean {
    if (!leader.active || progress.state !== 'inSync' || progress.sentCommitSeq < replica.log.commitSeq)
      return false;
    const { now, limits } = this.context;
    return progress.matchSeq === replica.log.lastSeq && now - leader.readAt > limits.readLeaseIdleTimeoutMs;
  }

  /**
   * Offers a snapshot to a follower that receives no log entries because its disk is full. Such a follower
   * misses deletes too, so it cannot free space, but a snapshot may fit if the partition has shrunk. No offer
   * is made while this worker is sending another snapshot.
   */
  private reofferSnapshot(replica: Replica, leader: LeaderState, progress: FollowerProgress): void {
    const { now, diskPressure, activeTransfers } = this.context;
    if (!leader.active || progress.state !== 'inSync' || now < progress.reofferAt) return;
    if (activeTransfers > 0 || diskPressure.mayFill(leader, progress.id)) return;
    progress.reofferAt = now + reofferIntervalMs;
    const fields = { peer: progress.id, partition: replica.partition };
    this.context.logEvent('offering a snapshot to a follower with a full disk', fields);
    this.snapshots.offer(replica, leader, progress, true);
  }

  /** Renews read leases, propagates the commit position, and resends unacknowledged entries. */
  tick(replica: Replica, leader: LeaderState): void {
    if (!leader.ready) return;
    const { now, limits } = this.context;
    for (const progress of leader.peers.values()) {
      recordFollowerLag(replica, progress, now);
      const { nextPart } = progress;
      progress.nextPart = null;
      nextPart?.();
      if (!this.context.peers.has(progress.id)) continue;
      const stuck =
        progress.nextSeq - 1 > progress.matchSeq && now - progress.ackedAt > limits.syncStallTimeoutMs;
      if (progress.state === 'inSync' && stuck) {
        progress.nextSeq = progress.matchSeq + 1;
        progress.ackedAt = now;
        this.sendNext(replica, leader, progress, false);
      }
      const everyMs = this.isIdle(replica, leader, progress)
        ? limits.idleHeartbeatIntervalMs
        : limits.readLeaseRenewIntervalMs;
      // Align the renewals of all partitions, so that they share one frame per peer and the worker can sleep
      // in between.
      const isDue = Math.floor(now / everyMs) > Math.floor(progress.sentAt / everyMs);
      if (isDue) this.sendNext(replica, leader, progress, true);
      if (progress.lag.lagMs >= leftBehindMs) this.reofferSnapshot(replica, leader, progress);
      this.snapshots.tick(progress);
    }
    if (leader.reads.length > 0) {
      leader.wantsRound = true;
      this.context.wantFlush(replica);
    }
  }
}
