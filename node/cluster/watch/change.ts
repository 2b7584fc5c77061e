/** Extracts the change events for watchers from log entries. */
import type { Buffer } from 'node:buffer';
import { decodeLogEntryChanges, type LogEntryChange } from '../../../core/protocol/wire/log-entry-changes.js';
import { toKeyString, type Entry } from '../../../core/protocol/wire/log-entry.js';
import { isInternalKey } from '../../../core/protocol/model/internal-keys.js';

/** A put or a deletion of a key. All watchers that follow the shared change feed receive the same object. */
export interface Change extends LogEntryChange {
  kind: 'put' | 'delete';
  /** Caches the serialized forms of the change by format, because many watchers may receive it. */
  serialized?: Record<string, Buffer>;
}

/** Returns a copy that does not keep the surrounding log entries in memory. */
export function copyChange(change: Change): Change {
  const { key, value } = change;
  return { ...change, key: new Uint8Array(key), value: new Uint8Array(value), serialized: undefined };
}

/** Extracts the changes in a log entry whose keys match `isWanted`, except renewals and internal keys. */
export function extractChanges(entry: Entry, isWanted: (key: string) => boolean): Change[] {
  const isVisible = ({ kind, key }: LogEntryChange) =>
    kind !== 'renew' && !isInternalKey(toKeyString(key)) && isWanted(toKeyString(key));
  return decodeLogEntryChanges(entry).filter((change): change is Change => isVisible(change));
}

/** Returns whether `changes[at]` and `changes[at + 1]` were made by the same transaction. */
export function isNextInSameTransaction(changes: readonly Change[], at: number): boolean {
  const [version, next] = [changes[at]?.version, changes[at + 1]?.version];
  return version !== undefined && next?.seq === version.seq && next.epoch === version.epoch;
}
