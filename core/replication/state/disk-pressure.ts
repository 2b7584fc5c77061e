/**
 * Tracks free disk space on this worker and its peers. A write that too few replicas could store is rejected
 * before it is sent to any of them.
 *
 * New values are rejected when less than the reserve is available. The other classes of writes may use parts of
 * the reserve (see `floors`), and are sent only to the disks that their quorum needs. The rest is for promises,
 * small syncs and logged entries, so that the partitions on a full disk can still be read and handed over.
 *
 * A database file that another process keeps locked is treated like a full disk: other workers take over what
 * they can until it is writable again.
 *
 * Free pages inside a database file count as space for that file only. Part of the reserve must be free on
 * the file system, because every write goes to the WAL first.
 */
import type { LogFields } from '../../log-event.js';
import { commitQuorumSize, type WorkerId } from '../../ring/ring-record.js';
import type { Limits } from '../../limits.js';
import type { PeerMessage } from '../../protocol/messages/peer-message.js';
import type { QuarantinedStore } from '../../protocol/model/quarantine.js';
import {
  levelAccepts,
  writeClasses,
  type DiskLevel,
  type WriteClass,
} from '../../protocol/model/write-class.js';
import type { LogSpaceEstimate } from './history-quota.js';
import type { LeaderState } from './leader.js';

/** The parts of `ReplicaContext` that `DiskPressure` uses. */
interface Dependencies {
  readonly now: number;
  readonly limits: Limits;
  readonly self: { readonly id: WorkerId };
  readonly peers: ReadonlyMap<WorkerId, unknown>;
  send(peer: WorkerId, message: PeerMessage): void;
  logEvent(message: string, fields: LogFields): void;
}

/** Maximum fraction of a disk that is reserved. It limits the reserve on small disks. */
const reserveShareMax = 0.05;
/** The space that must be available to accept each class of writes, as a fraction of the reserve. */
const floors: Record<WriteClass, number> = {
  put: 1,
  lock: 5 / 8,
  catchUp: 1 / 2,
  update: 3 / 8,
  delete: 1 / 4,
};
/**
 * Factor by which free space must exceed a threshold before disk pressure is considered over. It keeps the
 * pressure level from flapping with every checkpoint.
 */
const hysteresis = 1.5;
/**
 * Multiple of the reserve below which the log and both WALs return all unused space to the disk. If it were
 * lower, their unused space could keep writes from resuming.
 */
export const scarceReserveShare = hysteresis;
/**
 * Thresholds on the disk space available to the replication log, as fractions of the disk reserve (the free
 * space that a worker tries to keep). Puts are rejected when the space falls below `reject`, and accepted
 * again when it reaches `accept`.
 *
 * Both are below 1 because the table file may be unable to shrink on a full disk. Once that file has grown to
 * its limit, the log then never has more space than the reserve.
 */
const logShare = { reject: 0.75, accept: 0.85 };
/**
 * Multiple of the disk reserve below which free space counts as scarce. Log entries are then applied to the
 * table without delay, because unapplied entries count against free space.
 */
const scarce = 2;
/**
 * Fractions of the disk reserve that the logs may retain for their readers. `full` is less than the margin that
 * `logShare.accept` leaves, so that a stalled backup cannot keep the disk full.
 */
const retentionShare = { scarce: 1 / 2, full: 1 / 16 };
/** Estimated disk usage in the log file per byte of a log entry, in bytes, including storage overhead. */
const logBytesPerEntryByte = 1.25;
/** Fraction of the reserve that missed entries never use. The log needs it to record epochs and compactions. */
const logMetadataShare = 1 / 16;
/**
 * Maximum fraction of the disk used for log entries that are kept so that unavailable workers can catch up.
 * Above this limit, the entries are compacted, and those workers must catch up from a snapshot.
 */
const logShareMax = 0.125;
/** Fraction of the disk above which the log no longer retains entries even for a snapshot that is being sent. */
const pinnedLogShareMax = 0.25;
/** Time for which no snapshot may be open, so that the log can be compacted and the table's WAL reset. */
const snapshotPauseMs = 3_000;
/**
 * Time that a write waits for a quorum before it is also sent to peers that are low on disk space, in
 * milliseconds. Such peers are otherwise skipped while the quorum does not need them.
 */
const quorumWaitMs = 300;
/**
 * Size limit for one SQLite transaction on the table file, as a fraction of the free disk space. The limit
 * applies to the bytes written to the WAL, and is never lower than `transactionBytesLeast`.
 */
const transactionShare = 0.25;
const transactionBytesLeast = 1024 * 1024;
/**
 * Interval at which low disk space is announced, in milliseconds. An announcement expires after `announcementTtlMs`,
 * because the message that ends it may be lost.
 */
const announceIntervalMs = 1_000;
const announcementTtlMs = 5_000;

/** Space usage inside the database files. */
export interface DatabaseFileUsage {
  /** Reusable free space inside the table file; `emptyInLogBytes` is the same for the log file. */
  emptyInTableBytes: number;
  emptyInLogBytes: number;
  /** Size of the log entries that are retained because they may still be needed. */
  keptInLogBytes: number;
  /** The latest estimate for each partition, which can be a minute old. */
  logSpace?: ReadonlyMap<number, LogSpaceEstimate>;
  /** True if the table's WAL exceeds its size limit, usually because readers keep it from being reset. */
  isWalOversized?: boolean;
}

/** A measurement of the disk and the database files on it. */
export interface DiskSpace extends DatabaseFileUsage {
  /** Free space on the file system, excluding the space that outstanding WAL checkpoints need. */
  freeBytes: number;
  totalBytes: number;
  /** Quarantined local stores in the data directory, oldest first. */
  quarantined: readonly QuarantinedStore[];
}

/** Returns the size of the disk reserve. New values are rejected when less space is available. */
export function diskReserveBytes(limitBytes: number, totalBytes: number): number {
  return Math.min(limitBytes, totalBytes * reserveShareMax);
}

/** Estimates the available disk space and decides which writes can be stored. */
export class DiskPressure {
  private level: DiskLevel = 'put';
  private levelBeforeLock: DiskLevel = 'put';
  /** Why the latest write to the log failed, or null if it succeeded. */
  private failure: 'full' | 'locked' | null = null;
  private isTableBlocked = false;
  /** Free space on the file system at the last measurement. */
  private freeBytes = Infinity;
  private reserveBytes = 0;
  /**
   * Estimated reusable space inside the log file, in bytes: its free pages minus the size of pending writes.
   * A negative value is the amount by which the file will grow.
   */
  private emptyInLogBytes = 0;
  private emptyInTableBytes = 0;
  /** Log space for the entries since the last measurement, and for those before it, which it may have missed. */
  private loggedBytes = 0;
  private earlierLoggedBytes = 0;
  private totalBytes = Infinity;
  private keptInLogBytes = 0;
  private isWalOversized = false;
  private isCritical = false;
  private criticalSince = -Infinity;
  /** Total size of the idempotency records in the table. */
  idempotencyBytes = 0;
  quarantined: readonly QuarantinedStore[] = [];
  /** Peers that are low on disk space, with their last announcement. */
  private readonly shortPeers = new Map<WorkerId, { level: DiskLevel; at: number }>();
  private announcedAt = -Infinity;

  constructor(private readonly context: Dependencies) {}

  /** True if new values are rejected. */
  get isHigh(): boolean {
    return this.level !== 'put';
  }

  accepts(writeClass: WriteClass): boolean {
    return levelAccepts(this.level, writeClass);
  }

  /**
   * Returns whether a batch of missed entries fits on the disk. It may use the space for deletes, because a failover
   * can depend on it, but at most half of what remains of that space.
   *
   * The batch needs space in the log's WAL and again in the log file. If it fit only once, the WAL could never be
   * reset, and no later write to the log would succeed, not even a compaction.
   */
  hasSpaceToCatchUp(entryBytes: number): boolean {
    if (entryBytes === 0) return true;
    const { freeBytes, reserveBytes } = this;
    const bytes = logBytesPerEntryByte * entryBytes + this.earlierLoggedBytes;
    const growthBytes = Math.max(0, bytes - this.emptyInLogBytes);
    const leftBytes = freeBytes - this.loggedBytes - bytes - growthBytes;
    const keptBytes = Math.min(floors.delete * reserveBytes, freeBytes / 2);
    return leftBytes >= Math.max(keptBytes, logMetadataShare * reserveBytes);
  }

  /** The size above which the log is too large for this disk, in bytes. */
  get logBytesMax(): number {
    return logShareMax * this.totalBytes;
  }

  /** True if the log must stop retaining entries for lagging workers, which then receive snapshots. */
  get isLogTooLarge(): boolean {
    return this.keptInLogBytes > this.logBytesMax || this.isCritical;
  }

  /** The disk space that all logs may use for backups and the log archive, or Infinity if space is ample. */
  get retentionBytesMax(): number {
    if (!this.isScarce && !this.isLogTooLarge) return Infinity;
    const { reserveSize } = this;
    // The budget shrinks as the log grows toward the reserve, because writes take priority over readers.
    const headroom = this.isHigh ? 0 : this.tableFreeBytes - reserveSize;
    return Math.max(
      retentionShare.full * reserveSize,
      Math.min(retentionShare.scarce * reserveSize, headroom),
    );
  }

  /**
   * True if outgoing snapshots must be closed, because they make the log and the WAL grow. The pause ends even if
   * it frees nothing, so that replicas can be moved off a full disk.
   */
  get pausesSnapshots(): boolean {
    return this.context.now - this.criticalSince < snapshotPauseMs;
  }

  /** Maximum number of outgoing snapshots. The table's WAL can be reset only while none is open. */
  get snapshotsMax(): number {
    if (this.pausesSnapshots) return 0;
    return this.isScarce || this.isWalOversized ? 1 : this.context.limits.maxConcurrentTransfers;
  }

  /** The fraction of the disk that idempotency records use. */
  get idempotencyShare(): number {
    return this.idempotencyBytes / this.totalBytes;
  }

  /** True after a failed write. Only a successful write shows that the disk is writable again. */
  get needsProbe(): boolean {
    return this.failure !== null;
  }

  /** True if another process has locked a database file. The disk may still have free space. */
  get isLocked(): boolean {
    return this.failure === 'locked';
  }

  /**
   * True if entries must be applied without batching delay, because unapplied entries count against free
   * space.
   */
  get isScarce(): boolean {
    return this.isHigh || this.tableFreeBytes < scarce * this.reserveBytes;
  }

  /** The size of the disk reserve in bytes, or its configured limit until the disk has been measured. */
  get reserveSize(): number {
    return this.reserveBytes > 0 ? this.reserveBytes : this.context.limits.diskReserveBytes;
  }

  private get logFreeBytes(): number {
    return this.freeBytes + this.emptyInLogBytes;
  }

  /**
   * Disk space available to the table file, in bytes: the free space on the file system and inside the file,
   * minus the amount by which the log file is expected to grow.
   */
  private get tableFreeBytes(): number {
    return this.freeBytes + Math.min(0, this.emptyInLogBytes) + this.emptyInTableBytes;
  }

  /** Maximum number of bytes that one table transaction may write to the WAL. */
  get transactionBytesMax(): number {
    return Math.max(transactionShare * this.freeBytes, transactionBytesLeast);
  }

  /** Records a disk measurement. `unappliedBytes` is the space that the unapplied entries need in the table. */
  recordMeasurement(space: DiskSpace, unappliedBytes: number): void {
    const { freeBytes, totalBytes, emptyInTableBytes, emptyInLogBytes, keptInLogBytes } = space;
    this.reserveBytes = diskReserveBytes(this.context.limits.diskReserveBytes, totalBytes);
    this.freeBytes = freeBytes;
    this.quarantined = space.quarantined;
    this.emptyInLogBytes = emptyInLogBytes;
    this.earlierLoggedBytes = this.loggedBytes;
    this.loggedBytes = 0;
    this.emptyInTableBytes = emptyInTableBytes - unappliedBytes;
    this.isWalOversized = space.isWalOversized === true;
    this.totalBytes = totalBytes;
    this.keptInLogBytes = keptInLogBytes;
    this.assess();
  }

  /**
   * Accounts for new entries, so that a burst of writes cannot exhaust the reserve between two measurements.
   */
  recordEntry(entryBytes: number, tableBytes: number): void {
    this.loggedBytes += logBytesPerEntryByte * entryBytes;
    this.emptyInLogBytes -= logBytesPerEntryByte * entryBytes;
    this.emptyInTableBytes -= tableBytes;
    if (Math.min(this.logFreeBytes, this.tableFreeBytes) < this.reserveBytes) this.assess();
  }

  /**
   * Records whether entries that did not fit in the table are still unapplied. New values are then rejected, even
   * if the log is writable. Other writes continue, because they can free pages of the table.
   */
  setTableBlocked(isBlocked: boolean): void {
    if (isBlocked === this.isTableBlocked) return;
    this.isTableBlocked = isBlocked;
    this.assess();
  }

  /** Records the outcome of a write to the log. */
  recordWrite(outcome: 'done' | 'full' | 'locked'): void {
    const failure = outcome === 'done' ? null : outcome;
    if (failure === this.failure) return;
    // A lock uses no space, so continue from the level that applied before it.
    const from = this.isLocked ? this.levelBeforeLock : this.level;
    if (failure === 'locked') this.levelBeforeLock = from;
    this.failure = failure;
    this.assess(from);
  }

  /**
   * Recomputes the disk pressure level. The thresholds depend on the previous level, `level`, to provide
   * hysteresis.
   */
  private assess(level = this.level): void {
    const { reserveBytes, freeBytes, logFreeBytes, tableFreeBytes } = this;
    const isLow =
      this.isTableBlocked ||
      tableFreeBytes < reserveBytes * (level === 'put' ? 1 : hysteresis) ||
      logFreeBytes < reserveBytes * (level === 'put' ? logShare.reject : logShare.accept);
    const availableBytes =
      freeBytes < floors.delete * reserveBytes ? 0 : Math.min(logFreeBytes, tableFreeBytes);
    const fits = (each: WriteClass) =>
      each === 'put' ? !isLow && availableBytes > 0 : availableBytes >= floors[each] * reserveBytes;
    const isCritical = !fits('update') || this.keptInLogBytes > pinnedLogShareMax * this.totalBytes;
    if (isCritical && !this.isCritical) this.criticalSince = this.context.now;
    this.isCritical = isCritical;
    this.setLevel(this.failure === null ? (writeClasses.find(fits) ?? 'none') : 'none');
  }

  private setLevel(level: DiskLevel): void {
    const { context, isHigh, level: before } = this;
    if (level === before) return;
    this.level = level;
    this.announce();
    if (isHigh === this.isHigh) return;
    const { freeBytes, logFreeBytes, tableFreeBytes, failure } = this;
    const full = this.isLocked ? 'cannot write: a database file is locked' : 'disk full';
    context.logEvent(isHigh ? 'disk space recovered' : full, {
      freeBytes,
      logFreeBytes: Math.round(logFreeBytes),
      tableFreeBytes: Math.round(tableFreeBytes),
      writeFailed: failure !== null || this.isTableBlocked,
    });
  }

  /** Repeats the low-space announcement before it expires on the peers. */
  tick(): void {
    if (this.isHigh && this.context.now - this.announcedAt >= announceIntervalMs) this.announce();
  }

  private announce(): void {
    const { context, level } = this;
    this.announcedAt = context.now;
    for (const peer of context.peers.keys()) context.send(peer, { type: 'disk', level });
  }

  /** Handles a new peer connection. Both sides are assumed to have space until they announce otherwise. */
  connected(peer: WorkerId): void {
    this.shortPeers.delete(peer);
    if (this.isHigh) this.context.send(peer, { type: 'disk', level: this.level });
  }

  handleAnnouncement(peer: WorkerId, level: DiskLevel): void {
    if (level === 'put') this.shortPeers.delete(peer);
    else this.shortPeers.set(peer, { level, at: this.context.now });
  }

  /** Returns whether this worker or a connected peer rejects new values. */
  isFull(worker: WorkerId): boolean {
    return worker === this.context.self.id ? this.isHigh : this.levelOf(worker) !== 'put';
  }

  private levelOf(peer: WorkerId): DiskLevel {
    const announced = this.shortPeers.get(peer);
    return announced !== undefined && this.context.now - announced.at < announcementTtlMs
      ? announced.level
      : 'put';
  }

  /** Returns why a write on this leader cannot be stored, or '' if it can. */
  reasonToRefuse(leader: LeaderState, writeClass: WriteClass): string {
    if (this.isLocked) return 'another process has locked a file of the primary';
    if (!this.accepts(writeClass)) return 'the disk of the primary is full';
    if (this.shortPeers.size === 0) return '';
    const { self, peers } = this.context;
    const able = leader.voters.filter(({ id }) => {
      if (id === self.id) return true;
      if (!peers.has(id)) return false;
      const level = this.levelOf(id);
      return level === 'put' || (levelAccepts(level, writeClass) && !hasRefused(leader, id));
    });
    if (able.length >= commitQuorumSize(leader.voters.length)) return '';
    return 'too few replicas have free disk space';
  }

  /**
   * Returns whether the leader may send log entries to a peer, given the peer's free disk space. A peer that
   * is low on space receives entries only if a quorum is impossible without it, or if a write has already
   * waited `quorumWaitMs`.
   */
  mayFill(leader: LeaderState, peer: WorkerId): boolean {
    if (this.shortPeers.size === 0 || this.levelOf(peer) === 'put') return true;
    const waitingSince = leader.pending[0]?.acceptedAt ?? Infinity;
    return waitingSince <= this.context.now - quorumWaitMs || this.reasonToRefuse(leader, 'put') !== '';
  }
}

/**
 * Returns whether a peer has rejected log entries and has not caught up since. For a peer that is low on disk
 * space, this indicates that it cannot store the entries that it has missed.
 */
function hasRefused(leader: LeaderState, peer: WorkerId): boolean {
  const progress = leader.peers.get(peer);
  return progress?.refusedEntries === true && progress.matchSeq < leader.loggedSeq;
}
