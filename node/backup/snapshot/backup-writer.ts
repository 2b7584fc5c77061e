/**
 * Writes one worker's files of a full backup, in a child process. It copies the rows one partition at a time.
 * Log entries that are committed meanwhile are written to separate "tail" files. Only one file of each kind
 * is filled in memory at a time.
 */
import path from 'node:path';
import { sanitizeFailureReason, type BackupReport } from '../../../core/backup/backup-message.js';
import type { BackupFile } from '../../../core/backup/manifest.js';
import { backupDirectory, partitionFileName, logTailFileName } from '../../../core/backup/target-layout.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import { unpackEntryGroups } from '../../storage/entry-batch.js';
import type { BackupLocation, BackupWriterReport, BackupWriterCommand } from './backup-ipc.js';
import type { CompressedBackupFile } from '../data-file-builder.js';
import { writeDataFile } from '../../../backup/format/data-files.js';
import { CorruptPartitionError, dumpPartition } from './partition-dump.js';
import { publishManifest } from '../../../backup/format/publish-manifest.js';
import { LogTailFileBuilder } from '../log-tail-file.js';
import { TargetError, type BackupTarget } from '../../../backup/targets/target.js';
import { pruneBackups } from '../../../backup/retention/prune-backups.js';
import { openSerializedTarget } from '../../../backup/targets/open-target.js';
import { randomId } from '../../../platform/random.js';
import { backupFileBytes } from '../../../core/memory/memory-plan.js';

export interface BackupWriterOptions {
  location: BackupLocation;
  worker: string;
  tablePath: string;
  target: BackupTarget;
  /**
   * Random ID of this writer process. It is included in all file names, so that no two processes write the
   * same file.
   */
  attempt: string;
  /**
   * Size at which a backup file is closed and the next one is started, in bytes. Defaults to
   * `backupFileBytes`.
   */
  fileBytes?: number;
  send: (message: BackupWriterReport) => void;
}

/** State of a partition whose rows are being read or have been read. */
interface PartitionRead {
  readId: number;
  epoch: number;
  /** Log position after which the worker sends this partition's committed entries. */
  afterSeq: number;
  /** Sequence number of the partition's last log entry that has been added to the backup. */
  through: number;
  onFollowing: () => void;
}

const processIdLength = 6;

/** Returns the message handler of the `backup` child process. */
export function createMessageHandler(send: (message: BackupWriterReport) => void) {
  let writer: Promise<BackupWriter> | null = null;
  return async (message: BackupWriterCommand): Promise<void> => {
    if (message.type === 'begin') {
      const { location, worker, tablePath } = message;
      const attempt = randomId().slice(0, processIdLength);
      writer = openSerializedTarget(location.target).then(
        (target) => new BackupWriter({ location, worker, tablePath, target, attempt, send }),
      );
      await writer;
    } else if (message.type === 'pruneAndList') {
      const { command } = message;
      const report = await pruneBackups(await openSerializedTarget(command.target), command);
      send({ type: 'report', readId: 0, report });
    } else {
      (await writer)?.handle(message);
    }
  };
}

export class BackupWriter {
  private readonly queue: number[] = [];
  private readonly reads = new Map<number, PartitionRead>();
  private isWorking = false;
  private readonly fileBytes: number;
  private tail: LogTailFileBuilder;
  private readonly tailFiles: BackupFile[] = [];
  private tailCount = 0;
  /**
   * Resolves when the previous file of log entries has been uploaded. The upload runs in the background, so
   * that a slow backup target does not block incoming entries.
   */
  private upload: Promise<void> = Promise.resolve();
  /** Promise chain that processes messages sequentially, in order of arrival. */
  private messageQueue: Promise<void> = Promise.resolve();

  constructor(private readonly options: BackupWriterOptions) {
    this.fileBytes = options.fileBytes ?? backupFileBytes;
    this.tail = new LogTailFileBuilder(this.fileBytes);
  }

  handle(message: Exclude<BackupWriterCommand, { type: 'begin' | 'pruneAndList' }>): void {
    switch (message.type) {
      case 'archive':
        this.queue.push(...message.partitions);
        return void this.processQueue();
      case 'following':
        return this.onFollowing(message);
      case 'drop':
        return this.drop(message.partition);
      case 'entries':
        return this.enqueue(() => this.addEntries(message.packed));
      case 'finish':
        return this.enqueue(() => this.finish(message));
      case 'publish':
        return this.enqueue(() => this.publish(message.manifest));
    }
  }

  private enqueue(run: () => Promise<void>): void {
    this.messageQueue = this.messageQueue
      .then(run)
      .catch((error: unknown) => this.failAll((error as Error).message));
  }

  private report(report: BackupReport, readId = 0): void {
    this.options.send({ type: 'report', readId, report });
  }

  /** Reports to the controller that the backup of these partitions has failed. */
  private reportLost(partitions: number[], reason: string, readId = 0): void {
    this.report({ type: 'lost', run: this.options.location.run, partitions, reason }, readId);
  }

  private async processQueue(): Promise<void> {
    if (this.isWorking) return;
    this.isWorking = true;
    for (let next = this.queue.shift(); next !== undefined; next = this.queue.shift())
      await this.archive(next);
    this.isWorking = false;
  }

  private drop(partition: number): void {
    const read = this.reads.get(partition);
    this.reads.delete(partition);
    // Wake up a pending `follow`, whose caller then finds that the partition was dropped.
    read?.onFollowing();
    const queued = this.queue.indexOf(partition);
    if (queued >= 0) this.queue.splice(queued, 1);
  }

  private async archive(partition: number): Promise<void> {
    const { location, tablePath } = this.options;
    const read = await this.follow(partition);
    // False once the partition has been dropped, which needs no further report.
    const isCurrent = () => this.reads.get(partition) === read;
    if (!isCurrent()) return;
    const { readId, epoch, afterSeq } = read;
    const attempt = `${this.options.attempt}.${readId}`;
    const files: BackupFile[] = [];
    try {
      for await (const file of dumpPartition(tablePath, this.fileBytes, { partition, epoch, afterSeq })) {
        if (!isCurrent()) return;
        files.push(await this.store(partitionFileName(partition, files.length + 1, attempt), file));
      }
      if (isCurrent()) this.report({ type: 'archived', run: location.run, partition, files }, readId);
    } catch (error) {
      const reason = sanitizeFailureReason((error as Error).message);
      if (error instanceof CorruptPartitionError) this.options.send({ type: 'damaged', partition, reason });
      if (!isCurrent()) return;
      this.reads.delete(partition);
      this.reportLost([partition], reason, readId);
      // Each waiting partition would exhaust the same retries, while another worker may reach the target.
      if (error instanceof TargetError && this.queue.length > 0)
        this.reportLost(this.queue.splice(0), reason);
    }
  }

  /**
   * Asks the worker to send a partition's committed log entries, and waits for its confirmation. This must
   * precede reading the rows, so that no write in between is missed.
   */
  private async follow(partition: number): Promise<PartitionRead> {
    const initial = { readId: 0, epoch: 0, afterSeq: 0, through: 0 };
    const read: PartitionRead = { ...initial, onFollowing: () => undefined };
    this.reads.set(partition, read);
    const started = new Promise<void>((resolve) => (read.onFollowing = resolve));
    this.options.send({ type: 'follow', partition });
    await started;
    return read;
  }

  private onFollowing(message: Extract<BackupWriterCommand, { type: 'following' }>): void {
    const { partition, readId, epoch, afterSeq } = message;
    const read = this.reads.get(partition);
    if (read === undefined) return;
    Object.assign(read, { readId, epoch, afterSeq, through: afterSeq });
    read.onFollowing();
  }

  private async store(name: string, { content, ...metadata }: CompressedBackupFile): Promise<BackupFile> {
    const { location, target } = this.options;
    const directory = backupDirectory(location.directory, location.id);
    const stored = await writeDataFile(target, `${directory}/${name}`, content);
    return { ...stored, name: path.posix.basename(stored.name), ...metadata };
  }

  private async addEntries(packed: Uint8Array): Promise<void> {
    try {
      // Copy the bytes: `packed` may be a view into a larger buffer, which would be decoded from offset 0.
      const groups = unpackEntryGroups(new Uint8Array(packed).buffer);
      for (const { partition, entries } of groups) this.addGroup(partition, entries);
      if (this.tail.isFull) await this.flushTail();
    } finally {
      this.options.send({ type: 'taken', bytes: packed.length });
    }
  }

  private addGroup(partition: number, entries: readonly Entry[]): void {
    const read = this.reads.get(partition);
    const [first] = entries;
    if (read === undefined || first === undefined) return;
    if (first.seq !== read.through + 1 && isRuleEnabled('backup-without-gaps')) {
      this.drop(partition);
      const reason = `the committed entries of partition ${partition} have a gap`;
      return this.reportLost([partition], reason, read.readId);
    }
    this.tail.add(partition, entries);
    read.through = entries.at(-1)?.seq ?? read.through;
  }

  private async flushTail(): Promise<void> {
    const { tail } = this;
    if (tail.isEmpty) return;
    this.tail = new LogTailFileBuilder(this.fileBytes);
    // Allow only one upload at a time, to limit memory use.
    await this.upload;
    this.upload = this.storeTail(tail).catch((error: unknown) => this.failAll((error as Error).message));
  }

  private async storeTail(tail: LogTailFileBuilder): Promise<void> {
    const { worker, attempt } = this.options;
    this.tailCount += 1;
    const name = logTailFileName(worker, this.tailCount, attempt);
    this.tailFiles.push(await this.store(name, await tail.seal()));
  }

  private async finish({ round, items }: Extract<BackupWriterCommand, { type: 'finish' }>): Promise<void> {
    await this.flushTail();
    await this.upload;
    const { run } = this.options.location;
    this.report({ type: 'finished', run, round, items, files: [...this.tailFiles] });
  }

  /**
   * Reports the backup of all partitions as failed. Called when log entries could not be stored, because no
   * partition can be restored consistently without them.
   */
  private failAll(reason: string): void {
    const partitions = [...this.reads.keys()];
    for (const partition of partitions) this.drop(partition);
    this.reportLost(partitions, sanitizeFailureReason(reason));
  }

  private async publish(manifest: Uint8Array): Promise<void> {
    const { location, target } = this.options;
    const reason = await publishManifest(target, backupDirectory(location.directory, location.id), manifest);
    this.report({ type: 'published', run: location.run, reason: sanitizeFailureReason(reason) });
  }
}
