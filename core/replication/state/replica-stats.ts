/**
 * Counters and latency histograms of the replica state machine. They are read on demand for metrics and never
 * affect a decision. The phases of a write are:
 *
 *   accepted ──queue──▶ submitted ──local fsync──▶ durable locally ───────┐
 *                           └───first follower──▶ durable on a follower ──┴▶ quorum ──reply──▶ response
 */
import { BucketHistogram, latencyBuckets } from '../../histogram.js';
import { OperationStats } from '../../operations/registry.js';
import { TransactionStats } from '../transactions/transaction-stats.js';
import type { LeaderState } from './leader.js';

const msPerSecond = 1_000;

export class ReplicaStats {
  readonly quorumWrite = new BucketHistogram(latencyBuckets);
  readonly queue = new BucketHistogram(latencyBuckets);
  readonly localFsync = new BucketHistogram(latencyBuckets);
  readonly firstFollower = new BucketHistogram(latencyBuckets);
  readonly reply = new BucketHistogram(latencyBuckets);
  readsByLease = 0;
  readsByRound = 0;
  readsByReplica = 0;
  clockJumps = 0;
  fencesPromised = 0;
  fencesRefused = 0;
  outOfRangeEpochs = 0;
  nonMemberRejections = 0;
  epochsStarted = 0;
  epochsServed = 0;
  stepDowns = 0;
  catchUpBytesSent = 0;
  catchUpBytesReceived = 0;
  snapshotBytesSent = 0;
  snapshotBytesReceived = 0;
  snapshotsInstalled = 0;
  snapshotsAborted = 0;
  corruptions = 0;
  readonly operations = new OperationStats();
  readonly transactions = new TransactionStats();
  /** If true, write outcomes include their phase timestamps, for tracing. */
  keepsTimes = false;
  /**
   * Number of writes that were committed in this event loop iteration and whose responses have not been sent
   * yet.
   */
  private answering = 0;
  private answeringSince = 0;

  /** @param timesWrites - Set to false to skip write timing, in order to measure its overhead. */
  constructor(private readonly timesWrites = true) {}

  /** Records that the entries after `afterSeq` are submitted to the local log and the followers. */
  recordSubmitted(leader: LeaderState, afterSeq: number, throughSeq: number, now: number): void {
    if (!this.timesWrites && !this.keepsTimes) return;
    const { pending, submitted } = leader;
    for (let index = pending.length - 1; index >= 0; index -= 1) {
      const write = pending[index];
      if (write === undefined || write.seq <= afterSeq) break;
      write.submittedAt = now;
      this.queue.record((now - write.acceptedAt) / msPerSecond);
    }
    if (leader.voters.length > 1) submitted.push({ throughSeq, count: throughSeq - afterSeq, at: now });
  }

  recordLocalFsync(count: number, submittedAt: number, now: number): void {
    if (this.timesWrites) this.localFsync.record((now - submittedAt) / msPerSecond, count);
  }

  /**
   * Records that a voter has all entries up to `seq`. Only the first voter to acknowledge an entry is
   * measured.
   */
  recordFollowerAck(leader: LeaderState, seq: number, now: number): void {
    const { submitted } = leader;
    for (let first = submitted[0]; first !== undefined && first.throughSeq <= seq; first = submitted[0]) {
      this.firstFollower.record((now - first.at) / msPerSecond, first.count);
      submitted.shift();
    }
  }

  committed(acceptedAt: number, now: number): void {
    if (!this.timesWrites) return;
    this.quorumWrite.record((now - acceptedAt) / msPerSecond);
    if (this.answering === 0) this.answeringSince = now;
    this.answering += 1;
  }

  /** True if {@link recordResponses} must be called at the end of this event loop iteration. */
  get isAnswering(): boolean {
    return this.answering > 0;
  }

  recordResponses(now: number): void {
    this.reply.record((now - this.answeringSince) / msPerSecond, this.answering);
    this.answering = 0;
  }
}
