/**
 * Writes one worker's files of a full backup, in a child process. It writes the rows one partition at a time,
 * and concurrently writes newly committed entries to tail files. Only one file of each kind is filled in
 * memory at a time.
 */
import path from 'node:path';
import { sanitizeReason, type BackupReport } from '../../../core/backup/backup-message.js';
import type { BackupFile } from '../../../core/backup/manifest.js';
import { backupDirectory, partitionFileName, tailFileName } from '../../../core/backup/target-layout.js';
import type { Entry } from '../../../core/protocol/wire/entry.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import { unpackGroups } from '../../storage/entry-batch.js';
import type { BackupLocation, BackupWriterReport, BackupWriterCommand } from './backup-ipc.js';
import { targetFileBytes, type SealedFile } from '../data-file-builder.js';
import { writeDataFile } from '../../../backup/format/data-files.js';
import { CorruptPartitionError, PartitionDumper } from './partition-dump.js';
import { publishManifest } from '../../../backup/format/publish-manifest.js';
import { TailFile } from '../log-tail-file.js';
import type { BackupTarget } from '../../../backup/targets/target.js';
import { survey } from '../../../backup/retention/prune-backups.js';
import { openSerializedTarget } from '../../../backup/targets/open-target.js';
import { randomId } from '../../../platform/random.js';

export interface BackupWriterOptions {
  place: BackupLocation;
  worker: string;
  tablePath: string;
  target: BackupTarget;
  /** Unique attempt ID, included in all file names. */
  attempt: string;
  /** Size at which a file is closed and the next one is started. Defaults to `targetFileBytes`. */
  fileBytes?: number;
  send: (message: BackupWriterReport) => void;
}

/** State of a partition whose rows are being read or have been read. */
interface Reading {
  turn: number;
  epoch: number;
  /** The worker sends the entries after this position. */
  afterSeq: number;
  /** Position up to which committed entries have been added to the tail. */
  through: number;
  begin: () => void;
}

const attemptLength = 6;

/** Returns the message handler of the `backup` child process. */
export function createHandler(send: (message: BackupWriterReport) => void) {
  let archiver: Promise<BackupWriter> | null = null;
  return async (message: BackupWriterCommand): Promise<void> => {
    if (message.type === 'begin') {
      const { place, worker, tablePath } = message;
      const attempt = randomId().slice(0, attemptLength);
      archiver = openSerializedTarget(place.target).then(
        (target) => new BackupWriter({ place, worker, tablePath, target, attempt, send }),
      );
      await archiver;
    } else if (message.type === 'survey') {
      const { order } = message;
      send({
        type: 'report',
        turn: 0,
        report: await survey(await openSerializedTarget(order.target), order),
      });
    } else {
      (await archiver)?.take(message);
    }
  };
}

export class BackupWriter {
  private readonly queue: number[] = [];
  private readonly readings = new Map<number, Reading>();
  private isWorking = false;
  private readonly fileBytes: number;
  private tail: TailFile;
  private readonly tailFiles: BackupFile[] = [];
  private tailCount = 0;
  /**
   * Upload of the previous tail file. It runs in the background so that a slow target does not block entries.
   */
  private upload: Promise<void> = Promise.resolve();
  /** Promise chain that processes messages sequentially, in order of arrival. */
  private order: Promise<void> = Promise.resolve();
  private readonly table: PartitionDumper;

  constructor(private readonly options: BackupWriterOptions) {
    this.fileBytes = options.fileBytes ?? targetFileBytes;
    this.table = new PartitionDumper(options.tablePath, this.fileBytes);
    this.tail = new TailFile(this.fileBytes);
  }

  take(message: Exclude<BackupWriterCommand, { type: 'begin' | 'survey' }>): void {
    switch (message.type) {
      case 'archive':
        this.queue.push(...message.partitions);
        return void this.work();
      case 'following':
        return this.begin(message);
      case 'drop':
        return this.drop(message.partition);
      case 'entries':
        return this.inOrder(() => this.addEntries(message.packed));
      case 'finish':
        return this.inOrder(() => this.finish(message));
      case 'publish':
        return this.inOrder(() => this.publish(message.manifest));
    }
  }

  private inOrder(run: () => Promise<void>): void {
    this.order = this.order.then(run).catch((error: unknown) => this.lostAll((error as Error).message));
  }

  private report(report: BackupReport, turn = 0): void {
    this.options.send({ type: 'report', turn, report });
  }

  private async work(): Promise<void> {
    if (this.isWorking) return;
    this.isWorking = true;
    for (let next = this.queue.shift(); next !== undefined; next = this.queue.shift())
      await this.archive(next);
    this.isWorking = false;
  }

  private drop(partition: number): void {
    const reading = this.readings.get(partition);
    this.readings.delete(partition);
    // Wake up a pending `follow`, whose caller then finds that the partition was dropped.
    reading?.begin();
    const queued = this.queue.indexOf(partition);
    if (queued >= 0) this.queue.splice(queued, 1);
  }

  private async archive(partition: number): Promise<void> {
    const { run } = this.options.place;
    const reading = await this.follow(partition);
    // False once the partition has been dropped, which needs no further report.
    const isWanted = () => this.readings.get(partition) === reading;
    if (!isWanted()) return;
    const { turn, epoch, afterSeq } = reading;
    const attempt = `${this.options.attempt}.${turn}`;
    const files: BackupFile[] = [];
    try {
      for await (const file of this.table.files({ partition, epoch, afterSeq })) {
        if (!isWanted()) return;
        files.push(await this.store(partitionFileName(partition, files.length + 1, attempt), file));
      }
      if (isWanted()) this.report({ type: 'archived', run, partition, files }, turn);
    } catch (error) {
      const reason = sanitizeReason((error as Error).message);
      if (error instanceof CorruptPartitionError) this.options.send({ type: 'damaged', partition, reason });
      if (!isWanted()) return;
      this.readings.delete(partition);
      this.report({ type: 'lost', run, partitions: [partition], reason }, turn);
    }
  }

  /** Subscribes to committed entries before any row is read, so there is no gap between rows and tail. */
  private async follow(partition: number): Promise<Reading> {
    const nothing = { turn: 0, epoch: 0, afterSeq: 0, through: 0 };
    const reading: Reading = { ...nothing, begin: () => undefined };
    this.readings.set(partition, reading);
    const begun = new Promise<void>((resolve) => (reading.begin = resolve));
    this.options.send({ type: 'follow', partition });
    await begun;
    return reading;
  }

  private begin({
    partition,
    turn,
    epoch,
    afterSeq,
  }: Extract<BackupWriterCommand, { type: 'following' }>): void {
    const reading = this.readings.get(partition);
    if (reading === undefined) return;
    Object.assign(reading, { turn, epoch, afterSeq, through: afterSeq });
    reading.begin();
  }

  private async store(name: string, { content, ...about }: SealedFile): Promise<BackupFile> {
    const { place, target } = this.options;
    const folder = backupDirectory(place.directory, place.id);
    const stored = await writeDataFile(target, `${folder}/${name}`, content);
    return { ...stored, name: path.posix.basename(stored.name), ...about };
  }

  private async addEntries(packed: Uint8Array): Promise<void> {
    try {
      // Copy the bytes: `packed` may be a view into a larger buffer, which would be decoded from offset 0.
      const groups = unpackGroups(new Uint8Array(packed).buffer);
      for (const { partition, entries } of groups) this.addGroup(partition, entries);
      if (this.tail.isFull) await this.endTail();
    } finally {
      this.options.send({ type: 'taken', bytes: packed.length });
    }
  }

  private addGroup(partition: number, entries: readonly Entry[]): void {
    const reading = this.readings.get(partition);
    const [first] = entries;
    if (reading === undefined || first === undefined) return;
    if (first.seq !== reading.through + 1 && isRuleEnabled('backup-without-gaps')) {
      this.drop(partition);
      const reason = `what was committed in partition ${partition} has a gap`;
      const { run } = this.options.place;
      this.report({ type: 'lost', run, partitions: [partition], reason }, reading.turn);
      return;
    }
    this.tail.add(partition, entries);
    reading.through = entries.at(-1)?.seq ?? reading.through;
  }

  private async endTail(): Promise<void> {
    const { tail } = this;
    if (tail.isEmpty) return;
    this.tail = new TailFile(this.fileBytes);
    // Allow only one upload at a time, to limit memory use.
    await this.upload;
    this.upload = this.storeTail(tail).catch((error: unknown) => this.lostAll((error as Error).message));
  }

  private async storeTail(tail: TailFile): Promise<void> {
    const { worker, attempt } = this.options;
    this.tailCount += 1;
    const name = tailFileName(worker, this.tailCount, attempt);
    this.tailFiles.push(await this.store(name, await tail.seal()));
  }

  private async finish({ round, items }: Extract<BackupWriterCommand, { type: 'finish' }>): Promise<void> {
    await this.endTail();
    await this.upload;
    const { run } = this.options.place;
    this.report({ type: 'finished', run, round, items, files: [...this.tailFiles] });
  }

  /** Fails all partitions after part of the tail was lost, since none of them can reach a cut without it. */
  private lostAll(reason: string): void {
    const partitions = [...this.readings.keys()];
    for (const partition of partitions) this.drop(partition);
    const { run } = this.options.place;
    this.report({ type: 'lost', run, partitions, reason: sanitizeReason(reason) });
  }

  private async publish(manifest: Uint8Array): Promise<void> {
    const { place, target } = this.options;
    const reason = await publishManifest(target, backupDirectory(place.directory, place.id), manifest);
    this.report({ type: 'published', run: place.run, reason: sanitizeReason(reason) });
  }
}
