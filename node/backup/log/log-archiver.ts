/**
 * Writes the committed entries of one worker's partitions to the log archive, in a child process. A file is
 * uploaded when it is full or when the controller needs it for a restore point.
 *
 * Uploads are retried indefinitely while the target is unreachable. Meanwhile one more file is filled, after
 * which no more entries are accepted.
 */
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { sanitizeReason } from '../../../core/backup/backup-message.js';
import { InvalidMetadataError } from '../../../core/backup/manifest.js';
import type {
  LogArchiveCommandOf,
  LogArchiveReport,
  LatestRestorePoint,
} from '../../../core/backup/log-archive-message.js';
import {
  logFileName,
  logArchiveDirectory,
  restorePointFileName,
} from '../../../core/backup/target-layout.js';
import type { RestorePointFile } from '../../../core/backup/recovery-window.js';
import { unpackGroups } from '../../storage/entry-batch.js';
import { writeDataFile, type StoredFileInfo } from '../../../backup/format/data-files.js';
import { writePointer } from '../../../backup/format/latest-pointer.js';
import { listRestorePoints, readRestorePoint } from '../../../backup/read/restore-points.js';
import type { LogArchiverReport, LogArchiveLocation, LogArchiverCommand } from './log-archive-ipc.js';
import { checkBaseBackup, hasRestorePoint } from '../../../backup/verify/restore-point-dependencies.js';
import { TailFile } from '../log-tail-file.js';
import { putAndVerify, TargetError, type BackupTarget } from '../../../backup/targets/target.js';
import { openSerializedTarget } from '../../../backup/targets/open-target.js';
import { randomId } from '../../../platform/random.js';

export interface LogArchiverOptions {
  place: LogArchiveLocation;
  worker: string;
  target: BackupTarget;
  /** Unique attempt ID, included in all file names. */
  attempt: string;
  /** Size at which a file is closed and the next one is started. Defaults to 16 MiB. */
  fileBytes?: number;
  /** Delay between upload attempts. Defaults to 5 seconds. */
  restMs?: number;
  /** Returns the wall-clock time, in milliseconds since the Unix epoch. */
  wall: () => number;
  send: (message: LogArchiverReport) => void;
}

const usualFileBytes = 16 * 1024 * 1024;
const usualRestMs = 5_000;

const attemptLength = 6;

/** Returns the message handler of the `log-archive` child process. */
export function createHandler(send: (message: LogArchiverReport) => void) {
  let archiver: Promise<LogArchiver> | null = null;
  return async (message: LogArchiverCommand): Promise<void> => {
    if (message.type !== 'begin') return (await archiver)?.take(message);
    const { place, worker } = message;
    const attempt = randomId().slice(0, attemptLength);
    archiver = openSerializedTarget(place.target).then(
      (target) => new LogArchiver({ place, worker, target, attempt, wall: () => Date.now(), send }),
    );
    await archiver;
  };
}

export class LogArchiver {
  private readonly fileBytes: number;
  private tail: TailFile;
  private files = 0;
  /** Name of the last restore point that this process wrote. */
  private lastMark = '';
  /** Promise chain that processes messages sequentially, in order of arrival. */
  private order: Promise<void> = Promise.resolve();
  /** Upload of the previous file. */
  private upload: Promise<void> = Promise.resolve();

  constructor(private readonly options: LogArchiverOptions) {
    this.fileBytes = options.fileBytes ?? usualFileBytes;
    this.tail = new TailFile(this.fileBytes);
  }

  take(message: Exclude<LogArchiverCommand, { type: 'begin' }>): void {
    this.order = this.order.then(() => this.act(message)).catch((error: unknown) => this.fail(error));
  }

  private fail(error: unknown): void {
    this.options.send({ type: 'failed', reason: (error as Error).message });
  }

  private act(message: Exclude<LogArchiverCommand, { type: 'begin' }>): Promise<void> {
    switch (message.type) {
      case 'entries':
        return this.add(message.packed);
      case 'seal':
        return this.endFile();
      case 'mark':
        return this.writeMark(message.order);
      case 'look':
        return this.look();
      case 'gather':
        return this.gather();
    }
  }

  private report(report: LogArchiveReport): void {
    this.options.send({ type: 'report', report });
  }

  private async add(packed: Uint8Array): Promise<void> {
    // Copy the bytes: `packed` may be a view into a larger buffer, which would be decoded from offset 0.
    for (const { partition, entries } of unpackGroups(new Uint8Array(packed).buffer))
      this.tail.add(partition, entries);
    if (this.tail.isFull) await this.endFile();
    this.options.send({ type: 'taken', bytes: packed.length });
  }

  private async endFile(): Promise<void> {
    const { tail } = this;
    if (tail.isEmpty) return;
    // Allow only one upload at a time, to limit memory use.
    await this.upload;
    this.tail = new TailFile(this.fileBytes);
    this.upload = this.storeFile(tail).catch((error: unknown) => this.fail(error));
  }

  private async storeFile(tail: TailFile): Promise<void> {
    const ranges = tail.followed;
    const { content, rows } = await tail.seal();
    const { place, worker, attempt, wall } = this.options;
    this.files += 1;
    const name = logFileName(new Date(wall()).toISOString(), worker, attempt, this.files);
    this.report({ type: 'stored', run: place.run, ...(await this.store(name, content)), rows, ranges });
  }

  /** Uploads a file, retrying until it succeeds. The returned name is relative to the log directory. */
  private async store(name: string, content: Uint8Array): Promise<StoredFileInfo> {
    const { target, place, restMs = usualRestMs } = this.options;
    for (;;) {
      try {
        const folder = `${logArchiveDirectory(place.directory)}/`;
        const stored = await writeDataFile(target, folder + name, content);
        return { ...stored, name: stored.name.slice(folder.length) };
      } catch (error) {
        if (!(error instanceof TargetError)) throw error;
        this.report({ type: 'delayed', run: place.run, reason: sanitizeReason(error.message) });
        await pause(restMs);
      }
    }
  }

  private async writeMark(order: LogArchiveCommandOf<'mark' | 'checkedMark'>): Promise<void> {
    const { target, place, attempt } = this.options;
    const { run, directory: folder } = place;
    const { number, wallMs, content } = order;
    const name = `${logArchiveDirectory(folder)}/${restorePointFileName(number, new Date(wallMs).toISOString(), attempt)}`;
    const log = { isIntact: true };
    const reason = await failureOf(async () => {
      if (order.type === 'checkedMark') log.isIntact = await this.checkDependencies(order);
      if (!log.isIntact) return;
      await putAndVerify(target, name, content);
      this.lastMark = name;
      await writePointer(target, folder, 'mark', path.posix.basename(name));
    });
    this.report(log.isIntact ? { type: 'marked', run, number, reason } : { type: 'broken', run, number });
  }

  /** Reports an unusable base backup, and returns false if the previous restore point is missing. */
  private async checkDependencies({
    number,
    continues,
    base,
  }: LogArchiveCommandOf<'checkedMark'>): Promise<boolean> {
    const { target, place } = this.options;
    const problem = base === '' ? null : await checkBaseBackup(target, place.directory, base);
    if (problem !== null) this.report({ type: 'unusableBase', run: place.run, id: base, problem });
    return !continues || hasRestorePoint(target, place.directory, number - 1, this.lastMark);
  }

  private async gather(): Promise<void> {
    await this.endFile();
    await this.upload;
    this.report({ type: 'gathered', run: this.options.place.run });
  }

  private async look(): Promise<void> {
    const { target, place } = this.options;
    const found: { mark: RestorePointFile | undefined; newest: LatestRestorePoint | null } = {
      mark: undefined,
      newest: null,
    };
    const reason = await failureOf(async () => {
      found.mark = (await listRestorePoints(target, place.directory)).at(-1);
      if (found.mark !== undefined) found.newest = await this.newest(found.mark);
    });
    const number = found.mark?.number ?? 0;
    this.report({ type: 'looked', run: place.run, reason, number, newest: found.newest });
  }

  /**
   * Reads the latest restore point. Returns null if it is corrupt or unsupported, which starts a new range.
   */
  private async newest(named: RestorePointFile): Promise<LatestRestorePoint | null> {
    try {
      const { partitions, ...mark } = await readRestorePoint(this.options.target, named);
      return { ...mark, partitions: partitions.map(([, seq, sinceSeq]) => ({ seq, sinceSeq })) };
    } catch (error) {
      if (error instanceof InvalidMetadataError) return null;
      throw error;
    }
  }
}

/** Runs `act`, and returns the message of its `TargetError`, or '' on success. */
async function failureOf(act: () => Promise<unknown>): Promise<string> {
  try {
    await act();
    return '';
  } catch (error) {
    if (!(error instanceof TargetError)) throw error;
    return sanitizeReason(error.message === '' ? error.kind : error.message);
  }
}
