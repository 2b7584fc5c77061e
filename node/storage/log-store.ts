/**
 * Stores the replication log in SQLite, with group commit. The log commands submitted during one event loop
 * iteration form a batch. Batches are committed one at a time, each in one transaction.
 *
 * The main thread computes the rows that a batch changes. If the disk is fast, the main thread also writes
 * them. Otherwise a writer thread does, while the next batch accumulates (see `commit-strategy.ts`).
 *
 * A timer delays only `note` commands, because no caller waits for their result.
 */
import { performance } from 'node:perf_hooks';
import { assert } from '../../core/assert.js';
import type { Entry } from '../../core/protocol/wire/log-entry.js';
import type {
  LogWriterCommand,
  LogWriterResult,
  RecoveredLocalStore,
} from '../../core/protocol/messages/log-writer-command.js';
import { ThreadClock } from '../../platform/time/thread-clock.js';
import type { ReplicationLogStore } from '../ports.js';
import { CommitStrategy } from './log/commit-strategy.js';
import { unpackEntries } from './entry-batch.js';
import { LogBatchQueue, type LogBatch } from './log/log-batches.js';
import { blockBytes } from './log/log-block.js';
import { LogCheckpoints } from './log/log-checkpoints.js';
import { LogFile } from './log/log-file.js';
import type {
  LogReaderReply,
  LogReaderRequest,
  CommitOutcome,
  LogThreadData,
  LogWriterReply,
  LogWriterRequest,
} from './log/log-thread-messages.js';
import { isEmptyLogTransaction, type LogShrinkPlan, type LogTransactionRows } from './log/log-rows.js';
import { isDiskSpaceScarce, LogShrinker } from './log/log-shrinker.js';
import { LogSpaceSampler } from './log/log-space-sampler.js';
import { busyTimeoutMs } from './lock-holders.js';
import { FileLockedError, StorageError } from './storage-error.js';
import { StorageThread, type StoreFileOptions } from './storage-thread.js';
import { recoverLocalStore, type WorkerBootIdentity } from './crash-recovery.js';
import { TableFile } from './table/table-file.js';
import type { StorePaths } from './local-store-directory.js';

export interface LogStoreOptions extends StoreFileOptions {
  paths: StorePaths;
  clusterId: string;
  /**
   * The worker that opens the log, and the ID of its current process start. If omitted, any owner is
   * accepted.
   */
  boot?: WorkerBootIdentity;
  /**
   * Schedules `run` for the end of the current event loop iteration, after the worker has sent its outgoing
   * network messages.
   */
  afterTurn: (run: () => void) => void;
  /** Target size of the WAL, in bytes. */
  walBytes: number;
  /** How long space must be unused before it is returned to the disk, in milliseconds. */
  vacuumDelayMs: number;
  /**
   * Decides whether a batch of log writes is committed on the main thread or on the background writer thread.
   */
  commitStrategy?: Pick<CommitStrategy, 'shouldCommitInline' | 'recordCommit'>;
}

/**
 * Maximum size of the log commands waiting to be written, in bytes. Callers are expected to apply
 * backpressure well below it, so exceeding it is a fatal error.
 */
const maxQueuedBytes = 1024 * 1024 * 1024;
const noteDelayMs = 100;
/** The pause after a step that shrinks the file is `factor` times its duration, and at least `minMs`. */
const shrinkPause = { factor: 9, minMs: 20 };
/** Maximum number of log entries that one read returns. */
const maxReadEntries = 4_096;
/** Measures durations on the main thread. */
const clock = new ThreadClock();

type WriterJob =
  | { type: 'commit'; batch: LogBatch; results: LogWriterResult[] }
  | { type: 'shrink'; plan: LogShrinkPlan; startedAt: number }
  | { type: 'checkpoint' };

export class LogStore implements ReplicationLogStore {
  private readonly writer: StorageThread<LogWriterRequest, LogWriterReply>;
  private readonly reader: StorageThread<LogReaderRequest, LogReaderReply>;
  private readonly reads = new Map<number, (entries: Entry[]) => void>();
  private readonly batches = new LogBatchQueue();
  private readonly checkpoints: LogCheckpoints;
  private readonly commitStrategy;
  /** Number of transactions written on the main thread. */
  inlineCommits = 0;
  /** The job that the log's writer thread is working on, or null if that thread is idle. */
  private writerJob: WriterJob | null = null;
  readonly spaceSampler: LogSpaceSampler;
  private readonly shrinker: LogShrinker;
  private shrinkTimer: NodeJS.Timeout | undefined;
  private isShrinkDue = false;
  private isScarce = false;
  /** Size of the log file's blocks after the previous commit, including those that are only in the WAL. */
  private sizeBytes = 0;
  private isFlushScheduled = false;
  private noteTimer: NodeJS.Timeout | null = null;
  private nextReadId = 1;
  private closing = false;
  private drained: { resolve: () => void; reject: (error: Error) => void } | null = null;
  private failed = false;

  private constructor(
    private readonly file: LogFile,
    private readonly options: LogStoreOptions,
  ) {
    const { paths, walBytes, commitStrategy = new CommitStrategy() } = options;
    // The main thread must never block on another process's lock. The writer thread waits instead.
    file.database.pragma('busy_timeout = 0');
    this.commitStrategy = commitStrategy;
    this.checkpoints = new LogCheckpoints(walBytes, () => this.reader.post({ type: 'checkpoint' }));
    const data: { workerData: LogThreadData } = { workerData: { path: paths.log } };
    const fail = (error: Error) => this.fail(error);
    this.writer = new StorageThread('./log/log-writer.js', data, (reply) => this.onWriterReply(reply), fail);
    this.reader = new StorageThread('./log/log-reader.js', data, (reply) => this.onReaderReply(reply), fail);
    this.spaceSampler = new LogSpaceSampler(file);
    this.shrinker = new LogShrinker(file.slots);
    this.scheduleShrink(options.vacuumDelayMs);
  }

  /** Waits until both threads have started. See {@link StorageThread.started}. */
  async waitForThreads(): Promise<void> {
    await Promise.all([this.writer.started, this.reader.started]);
  }

  /**
   * Opens and recovers the store, and returns its contents. This is synchronous and blocks the event loop
   * until it is done.
   *
   * @throws DataLossError, StoreIdentityMismatchError, StorageError. Later failures are passed to `onFailure`.
   */
  static open(options: LogStoreOptions): { log: LogStore; recovered: RecoveredLocalStore } {
    const { paths, clusterId, limits, boot } = options;
    const worker = boot?.worker;
    const file = new LogFile(paths.log, { clusterId, worker, newStoreId: '', verify: 'afterUncleanEnd' });
    try {
      using table = new TableFile(paths.table, { newStoreId: '', limits });
      const recovered = recoverLocalStore(file, table, boot);
      return { log: new LogStore(file, options), recovered };
    } catch (error) {
      file.close();
      throw error;
    }
  }

  get position(): number {
    return this.file.position;
  }

  /** Number of transactions committed since the store was opened, each with one fsync. */
  get commitCount(): number {
    return this.file.commitCount;
  }

  /** Number of submitted bytes that are not durable yet. */
  get queuedBytes(): number {
    const job = this.writerJob;
    return this.batches.bytes + (job?.type === 'commit' ? job.batch.bytes : 0);
  }

  /**
   * Space usage inside the log file: `freeBytes` can be reused for new entries, and `usedBytes` holds entries
   * that may still be needed.
   */
  get fileSpace(): { freeBytes: number; usedBytes: number } {
    const { freeCount, usedCount } = this.file.slots;
    return { freeBytes: freeCount * blockBytes, usedBytes: usedCount * blockBytes };
  }

  submit(commands: LogWriterCommand[], done: (results: LogWriterResult[]) => void): void {
    // Drop the commands without a callback, as if the process had already exited.
    if (this.closing || this.failed) return;
    this.batches.add(commands, done);
    if (commands.some(({ type }) => type !== 'recordCommits')) this.scheduleFlush();
    else this.noteTimer ??= setTimeout(() => this.flush(), noteDelayMs);
    const { queuedBytes } = this;
    if (queuedBytes > maxQueuedBytes)
      this.fail(new StorageError(`log write queue overflow: ${queuedBytes} bytes are waiting for the disk`));
  }

  read(partition: number, fromSeq: number, maxBytes: number, done: (entries: Entry[]) => void): void {
    if (this.closing || this.failed) return;
    // Order the read after all commands that were submitted before it.
    this.batches.addRead(() => {
      const locations = this.file.locate(partition, fromSeq, maxReadEntries);
      const id = this.nextReadId;
      this.nextReadId += 1;
      this.reads.set(id, done);
      this.reader.post({ type: 'read', id, partition, fromSeq, locations, maxBytes });
    });
    this.scheduleFlush();
  }

  private scheduleFlush(): void {
    if (this.isFlushScheduled) return;
    this.isFlushScheduled = true;
    this.options.afterTurn(() => {
      this.isFlushScheduled = false;
      this.flush();
    });
  }

  /** Starts committing all queued log commands, instead of waiting for more to join the batch. */
  private flush(): void {
    if (this.noteTimer !== null) clearTimeout(this.noteTimer);
    this.noteTimer = null;
    this.batches.flush();
    this.processQueue();
  }

  private processQueue(): void {
    while (this.writerJob === null && !this.failed) {
      if (this.checkpoints.mustFinish) {
        this.writerJob = { type: 'checkpoint' };
        this.writer.post({ type: 'finishCheckpoint', shrinksWal: this.isScarce });
        return;
      }
      // A read in progress would miss the blocks that shrinking moves.
      if (this.isShrinkDue && this.reads.size === 0 && !this.closing && this.startShrink()) return;
      const batch = this.batches.take();
      if (batch === null) {
        this.drained?.resolve();
        return;
      }
      this.commit(batch);
    }
  }

  private scheduleShrink(delayMs: number): void {
    this.shrinkTimer = setTimeout(() => {
      this.isShrinkDue = true;
      this.processQueue();
    }, delayMs).unref();
  }

  /** Passes the next step that shrinks the file to the writer thread. Returns false if there is none. */
  private startShrink(): boolean {
    this.isShrinkDue = false;
    const startedAt = performance.now();
    // Without further commits, a large compaction would never be completed.
    const isReleasing = this.file.releaseCompacted();
    const isScarce = this.measureScarcity();
    const plan = isReleasing ? null : this.shrinker.nextStep(isScarce);
    if (plan === null) {
      if (isScarce) this.checkpoints.start();
      this.scheduleShrink(isReleasing ? shrinkPause.minMs : this.options.vacuumDelayMs);
      return false;
    }
    this.writerJob = { type: 'shrink', plan, startedAt };
    this.writer.post({ type: 'shrink', plan });
    return true;
  }

  private measureScarcity(): boolean {
    this.isScarce = isDiskSpaceScarce(this.options.paths.log, this.options.limits.diskReserveBytes);
    return this.isScarce;
  }

  /**
   * On a nearly full disk, starts a checkpoint after a commit that has added blocks. Otherwise later writes could
   * take the space that these blocks need in the file, and the WAL could never be reset.
   */
  private checkpointGrowth(): void {
    const { freeBytes, usedBytes } = this.fileSpace;
    const hasGrown = freeBytes + usedBytes > this.sizeBytes;
    this.sizeBytes = freeBytes + usedBytes;
    if (hasGrown && !this.closing && this.measureScarcity()) this.checkpoints.start();
  }

  private settleShrink({ plan, startedAt }: WriterJob & { type: 'shrink' }, outcome: CommitOutcome): void {
    if (outcome === 'done') this.file.slots.shrunk(plan);
    else this.shrinker.cancel();
    const pauseMs = Math.max(shrinkPause.minMs, shrinkPause.factor * (performance.now() - startedAt));
    this.scheduleShrink(this.shrinker.isActive ? pauseMs : this.options.vacuumDelayMs);
    // The file is truncated by a checkpoint.
    this.checkpoints.onCommit(plan.moves.length);
    if (!this.closing) this.checkpoints.start();
  }

  /** Commits a batch on the main thread, or passes it to the writer thread. */
  private commit(batch: LogBatch): void {
    const committed = this.runOrFail(() => {
      const { results, rows } = this.file.stage(batch.commands);
      if (isEmptyLogTransaction(rows)) return { results, outcome: this.file.write(rows), ms: null };
      const inline = this.commitStrategy.shouldCommitInline(batch) ? this.writeInline(results, rows) : null;
      if (inline !== null) return inline;
      this.writerJob = { type: 'commit', batch, results };
      this.writer.post({ type: 'commit', rows });
      return null;
    });
    if (committed !== null) this.settle(batch, committed.results, committed.outcome, committed.ms);
  }

  /**
   * Writes a batch of log changes on the main thread, and returns the outcome and the duration. Returns null
   * if another process has locked the log file. The caller then passes the batch to the writer thread, which
   * can wait for the lock without blocking the event loop.
   */
  private writeInline(results: LogWriterResult[], rows: LogTransactionRows) {
    const startedAt = clock.now();
    try {
      const outcome = this.file.write(rows);
      this.inlineCommits += 1;
      return { results, outcome, ms: clock.since(startedAt) };
    } catch (error) {
      if (error instanceof FileLockedError) return null;
      throw error;
    }
  }

  private runOrFail<T>(run: () => T): T | null {
    try {
      return run();
    } catch (error) {
      this.fail(error instanceof Error ? error : new StorageError(String(error)));
      return null;
    }
  }

  /**
   * Finishes a batch of log commands after its write has succeeded or failed: updates the metrics, passes the
   * results to the callers, and runs the reads that were waiting for it.
   * @param ms - The duration of the disk write in milliseconds, or null if nothing had to be written.
   */
  private settle(
    batch: LogBatch,
    results: LogWriterResult[],
    outcome: CommitOutcome,
    ms: number | null,
  ): void {
    const isCommitted = this.file.settle(outcome);
    if (outcome === 'full') this.checkpoints.onDiskFull();
    if (outcome === 'locked') this.options.onLocked(this.options.paths.log, 'written');
    if (ms !== null) {
      const { commitSeconds, commitEntries } = this.options.stats;
      // Ignore failed commits: they sync nothing, so they are fast on any disk.
      if (isCommitted) this.commitStrategy.recordCommit(ms, performance.now(), batch);
      commitSeconds.record(ms / 1_000);
      commitEntries.record(entryCount(batch.commands));
      this.checkpoints.onCommit(this.file.slots.takeWrittenBlocks());
      this.checkpointGrowth();
    }
    let offset = 0;
    for (const { count, done } of batch.submitted) {
      if (outcome === 'done') done(results.slice(offset, offset + count));
      else done(new Array<LogWriterResult>(count).fill({ status: outcome }));
      offset += count;
    }
    for (const read of batch.reads) read();
  }

  private onWriterReply(reply: LogWriterReply): void {
    if (this.failed) return;
    const job = this.writerJob;
    this.writerJob = null;
    if (reply.type === 'checkpointed') {
      this.checkpoints.onFinished(reply.isComplete);
      if (this.checkpoints.isBlocked) this.options.onLocked(this.options.paths.log, 'read');
    } else if (job?.type === 'shrink') {
      this.settleShrink(job, reply.outcome);
    } else {
      assert(job?.type === 'commit', 'the writer thread must commit only a staged batch');
      this.settle(job.batch, job.results, reply.outcome, reply.ms);
    }
    // An inline commit must not delay the responses just produced, but a threaded one can start now.
    if (this.commitStrategy.shouldCommitInline(noBatch)) this.scheduleFlush();
    else this.processQueue();
  }

  private onReaderReply(reply: LogReaderReply): void {
    if (reply.type === 'checkpointed') {
      this.checkpoints.onBackgroundDone();
      return this.processQueue();
    }
    const done = this.reads.get(reply.id);
    this.reads.delete(reply.id);
    done?.(unpackEntries(reply.packed));
    if (this.isShrinkDue) this.processQueue();
  }

  private fail(error: Error): void {
    if (this.failed) return;
    this.failed = true;
    if (this.noteTimer !== null) clearTimeout(this.noteTimer);
    if (this.drained === null) this.options.onFailure(error);
    else this.drained.reject(error);
  }

  /**
   * Commits all submitted commands and closes the file.
   *
   * @param cleanly - Whether to record a clean shutdown. If false, the next start first syncs everything.
   * @throws StorageError if the final writes fail.
   */
  async close(cleanly = true): Promise<void> {
    this.closing = true;
    try {
      await this.drain();
      if (cleanly && !this.failed) {
        this.file.database.pragma(`busy_timeout = ${busyTimeoutMs}`);
        this.file.recordCleanShutdown();
        this.file.makeDurable();
      }
    } finally {
      clearTimeout(this.shrinkTimer);
      this.file.close();
    }
  }

  /** Waits until all pending commands are committed and the threads have closed the file. */
  private async drain(): Promise<void> {
    try {
      if (this.failed) return;
      await new Promise<void>((resolve, reject) => {
        this.drained = { resolve, reject };
        this.flush();
      });
    } finally {
      await Promise.all([this.reader.end(), this.writer.end()]);
    }
  }
}

const noBatch = { commands: [], bytes: 0 };

function entryCount(commands: readonly LogWriterCommand[]): number {
  let count = 0;
  for (const command of commands) if (command.type === 'append') count += command.entries.length;
  return count;
}
