/**
 * Writes the committed entries of one worker's partitions to the log archive, in a child process. A file is
 * uploaded when it is full or when the controller needs it for a restore point.
 *
 * Uploads are retried indefinitely while the target is unreachable. Meanwhile one more file is filled, after
 * which no more entries are accepted.
 */
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { reasonText } from '../../../core/backup/backup-message.js';
import { BadManifest } from '../../../core/backup/manifest.js';
import type { LogOrderOf, LogReport, NewestMark } from '../../../core/backup/log-message.js';
import { logFileName, logFolder, logMarkName } from '../../../core/backup/names.js';
import type { NamedMark } from '../../../core/backup/restorable.js';
import { unpackGroups } from '../../storage/entry-batch.js';
import { putData } from '../../../backup/format/data-files.js';
import type { StoredData } from '../../../backup/format/data-files.js';
import { writePointer } from '../../../backup/format/latest-pointer.js';
import { findMarks, readMark } from '../../../backup/read/restore-points.js';
import type { FromLogArchiver, LogPlace, ToLogArchiver } from './log-archive-ipc.js';
import { baseProblem, hasMark } from '../../../backup/verify/restore-point-dependencies.js';
import { TailFile } from '../log-tail-file.js';
import { putChecked, TargetFailure } from '../../../backup/targets/target.js';
import type { Target } from '../../../backup/targets/target.js';
import { openSerializedTarget } from '../../../backup/targets/open-target.js';
import { randomId } from '../../../platform/random.js';

export interface LogArchiverOptions {
  place: LogPlace;
  worker: string;
  target: Target;
  /** Unique attempt ID, included in all file names. */
  attempt: string;
  /** Size at which a file is closed and the next one is started. Defaults to 16 MiB. */
  fileBytes?: number;
  /** Delay between upload attempts. Defaults to 5 seconds. */
  restMs?: number;
  /** Returns the wall-clock time, in milliseconds since the Unix epoch. */
  wall: () => number;
  send: (message: FromLogArchiver) => void;
}

const usualFileBytes = 16 * 1024 * 1024;
const usualRestMs = 5_000;

const attemptLength = 6;

/** Returns the message handler of the `log-archive` child process. */
export function createHandler(send: (message: FromLogArchiver) => void) {
  let archiver: Promise<LogArchiver> | null = null;
  return async (message: ToLogArchiver): Promise<void> => {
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

  take(message: Exclude<ToLogArchiver, { type: 'begin' }>): void {
    this.order = this.order.then(() => this.act(message)).catch((error: unknown) => this.fail(error));
  }

  private fail(error: unknown): void {
    this.options.send({ type: 'failed', reason: (error as Error).message });
  }

  private act(message: Exclude<ToLogArchiver, { type: 'begin' }>): Promise<void> {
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

  private report(report: LogReport): void {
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
  private async store(name: string, content: Uint8Array): Promise<StoredData> {
    const { target, place, restMs = usualRestMs } = this.options;
    for (;;) {
      try {
        const folder = `${logFolder(place.folder)}/`;
        const stored = await putData(target, folder + name, content);
        return { ...stored, name: stored.name.slice(folder.length) };
      } catch (error) {
        if (!(error instanceof TargetFailure)) throw error;
        this.report({ type: 'delayed', run: place.run, reason: reasonText(error.message) });
        await pause(restMs);
      }
    }
  }

  private async writeMark(order: LogOrderOf<'mark' | 'checkedMark'>): Promise<void> {
    const { target, place, attempt } = this.options;
    const { run, folder } = place;
    const { number, wallMs, content } = order;
    const name = `${logFolder(folder)}/${logMarkName(number, new Date(wallMs).toISOString(), attempt)}`;
    const log = { isIntact: true };
    const reason = await failureOf(async () => {
      if (order.type === 'checkedMark') log.isIntact = await this.checkDependencies(order);
      if (!log.isIntact) return;
      await putChecked(target, name, content);
      this.lastMark = name;
      await writePointer(target, folder, 'mark', path.posix.basename(name));
    });
    this.report(log.isIntact ? { type: 'marked', run, number, reason } : { type: 'broken', run, number });
  }

  /** Reports an unusable base backup, and returns false if the previous restore point is missing. */
  private async checkDependencies({ number, continues, base }: LogOrderOf<'checkedMark'>): Promise<boolean> {
    const { target, place } = this.options;
    const problem = base === '' ? null : await baseProblem(target, place.folder, base);
    if (problem !== null) this.report({ type: 'unusableBase', run: place.run, id: base, problem });
    return !continues || hasMark(target, place.folder, number - 1, this.lastMark);
  }

  private async gather(): Promise<void> {
    await this.endFile();
    await this.upload;
    this.report({ type: 'gathered', run: this.options.place.run });
  }

  private async look(): Promise<void> {
    const { target, place } = this.options;
    const found: { mark: NamedMark | undefined; newest: NewestMark | null } = {
      mark: undefined,
      newest: null,
    };
    const reason = await failureOf(async () => {
      found.mark = (await findMarks(target, place.folder)).at(-1);
      if (found.mark !== undefined) found.newest = await this.newest(found.mark);
    });
    const number = found.mark?.number ?? 0;
    this.report({ type: 'looked', run: place.run, reason, number, newest: found.newest });
  }

  /**
   * Reads the latest restore point. Returns null if it is corrupt or unsupported, which starts a new range.
   */
  private async newest(named: NamedMark): Promise<NewestMark | null> {
    try {
      const { partitions, ...mark } = await readMark(this.options.target, named);
      return { ...mark, partitions: partitions.map(([, seq, sinceSeq]) => ({ seq, sinceSeq })) };
    } catch (error) {
      if (error instanceof BadManifest) return null;
      throw error;
    }
  }
}

/** Runs `act`, and returns the message of its `TargetFailure`, or '' on success. */
async function failureOf(act: () => Promise<unknown>): Promise<string> {
  try {
    await act();
    return '';
  } catch (error) {
    if (!(error instanceof TargetFailure)) throw error;
    return reasonText(error.message === '' ? error.kind : error.message);
  }
}
