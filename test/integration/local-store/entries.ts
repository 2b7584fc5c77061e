/** Builds log entries and log commands for the storage tests. */
import { encodeEntry, type Entry, type EntryContent } from '../../../core/protocol/wire/log-entry.js';
import type { LogWriterCommand } from '../../../core/protocol/messages/log-writer-command.js';
import type Database from 'better-sqlite3';
import { checksum } from '../../../platform/checksum.js';
import {
  blockHeaderBytes,
  readBlockHeader,
  readEntryDescriptors,
} from '../../../node/storage/log/log-block.js';

export function bytesOf(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text));
}

export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString();
}

export type EntryFields = Partial<Omit<EntryContent, 'key' | 'value'>> & {
  key?: string;
  value?: string | Uint8Array;
};

/** Returns an entry that puts `value-<seq>` at `key-<seq>`. `parts` overrides its fields. */
export function entry(epoch: number, seq: number, parts: EntryFields = {}): Entry {
  const { key = `key-${seq}`, value = `value-${seq}`, kind = 'put', ...rest } = parts;
  const content: EntryContent = {
    kind,
    version: { epoch, seq },
    logTime: 1_700_000_000_000 + seq,
    created: true,
    contentType: 'text/plain',
    idempotencyKey: '',
    ...rest,
    key: bytesOf(key),
    value: kind === 'delete' ? new Uint8Array(0) : typeof value === 'string' ? bytesOf(value) : value,
  };
  return encodeEntry(content, checksum);
}

export function entries(epoch: number, fromSeq: number, throughSeq: number): Entry[] {
  return Array.from({ length: throughSeq - fromSeq + 1 }, (_, index) => entry(epoch, fromSeq + index));
}

/** Returns an entry of epoch 5 whose encoding is exactly `bytes` long. */
export function entryOfSize(seq: number, bytes: number): Entry {
  const { length } = entry(5, seq, { value: '' }).bytes;
  return entry(5, seq, { value: 'x'.repeat(bytes - length) });
}

export function sync(partition: number, epoch: number, cutTo = 0, added: Entry[] = []): LogWriterCommand {
  const epochStarts = [{ epoch, firstSeq: cutTo + 1 }];
  return { type: 'sync', partition, epoch, cutTo, epochStarts, entries: added, snapshot: null };
}

export function append(partition: number, epoch: number, added: Entry[]): LogWriterCommand {
  return { type: 'append', partition, epoch, entries: added };
}

export function promise(partition: number, epoch: number): LogWriterCommand {
  return { type: 'promise', partition, epoch };
}

/**
 * Flips a bit of a log entry, so that only the entry's own checksum detects it. Returns false without a
 * change if the entry is part of a multi-block record, whose data may be in a different block than its item.
 */
export function corruptEntry(database: Database.Database, partition: number, seq: number): boolean {
  const slots = database.prepare<[], [number, Uint8Array]>('SELECT slot, block FROM log').raw().all();
  for (const [slot, block] of slots) {
    const item = readEntryDescriptors(block, readBlockHeader(block)).find(
      (one) => one.partition === partition && one.seq === seq && !one.isTruncated,
    );
    if (item === undefined) continue;
    if (readBlockHeader(block).pieces !== 1) return false;
    const at = blockHeaderBytes + item.offset + 50;
    block[at] = (block[at] ?? 0) ^ 4;
    database.prepare('UPDATE log SET block = ? WHERE slot = ?').run(block, slot);
    return true;
  }
  throw new Error(`no entry ${seq} of partition ${partition}`);
}
