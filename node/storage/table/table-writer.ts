/**
 * The thread that writes the table file. It owns the only writable connection, and handles requests
 * sequentially. Between requests it deletes the rows of dropped or replaced partitions, shrinks the file, and
 * checks it for corruption.
 */
import { statfsSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { parentPort, workerData, type MessagePort } from 'node:worker_threads';
import type { TableSettings } from '../../../core/ring/ring-record.js';
import { assert } from '../../../core/assert.js';
import { diskReserveBytes, scarceReserveShare } from '../../../core/replication/state/disk-pressure.js';
import type { TableCleanup } from '../../../core/replication/state/replica-effect.js';
import { pageBytesPerChange } from '../../../core/replication/table/log-entry-applier.js';
import { unpackEntryGroups } from '../entry-batch.js';
import { databaseBytes, tableCheckpointBytes, withGrowthLimit } from '../file-growth.js';
import { freeBuffer } from '../free-buffer.js';
import { StorageStats } from '../storage-stats.js';
import { catchCorruption, FileLockedError, isCorruptionError } from '../storage-error.js';
import { toThreadFailure } from '../storage-thread.js';
import { isWalOversized } from '../wal.js';
import type { PartitionSnapshotReader } from './partition-snapshot.js';
import { TableFile, type ApplyOutcome, type EntryBatchToApply } from './table-file.js';
import type { TableResult, TableReply, TableRequest, TableWriterData } from './table-thread-messages.js';
import { TableVacuum, type DiskCapacity } from './table-vacuum.js';
import { TableScrubber } from './table-scrub.js';

/** Free disk space below which the WAL is checkpointed after every write. */
const lowSpaceBytes = 512 * 1024 * 1024;
/**
 * Estimated bytes written to disk per byte of a received snapshot. The data is written both to the SQLite WAL
 * and to the table file.
 */
const snapshotWriteAmplification = 3;
/** Fraction of the disk reserve that the table never grows into, because the log is written concurrently. */
const logMarginShare = 1 / 8;
const retryMs = 200;
/**
 * Interval between steps of the background integrity check. It must be one second, because each step checks
 * the configured number of rows per second.
 */
const scrubIntervalMs = 1_000;
const reclaimRows = 1_000;
const reclaimIntervalMs = 20;

/** Estimates the number of bytes that applying `batches` writes to the WAL. */
function estimateWalBytes(batches: readonly EntryBatchToApply[]): number {
  return batches
    .flatMap(({ entries }) => entries)
    .reduce((sum, { bytes }) => sum + bytes.length + pageBytesPerChange, 0);
}

class TableWriter {
  private readonly table: TableFile;
  private readonly scrub: TableScrubber;
  private readonly vacuum: TableVacuum;
  private readonly snapshots = new Map<number, PartitionSnapshotReader>();
  private nextHandle = 1;
  /**
   * Queue of requests that the writer thread has not completed yet. The first one may be waiting for disk
   * space or for a file lock. The queue has no size limit of its own; the senders must limit it.
   */
  private waiting: TableRequest[] = [];
  private scrubTimer: NodeJS.Timeout;
  private vacuumTimer: NodeJS.Timeout | undefined;
  private reclaimTimer: NodeJS.Timeout | null = null;
  private ended = false;
  /** True if the table may have been written to since its WAL was last shrunk. */
  private hasWal = true;
  /** True if the latest batch of log entries was rejected for lack of disk space. */
  private isApplyBlocked = false;
  /** True if an operation has failed because the file's structure is corrupt. */
  private isCorrupt = false;
  private readonly stats: StorageStats;

  constructor(
    private readonly port: MessagePort,
    private readonly data: TableWriterData,
  ) {
    this.stats = new StorageStats(data.stats);
    const onCorruption = (partition: number) => this.reply({ type: 'corrupt', partition });
    this.table = new TableFile(data.path, { newStoreId: '', limits: data.limits, onCorruption });
    this.scrub = new TableScrubber(this.table.database);
    this.vacuum = new TableVacuum(this.table.database, data.vacuumDelayMs);
    this.scrubTimer = setInterval(() => this.guard(() => this.runHousekeeping()), scrubIntervalMs);
    port.on('message', (request: TableRequest) => {
      this.waiting.push(request);
      if (this.waiting.length === 1) this.guard(() => this.processQueue());
    });
    this.reply({ type: 'opened' });
    this.scheduleReclaim();
    this.scheduleVacuum(retryMs);
  }

  private reply(message: TableReply, transferList: ArrayBuffer[] = []): void {
    this.port.postMessage(message, transferList);
  }

  private guard(run: () => void): void {
    if (this.ended) return;
    try {
      run();
    } catch (error) {
      this.end();
      this.port.postMessage(toThreadFailure(error));
    }
  }

  private end(): void {
    this.ended = true;
    clearInterval(this.scrubTimer);
    clearTimeout(this.vacuumTimer);
    if (this.reclaimTimer !== null) clearTimeout(this.reclaimTimer);
  }

  /**
   * Calls `run` and returns its result. If `run` fails because the table file is corrupt or another process has
   * locked it, notifies the main thread and returns false.
   */
  private unlessBlocked(run: () => boolean): boolean {
    try {
      return run();
    } catch (error) {
      if (error instanceof FileLockedError) this.reply({ type: 'locked' });
      else this.reportCorruptionOrThrow(error);
      return false;
    }
  }

  /** Asks for the store to be replaced. An exit would repeat at every start, and it would never be replaced. */
  private reportCorruptionOrThrow(error: unknown): void {
    if (!isCorruptionError((error as Error).cause)) throw error;
    if (!this.isCorrupt) this.reply({ type: 'corrupt', partition: null });
    this.isCorrupt = true;
  }

  /**
   * Handles the queue in order. A request blocked by a full disk, a lock or corruption is retried and delays
   * all later ones, because senders rely on the order.
   */
  private processQueue(): void {
    for (let request = this.waiting[0]; request !== undefined; request = this.waiting[0]) {
      if (!this.unlessBlocked(() => this.handle(request))) {
        // A corrupt store must close before it can be replaced. The log still has the skipped entries.
        const close = this.isCorrupt ? this.waiting.find(({ type }) => type === 'close') : undefined;
        if (close !== undefined) this.waiting = [close];
        setTimeout(() => this.guard(() => this.processQueue()), retryMs);
        return;
      }
      this.waiting.shift();
    }
  }

  /** Executes a request. Returns false if it must be retried because the disk is full. */
  private handle(request: TableRequest): boolean {
    switch (request.type) {
      case 'apply': {
        const startedAt = performance.now();
        const outcome = this.apply(unpackEntryGroups(request.packed), request.settings);
        this.isApplyBlocked = outcome === 'full';
        freeBuffer(request.packed);
        this.stats.applySeconds.record((performance.now() - startedAt) / 1_000);
        this.reply({ type: 'applied', id: request.id, outcome });
        this.keepWalSmall();
        return true;
      }
      case 'checkpoint':
        this.reply({ type: 'synced', id: request.id, positions: this.table.checkpoint() });
        this.keepWalSmall();
        return true;
      case 'stage': {
        const { partition, chunk } = request;
        const outcome = this.hasSpaceFor(chunk.rows.length) ? this.table.stage(partition, chunk) : 'full';
        this.reply({ type: 'staged', id: request.id, outcome });
        this.keepWalSmall();
        return true;
      }
      case 'installSnapshot': {
        const { id, partition, stageNumber } = request;
        if (this.table.installSnapshot(partition, stageNumber) === 'full') return false;
        const logTime = this.table.replica(partition)?.appliedLogTime ?? 0;
        return this.replyAndReclaim({ type: 'installed', id, logTime });
      }
      case 'cleanUp':
        this.reply({ type: 'cleaned', id: request.id, idempotencyBytes: this.cleanUp(request.cleanup) });
        return true;
      case 'drop':
        if (this.table.drop(request.partition) === 'full') return false;
        return this.replyAndReclaim({ type: 'done', id: request.id });
      case 'close':
        this.close();
        this.reply({ type: 'done', id: request.id });
        return true;
      case 'openSnapshot': {
        const snapshot = this.table.openSnapshot(request.partition);
        const handle = this.nextHandle;
        this.nextHandle += 1;
        this.snapshots.set(handle, snapshot);
        this.reply({ type: 'snapshotOpened', id: request.id, handle, atSeq: snapshot.atSeq });
        return true;
      }
      case 'readSnapshot': {
        const snapshot = this.snapshots.get(request.handle);
        assert(snapshot !== undefined, 'a snapshot must be open to be read');
        const chunk = catchCorruption(() => snapshot.read(request.maxBytes));
        if (chunk === 'corrupt') this.reply({ type: 'corrupt', partition: snapshot.partition });
        const buffers = chunk === 'corrupt' ? [] : [chunk.rows.buffer as ArrayBuffer];
        this.reply({ type: 'snapshotRead', id: request.id, chunk }, buffers);
        return true;
      }
      case 'closeSnapshot':
        this.snapshots.get(request.handle)?.close();
        this.snapshots.delete(request.handle);
        // Otherwise the next snapshot could open before the WAL is reset, and it would grow for a whole rebuild.
        if (this.snapshots.size === 0) this.table.checkpointWal();
        return true;
    }
  }

  /** Applies log entries, unless that would leave too little disk space to checkpoint the WAL. */
  private apply(batches: readonly EntryBatchToApply[], settings: TableSettings): ApplyOutcome {
    const write = () => this.table.apply(batches, settings.formatVersion, settings.partitionCount);
    const { freeBytes, reserveBytes, growthBytes } = this.diskCapacity();
    if (freeBytes >= lowSpaceBytes) return write();
    const availableBytes = freeBytes - logMarginShare * reserveBytes;
    // While a checkpoint is outstanding, even a change to an existing page extends the WAL.
    if (growthBytes > 0 && estimateWalBytes(batches) > availableBytes / 2) return 'full';
    return withGrowthLimit(this.table.database, availableBytes, write);
  }

  /** Runs a cleanup, and returns the size of the remaining idempotency records. */
  private cleanUp(cleanup: TableCleanup): number {
    try {
      if (this.table.cleanUp(cleanup)) this.scheduleReclaim();
      return this.table.idempotencyBytes;
    } catch (error) {
      this.reportCorruptionOrThrow(error);
      return 0;
    }
  }

  private keepWalSmall(): void {
    this.hasWal = true;
    if (this.diskCapacity().freeBytes < lowSpaceBytes) this.table.checkpointWal();
  }

  private runHousekeeping(): void {
    this.runScrub();
    if (!this.hasWal) return;
    const { freeBytes, reserveBytes } = this.diskCapacity();
    const needsSpace = this.isApplyBlocked || freeBytes < scarceReserveShare * reserveBytes;
    if ((needsSpace || isWalOversized(this.data.path)) && this.table.checkpointWal())
      this.hasWal = !this.table.shrinkWal();
  }

  /**
   * Returns whether the disk has space for an incoming snapshot chunk. Snapshots may use up to half of the
   * disk space reserve, so that a nearly full worker can still replace a partition with a smaller copy.
   */
  private hasSpaceFor(chunkBytes: number): boolean {
    const { freeBytes, reserveBytes } = this.diskCapacity();
    const remainingBytes = freeBytes - snapshotWriteAmplification * chunkBytes;
    return remainingBytes + this.table.freeBytes >= reserveBytes / 2 && remainingBytes >= reserveBytes / 4;
  }

  /** Measures the disk. `freeBytes` excludes `growthBytes`, the space that the next checkpoint needs. */
  private diskCapacity(): DiskCapacity & { growthBytes: number } {
    const growthBytes = tableCheckpointBytes(this.data.path, databaseBytes(this.table.database));
    const { bavail, blocks, bsize } = statfsSync(this.data.path);
    const reserveBytes = diskReserveBytes(this.data.limits.diskReserveBytes, blocks * bsize);
    return { freeBytes: bavail * bsize - growthBytes, reserveBytes, growthBytes };
  }

  private replyAndReclaim(result: TableResult): true {
    this.scheduleReclaim();
    this.reply(result);
    return true;
  }

  private scheduleVacuum(delayMs: number): void {
    const step = () => {
      try {
        if (this.waiting.length > 0) this.scheduleVacuum(retryMs);
        else this.scheduleVacuum(this.vacuum.step(performance.now(), () => this.diskCapacity()));
      } catch (error) {
        this.reportCorruptionOrThrow(error);
      }
    };
    this.vacuumTimer = setTimeout(() => this.guard(step), delayMs);
  }

  private scheduleReclaim(): void {
    this.reclaimTimer ??= setTimeout(() => {
      this.reclaimTimer = null;
      this.guard(() => {
        if (this.vacuum.isBehind && this.waiting.length === 0) return this.scheduleReclaim();
        const isDone = this.unlessBlocked(() => !this.table.reclaim(reclaimRows));
        if (!isDone && !this.isCorrupt) this.scheduleReclaim();
        this.keepWalSmall();
      });
    }, reclaimIntervalMs);
  }

  private runScrub(): void {
    const { stats, scrub, data } = this;
    if (data.scrubRowsPerSecond === 0) return;
    for (const partition of scrub.step(data.scrubRowsPerSecond)) this.reply({ type: 'corrupt', partition });
    stats.set('scrubRows', scrub.rows);
    if (scrub.rounds > stats.get('scrubRounds')) stats.set('scrubLastWallMs', Date.now());
    stats.set('scrubRounds', scrub.rounds);
  }

  private close(): void {
    this.end();
    for (const snapshot of this.snapshots.values()) snapshot.close();
    // If the checkpoint cannot be written, `makeDurable` syncs the WAL as it is.
    this.unlessBlocked(() => this.table.checkpoint().length > 0);
    this.table.makeDurable();
    this.table.close();
  }
}

try {
  if (parentPort !== null) new TableWriter(parentPort, workerData as TableWriterData);
} catch (error) {
  parentPort?.postMessage(toThreadFailure(error));
}
