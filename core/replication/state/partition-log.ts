/**
 * The in-memory state of a partition's log: its epochs, its last, durable, committed and applied positions,
 * and the entries that are not applied to the table yet. Other components read it, but only its own methods
 * change it, so its invariants are stated and asserted here:
 *
 *     checkpointedSeq <= appliedSeq <= applyingSeq <= durable.lastSeq <= lastSeq
 *           tailBase <= appliedSeq          applyingSeq <= commitSeq
 *
 * Memory runs ahead of the disk. A sync may truncate durable entries, so the previous entries are kept until
 * the sync itself is durable, and are restored if it fails.
 */
import { assert } from '../../assert.js';
import type { Entry } from '../../protocol/wire/log-entry.js';
import type {
  EpochStart,
  LogWriterCommand,
  RecoveredReplica,
} from '../../protocol/messages/log-writer-command.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { CommittedChanges } from './committed-changes.js';

/**
 * Maximum number of epoch boundaries (an epoch and its first log position) that a log retains and sends to
 * peers. The latest are kept.
 */
export const maxRetainedEpochStarts = 1_024;

/** The state that the log writer has confirmed as durable. */
export interface DurableLogState {
  syncedEpoch: number;
  epochStarts: EpochStart[];
  lastSeq: number;
  /** Entries up to this position have been compacted, because a table checkpoint contains their changes. */
  baseSeq: number;
}

/** The log command that makes a log match that of an epoch's leader. */
export type SyncLogToLeaderCommand = Extract<LogWriterCommand, { type: 'sync' }>;

type Recovered = Pick<
  RecoveredReplica,
  'syncedEpoch' | 'epochStarts' | 'lastSeq' | 'baseSeq' | 'commitSeq' | 'appliedSeq' | 'tail' | 'logBytes'
>;

export class PartitionLog {
  /**
   * The epoch of the last leader from which this replica synced its log. This log is identical to that
   * leader's log at least up to the position at which the epoch began.
   */
  syncedEpoch: number;
  epochStarts: EpochStart[];
  lastSeq: number;
  /** The highest position known to be committed. On a lagging follower, it may exceed `lastSeq`. */
  commitSeq: number;
  /** The last position submitted to the table. */
  applyingSeq: number;
  /** The last position that is visible to readers of the table. */
  appliedSeq: number;
  /**
   * Position of the last log entry whose changes are durably stored in the table, and thus survive a crash.
   * It is 0 while a snapshot is replacing the table.
   */
  checkpointedSeq: number;
  /** The in-memory entries start after this position. */
  tailBase: number;
  /** Approximate size of the log on disk. */
  bytes: number;
  private readonly disk: DurableLogState;
  private entries: Entry[];
  private beforeSync: { entries: Entry[]; tailBase: number } | null = null;
  /** Null until a read needs it. */
  private changes: CommittedChanges | null = null;

  constructor({ syncedEpoch, epochStarts, lastSeq, baseSeq, commitSeq, appliedSeq, ...found }: Recovered) {
    assert(
      appliedSeq + found.tail.length === lastSeq,
      'the recovered tail must contain all unapplied entries',
    );
    this.syncedEpoch = syncedEpoch;
    this.epochStarts = epochStarts;
    this.lastSeq = lastSeq;
    this.commitSeq = Math.max(commitSeq, appliedSeq);
    this.applyingSeq = appliedSeq;
    this.appliedSeq = appliedSeq;
    this.checkpointedSeq = appliedSeq;
    this.tailBase = appliedSeq;
    this.bytes = found.logBytes;
    this.disk = { syncedEpoch, epochStarts, lastSeq, baseSeq };
    this.entries = found.tail;
  }

  get durable(): Readonly<DurableLogState> {
    return this.disk;
  }

  /** The log entries that are in memory: those after position `tailBase`. */
  get tail(): readonly Entry[] {
    return this.entries;
  }

  /**
   * The highest log position that is both committed and stored on this worker's disk. Entries up to this
   * position may be applied to the table and returned to readers.
   */
  get durableCommitSeq(): number {
    const { disk, lastSeq } = this;
    const known = isRuleEnabled('apply-committed-only') ? this.commitSeq : disk.lastSeq;
    return Math.min(known, disk.lastSeq, lastSeq);
  }

  /** Returns the entry at `seq`, or undefined if it is not in memory. */
  entryAt(seq: number): Entry | undefined {
    return this.entries[seq - this.tailBase - 1];
  }

  /** Returns the log entry at `seq`. Asserts that it is in memory, as every unapplied entry is. */
  unappliedAt(seq: number): Entry {
    const entry = this.entryAt(seq);
    assert(entry !== undefined, 'an unapplied entry must be in memory');
    return entry;
  }

  /**
   * Returns the entries after `afterSeq` through `throughSeq`, or null if they are no longer all in memory.
   */
  slice(afterSeq: number, throughSeq = this.lastSeq): Entry[] | null {
    if (afterSeq < this.tailBase) return null;
    return this.entries.slice(afterSeq - this.tailBase, throughSeq - this.tailBase);
  }

  /** Returns whether the entry at `seq` in the durable log was written in `epoch`. */
  hasDurable(epoch: number, seq: number): boolean {
    return seq <= this.disk.lastSeq && epochAtLogPosition(this.disk.epochStarts, seq) === epoch;
  }

  /**
   * Returns the index of the entries up to `throughSeq` that the table lacks.
   *
   * @param tableSeq - The position that a read of the table has seen, which can be ahead of `appliedSeq`.
   */
  committedChanges(throughSeq: number, tableSeq = 0): CommittedChanges {
    const afterSeq = Math.max(tableSeq, this.appliedSeq);
    if (this.changes === null || this.changes.afterSeq < afterSeq || this.changes.throughSeq > throughSeq)
      this.changes = new CommittedChanges(afterSeq);
    const { changes } = this;
    while (changes.throughSeq < throughSeq) changes.add(this.unappliedAt(changes.throughSeq + 1));
    return changes;
  }

  append(entry: Entry): void {
    assert(entry.seq === this.lastSeq + 1, 'an appended entry must directly follow the log');
    this.entries.push(entry);
    this.lastSeq = entry.seq;
    this.bytes += entry.bytes.length;
  }

  /** Removes the in-memory entries after `throughSeq`. */
  truncate(throughSeq: number): void {
    assert(throughSeq >= this.applyingSeq, 'applied entries must not be truncated');
    this.entries.length = throughSeq - this.tailBase;
    this.lastSeq = throughSeq;
    this.changes = null;
  }

  /** Records that all entries up to `seq` are durable. */
  markDurable(seq: number): void {
    this.disk.lastSeq = Math.max(this.disk.lastSeq, seq);
  }

  markCommitted(seq: number): void {
    this.commitSeq = Math.max(this.commitSeq, seq);
  }

  /**
   * Makes the in-memory log match the leader's, as described by a sync command. Call `markSynced` once the
   * command is durable, or `reset` if it fails.
   */
  sync({ epoch, epochStarts, cutTo, entries, snapshot }: SyncLogToLeaderCommand): void {
    this.beforeSync = { entries: [...this.entries], tailBase: this.tailBase };
    if (snapshot !== null) {
      assert(snapshot.atSeq === cutTo, 'the log must start at the snapshot position');
      this.entries = [];
      this.changes = null;
      this.tailBase = cutTo;
      this.lastSeq = cutTo;
      this.bytes = 0;
    } else {
      this.truncate(cutTo);
    }
    for (const entry of entries) this.append(entry);
    if (epoch > this.syncedEpoch) this.limitCommits(epochStarts);
    this.syncedEpoch = epoch;
    this.epochStarts = epochStarts;
  }

  /**
   * Lowers the commit position, if necessary, to just before the first entry of the latest epoch. This is
   * needed only after a data loss, when a new leader may write different entries at positions that this
   * replica considered committed.
   */
  private limitCommits(epochStarts: readonly EpochStart[]): void {
    const firstSeq = epochStarts.at(-1)?.firstSeq ?? Infinity;
    this.commitSeq = Math.min(this.commitSeq, firstSeq - 1);
  }

  markSynced({ epoch, epochStarts, cutTo, entries }: SyncLogToLeaderCommand): void {
    this.beforeSync = null;
    this.disk.syncedEpoch = epoch;
    this.disk.epochStarts = epochStarts;
    this.disk.lastSeq = cutTo + entries.length;
  }

  /**
   * Reverts memory to the durable state. Call this after a failed command, once all pending commands have
   * completed.
   */
  reset(): void {
    const { disk, beforeSync } = this;
    if (beforeSync !== null) {
      // Appends submitted after a failed sync may still have been written. They follow the entries from
      // before the sync.
      const lastBefore = beforeSync.tailBase + beforeSync.entries.length;
      const written = disk.lastSeq > lastBefore ? this.slice(lastBefore, disk.lastSeq) : [];
      assert(written !== null, 'the latest durable entries must be in memory');
      this.entries = [...beforeSync.entries, ...written];
      this.tailBase = beforeSync.tailBase;
      this.beforeSync = null;
    }
    this.syncedEpoch = disk.syncedEpoch;
    this.epochStarts = disk.epochStarts;
    this.truncate(disk.lastSeq);
  }

  /** Records that the next `count` entries are submitted to the table. */
  startApply(count: number): void {
    this.applyingSeq += count;
    assert(this.applyingSeq <= this.durableCommitSeq, 'only committed, durable entries may be applied');
  }

  /** Undoes `startApply` after the table rejected the whole batch for lack of space. */
  revertApply(count: number): void {
    this.applyingSeq -= count;
  }

  markApplied(count: number): void {
    this.appliedSeq += count;
    this.changes = null;
    assert(this.appliedSeq <= this.applyingSeq, 'appliedSeq must not exceed applyingSeq');
  }

  markCheckpointed(seq: number): void {
    this.checkpointedSeq = Math.max(this.checkpointedSeq, Math.min(seq, this.appliedSeq));
  }

  /**
   * Records that a snapshot at `atSeq` is replacing the table. Call `markCheckpointed` when it is installed.
   */
  installSnapshot(atSeq: number): void {
    this.disk.baseSeq = atSeq;
    this.applyingSeq = atSeq;
    this.appliedSeq = atSeq;
    this.checkpointedSeq = 0;
    this.markCommitted(atSeq);
  }

  /** Releases applied entries from memory, up to `throughSeq`. */
  release(throughSeq = Infinity): void {
    if (this.beforeSync !== null) return;
    const through = Math.min(this.appliedSeq, throughSeq);
    const count = through - this.tailBase;
    if (count <= 0) return;
    this.entries.splice(0, count);
    this.tailBase = through;
  }

  /** Records that the log on disk is being compacted through `throughSeq`. */
  trim(throughSeq: number): void {
    const { disk } = this;
    assert(throughSeq <= this.checkpointedSeq, 'the log must not be compacted beyond the checkpoint');
    const held = disk.lastSeq - disk.baseSeq;
    const gone = throughSeq - disk.baseSeq;
    // Estimate the remaining size from the average, because the sizes of released entries are no longer
    // known.
    this.bytes = held <= gone ? 0 : Math.round((this.bytes * (held - gone)) / held);
    disk.baseSeq = throughSeq;
  }

  /** Undoes a failed `trim` to `throughSeq`. The log on disk still starts after `baseSeq`. */
  revertTrim(throughSeq: number, baseSeq: number): void {
    if (this.disk.baseSeq === throughSeq) this.disk.baseSeq = baseSeq;
  }
}

/** Returns the epoch in which position `seq` was written, or 0 if `starts` does not cover it. */
export function epochAtLogPosition(starts: readonly EpochStart[], seq: number): number {
  for (let index = starts.length - 1; index >= 0; index -= 1) {
    const start = starts[index];
    if (start !== undefined && start.firstSeq <= seq) return start.epoch;
  }
  return 0;
}
