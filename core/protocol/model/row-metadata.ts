/**
 * The expiry time and the job state of a key. They are stored in the log entry and in the row that store the
 * value, so a put replaces them and a delete removes them. A renewal replaces them without the value.
 *
 * Times are in milliseconds of the partition's log time. A deadline takes effect only through a log entry, so
 * no replica hides a key based on its own clock.
 *
 *   encoding:  expiresAt f64 | releaseAt f64 | job     (no bytes for a key without metadata)
 */
import { getFloat64, setFloat64 } from '../wire/big-endian.js';
import { u8, WireError, type Codec } from '../wire/wire.js';

/** The metadata of a key. A permanent key without job state has `undefined` instead. */
export interface RowMetadata {
  /** The time at which the key is deleted, or 0 if it is permanent. */
  readonly expiresAt: number;
  /** The time at which the job is released, or 0 if no release is scheduled. */
  readonly releaseAt: number;
  /** The encoded state of a job, at most 239 bytes. Empty if the key has none. */
  readonly job: Uint8Array;
}

/** Size of encoded metadata without job state. */
export const timesBytes = 16;
const noJob = new Uint8Array(0);

/** Returns the metadata with the given fields, or undefined if none of them is set. */
export function createMetadata(
  expiresAt = 0,
  releaseAt = 0,
  job: Uint8Array = noJob,
): RowMetadata | undefined {
  return expiresAt === 0 && releaseAt === 0 && job.length === 0 ? undefined : { expiresAt, releaseAt, job };
}

/** Returns the earlier of a key's deadlines, or infinity if it has none. */
export function earliestDeadline(metadata: RowMetadata | undefined): number {
  return metadata === undefined
    ? Infinity
    : Math.min(metadata.expiresAt || Infinity, metadata.releaseAt || Infinity);
}

/** Returns the remaining TTL of a key in milliseconds, or null if it is permanent. */
export function remainingTtlMs(metadata: RowMetadata | undefined, logTime: number): number | null {
  return metadata === undefined || metadata.expiresAt === 0
    ? null
    : Math.max(0, metadata.expiresAt - logTime);
}

/** Returns the size of the encoded metadata, in bytes. */
export function metadataBytes(metadata: RowMetadata | undefined): number {
  return metadata === undefined ? 0 : timesBytes + metadata.job.length;
}

/** Encodes metadata at offset `at` of `target`, which must have space for {@link metadataBytes} bytes. */
export function writeMetadata(target: Uint8Array, at: number, metadata: RowMetadata | undefined): void {
  if (metadata === undefined) return;
  setFloat64(target, at, metadata.expiresAt);
  setFloat64(target, at + 8, metadata.releaseAt);
  if (metadata.job.length > 0) target.set(metadata.job, at + timesBytes);
}

/** Throws a `WireError` unless encoded metadata can have `length` bytes. */
export function checkMetadataLength(length: number): void {
  if (length > 0 && length < timesBytes) throw new WireError('the metadata of a key is too short');
}

/** Decodes `length` bytes of metadata at offset `at`. The result shares no memory with `source`. */
export function readMetadata(source: Uint8Array, at: number, length: number): RowMetadata | undefined {
  if (length === 0) return undefined;
  const job = length === timesBytes ? noJob : new Uint8Array(source.subarray(at + timesBytes, at + length));
  return createMetadata(getFloat64(source, at), getFloat64(source, at + 8), job);
}

/** Codec for metadata with a length prefix. */
export const metadataCodec: Codec<RowMetadata | undefined> = {
  write(writer, metadata) {
    const length = metadataBytes(metadata);
    u8.write(writer, length);
    if (length === 0) return;
    writer.reserve(length);
    writer.at += length;
    writeMetadata(writer.written, writer.at - length, metadata);
  },
  read(reader) {
    const length = u8.read(reader);
    checkMetadataLength(length);
    return readMetadata(reader.bytes, reader.skip(length), length);
  },
};
