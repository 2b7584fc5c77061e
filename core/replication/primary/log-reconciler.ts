/**
 * Leader side of log reconciliation. The leader responds to a replica's report with the entries after the
 * point of divergence, or with a snapshot if its log has been compacted beyond that point.
 */
import type { Entry } from '../../protocol/wire/log-entry.js';
import type { PeerMessageOf } from '../../protocol/messages/peer-message.js';
import type { WorkerId } from '../../ring/ring-record.js';
import type { SnapshotSender } from './snapshot-sender.js';
import type { ReplicaContext } from '../state/replica-context.js';
import { findLastCommonPosition, findLastCoveredPosition } from './log-divergence.js';
import type { LeaderState, FollowerProgress } from '../state/leader.js';
import { maxRetainedEpochStarts } from '../state/partition-log.js';
import { sumEntryBytesUpToSeq, takeEntriesUpToBytes, type Replica } from '../state/replica.js';

const partBytes = 1024 * 1024;
/**
 * Maximum number of applied entries from which a new replica is built, which preserves their version history. A
 * longer log is sent as a snapshot, because a sync has no rate limit and the receiver installs it in one step.
 */
const replayEntriesMax = 4_096;

type Report = PeerMessageOf<'report'>;

/** A log sync that a leader is sending to one follower or learner. */
interface SyncJob {
  replica: Replica;
  leader: LeaderState;
  progress: FollowerProgress;
  number: number;
  cutTo: number;
  snapshotNumber: number;
  /**
   * Position of the last log entry that the leader must send to complete this catch-up. If the replica is
   * joining a new epoch, it must receive at least all entries of earlier epochs.
   */
  throughSeq: number;
  sentSeq: number;
  bytes: number;
}

/** Reconciles the logs of followers and learners with the leader's log. */
export class LogReconciler {
  constructor(
    private readonly context: ReplicaContext,
    private readonly snapshots: SnapshotSender,
  ) {}

  report(message: Report, replica: Replica, leader: LeaderState, progress: FollowerProgress): void {
    if (!leader.ready || progress.state === 'distrusted') return;
    const cutTo = this.cutFor(message, replica, progress);
    if (message.wantsSnapshot) {
      if (message.staged === null || cutTo === null)
        return this.snapshots.offer(replica, leader, progress, true);
      this.snapshots.end(progress);
    } else {
      progress.synced = false;
      progress.mustHoldSeq = Math.max(progress.mustHoldSeq, progress.matchSeq);
      progress.matchSeq = 0;
      progress.ackedAt = this.context.now;
      if (cutTo === null) {
        this.compare(progress.id, message, replica);
        return this.snapshots.offer(replica, leader, progress);
      }
      progress.state = 'syncing';
    }
    progress.syncNumber += 1;
    this.context.changed(replica);
    this.sendPart({
      replica,
      leader,
      progress,
      number: progress.syncNumber,
      cutTo,
      snapshotNumber: message.staged?.number ?? 0,
      throughSeq: message.wantsSnapshot ? cutTo : Math.max(leader.startSeq - 1, cutTo, progress.mustHoldSeq),
      sentSeq: cutTo,
      bytes: 0,
    });
  }

  /** Sends a replica the position up to which the leader has its data, so that it retains anything beyond. */
  compare(from: WorkerId, message: PeerMessageOf<'report' | 'leftOut'>, { partition, log }: Replica): void {
    const throughSeq = findLastCoveredPosition(log.durable, message);
    const { epoch, lastSeq } = message;
    this.context.send(from, { type: 'shared', partition, epoch, lastSeq, throughSeq });
  }

  /**
   * Returns the position after which the reporting replica must truncate its log to match the leader's, or
   * null if it needs a snapshot.
   */
  private cutFor(message: Report, replica: Replica, progress: FollowerProgress): number | null {
    const { baseSeq } = replica.log.durable;
    if (message.staged !== null) {
      const { atSeq } = message.staged;
      if (atSeq >= baseSeq && atSeq <= replica.log.durable.lastSeq) return atSeq;
      this.snapshots.end(progress);
      return null;
    }
    // Logs without a common epoch share no entries. If the receiver has applied nothing, it can discard its
    // whole log.
    const cutTo =
      findLastCommonPosition(replica.log.durable, message) ?? (message.appliedSeq === 0 ? 0 : null);
    if (cutTo === null || cutTo < baseSeq || cutTo < message.baseSeq) return null;
    const isNewReplica = cutTo === 0 && !progress.voter;
    return isNewReplica && replica.log.appliedSeq > replayEntriesMax ? null : cutTo;
  }

  /**
   * Sends the next segment of log entries to a replica that is being brought in sync.
   *
   * After `maxSyncBytes` have been sent, the leader offers a snapshot instead. If a snapshot would be no
   * newer than the replica's log, the leader keeps sending entries, throttled to one segment per tick.
   *
   * @param paced - True if a tick has passed since the previous segment.
   */
  private sendPart(job: SyncJob, paced = false): void {
    const { replica, leader, progress } = job;
    if (replica.leader !== leader || progress.syncNumber !== job.number) return;
    const isLong = job.bytes > this.context.limits.maxSyncBytes;
    if (isLong && replica.log.appliedSeq > job.cutTo) return this.snapshots.offer(replica, leader, progress);
    if (isLong && !paced) {
      progress.nextPart = () => this.sendPart(job, true);
      return;
    }
    // Keep segments small relative to the limit, so that the leader switches to a snapshot before the
    // receiver's buffer overflows.
    const bytesMax = Math.min(partBytes, this.context.limits.maxSyncBytes / 2);
    const share = this.context.peers.get(progress.id)?.share;
    if (share?.takeSync(bytesMax, job.bytes === 0, this.context.now) === false) {
      progress.nextPart = () => this.sendPart(job, paced);
      return;
    }
    // After a snapshot, there may be no entries to send, only the completion flag.
    const complete = job.sentSeq >= job.throughSeq;
    const waiting = complete ? [] : replica.log.slice(job.sentSeq, job.throughSeq);
    if (waiting !== null) return this.send(job, takeEntriesUpToBytes(waiting, bytesMax));
    progress.reading = true;
    this.context.emit({
      type: 'readLog',
      partition: replica.partition,
      fromSeq: job.sentSeq + 1,
      bytesMax,
      done: (entries) => {
        progress.reading = false;
        if (replica.leader !== leader || progress.syncNumber !== job.number) return;
        const wanted = entries.filter((entry) => entry.seq <= job.throughSeq);
        if (wanted.length === 0) this.snapshots.offer(replica, leader, progress);
        else this.send(job, wanted);
      },
    });
  }

  private send(job: SyncJob, entries: Entry[]): void {
    const { replica, leader, progress } = job;
    const previousSeq = job.sentSeq;
    job.sentSeq += entries.length;
    const bytes = sumEntryBytesUpToSeq(Infinity, entries);
    job.bytes += bytes;
    this.context.stats.catchUpBytesSent += bytes;
    const last = job.sentSeq >= job.throughSeq;
    if (job.sentSeq > progress.sentSyncSeq) {
      progress.sentSyncSeq = job.sentSeq;
      leader.progress += 1;
    }
    progress.sentAt = this.context.now;
    this.context.send(progress.id, {
      type: 'sync',
      partition: replica.partition,
      epoch: leader.epoch,
      cutTo: job.cutTo,
      previousSeq,
      entries: entries.map((entry) => entry.bytes),
      last,
      epochStarts: last ? replica.log.durable.epochStarts.slice(-maxRetainedEpochStarts) : [],
      snapshotNumber: job.snapshotNumber,
    });
    if (!last) this.sendPart(job);
  }
}
