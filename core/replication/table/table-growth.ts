/**
 * Estimates the space that log entries need in the table. The estimate must not be much too low: a committed entry
 * that does not fit blocks all later entries of its partition, including the deletes that would free space.
 */
import { decodeLogEntryChanges } from '../../protocol/wire/log-entry-changes.js';
import { isMultiKeyEntry, readPutSizes, type Entry } from '../../protocol/wire/log-entry.js';
import { metadataBytes, timesBytes } from '../../protocol/model/row-metadata.js';

/** Allows for partly filled pages. */
const pageOverhead = 1.5;
/** SQLite gives an index entry of about 1,000 bytes an overflow page of its own. */
const longKey = { minBytes: 950, indexBytes: 4_608 };
/** Upper bound of the estimate per byte of an entry. */
export const maxTableBytesPerEntryByte = 32;

const multiKeyIndexBytes = new WeakMap<Entry, number>();

/** Returns the number of bytes by which an entry can make the table grow. */
export function estimateTableBytes(entry: Entry): number {
  const rowBytes = pageOverhead * entry.bytes.length;
  if (!isMultiKeyEntry(entry)) return rowBytes + indexBytes(readPutSizes(entry));
  let bytes = multiKeyIndexBytes.get(entry);
  if (bytes === undefined) {
    bytes = 0;
    for (const { kind, key, metadata } of decodeLogEntryChanges(entry))
      if (kind === 'put') bytes += indexBytes({ key: key.length, metadata: metadataBytes(metadata) });
    multiKeyIndexBytes.set(entry, bytes);
  }
  return rowBytes + bytes;
}

/** Every key is in one index. A deadline adds another, and the state of a job up to four. */
function indexBytes({ key, metadata }: ReturnType<typeof readPutSizes>): number {
  const indexes = 1 + (metadata > 0 ? 1 : 0) + (metadata > timesBytes ? 4 : 0);
  return indexes * (key >= longKey.minBytes ? longKey.indexBytes : pageOverhead * key);
}
