/**
 * Applies log entries to the table and compacts the log. Only entries that are committed and locally durable
 * are applied, one batch at a time. Entries are batched first: a large batch writes each table page only
 * once, and no request waits for it, because newer values are served from memory. Workers apply on a
 * staggered schedule. The log is then compacted up to the latest synced checkpoint of the table.
 */
import { retentionPerPartition } from '../../ring/partition-count.js';
import { assert } from '../../assert.js';
import { type Entry, countEntryChanges } from '../../protocol/wire/log-entry.js';
import type { AcknowledgedPosition } from '../../protocol/messages/log-writer-command.js';
import { oldestDataFormat } from '../../ring/data-format.js';
import { localStoreKey, type WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { slowestArchiveCursorSeq } from '../state/archive-cursors.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { DiskSpace } from '../state/disk-pressure.js';
import {
  LogAgeTracker,
  planRetention,
  type RetainedLog,
  type RetentionPlan,
} from '../state/history-quota.js';
import { unindexAppliedEntries } from '../state/leader.js';
import { releaseAppliedEntries, sumEntryBytesUpToSeq, type Replica } from '../state/replica.js';
import { LogApplySchedule } from './apply-schedule.js';
import { batchChanges, nextBatchLimit } from './batch-size.js';
import { estimateTableBytes, maxTableBytesPerEntryByte } from './table-growth.js';
import { nextLogTime } from '../state/partition-clock.js';

const batchBytesMax = 32 * 1024 * 1024;
/**
 * Estimated bytes of SQLite pages that are written to the WAL when one key is changed in the table, not
 * counting its value.
 */
export const pageBytesPerChange = 12 * 1024;
/** Delay before a transaction that ran out of disk space is retried at half the size, in milliseconds. */
const fullRetryMs = 200;
/**
 * Backlog of log entries at which they are applied to the table immediately, instead of waiting for a larger
 * batch. `entries` is a fraction of `maxApplyLagEntries`, and `bytes` is a fraction of `maxApplyLagBytes`.
 */
const immediateApplyShare = { entries: 1 / 3, bytes: 1 / 4 };
/**
 * Fraction of the apply lag limits that new writes can always use. Replicas that catch up receive entries faster
 * than the table applies them, and would otherwise stop the writes of all other partitions on the worker.
 */
const guaranteedWriteShare = 1 / 4;
/**
 * Maximum number of applied changes to free from memory in one step, as a fraction of
 * `maxApplyLagEntries`. Freeing a whole batch at once would block the event loop for tens of milliseconds.
 */
const releaseShare = 1 / 120;
/**
 * Maximum number of peers whose acknowledged log positions a replica records. It matches the number that fits
 * in a fence response.
 */
const acksMax = 32;

interface Batch {
  replica: Replica;
  entries: readonly Entry[];
  generation: number;
}

/** Batches committed entries into the table, limits the apply lag, and compacts the logs. */
export class LogEntryApplier {
  private isApplying = false;
  private isCleaning = false;
  /**
   * The entries of the current batch, by replica, that are applied to the table but not yet released from
   * memory.
   */
  private finishing: Batch[] = [];
  private readonly waiting = new Set<Replica>();
  private waitingSince = 0;
  /**
   * Limit on the estimated bytes that one batch of log entries may write to the table's SQLite WAL. It is
   * lowered when a batch runs out of disk space.
   */
  private walBytesMax = Infinity;
  private changesMax = batchChanges.min;
  private retryAt = -Infinity;
  private waitingSinceTurn = 0;
  private readonly turns: LogApplySchedule;
  /** Number of entries in memory at the last measurement. */
  private entries = 0;
  /**
   * Upper bound on the total size of the log entries in memory. It is exact just after they were counted, and
   * grows with each new entry.
   */
  private bytesAtMost = 0;
  private countedAt = -Infinity;
  private readonly ages = new LogAgeTracker();
  private logSpace: DiskSpace['logSpace'];

  constructor(private readonly context: ReplicaContext) {
    this.turns = new LogApplySchedule(context.self.id, context.limits.applyDelayMs);
  }

  /** True if some entries that were applied to the table have not been released from memory yet. */
  get isFinishing(): boolean {
    return this.finishing.length > 0;
  }

  /**
   * Schedules a replica's committed entries to be applied to the table. Call this when its commit position or
   * durable position has advanced.
   */
  wake(replica: Replica): void {
    if (this.target(replica) <= replica.log.applyingSeq) return;
    if (this.waiting.size === 0) this.resetBatchTimer();
    this.waiting.add(replica);
  }

  private target(replica: Replica): number {
    const { log } = replica;
    return replica.tableBusy || replica.deleting ? log.applyingSeq : log.durableCommitSeq;
  }

  /**
   * Measures the log entries that are in memory and not yet applied to the table, and sets `context.lagRejects`
   * if there are too many. Their size is counted exactly only when it is near a limit.
   */
  measureLag(): void {
    const { context } = this;
    const { maxApplyLagEntries, maxApplyLagBytes } = context.limits;
    this.entries = 0;
    for (const replica of context.replicas.values()) {
      // An aborted snapshot transfer leaves applied entries behind. At the limit, no later batch would release them.
      releaseAppliedEntries(replica);
      this.entries += replica.log.tail.length;
    }
    this.bytesAtMost += context.unmeasuredBytes;
    context.unmeasuredBytes = 0;
    const bytesThatMatter = this.isApplying ? maxApplyLagBytes : maxApplyLagBytes * immediateApplyShare.bytes;
    if (this.bytesAtMost >= bytesThatMatter) this.bytesAtMost = this.countBytes();
    const isAtLimit = this.entries >= maxApplyLagEntries || this.bytesAtMost >= maxApplyLagBytes;
    context.lagRejects.catchUp = isAtLimit;
    context.lagRejects.writes = isAtLimit && this.haveWritesUsedTheirShare();
  }

  private haveWritesUsedTheirShare(): boolean {
    const { limits, replicas } = this.context;
    let entriesLeft = limits.maxApplyLagEntries * guaranteedWriteShare;
    let bytesLeft = limits.maxApplyLagBytes * guaranteedWriteShare;
    for (const { log, catchUpEntries } of replicas.values()) {
      const written = log.tail.slice(catchUpEntries);
      entriesLeft -= written.length;
      bytesLeft -= sumEntryBytesUpToSeq(Infinity, written);
      if (entriesLeft <= 0 || bytesLeft <= 0) return true;
    }
    return false;
  }

  /**
   * True if there is enough memory to accept a write with a large value. The log entries in memory must use
   * less than half of `maxApplyLagBytes`. The other half is reserved for small values.
   */
  get canAdmitLargeValue(): boolean {
    const { context } = this;
    const bytesMax = context.limits.maxApplyLagBytes / 2;
    if (this.bytesAtMost + context.unmeasuredBytes < bytesMax) return true;
    if (context.now - this.countedAt >= context.limits.tickIntervalMs) {
      this.bytesAtMost = this.countBytes();
      this.countedAt = context.now;
      context.unmeasuredBytes = 0;
    }
    return this.bytesAtMost < bytesMax;
  }

  /**
   * Handles a disk measurement. If space is short, the logs are compacted immediately, because there may be
   * no further writes to trigger compaction.
   */
  handleDiskSpace(space: DiskSpace): void {
    const { diskPressure, replicas } = this.context;
    diskPressure.recordMeasurement(space, this.unappliedBytes(space));
    this.logSpace = space.logSpace;
    if (diskPressure.isLogTooLarge || diskPressure.isHigh) this.compact(replicas.values());
  }

  /** Returns the space that the entries in memory need in the table, or an upper bound if space is ample. */
  private unappliedBytes({ freeBytes }: DiskSpace): number {
    const { unmeasuredBytes, diskPressure, replicas } = this.context;
    const atMost = maxTableBytesPerEntryByte * (this.bytesAtMost + unmeasuredBytes);
    if (2 * atMost + 4 * diskPressure.reserveSize <= freeBytes) return atMost;
    let bytes = 0;
    for (const { log } of replicas.values()) for (const entry of log.tail) bytes += estimateTableBytes(entry);
    return bytes;
  }

  /**
   * Evicts expired idempotency records and discards abandoned snapshots. This needs no log entry, so it also works
   * in an idle partition, without a quorum and on a full disk.
   */
  cleanUp(): void {
    const { context } = this;
    if (this.isCleaning) return;
    this.isCleaning = true;
    // A busy table may be about to install its staged snapshot.
    const replicas = [...context.replicas.values()]
      .filter(({ tableBusy }) => !tableBusy)
      .map((replica) => ({
        partition: replica.partition,
        logTime: nextLogTime(context, replica),
        keepsStage: (replica.receiver?.snapshot ?? null) !== null,
      }));
    context.emit({
      type: 'cleanUp',
      cleanup: { replicas, partitionCount: context.ring?.partitionCount ?? 1 },
      done: (idempotencyBytes) => {
        this.isCleaning = false;
        context.diskPressure.idempotencyBytes = idempotencyBytes;
      },
    });
  }

  private countBytes(): number {
    let bytes = 0;
    for (const { log } of this.context.replicas.values())
      for (const entry of log.tail) bytes += entry.bytes.length;
    return bytes;
  }

  /** Continues the current batch, or starts the next one if it is due. Called on every tick. */
  run(): void {
    if (this.finishing.length > 0) this.finishSome();
    if (this.isApplying) return;
    if (this.waiting.size === 0) return this.context.diskPressure.setTableBlocked(false);
    if (!this.isDue()) return;
    this.resetBatchTimer();
    const batches: Batch[] = [];
    let count = 0;
    let changes = 0;
    let bytes = 0;
    const walBytesMax = Math.min(this.walBytesMax, this.context.diskPressure.transactionBytesMax);
    const walBytes = () => bytes + changes * pageBytesPerChange;
    const isLargeEnough = () =>
      changes >= this.changesMax || bytes >= batchBytesMax || walBytes() >= walBytesMax;
    for (const replica of this.waiting) {
      // A stalled replica's memory is ahead of the disk and is about to be reset.
      if (replica.stalled) continue;
      const target = this.target(replica);
      if (target <= replica.log.applyingSeq) {
        // Its table is being replaced, and its in-memory entries may already start after the snapshot. It is
        // scheduled again after the installation.
        this.waiting.delete(replica);
        continue;
      }
      const waiting = replica.log.slice(replica.log.applyingSeq, target);
      assert(waiting !== null, 'unapplied entries must be in memory');
      const entries: Entry[] = [];
      for (const entry of waiting) {
        if (count > 0 && isLargeEnough()) break;
        entries.push(entry);
        count += 1;
        changes += countEntryChanges(entry);
        bytes += entry.bytes.length;
      }
      if (entries.length > 0) replica.log.startApply(entries.length);
      if (replica.log.applyingSeq >= target) this.waiting.delete(replica);
      if (entries.length > 0) batches.push({ replica, entries, generation: replica.tableGeneration });
      if (isLargeEnough()) break;
    }
    // If a limit cut the batch short, the remaining entries are due immediately.
    if (isLargeEnough()) this.waitingSince = -Infinity;
    if (batches.length > 0) this.start(batches, changes, walBytes());
  }

  private resetBatchTimer(): void {
    this.waitingSince = this.context.now;
    this.waitingSinceTurn = this.turn();
  }

  private turn(): number {
    return this.turns.at(this.context.wall, this.context.ring);
  }

  private isDue(): boolean {
    const { now, limits, diskPressure } = this.context;
    if (now < this.retryAt) return false;
    return (
      now - this.waitingSince >= limits.applyDelayMs ||
      this.turn() !== this.waitingSinceTurn ||
      diskPressure.isScarce ||
      this.entries >= limits.maxApplyLagEntries * immediateApplyShare.entries ||
      this.bytesAtMost >= limits.maxApplyLagBytes * immediateApplyShare.bytes
    );
  }

  private start(batches: Batch[], changes: number, walBytes: number): void {
    const startedAt = this.context.now;
    const drainsBacklog = this.waiting.size === 0;
    this.isApplying = true;
    const { formatVersion = oldestDataFormat, partitionCount = 1 } = this.context.ring ?? {};
    this.context.emit({
      type: 'apply',
      batches: batches.map(({ replica, entries }) => ({ partition: replica.partition, entries })),
      settings: { formatVersion, partitionCount },
      done: (outcome) => {
        if (outcome === 'applied') {
          if (drainsBacklog) this.context.diskPressure.setTableBlocked(false);
          this.walBytesMax *= 2;
          this.changesMax = nextBatchLimit(this.changesMax, changes, this.context.now - startedAt);
          this.finishing = batches;
          return this.run();
        }
        this.isApplying = false;
        this.walBytesMax = walBytes / 2;
        this.retryAt = this.context.now + fullRetryMs;
        for (const batch of batches) this.requeue(batch);
        this.context.diskPressure.setTableBlocked(true);
      },
    });
  }

  /** Schedules a batch of entries again after the table rejected all of it for lack of disk space. */
  private requeue({ replica, entries, generation }: Batch): void {
    if (replica.tableGeneration !== generation) return;
    replica.log.revertApply(entries.length);
    this.waiting.add(replica);
  }

  /**
   * Frees a limited number of log entries from memory after they were applied to the table. If more remain,
   * schedules another call, so that the event loop is not blocked for long.
   */
  private finishSome(): void {
    let left = Math.ceil(this.context.limits.maxApplyLagEntries * releaseShare);
    while (left > 0) {
      const batch = this.finishing.shift();
      if (batch === undefined) break;
      const { entries } = batch;
      let count = 0;
      for (const entry of entries) {
        count += 1;
        left -= countEntryChanges(entry);
        if (left <= 0) break;
      }
      if (entries.length > count) this.finishing.unshift({ ...batch, entries: entries.slice(count) });
      this.finish({ ...batch, entries: entries.slice(0, count) });
    }
    this.isApplying = this.isFinishing;
    if (this.isFinishing) this.context.emit({ type: 'flush' });
  }

  private finish({ replica, entries, generation }: Batch): void {
    if (replica.tableGeneration !== generation) return;
    replica.log.markApplied(entries.length);
    replica.catchUpEntries = Math.max(0, replica.catchUpEntries - entries.length);
    if (replica.leader !== null)
      unindexAppliedEntries(replica.leader, entries, replica.log.appliedSeq, this.context.rowCache);
    releaseAppliedEntries(replica);
    this.wake(replica);
  }

  /**
   * Compacts the logs after the table has been flushed to disk (a checkpoint).
   *
   * @param positions - For each partition, the last log position whose changes are now durable in the table.
   */
  checkpointed(positions: { partition: number; seq: number }[]): void {
    const { now, replicas } = this.context;
    const commits = () =>
      new Map(Array.from(replicas.values(), ({ partition, log }) => [partition, log.commitSeq]));
    const hasAged = this.ages.advance(now, commits);
    const checkpointed: Replica[] = [];
    for (const { partition, seq } of positions) {
      const replica = this.context.replicas.get(partition);
      if (replica === undefined || replica.tableBusy || replica.deleting || replica.stalled) continue;
      replica.log.markCheckpointed(seq);
      checkpointed.push(replica);
    }
    // The history of a partition without new writes also ages.
    this.compact(hasAged ? replicas.values() : checkpointed);
    this.persistCommits(positions);
  }

  /** Persists commit positions and peer acknowledgements, for the next boot and the next leader selection. */
  private persistCommits(positions: { partition: number }[]): void {
    const commits = [];
    for (const { partition } of positions) {
      const replica = this.context.replicas.get(partition);
      if (replica === undefined || replica.deleting || replica.stalled) continue;
      const seq = Math.min(replica.log.commitSeq, replica.log.durable.lastSeq);
      if (seq === replica.persistedCommitSeq) continue;
      replica.persistedCommitSeq = seq;
      const acks = isRuleEnabled('lost-acks-detected') ? acknowledgedPositions(replica) : [];
      commits.push({ partition, seq, acks });
    }
    if (commits.length > 0) this.context.submit({ type: 'recordCommits', commits });
  }

  private get maxLogBytes(): number {
    const { limits, ring } = this.context;
    return retentionPerPartition(limits.maxLogBytesPerPartition, ring?.partitionCount ?? 1);
  }

  private retainedLog(replica: Replica): RetainedLog {
    const { partition, log } = replica;
    return {
      baseSeq: log.durable.baseSeq,
      lastSeq: log.durable.lastSeq,
      bytes: log.bytes,
      space: this.logSpace?.get(partition),
      oldSeq: this.ages.oldSeq(partition),
      readSeq: slowestArchiveCursorSeq(replica),
    };
  }

  private compact(selected: Iterable<Replica>): void {
    const { limits, replicas, diskPressure } = this.context;
    const logs = Array.from(replicas.values(), (replica) => this.retainedLog(replica));
    const plan = planRetention(logs, {
      historyBytes: limits.historyBytes,
      partitionBytesMax: this.maxLogBytes,
      logBytesMax: diskPressure.logBytesMax,
      retentionBytesMax: diskPressure.retentionBytesMax,
    });
    for (const replica of selected) this.trim(replica, plan);
  }

  private trim(replica: Replica, plan: RetentionPlan): void {
    if (replica.tableBusy || replica.deleting || replica.stalled) return;
    const { diskPressure, peers } = this.context;
    const { log } = replica;
    const { baseSeq } = log.durable;
    const isTooLarge = log.bytes > this.maxLogBytes || diskPressure.isLogTooLarge;
    // A snapshot needs more disk space than the entries that it replaces. When space is low, keep the entries
    // that connected peers need, so that only disconnected peers require a snapshot.
    const neededSeq = diskPressure.isHigh ? connectedPeersSeq(replica, peers) : fullyReplicatedSeq(replica);
    const kept = isTooLarge ? pinnedSeq(replica, !diskPressure.isLogTooLarge) : neededSeq;
    const retained = this.retainedLog(replica);
    const historySeq = isTooLarge || diskPressure.isHigh ? Infinity : plan.historySeq(retained);
    const throughSeq = Math.min(log.checkpointedSeq, kept, historySeq, plan.archiveSeq(retained));
    if (throughSeq <= baseSeq) return;
    log.trim(throughSeq);
    this.context.submit({ type: 'trim', partition: replica.partition, throughSeq }, () =>
      log.revertTrim(throughSeq, baseSeq),
    );
  }
}

/**
 * Returns the highest log position that each follower has acknowledged to this replica, during its current or
 * any earlier term as leader. The result is limited to the `acksMax` latest acknowledgements.
 */
export function acknowledgedPositions(replica: Replica): AcknowledgedPosition[] {
  const acks = new Map(replica.acks);
  const epoch = replica.leader?.epoch ?? 0;
  for (const { id, storeId, matchSeq } of replica.leader?.peers.values() ?? []) {
    if (matchSeq > 0) acks.set(localStoreKey({ id, storeId }), { id, storeId, epoch, seq: matchSeq });
  }
  const all = [...acks.values()];
  if (all.length <= acksMax) return all;
  return all.sort((a, b) => b.epoch - a.epoch || b.seq - a.seq).slice(0, acksMax);
}

/** Returns the position that all voters and learners have reached. */
export function fullyReplicatedSeq(replica: Replica): number {
  const leader = replica.leader;
  if (leader === null) return replica.allSeq;
  let least = replica.log.durable.lastSeq;
  for (const progress of leader.peers.values()) least = Math.min(least, progress.matchSeq);
  return least;
}

/**
 * Returns the highest position up to which the log can be compacted without removing entries that a connected
 * follower still needs. Only a leader knows its followers' positions.
 */
function connectedPeersSeq(replica: Replica, connected: ReadonlyMap<WorkerId, unknown>): number {
  let least = pinnedSeq(replica);
  for (const { id, matchSeq } of replica.leader?.peers.values() ?? [])
    if (connected.has(id)) least = Math.min(least, matchSeq);
  return least;
}

/**
 * Returns the highest position up to which the log may ever be compacted. Later entries are still needed,
 * because they are not yet durable in the table or are newer than a snapshot that is being sent.
 *
 * @param includesReplays - Whether to also keep the entries that a follower still needs after a snapshot.
 *   Otherwise, if the log outgrows its limit during every transfer, each snapshot is followed by another.
 */
function pinnedSeq(replica: Replica, includesReplays = false): number {
  let least = replica.log.checkpointedSeq;
  for (const progress of replica.leader?.peers.values() ?? []) {
    if (progress.snapshot !== null) least = Math.min(least, progress.snapshot.atSeq);
    if (includesReplays && progress.isReplaying && progress.state === 'inSync')
      least = Math.min(least, progress.matchSeq);
  }
  return least;
}
