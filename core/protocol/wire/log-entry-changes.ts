/**
 * Accessors for the key changes in a log entry. An entry changes one key, or several keys atomically. Code
 * that looks for a key in the log must use these accessors, so that it does not overlook transactions.
 */
import { assert } from '../../assert.js';
import {
  decodeEntryContent,
  isMultiKeyEntry,
  toKeyString,
  type Entry,
  type EntryContent,
} from './log-entry.js';
import { entryBytesCodec, keyCodec, shortTextCodec } from './message-fields.js';
import type { Version } from '../model/operation.js';
import { transactionItemsMax } from '../model/transaction.js';
import { boolean, bytes, Reader, u32, Writer, stringEnum, type Codec } from './wire.js';
import { metadataBytes, metadataCodec, type RowMetadata } from '../model/row-metadata.js';

/** A change of one key. */
export interface LogEntryChange {
  /** `renew` replaces the metadata of an existing key, which keeps its value and its version. */
  kind: 'put' | 'delete' | 'renew';
  version: Version;
  /** True if the key did not exist before. */
  created: boolean;
  key: Uint8Array;
  contentType: string;
  value: Uint8Array;
  metadata?: RowMetadata;
  /** True for the deletion of a key whose TTL has run out. */
  isExpired?: boolean;
}

/** A change whose version is not assigned yet. */
export type Change = Omit<LogEntryChange, 'version'>;

export const emptyValueBytes = new Uint8Array(0);

/** Returns a change that writes an internal bookkeeping key, such as an intent. */
export function buildPutChange(key: Uint8Array, value: Uint8Array, created: boolean): Change {
  return { kind: 'put', created, key, contentType: '', value };
}

/** Returns a change that deletes `key`. */
export function buildDeleteChange(key: Uint8Array): Change {
  return { kind: 'delete', created: false, key, contentType: '', value: emptyValueBytes };
}

/** Maximum size of a transaction result that is stored for retries, in bytes. */
export const maxStoredResultBytes = 64 * 1024;

/**
 * Maximum number of key changes in one log entry. Each operation of a transaction changes at most two keys.
 * A cross-partition transaction also writes its commit record or deletes its intent.
 */
const changesMax = 2 * transactionItemsMax + 1;

const resultCodec = bytes(maxStoredResultBytes);
/** Size of an encoded change without its key, content type, value and metadata. */
const changeOverheadBytes = 14;

/*
 * The value of a multi-key entry. It is encoded by hand, because every replica decodes every change.
 *
 *   value:   count u32 | change ... | result
 *   change:  kind | created | isExpired | key | content type | value | metadata
 */
const kindCodec = stringEnum(['put', 'delete', 'renew']);
const unassignedVersion: Version = { epoch: 0, seq: 0 };

/** Codec for a change whose version is not assigned yet. */
export const changeCodec: Codec<Omit<LogEntryChange, 'version'>> = {
  write(writer, change) {
    kindCodec.write(writer, change.kind);
    boolean.write(writer, change.created);
    boolean.write(writer, change.isExpired === true);
    keyCodec.write(writer, change.key);
    shortTextCodec.write(writer, change.contentType);
    entryBytesCodec.write(writer, change.value);
    metadataCodec.write(writer, change.metadata);
  },
  read: (reader) => readChange(reader, unassignedVersion),
};

function readChange(reader: Reader, version: Version): LogEntryChange {
  return {
    kind: kindCodec.read(reader),
    version,
    created: boolean.read(reader),
    isExpired: boolean.read(reader),
    key: keyCodec.read(reader),
    contentType: shortTextCodec.read(reader),
    value: entryBytesCodec.read(reader),
    metadata: metadataCodec.read(reader),
  };
}

/**
 * Encodes the key changes and the result of a transaction as the value of one log entry. Each key may occur
 * only once in `changes`. `result` is omitted if it is larger than `maxStoredResultBytes`.
 */
export function encodeLogEntryChanges(
  changes: readonly Omit<LogEntryChange, 'version'>[],
  result: Uint8Array,
): Uint8Array {
  assert(changes.length <= changesMax, 'a log entry must not exceed the maximum number of changes');
  const stored = result.length > maxStoredResultBytes ? result.subarray(0, 0) : result;
  let size = 8 + stored.length;
  for (const { key, contentType, value, metadata } of changes)
    size += changeOverheadBytes + key.length + contentType.length + value.length + metadataBytes(metadata);
  const writer = new Writer(size);
  u32.write(writer, changes.length);
  for (const change of changes) changeCodec.write(writer, change);
  resultCodec.write(writer, stored);
  return writer.written;
}

function readChanges(reader: Reader, version: Version): LogEntryChange[] {
  const changes: LogEntryChange[] = [];
  for (let left = u32.read(reader); left > 0; left -= 1) changes.push(readChange(reader, version));
  return changes;
}

/** Returns the changes of an entry in request order. All of them have the entry's version. */
export function decodeLogEntryChanges(entry: Entry): LogEntryChange[] {
  return changesOfContent(decodeEntryContent(entry));
}

/** Like {@link decodeLogEntryChanges}, for an entry whose fields are already decoded. */
export function changesOfContent(content: EntryContent): LogEntryChange[] {
  const { kind, version, created, key, contentType, value, metadata } = content;
  if (kind !== 'changes') return [{ kind, version, created, key, contentType, value, metadata }];
  return readChanges(new Reader(value), version);
}

/**
 * Returns the transaction result stored in an entry. It is empty if there is none, or if it was too large to
 * store.
 */
export function readEntryTransactionResult(entry: Entry): Uint8Array {
  if (!isMultiKeyEntry(entry)) return new Uint8Array(0);
  const { value, version } = decodeEntryContent(entry);
  const reader = new Reader(value);
  readChanges(reader, version);
  return resultCodec.read(reader);
}

/** Cache of decoded changes by key, so that looking up many keys decodes an entry only once. */
const changesByKey = new WeakMap<Entry, Map<string, LogEntryChange>>();

/** Returns the changes of a multi-key entry by `toKeyString` of their key. The result is cached. */
function indexEntryChanges(entry: Entry): ReadonlyMap<string, LogEntryChange> {
  let changes = changesByKey.get(entry);
  if (changes === undefined) {
    changes = new Map();
    for (const change of decodeLogEntryChanges(entry)) changes.set(toKeyString(change.key), change);
    changesByKey.set(entry, changes);
  }
  return changes;
}

/**
 * Returns the put or delete that a log entry applies to `changedKey`. The caller must already know that the
 * entry changes this key.
 */
export function findKeyChange(entry: Entry, changedKey: string): LogEntryChange {
  const found = isMultiKeyEntry(entry)
    ? indexEntryChanges(entry).get(changedKey)
    : decodeLogEntryChanges(entry)[0];
  assert(found !== undefined, 'the entry must change the requested key');
  return found;
}
