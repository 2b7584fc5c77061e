/**
 * Reads a partition's log for watches and version history. Only committed entries are returned. A request for
 * the current end of the log is confirmed in the same way as a linearizable read.
 */
import {
  emptyLogPosition,
  type ChangeFeedReadOutcome,
  type ChangeFeedReadRequest,
  type ChangeFeedReadCallback,
} from '../../protocol/messages/change-feed-message.js';
import type { Entry } from '../../protocol/wire/log-entry.js';
import type {
  LogRangeReadOutcome,
  LogRangeReadRequest,
  LogRangeReadCallback,
} from '../../protocol/messages/history-message.js';
import { notAppliedOutcome, type Version } from '../../protocol/model/operation.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { LeaderState } from '../state/leader.js';
import { epochAtLogPosition, type PartitionLog } from '../state/partition-log.js';
import { hasReadableLog, takeEntriesUpToBytes, type Replica } from '../state/replica.js';
import type { ReadHandler } from './reads.js';
import { overloadedOutcome } from '../../rejections.js';

type KnownEpochs = Pick<PartitionLog, 'epochStarts' | 'durable' | 'lastSeq'>;

/**
 * Maximum number of concurrent disk reads of the replication log for watches and version history. The limit
 * leaves disk capacity for sending log entries to lagging replicas.
 */
const diskReadsMax = 32;

const tooMany = overloadedOutcome('log_reads');

/** Serves reads of committed log entries. */
export class ChangeFeedReader {
  private diskReads = 0;

  constructor(
    private readonly context: ReplicaContext,
    private readonly reads: ReadHandler,
  ) {}

  read(
    replica: Replica,
    leader: LeaderState,
    read: ChangeFeedReadRequest,
    done: ChangeFeedReadCallback,
  ): void {
    const { log } = replica;
    const { after } = read;
    if (after === null) return this.readEnd(replica, leader, done);
    const committedSeq = isRuleEnabled('feed-committed-only') ? log.commitSeq : log.lastSeq;
    this.readAfter(replica, after, committedSeq, read.bytesMax, done);
  }

  /**
   * Reads committed entries that the primary of `epoch` does not retain. The outcome is `gone` if there are none,
   * because only the primary knows where the log ends.
   */
  readOnFollower(
    replica: Replica | undefined,
    epoch: number,
    after: Version,
    bytesMax: number,
    done: ChangeFeedReadCallback,
  ): void {
    if (
      replica?.log.syncedEpoch !== epoch ||
      !hasReadableLog(replica) ||
      after.seq >= replica.log.durableCommitSeq
    )
      return this.answer(done, { type: 'gone' });
    this.readAfter(replica, after, replica.log.durableCommitSeq, bytesMax, done);
  }

  private readAfter(
    { partition, log }: Replica,
    after: Version,
    committedSeq: number,
    bytesMax: number,
    done: ChangeFeedReadCallback,
  ): void {
    if (!isLogRetainedFrom(log, after)) return this.answer(done, { type: 'gone' });
    if (after.seq >= committedSeq) return this.answer(done, { type: 'found', entries: [], through: after });
    const found = (committed: Entry[]) => {
      const entries = takeEntriesUpToBytes(committed, bytesMax);
      const last = entries.at(-1);
      const through = last === undefined ? after : { epoch: last.epoch, seq: last.seq };
      this.answer(done, { type: 'found', entries, through });
    };
    const inMemory = log.slice(after.seq, committedSeq);
    if (inMemory !== null) return found(inMemory);
    const isRead = this.readDisk(partition, after.seq + 1, bytesMax, (entries) => {
      // The log may have been compacted in the meantime. The read may also include uncommitted entries, which
      // are filtered out.
      if (entries[0]?.seq !== after.seq + 1) return this.answer(done, { type: 'gone' });
      found(entries.filter(({ seq }) => seq <= committedSeq));
    });
    if (!isRead) this.answer(done, tooMany);
  }

  /**
   * Responds with the partition's current commit position. Leadership is first confirmed by a read lease or a
   * quorum, because a deposed primary may lack acknowledged writes.
   */
  private readEnd(replica: Replica, leader: LeaderState, done: ChangeFeedReadCallback): void {
    const through = positionAt(replica, replica.log.commitSeq);
    const found: ChangeFeedReadOutcome = { type: 'found', entries: [], through };
    if (!isRuleEnabled('watch-needs-quorum')) return this.answer(done, found);
    const { readAt } = leader;
    this.reads.confirm(replica, leader, found, done);
    // For the periodic probes of an idle watch, one quorum round is cheaper than renewing a lease.
    leader.readAt = readAt;
  }

  /**
   * Reads a range of committed entries. Any replica can serve this, because committed entries never change.
   */
  readPast(replica: Replica, read: LogRangeReadRequest, done: LogRangeReadCallback): void {
    const { fromSeq, throughSeq, bytesMax } = read;
    const { log } = replica;
    const answer = (outcome: LogRangeReadOutcome) => this.answer(done, outcome);
    if (!hasReadableLog(replica))
      return answer(notAppliedOutcome('moved', 'this worker has no replica of the partition'));
    const { baseSeq } = log.durable;
    const lastSeq = isRuleEnabled('history-committed-only') ? log.durableCommitSeq : log.durable.lastSeq;
    const first = Math.max(fromSeq, baseSeq + 1);
    const last = Math.min(throughSeq, lastSeq);
    const found = (entries: Entry[]) => answer({ type: 'found', entries, baseSeq, lastSeq });
    if (first > last) return found([]);
    const inMemory = log.slice(first - 1, last);
    if (inMemory !== null) return found(takeEntriesUpToBytes(inMemory, bytesMax));
    const isRead = this.readDisk(replica.partition, first, bytesMax, (entries) =>
      found(entries.filter(({ seq }) => seq <= last)),
    );
    if (!isRead) answer(tooMany);
  }

  /** Starts a log read from disk. Returns false if too many reads are in progress. */
  private readDisk(
    partition: number,
    fromSeq: number,
    bytesMax: number,
    read: (entries: Entry[]) => void,
  ): boolean {
    if (this.diskReads >= diskReadsMax) return false;
    this.diskReads += 1;
    const done = (entries: Entry[]) => {
      this.diskReads -= 1;
      read(entries);
    };
    this.context.emit({ type: 'readLog', partition, fromSeq, bytesMax, done });
    return true;
  }

  private answer<T>(done: (outcome: T) => void, outcome: NoInfer<T>): void {
    this.context.respond(() => done(outcome));
  }
}

function positionAt({ log }: Replica, seq: number): Version {
  return seq === 0 ? emptyLogPosition : { epoch: epochAtLogPosition(log.epochStarts, seq), seq };
}

/**
 * Returns whether a change feed can resume from the given log position. The later entries must not have been
 * compacted, and the position's epoch must match the log, because a restore or unsafe recovery can reuse
 * sequence numbers.
 */
export function isLogRetainedFrom(log: KnownEpochs, { epoch, seq }: Version): boolean {
  if (seq < log.durable.baseSeq || seq > log.lastSeq) return false;
  return (
    seq === 0 ||
    !isRuleEnabled('position-matches-epoch') ||
    epochAtLogPosition(log.epochStarts, seq) === epoch
  );
}
