/**
 * Binary format of a replication log entry. The same bytes are sent over the network and stored on disk.
 *
 *   Offset  Type  Field
 *    0      u8    the oldest data format that can represent the entry
 *    1      u8    kind
 *    2      u8    flags
 *    3      u8    idempotency key length
 *    4      f64   epoch
 *   12      f64   seq
 *   20      f64   log time
 *   28      u16   key length
 *   30      u8    content type length
 *   31      u8    metadata length
 *   32      u32   value length
 *   36            key, content type, idempotency key, metadata (see `row-metadata.ts`), value
 *   last    u32   CRC-32 of all preceding bytes
 *
 * Numbers are big-endian. An entry includes its own outcome (created or replaced), so a retry with the same
 * idempotency key gets the same response from the log as from the table.
 */
import { assert } from '../../assert.js';
import {
  getFloat64,
  getUint16,
  getUint32,
  getFloat64AsInteger,
  setFloat64,
  setUint16,
  setUint32,
} from './big-endian.js';
import { allocateArenaBytes } from './byte-arena.js';
import { readLatin1, WireError } from './wire.js';
import type { Version } from '../model/operation.js';
import {
  checkMetadataLength,
  metadataBytes,
  readMetadata,
  writeMetadata,
  type RowMetadata,
} from '../model/row-metadata.js';

/** Computes the CRC-32 of `bytes`. */
export type ChecksumFunction = (bytes: Uint8Array) => number;

export const entryKinds = { put: 1, delete: 2, changes: 3 } as const;
/**
 * The kind of a log entry. A `changes` entry packs several changes into its value (see `log-entry-changes.ts`),
 * and its key is that of the first change.
 */
export type EntryKind = keyof typeof entryKinds;

export const entryHeaderBytes = 36;
/** The data format that introduced the entry layout and all current kinds of entries. */
const entryFormat = 4;
const flagCreated = 1;

/** A log entry as the state machines hold it. Other fields are decoded from `bytes` on demand. */
export interface Entry {
  epoch: number;
  seq: number;
  bytes: Uint8Array;
}

/** The decoded fields of a log entry. */
export interface EntryContent {
  kind: EntryKind;
  version: Version;
  /** Log time in milliseconds. It is never lower than that of the previous entry. See `state/partition-clock.ts`. */
  logTime: number;
  /** True if the key did not exist before this entry. */
  created: boolean;
  key: Uint8Array;
  contentType: string;
  /** The ID of the entry's idempotency record (see `../model/idempotency.ts`); '' if it has none. */
  idempotencyKey: string;
  metadata?: RowMetadata;
  value: Uint8Array;
}

function writeAscii(target: Uint8Array, at: number, text: string): void {
  for (let index = 0; index < text.length; index += 1) target[at + index] = text.charCodeAt(index);
}

/** Encodes a log entry and appends its checksum. */
export function encodeEntry(content: EntryContent, checksum: ChecksumFunction): Entry {
  const { key, contentType, idempotencyKey, value, version, metadata } = content;
  const metadataLength = metadataBytes(metadata);
  assert(key.length > 0 && key.length <= 0xffff, 'the key length is out of range');
  assert(
    contentType.length <= 255 && idempotencyKey.length <= 255 && metadataLength <= 255,
    'the content type, idempotency key or metadata is too long',
  );
  const length =
    entryHeaderBytes +
    key.length +
    contentType.length +
    idempotencyKey.length +
    metadataLength +
    value.length;
  const bytes = allocateArenaBytes(length + 4);
  bytes[0] = entryFormat;
  bytes[1] = entryKinds[content.kind];
  bytes[2] = content.created ? flagCreated : 0;
  bytes[3] = idempotencyKey.length;
  setFloat64(bytes, 4, version.epoch);
  setFloat64(bytes, 12, version.seq);
  setFloat64(bytes, 20, content.logTime);
  setUint16(bytes, 28, key.length);
  bytes[30] = contentType.length;
  bytes[31] = metadataLength;
  setUint32(bytes, 32, value.length);
  let at = entryHeaderBytes;
  bytes.set(key, at);
  writeAscii(bytes, (at += key.length), contentType);
  writeAscii(bytes, (at += contentType.length), idempotencyKey);
  writeMetadata(bytes, (at += idempotencyKey.length), metadata);
  bytes.set(value, at + metadataLength);
  setUint32(bytes, length, checksum(bytes.subarray(0, length)));
  return { epoch: version.epoch, seq: version.seq, bytes };
}

/**
 * Validates the format, lengths, kind and checksum of an entry. Every entry from a peer or from disk is
 * validated once.
 *
 * @throws {@link WireError} if the entry is invalid.
 */
export function parseEntry(bytes: Uint8Array, checksum: ChecksumFunction): Entry {
  if (bytes.length < entryHeaderBytes + 5) throw new WireError('the log entry is too short');
  if (bytes[0] !== entryFormat) throw new WireError(`the log entry has the unknown format ${bytes[0]}`);
  if ((bytes[1] ?? 0) < entryKinds.put || (bytes[1] ?? 0) > entryKinds.changes)
    throw new WireError(`the log entry has the unknown kind ${bytes[1]}`);
  checkMetadataLength(bytes[31] ?? 0);
  const shortFields = (bytes[3] ?? 0) + (bytes[30] ?? 0) + (bytes[31] ?? 0);
  const length = entryHeaderBytes + getUint16(bytes, 28) + shortFields + getUint32(bytes, 32);
  if (bytes.length !== length + 4 || getUint16(bytes, 28) === 0)
    throw new WireError('the log entry has an invalid length or an empty key');
  if (checksum(bytes.subarray(0, length)) !== getUint32(bytes, length))
    throw new WireError('the log entry does not match its checksum');
  const epoch = getFloat64AsInteger(bytes, 4);
  const seq = getFloat64AsInteger(bytes, 12);
  if (!Number.isSafeInteger(epoch) || !Number.isSafeInteger(seq) || epoch < 1 || seq < 1) {
    throw new WireError(`the log entry has an invalid epoch (${epoch}) or position (${seq})`);
  }
  return { epoch, seq, bytes };
}

/** Decodes the fields of a validated entry. Byte fields share memory with the entry. */
export function decodeEntryContent(entry: Entry): EntryContent {
  const { bytes } = entry;
  const contentTypeAt = entryHeaderBytes + getUint16(bytes, 28);
  const idempotencyAt = contentTypeAt + (bytes[30] ?? 0);
  const metadataAt = idempotencyAt + (bytes[3] ?? 0);
  const valueAt = metadataAt + (bytes[31] ?? 0);
  return {
    kind: bytes[1] === entryKinds.put ? 'put' : bytes[1] === entryKinds.delete ? 'delete' : 'changes',
    version: { epoch: entry.epoch, seq: entry.seq },
    logTime: getFloat64(bytes, 20),
    created: ((bytes[2] ?? 0) & flagCreated) !== 0,
    key: bytes.subarray(entryHeaderBytes, contentTypeAt),
    contentType: readLatin1(bytes, contentTypeAt, bytes[30] ?? 0),
    idempotencyKey: readLatin1(bytes, idempotencyAt, bytes[3] ?? 0),
    metadata: readMetadata(bytes, metadataAt, bytes[31] ?? 0),
    value: bytes.subarray(valueAt, valueAt + getUint32(bytes, 32)),
  };
}

export function readEntryKey({ bytes }: Entry): Uint8Array {
  return bytes.subarray(entryHeaderBytes, entryHeaderBytes + getUint16(bytes, 28));
}

/** Returns the sizes of the key and the metadata that a single-key entry stores. Both are 0 for a delete. */
export function readPutSizes({ bytes }: Entry): { key: number; metadata: number } {
  return { key: bytes[1] === entryKinds.put ? getUint16(bytes, 28) : 0, metadata: bytes[31] ?? 0 };
}

/** Returns the highest data format among `entries`. */
export function highestEntryFormat(entries: readonly Entry[]): number {
  let newest = entryFormat;
  for (const { bytes } of entries) newest = Math.max(newest, bytes[0] ?? 0);
  return newest;
}

export function isMultiKeyEntry({ bytes }: Entry): boolean {
  return bytes[1] === entryKinds.changes;
}

/** Returns the number of changes in an entry without decoding them. An entry without changes counts as one. */
export function countEntryChanges(entry: Entry): number {
  const { bytes } = entry;
  return isMultiKeyEntry(entry) ? Math.max(1, getUint32(bytes, bytes.length - 4 - getUint32(bytes, 32))) : 1;
}

export function readEntryTimestamp({ bytes }: Entry): number {
  return getFloat64(bytes, 20);
}

/** Converts a key to a string with one character per byte, for use as a map key. */
export function toKeyString(key: Uint8Array): string {
  return readLatin1(key, 0, key.length);
}

/** Converts a `toKeyString` string back to bytes. */
export function keyStringToBytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at += 1) bytes[at] = text.charCodeAt(at);
  return bytes;
}
