/**
 * From the log to the table: only what is committed and durable here is applied, one batch under way at a
 * time. Entries are gathered for a while first: a large batch touches each page of the table once, and nobody
 * waits for it, since newer values are answered from memory. Workers take turns at it. Then the log is cut up
 * to what a synced checkpoint of the table holds.
 */
import { assert } from '../../assert.js';
import type { Entry } from '../../protocol/entry.js';
import type { AckMemory } from '../../protocol/log-command.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { oldestFormat } from '../../ring/data-format.js';
import { storeKey } from '../../ring/ring-record.js';
import { holds } from '../../rules.js';
import { archivedSeq, archiveRetentionBytesMax } from '../state/archive-cursors.js';
import type { Context } from '../state/context.js';
import type { DiskSpace } from '../state/disk-pressure.js';
import { historyShare } from '../state/history-share.js';
import { forgetApplied } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import { releaseApplied } from '../state/replica.js';
import { ApplyTurns } from './apply-turns.js';

const batchEntriesMax = 40_000;
const batchBytesMax = 32 * 1024 * 1024;
/** Pages of the table and its indexes that an entry changes, beside those of its value. */
const pageBytesPerEntry = 12 * 1024;
/** With more free than so many times what the table has yet to take, nobody counts exactly. */
const clearlyEnough = 8;
/** Before a transaction that found no room is tried again, half as large. */
const fullRetryMs = 200;
/** Parts of the bounds on what may lag behind: gathered for a batch, at most. */
const gatheredShare = { entries: 1 / 3, bytes: 1 / 4 };
/** Let go of in one step: a whole batch would hold up everything else for tens of milliseconds. */
const finishedShare = 1 / 120;
/** Remembered of peers past and present: as many as a report carries. */
const acksMax = 32;

interface Batch {
  replica: Replica;
  entries: readonly Entry[];
  generation: number;
}

export class Applier {
  private underWay = false;
  /** Of the batch under way: what the table shows and memory has not let go of yet. */
  private finishing: Batch[] = [];
  private readonly waiting = new Set<Replica>();
  private waitingSince = 0;
  /** What one transaction may write ahead of the file: less after one found no room. */
  private aheadBytesMax = Infinity;
  private restUntil = -Infinity;
  private waitingSinceTurn = 0;
  private readonly turns: ApplyTurns;
  /** In memory, when that was last looked at. */
  private entries = 0;
  /** No more than this can be in memory; exact after a count, and raised by whatever is taken since. */
  private bytesAtMost = 0;
  private countedAt = -Infinity;
  /** Bytes of each log that stay for those who look back. */
  private historyBytes = Infinity;
  /** Total size of all logs at the latest checkpoint. */
  private allLogsBytes = 0;

  constructor(private readonly context: Context) {
    this.turns = new ApplyTurns(context.self.id, context.limits.applyDelayMs);
  }

  /** Memory has yet to let go of something that the table shows. */
  get isFinishing(): boolean {
    return this.finishing.length > 0;
  }

  /** Call when the commit position or the durable position has moved. */
  wake(replica: Replica): void {
    if (this.target(replica) <= replica.log.applyingSeq) return;
    if (this.waiting.size === 0) this.gatherAnew();
    this.waiting.add(replica);
  }

  private target(replica: Replica): number {
    const { log } = replica;
    return replica.tableBusy || replica.deleting ? log.applyingSeq : log.durableCommitSeq;
  }

  /** Bounds memory by what the tables have not applied. Bytes are counted only if they may be too many. */
  measureLag(): void {
    const { context } = this;
    const { applyLagEntriesMax, applyLagBytesMax } = context.limits;
    this.entries = 0;
    for (const { log } of context.replicas.values()) this.entries += log.tail.length;
    this.bytesAtMost += context.takenBytes;
    context.takenBytes = 0;
    const bytesThatMatter = this.underWay ? applyLagBytesMax : applyLagBytesMax * gatheredShare.bytes;
    if (this.bytesAtMost >= bytesThatMatter) this.bytesAtMost = this.countBytes();
    context.lagging = this.entries >= applyLagEntriesMax || this.bytesAtMost >= applyLagBytesMax;
  }

  /** Half of the bound is left for small values. Counted only if it may matter, and once a tick. */
  get hasRoomForLarge(): boolean {
    const { context } = this;
    const bytesMax = context.limits.applyLagBytesMax / 2;
    if (this.bytesAtMost + context.takenBytes < bytesMax) return true;
    if (context.now - this.countedAt >= context.limits.tickMs) {
      this.bytesAtMost = this.countBytes();
      this.countedAt = context.now;
      context.takenBytes = 0;
    }
    return this.bytesAtMost < bytesMax;
  }

  /** What the log keeps for others goes at once if it takes too much room: there may be no more writes. */
  measured(space: DiskSpace): void {
    const { diskPressure, replicas } = this.context;
    diskPressure.measured(space, this.untakenBytes(space));
    if (diskPressure.isLogTooLarge || diskPressure.isHigh)
      for (const replica of replicas.values()) this.trim(replica);
  }

  /** Of entries in memory; no more than that, counted only if it may matter on a disk with this room. */
  private untakenBytes({ freeBytes }: DiskSpace): number {
    const atMost = this.bytesAtMost + this.context.takenBytes;
    const isPlenty = atMost * clearlyEnough <= freeBytes && !this.context.diskPressure.isHigh;
    return isPlenty ? atMost : this.countBytes();
  }

  private countBytes(): number {
    let bytes = 0;
    for (const { log } of this.context.replicas.values())
      for (const entry of log.tail) bytes += entry.bytes.length;
    return bytes;
  }

  /** Goes on with the batch under way, or starts the next one when it is time. To be called in every tick. */
  run(): void {
    if (this.finishing.length > 0) this.finishSome();
    if (this.underWay || this.waiting.size === 0 || !this.isDue()) return;
    this.gatherAnew();
    const batches: Batch[] = [];
    let count = 0;
    let bytes = 0;
    const aheadBytesMax = Math.min(this.aheadBytesMax, this.context.diskPressure.transactionBytesMax);
    const aheadBytes = () => bytes + count * pageBytesPerEntry;
    const isLargeEnough = () =>
      count >= batchEntriesMax || bytes >= batchBytesMax || aheadBytes() >= aheadBytesMax;
    for (const replica of this.waiting) {
      // Its memory is ahead of the disk, and goes back to it.
      if (replica.stalled) continue;
      const target = this.target(replica);
      if (target <= replica.log.applyingSeq) {
        // Its table is being replaced, and memory may begin after the copy already: woken again when that is
        // done.
        this.waiting.delete(replica);
        continue;
      }
      const waiting = replica.log.slice(replica.log.applyingSeq, target);
      assert(waiting !== null, 'what is not applied is in memory');
      const entries: Entry[] = [];
      for (const entry of waiting) {
        if (count > 0 && isLargeEnough()) break;
        entries.push(entry);
        count += 1;
        bytes += entry.bytes.length;
      }
      if (entries.length > 0) replica.log.startApply(entries.length);
      if (replica.log.applyingSeq >= target) this.waiting.delete(replica);
      if (entries.length > 0) batches.push({ replica, entries, generation: replica.tableGeneration });
      if (isLargeEnough()) break;
    }
    // What a small transaction leaves has gathered long enough.
    if (aheadBytes() >= aheadBytesMax) this.waitingSince = -Infinity;
    if (batches.length > 0) this.start(batches, aheadBytes());
  }

  private gatherAnew(): void {
    this.waitingSince = this.context.now;
    this.waitingSinceTurn = this.turn();
  }

  private turn(): number {
    return this.turns.at(this.context.wall, this.context.ring);
  }

  private isDue(): boolean {
    const { now, limits, diskPressure } = this.context;
    if (now < this.restUntil) return false;
    return (
      now - this.waitingSince >= limits.applyDelayMs ||
      this.turn() !== this.waitingSinceTurn ||
      diskPressure.isScarce ||
      this.entries >= limits.applyLagEntriesMax * gatheredShare.entries ||
      this.bytesAtMost >= limits.applyLagBytesMax * gatheredShare.bytes
    );
  }

  private start(batches: Batch[], aheadBytes: number): void {
    this.underWay = true;
    this.context.emit({
      type: 'apply',
      batches: batches.map(({ replica, entries }) => ({ partition: replica.partition, entries })),
      dataFormat: this.context.ring?.formatVersion ?? oldestFormat,
      done: (outcome) => {
        if (outcome === 'applied') {
          this.aheadBytesMax *= 2;
          this.finishing = batches;
          this.run();
          return;
        }
        this.underWay = false;
        this.aheadBytesMax = aheadBytes / 2;
        this.restUntil = this.context.now + fullRetryMs;
        for (const batch of batches) this.takeBack(batch);
        this.context.diskPressure.tried('full');
      },
    });
  }

  /** The table had no room: nothing was done. */
  private takeBack({ replica, entries, generation }: Batch): void {
    if (replica.tableGeneration !== generation) return;
    replica.log.revertApply(entries.length);
    this.waiting.add(replica);
  }

  /** Some of what was applied; the rest at the end of this turn of the event loop, and of those after it. */
  private finishSome(): void {
    let left = Math.ceil(this.context.limits.applyLagEntriesMax * finishedShare);
    while (left > 0) {
      const batch = this.finishing.shift();
      if (batch === undefined) break;
      const { entries } = batch;
      if (entries.length > left) this.finishing.unshift({ ...batch, entries: entries.slice(left) });
      this.finish({ ...batch, entries: entries.slice(0, left) });
      left -= entries.length;
    }
    this.underWay = this.isFinishing;
    if (this.isFinishing) this.context.emit({ type: 'flush' });
  }

  private finish({ replica, entries, generation }: Batch): void {
    if (replica.tableGeneration !== generation) return;
    replica.log.markApplied(entries.length);
    if (replica.leader !== null)
      forgetApplied(replica.leader, entries, replica.log.appliedSeq, this.context.rowCache);
    releaseApplied(replica);
    this.wake(replica);
  }

  /** The table is certain to hold these after a crash: the log before them may go, once nobody needs it. */
  checkpointed(positions: { partition: number; seq: number }[]): void {
    this.shareHistory();
    for (const { partition, seq } of positions) {
      const replica = this.context.replicas.get(partition);
      if (replica === undefined || replica.tableBusy || replica.deleting || replica.stalled) continue;
      replica.log.markCheckpointed(seq);
      this.trim(replica);
    }
    this.writeNotes(positions);
  }

  /** What is known to be committed, and what peers acknowledged: for the next start and the next choice. */
  private writeNotes(positions: { partition: number }[]): void {
    const commits = [];
    for (const { partition } of positions) {
      const replica = this.context.replicas.get(partition);
      if (replica === undefined || replica.deleting || replica.stalled) continue;
      const seq = Math.min(replica.log.commitSeq, replica.log.durable.lastSeq);
      if (seq === replica.notedSeq) continue;
      replica.notedSeq = seq;
      commits.push({ partition, seq, acks: holds('memory-of-acks') ? acksOf(replica) : [] });
    }
    if (commits.length > 0) this.context.submit({ type: 'note', commits });
  }

  private shareHistory(): void {
    const { limits, replicas } = this.context;
    const sizes = Array.from(replicas.values(), ({ log }) => log.bytes);
    this.allLogsBytes = sizes.reduce((sum, bytes) => sum + bytes, 0);
    // A log that comes near its own bound is cut as a whole.
    this.historyBytes = Math.min(
      historyShare(sizes, limits.historyBytes),
      limits.logBytesPerPartitionMax / 2,
    );
  }

  /** What follows is kept for those who watch, and for the archive, by the average entry. */
  private historySeq({ bytes, durable }: Replica['log']): number {
    const share = this.historyBytes;
    const held = durable.lastSeq - durable.baseSeq;
    if (bytes <= share) return durable.baseSeq;
    return durable.lastSeq - Math.floor((held * share) / bytes);
  }

  /** Returns the position after which entries are retained because an archiver has yet to read them. */
  private archiveSeq(replica: Replica): number {
    const { isScarce, isLogTooLarge } = this.context.diskPressure;
    const hasSpace = !isScarce && !isLogTooLarge && this.allLogsBytes <= archiveRetentionBytesMax;
    return hasSpace ? archivedSeq(replica) : Infinity;
  }

  private trim(replica: Replica): void {
    if (replica.tableBusy || replica.deleting || replica.stalled) return;
    const everyone = replica.leader === null ? replica.allSeq : allSeq(replica);
    const { limits, diskPressure, peers } = this.context;
    const { log } = replica;
    const { baseSeq } = log.durable;
    const isTooLarge = log.bytes > limits.logBytesPerPartitionMax || diskPressure.isLogTooLarge;
    // A copy needs more room than what it stands for: with little of that only those who are away get one.
    const kept = isTooLarge
      ? pinnedSeq(replica)
      : diskPressure.isHigh
        ? seqOfThose(replica, peers)
        : everyone;
    const isScarce = isTooLarge || diskPressure.isHigh || diskPressure.isScarce;
    const historySeq = isScarce ? Infinity : this.historySeq(log);
    const throughSeq = Math.min(log.checkpointedSeq, kept, historySeq, this.archiveSeq(replica));
    if (throughSeq <= baseSeq) return;
    log.trim(throughSeq);
    this.context.submit({ type: 'trim', partition: replica.partition, throughSeq }, () =>
      log.revertTrim(throughSeq, baseSeq),
    );
  }
}

/** What this replica, as the leader it is or was, saw its peers acknowledge. */
export function acksOf(replica: Replica): AckMemory[] {
  const acks = new Map(replica.acks);
  for (const { id, storeId, matchSeq } of replica.leader?.peers.values() ?? []) {
    if (matchSeq > 0)
      acks.set(storeKey({ id, storeId }), { id, storeId, epoch: replica.leader?.epoch ?? 0, seq: matchSeq });
  }
  const all = [...acks.values()];
  if (all.length <= acksMax) return all;
  return all.sort((a, b) => b.epoch - a.epoch || b.seq - a.seq).slice(0, acksMax);
}

/** All voters and learners hold everything up to here. */
export function allSeq(replica: Replica): number {
  const leader = replica.leader;
  if (leader === null) return replica.allSeq;
  let least = replica.log.durable.lastSeq;
  for (const progress of leader.peers.values()) least = Math.min(least, progress.matchSeq);
  return least;
}

/** All that are connected hold everything up to here, as far as this replica can tell. */
function seqOfThose(replica: Replica, connected: ReadonlyMap<WorkerId, unknown>): number {
  let least = pinnedSeq(replica);
  for (const { id, matchSeq } of replica.leader?.peers.values() ?? [])
    if (connected.has(id)) least = Math.min(least, matchSeq);
  return least;
}

/** A full copy under way needs the log after it, however large. */
function pinnedSeq(replica: Replica): number {
  let least = replica.log.checkpointedSeq;
  for (const progress of replica.leader?.peers.values() ?? []) {
    if (progress.copy !== null) least = Math.min(least, progress.copy.atSeq);
  }
  return least;
}
