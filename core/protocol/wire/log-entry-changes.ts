/**
 * Accessors for the key changes in a log entry. An entry changes one key, or several keys atomically. Code
 * that looks for a key in the log must use these accessors, so that it does not overlook transactions.
 */
import { assert } from '../../assert.js';
import { decodeEntryContent, readEntryKey, isMultiKeyEntry, toKeyString, type Entry } from './log-entry.js';
import { entryBytesCodec, keyCodec, shortTextCodec } from './message-fields.js';
import type { Version } from '../model/operation.js';
import { transactionItemsMax } from '../model/transaction.js';
import { boolean, bytes, decode, encode, list, struct } from './wire.js';

/** A put or delete of one key. */
export interface LogEntryChange {
  kind: 'put' | 'delete';
  version: Version;
  /** True if the key did not exist before. */
  created: boolean;
  key: Uint8Array;
  contentType: string;
  value: Uint8Array;
}

/** Maximum size of a transaction result that is stored for retries, in bytes. */
export const maxStoredResultBytes = 64 * 1024;

/**
 * Maximum number of key changes in one log entry. Each operation of a transaction changes its own key and up
 * to three internal keys.
 */
const changesMax = 4 * transactionItemsMax;

const packed = struct({
  changes: list(
    struct({
      isDelete: boolean,
      created: boolean,
      key: keyCodec,
      contentType: shortTextCodec,
      value: entryBytesCodec,
    }),
    changesMax,
  ),
  result: bytes(maxStoredResultBytes),
});

/**
 * Encodes the key changes and the result of a transaction as the value of one log entry. Each key may occur
 * only once in `changes`. `result` is omitted if it is larger than `maxStoredResultBytes`.
 */
export function encodeLogEntryChanges(
  changes: readonly Omit<LogEntryChange, 'version'>[],
  result: Uint8Array,
): Uint8Array {
  return encode(packed, {
    changes: changes.map(({ kind, ...change }) => ({ ...change, isDelete: kind === 'delete' })),
    result: result.length > maxStoredResultBytes ? new Uint8Array(0) : result,
  });
}

/** Returns the changes of an entry in request order. All of them have the entry's version. */
export function decodeLogEntryChanges(entry: Entry): LogEntryChange[] {
  const { kind, version, created, key, contentType, value } = decodeEntryContent(entry);
  if (kind !== 'changes') return [{ kind, version, created, key, contentType, value }];
  return decode(packed, value).changes.map(({ isDelete, ...change }) => ({
    ...change,
    version,
    kind: isDelete ? 'delete' : 'put',
  }));
}

/**
 * Returns the transaction result stored in an entry. It is empty if there is none, or if it was too large to
 * store.
 */
export function readEntryTransactionResult(entry: Entry): Uint8Array {
  return isMultiKeyEntry(entry) ? decode(packed, decodeEntryContent(entry).value).result : new Uint8Array(0);
}

/** Returns the keys that an entry changes, as `toKeyString` strings. */
export function keysChangedByEntry(entry: Entry): string[] {
  if (!isMultiKeyEntry(entry)) return [toKeyString(readEntryKey(entry))];
  return decodeLogEntryChanges(entry).map((change) => toKeyString(change.key));
}

/** Cache of decoded changes by key, so that looking up many keys decodes an entry only once. */
const changesByKey = new WeakMap<Entry, ReadonlyMap<string, LogEntryChange>>();

function byKey(entry: Entry): ReadonlyMap<string, LogEntryChange> {
  let changes = changesByKey.get(entry);
  if (changes === undefined) {
    changes = new Map(decodeLogEntryChanges(entry).map((change) => [toKeyString(change.key), change]));
    changesByKey.set(entry, changes);
  }
  return changes;
}

/**
 * Returns the put or delete that a log entry applies to `changedKey`. The caller must already know that the
 * entry changes this key.
 */
export function findKeyChange(entry: Entry, changedKey: string): LogEntryChange {
  const found = isMultiKeyEntry(entry) ? byKey(entry).get(changedKey) : decodeLogEntryChanges(entry)[0];
  assert(found !== undefined, 'the entry must change the requested key');
  return found;
}
