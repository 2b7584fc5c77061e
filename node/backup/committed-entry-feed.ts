/**
 * Streams the committed log entries of selected partitions to the child process that writes a backup or the
 * log archive. The logs are polled, because reading after every commit would slow down writes.
 *
 * Unread entries are protected from log compaction only up to a size limit. A reader that falls too far
 * behind therefore misses entries, which is reported through `onGap`.
 */
import type { LocalReplicas } from '../ports.js';
import type { Entry } from '../../core/protocol/wire/log-entry.js';
import type { LogRangeReadOutcome } from '../../core/protocol/messages/history-message.js';
import { retainLogAfterCursor } from '../../core/replication/state/archive-cursors.js';
import { hasReadableLog, type Replica } from '../../core/replication/state/replica.js';
import { packEntryGroups } from '../storage/entry-batch.js';

/** The methods of the worker that are needed to read committed log entries for a backup. */
export interface CommittedEntrySource {
  inspect(): readonly Replica[];
  /** Reads committed entries from a partition's log. */
  readHistory: LocalReplicas['readHistory'];
}

/** Returns the logs that can be read, by partition. A replica that has moved to another worker has none. */
export function readableLogs(source: CommittedEntrySource): Map<number, Replica['log']> {
  return new Map(
    source
      .inspect()
      .filter(hasReadableLog)
      .map(({ partition, log }) => [partition, log]),
  );
}

export interface CommittedEntryFeedOptions {
  replicas: CommittedEntrySource;
  send: (packed: Uint8Array) => void;
  /**
   * Called when log compaction has removed entries of a partition before they could be read for the backup.
   *
   * @param firstSeq - Position of the oldest entry that is still in the log, or null if none was found.
   * @returns True to skip the missing entries and continue at `firstSeq`.
   */
  onGap: (partition: number, firstSeq: number | null) => boolean;
}

interface FollowedPartition {
  /**
   * Log position up to which entries have been sent to the child process or are buffered for the next
   * message.
   */
  readSeq: number;
  isReading: boolean;
  /**
   * Callback that lets log compaction remove the partition's unread entries again. Null until the first poll
   * starts protecting those entries from compaction.
   */
  release: (() => void) | null;
}

interface PendingGroup {
  partition: number;
  followed: FollowedPartition;
  entries: readonly Entry[];
}

/**
 * Maximum size of one log read, and approximate size of one message to the child process, in bytes. Larger
 * reads would delay client requests.
 */
const maxReadBytes = 512 * 1024;
/** Maximum number of bytes sent to the child process that it has not yet acknowledged. */
const maxInFlightBytes = 8 * 1024 * 1024;

export class CommittedEntryFeed {
  private readonly followed = new Map<number, FollowedPartition>();
  private inFlightBytes = 0;
  /**
   * Whether the last poll left committed entries unsent. If so, the logs are polled again as soon as the
   * child process acknowledges a message.
   */
  private isBehind = false;
  private pending: PendingGroup[] = [];
  private pendingBytes = 0;
  private readsInFlight = 0;

  constructor(private readonly options: CommittedEntryFeedOptions) {}

  follow(partition: number, afterSeq: number): void {
    this.unfollow(partition);
    this.followed.set(partition, { readSeq: afterSeq, isReading: false, release: null });
  }

  unfollow(partition: number): boolean {
    this.followed.get(partition)?.release?.();
    return this.followed.delete(partition);
  }

  unfollowAll(): void {
    for (const partition of this.partitions) this.unfollow(partition);
  }

  get partitions(): number[] {
    return [...this.followed.keys()];
  }

  /**
   * Returns the log position up to which a partition has been read, or undefined if it is not being followed.
   * The entries may still be buffered until `send` is called.
   */
  readSeq(partition: number): number | undefined {
    return this.followed.get(partition)?.readSeq;
  }

  /**
   * Records that the child process has processed `bytes` bytes of log entries. Returns whether more entries
   * are waiting, in which case the caller should poll immediately.
   */
  acknowledge(bytes: number): boolean {
    this.inFlightBytes -= bytes;
    return this.isBehind;
  }

  /** Polls all followed partitions for newly committed entries. */
  poll(): void {
    this.isBehind = false;
    for (const replica of this.options.replicas.inspect()) {
      const { partition, log } = replica;
      const followed = this.followed.get(partition);
      if (followed === undefined) continue;
      followed.release ??= retainLogAfterCursor(replica, followed);
      if (followed.isReading || log.durableCommitSeq <= followed.readSeq) continue;
      this.isBehind ||= this.inFlightBytes + this.pendingBytes >= maxInFlightBytes;
      if (!this.isBehind) this.read(partition, followed, log.durableCommitSeq);
    }
  }

  private read(partition: number, followed: FollowedPartition, committedSeq: number): void {
    followed.isReading = true;
    this.readsInFlight += 1;
    const read = { fromSeq: followed.readSeq + 1, throughSeq: Infinity, bytesMax: maxReadBytes };
    this.options.replicas.readHistory(partition, read, (outcome) => {
      this.readsInFlight -= 1;
      followed.isReading = false;
      const isFollowed = this.followed.get(partition) === followed;
      const entries = isFollowed ? this.entriesToSend(partition, read.fromSeq, outcome) : [];
      const last = entries.at(-1);
      // The read hit its size limit, or was rejected because too many log reads are in progress.
      if (isFollowed && (last?.seq ?? 0) < committedSeq) this.isBehind = true;
      if (last !== undefined) this.buffer(partition, followed, entries);
      // Wait for the other reads of this poll, so that their entries share one message.
      if (this.readsInFlight === 0) this.send();
    });
  }

  private entriesToSend(partition: number, fromSeq: number, outcome: LogRangeReadOutcome): readonly Entry[] {
    if (outcome.type === 'notApplied' && outcome.reason === 'overloaded') return [];
    const entries = outcome.type === 'found' ? outcome.entries : [];
    const firstSeq = entries[0]?.seq ?? null;
    return firstSeq === fromSeq || this.options.onGap(partition, firstSeq) ? entries : [];
  }

  private buffer(partition: number, followed: FollowedPartition, entries: readonly Entry[]): void {
    this.pending.push({ partition, followed, entries });
    for (const { bytes } of entries) this.pendingBytes += bytes.length;
    followed.readSeq = entries.at(-1)?.seq ?? followed.readSeq;
    if (this.pendingBytes >= maxReadBytes) this.send();
  }

  /** Sends the buffered entries to the child. */
  send(): void {
    // Skip partitions that were restarted or dropped meanwhile, because the child would see a gap.
    const current = this.pending.filter((group) => this.followed.get(group.partition) === group.followed);
    this.pending = [];
    this.pendingBytes = 0;
    if (current.length === 0) return;
    const packed = new Uint8Array(packEntryGroups(current));
    this.inFlightBytes += packed.length;
    this.options.send(packed);
  }
}
