/**
 * Builds a tail file, which contains the log entries that were committed while a backup was reading rows.
 * Applying them brings all partitions of the backup to the same point in time. The entries are stored
 * decoded, in SQLite tables, so that later releases can read them.
 */
import {
  decodeLogEntryChanges,
  readEntryTransactionResult,
} from '../../core/protocol/wire/log-entry-changes.js';
import { decodeEntryContent, isMultiKeyEntry, type Entry } from '../../core/protocol/wire/log-entry.js';
import { DataFileBuilder, type CompressedBackupFile } from './data-file-builder.js';
import { metadataColumnsSql, metadataParametersSql, toMetadataColumns } from '../../platform/row-columns.js';

/** The log positions of a partition after `afterSeq`, up to and including `throughSeq`. */
interface Range {
  partition: number;
  afterSeq: number;
  throughSeq: number;
}

export class LogTailFileBuilder {
  private readonly file;
  private readonly ranges = new Map<number, Range[]>();
  private readonly insertChange;
  private readonly insertIdempotencyRecord;

  constructor(fileBytes: number) {
    this.file = new DataFileBuilder('tail', fileBytes);
    const { database } = this.file;
    this.insertChange = database.prepare(
      `INSERT INTO changes (partition, epoch, seq, log_time, kind, key, content_type, value, ${metadataColumnsSql})
       VALUES (?, ?, ?, ?, ?, ?, ?, ?, ${metadataParametersSql})`,
    );
    this.insertIdempotencyRecord = database.prepare(
      `INSERT INTO replies (partition, seq, epoch, idempotency_key, kind, created, log_time, result)
       VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
    );
  }

  get isFull(): boolean {
    return this.file.isFull;
  }

  get isEmpty(): boolean {
    return this.ranges.size === 0;
  }

  /** The ranges of log positions, per partition, for which this file contains every committed entry. */
  get coveredRanges(): Range[] {
    return [...this.ranges.values()].flat();
  }

  /** Adds consecutive committed entries of a partition. */
  add(partition: number, entries: readonly Entry[]): void {
    const [first] = entries;
    const last = entries.at(-1);
    if (first === undefined || last === undefined) return;
    for (const entry of entries) this.addEntry(partition, entry);
    const ranges = this.ranges.get(partition) ?? [];
    const latest = ranges.at(-1);
    if (latest?.throughSeq === first.seq - 1) latest.throughSeq = last.seq;
    else ranges.push({ partition, afterSeq: first.seq - 1, throughSeq: last.seq });
    this.ranges.set(partition, ranges);
  }

  private addEntry(partition: number, entry: Entry): void {
    const { epoch, seq } = entry;
    const { logTime, idempotencyKey, created, kind } = decodeEntryContent(entry);
    for (const change of decodeLogEntryChanges(entry)) {
      const { key, contentType, value } = change;
      const metadata = toMetadataColumns(change.metadata);
      this.insertChange.run(
        partition,
        epoch,
        seq,
        logTime,
        change.kind,
        key,
        contentType,
        value,
        ...metadata,
      );
      this.file.countRow(key.length + value.length);
    }
    if (idempotencyKey === '') return;
    const result = isMultiKeyEntry(entry) ? readEntryTransactionResult(entry) : null;
    const recordKind = kind === 'delete' ? 'delete' : 'put';
    const columns = [idempotencyKey, recordKind, created ? 1 : 0, logTime, result];
    this.insertIdempotencyRecord.run(partition, seq, epoch, ...columns);
    this.file.countBytes(idempotencyKey.length + (result?.length ?? 0));
  }

  seal(): Promise<CompressedBackupFile> {
    const insert = this.file.database.prepare('INSERT INTO ranges VALUES (?, ?, ?)');
    for (const range of this.coveredRanges) insert.run(range.partition, range.afterSeq, range.throughSeq);
    const partitions = [...this.ranges.keys()].sort((a, b) => a - b);
    return this.file.seal({ partitions, seq: 0 });
  }

  discard(): void {
    this.file.discard();
  }
}
