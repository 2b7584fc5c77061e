/**
 * Uploads a worker's committed log entries to the backup target, for point-in-time recovery. Runs in a child
 * process. Entries are collected in a file, which is uploaded when it is full or when the controller creates
 * a restore point.
 *
 * A failed upload is retried indefinitely. In the meantime, the archiver fills one more file and then stops
 * accepting entries.
 */
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { summarizeRestorePoint } from '../../../core/backup/archive-continuity.js';
import { sanitizeFailureReason } from '../../../core/backup/backup-message.js';
import { InvalidMetadataError } from '../../../core/backup/metadata-encoding.js';
import type { LogArchiveCommandOf, LogArchiveReport } from '../../../core/backup/log-archive-message.js';
import {
  logFileName,
  logArchiveDirectory,
  restorePointFileName,
} from '../../../core/backup/target-layout.js';
import { unpackEntryGroups } from '../../storage/entry-batch.js';
import { writeDataFile, type StoredFileInfo } from '../../../backup/format/data-files.js';
import { writeLatestPointer } from '../../../backup/format/latest-pointer.js';
import { listRestorePoints, readRestorePoint } from '../../../backup/read/restore-points.js';
import type { LogArchiverReport, LogArchiveLocation, LogArchiverCommand } from './log-archive-ipc.js';
import {
  checkBaseBackup,
  hasRestorePoint,
  readLaterManifests,
} from '../../../backup/verify/restore-point-dependencies.js';
import { LogTailFileBuilder } from '../log-tail-file.js';
import { uploadAndVerifyFile, TargetError, type BackupTarget } from '../../../backup/targets/target.js';
import { openSerializedTarget } from '../../../backup/targets/open-target.js';
import { randomId } from '../../../platform/random.js';
import { backupFileBytes } from '../../../core/memory/memory-plan.js';

export interface LogArchiverOptions {
  location: LogArchiveLocation;
  worker: string;
  target: BackupTarget;
  /**
   * Random ID of this archiver process. It is included in all file names, so that no two processes write the
   * same file.
   */
  attempt: string;
  /**
   * Size in bytes at which a file of archived log entries is uploaded and a new file is started. Defaults to
   * 16 MiB.
   */
  fileBytes?: number;
  /** Delay between upload attempts. Defaults to 5 seconds. */
  retryDelayMs?: number;
  /** Returns the wall-clock time, in milliseconds since the Unix epoch. */
  wall: () => number;
  send: (message: LogArchiverReport) => void;
}

const defaultRetryDelayMs = 5_000;

const processIdLength = 6;

/** Returns the message handler of the `log-archive` child process. */
export function createMessageHandler(send: (message: LogArchiverReport) => void) {
  let archiver: Promise<LogArchiver> | null = null;
  return async (message: LogArchiverCommand): Promise<void> => {
    if (message.type !== 'begin') return (await archiver)?.enqueue(message);
    const { location, worker } = message;
    const attempt = randomId().slice(0, processIdLength);
    archiver = openSerializedTarget(location.target).then(
      (target) => new LogArchiver({ location, worker, target, attempt, wall: () => Date.now(), send }),
    );
    await archiver;
  };
}

export class LogArchiver {
  private readonly fileBytes: number;
  private tail: LogTailFileBuilder;
  private fileCount = 0;
  /**
   * File name of the last restore point that this process wrote to the backup target, or '' if it has written
   * none.
   */
  private lastRestorePoint = '';
  /** Promise chain that processes messages sequentially, in order of arrival. */
  private queue: Promise<void> = Promise.resolve();
  /** Resolves when the previous file of archived log entries has been uploaded. */
  private upload: Promise<void> = Promise.resolve();

  constructor(private readonly options: LogArchiverOptions) {
    this.fileBytes = options.fileBytes ?? backupFileBytes;
    this.tail = new LogTailFileBuilder(this.fileBytes);
  }

  enqueue(message: Exclude<LogArchiverCommand, { type: 'begin' }>): void {
    this.queue = this.queue.then(() => this.handle(message)).catch((error: unknown) => this.fail(error));
  }

  private fail(error: unknown): void {
    this.options.send({ type: 'failed', reason: (error as Error).message });
  }

  private handle(message: Exclude<LogArchiverCommand, { type: 'begin' }>): Promise<void> {
    switch (message.type) {
      case 'entries':
        return this.add(message.packed);
      case 'seal':
        return this.flushFile();
      case 'writeRestorePoint':
        return this.writeRestorePoint(message.command);
      case 'findLatest':
        return this.reportLatestRestorePoint();
      case 'handOver':
        return this.handOver();
    }
  }

  private report(report: LogArchiveReport): void {
    this.options.send({ type: 'report', report });
  }

  private async add(packed: Uint8Array): Promise<void> {
    // Copy the bytes: `packed` may be a view into a larger buffer, which would be decoded from offset 0.
    for (const { partition, entries } of unpackEntryGroups(new Uint8Array(packed).buffer))
      this.tail.add(partition, entries);
    if (this.tail.isFull) await this.flushFile();
    this.options.send({ type: 'taken', bytes: packed.length });
  }

  private async flushFile(): Promise<void> {
    const { tail } = this;
    if (tail.isEmpty) return;
    // Allow only one upload at a time, to limit memory use.
    await this.upload;
    this.tail = new LogTailFileBuilder(this.fileBytes);
    this.upload = this.storeFile(tail).catch((error: unknown) => this.fail(error));
  }

  private async storeFile(tail: LogTailFileBuilder): Promise<void> {
    const ranges = tail.coveredRanges;
    const { content, rows } = await tail.seal();
    const { location, worker, attempt, wall } = this.options;
    this.fileCount += 1;
    const name = logFileName(new Date(wall()).toISOString(), worker, attempt, this.fileCount);
    this.report({ type: 'stored', run: location.run, ...(await this.store(name, content)), rows, ranges });
  }

  /** Uploads a file, retrying until it succeeds. The returned name is relative to the log directory. */
  private async store(name: string, content: Uint8Array): Promise<StoredFileInfo> {
    const { target, location, retryDelayMs = defaultRetryDelayMs } = this.options;
    for (;;) {
      try {
        const directory = `${logArchiveDirectory(location.directory)}/`;
        const stored = await writeDataFile(target, directory + name, content);
        return { ...stored, name: stored.name.slice(directory.length) };
      } catch (error) {
        this.report({ type: 'delayed', run: location.run, reason: describeTargetError(error) });
        await pause(retryDelayMs);
      }
    }
  }

  private async writeRestorePoint(command: LogArchiveCommandOf<'writeRestorePoint'>): Promise<void> {
    const { target, location, attempt } = this.options;
    const { run, directory } = location;
    const { number, wallMs, content } = command;
    const name = `${logArchiveDirectory(directory)}/${restorePointFileName(number, new Date(wallMs).toISOString(), attempt)}`;
    try {
      if (!(await this.checkDependencies(command))) {
        this.report({ type: 'previousPointMissing', run, number });
        return;
      }
      await uploadAndVerifyFile(target, name, content);
      this.lastRestorePoint = name;
      await writeLatestPointer(target, directory, 'mark', path.posix.basename(name));
      this.report({ type: 'restorePointResult', run, number, reason: '' });
    } catch (error) {
      this.report({ type: 'restorePointResult', run, number, reason: describeTargetError(error) });
    }
  }

  /**
   * Checks that the backup target still has the files that a new restore point builds on: the previous
   * restore point and the full backup. An unusable full backup is only reported to the controller.
   *
   * @returns False if the previous restore point is required but missing.
   */
  private async checkDependencies(command: LogArchiveCommandOf<'writeRestorePoint'>): Promise<boolean> {
    const { number, continues, base } = command;
    const { target, location } = this.options;
    const problem = base === '' ? null : await checkBaseBackup(target, location.directory, base);
    if (problem !== null) this.report({ type: 'unusableBase', run: location.run, id: base, problem });
    return !continues || hasRestorePoint(target, location.directory, number - 1, this.lastRestorePoint);
  }

  private async handOver(): Promise<void> {
    await this.flushFile();
    await this.upload;
    this.report({ type: 'handedOver', run: this.options.location.run });
  }

  private async reportLatestRestorePoint(): Promise<void> {
    const { target, location } = this.options;
    const report: LogArchiveReport = {
      type: 'latest',
      run: location.run,
      reason: '',
      number: 0,
      newest: null,
    };
    try {
      const file = (await listRestorePoints(target, location.directory)).at(-1);
      if (file === undefined) {
        this.report(report);
        return;
      }
      report.number = file.number;
      const point = await readRestorePoint(target, file);
      report.newest = summarizeRestorePoint(
        point,
        await readLaterManifests(target, location.directory, point),
      );
    } catch (error) {
      // If the restore point is corrupt or has an unsupported format, the next one does not continue it.
      if (!(error instanceof InvalidMetadataError)) report.reason = describeTargetError(error);
    }
    this.report(report);
  }
}

/** Returns a non-empty reason for a `TargetError`, and rethrows any other error. */
function describeTargetError(error: unknown): string {
  if (!(error instanceof TargetError)) throw error;
  return sanitizeFailureReason(error.message === '' ? error.kind : error.message);
}
