/**
 * The rows of a listing as one byte string, which is how they travel from SQLite to the JSON response.
 *
 *   row:      ttl "," delay "," kind "," key length "," type length "," value length "," version "," key type value
 *   example:  1500,,,3,10,2,7-42,a/btext/plainhi
 *
 * Numbers are decimal, because SQL can produce that cheaply. An empty time is absent, and any other empty
 * number is 0.
 */
import { remainingDelayMs } from '../model/job-records.js';
import type { Row, Version } from '../model/operation.js';
import { remainingTtlMs, type RowMetadata } from '../model/row-metadata.js';
import type { ByteBuilder } from './byte-builder.js';
import { readLatin1, WireError } from './wire.js';

/**
 * A `prefix` row represents a group of keys, like a directory. `deleted` and `renewed` rows describe unapplied
 * changes to a row of the table, and disappear when they are merged with it.
 */
export const rowKinds = { key: 0, prefix: 1, deleted: 2, renewed: 3 } as const;

/** Consecutive rows of a range, in read order. There can be fewer than requested even if more remain. */
export interface RangeChunk {
  packed: Uint8Array;
  /** The number of rows or, if only a count was requested, of keys. */
  count: number;
  /** The bound of the unread part of the range, or null if nothing remains. See `unreadKeyRange`. */
  next: Uint8Array | null;
}

/** Appends a key. Its remaining times are relative to `logTime`, and are omitted if that is null. */
export function packRow(output: ByteBuilder, key: Uint8Array, row: Row, logTime: number | null): void {
  const { version, contentType, value, metadata } = row;
  const lengths = `${key.length},${contentType.length},${value.length}`;
  output.appendText(`${formatTimes(metadata, logTime)},,${lengths},${version.epoch}-${version.seq},`);
  output.append(key);
  output.appendText(contentType);
  output.append(value);
}

/** Appends a row that has no version and no value. `key` has one character per byte. */
export function packMarker(
  output: ByteBuilder,
  kind: 'prefix' | 'deleted' | 'renewed',
  key: string,
  metadata?: RowMetadata,
  logTime: number | null = null,
): void {
  output.appendText(`${formatTimes(metadata, logTime)},${rowKinds[kind]},${key.length},,,,${key}`);
}

function formatTimes(metadata: RowMetadata | undefined, logTime: number | null): string {
  if (metadata === undefined || logTime === null) return ',';
  return `${remainingTtlMs(metadata, logTime) ?? ''},${remainingDelayMs(metadata, logTime) ?? ''}`;
}

const comma = 0x2c;
const zero = 0x30;

/** Iterates over packed rows. The fields describe the current row, mostly as offsets in `bytes`. */
export class RowCursor {
  ttlMs: number | null = null;
  delayMs: number | null = null;
  kind = 0;
  start = 0;
  kindAt = 0;
  /** The version ends one byte before the key. Each later field ends where the next one starts. */
  versionAt = 0;
  keyAt = 0;
  typeAt = 0;
  valueAt = 0;
  end = 0;

  constructor(readonly bytes: Uint8Array) {}

  get key(): Uint8Array {
    return this.bytes.subarray(this.keyAt, this.typeAt);
  }

  /** Moves to the next row, and returns false if there is none. @throws WireError if it is truncated. */
  advance(): boolean {
    const { bytes } = this;
    if (this.end === bytes.length) return false;
    this.start = this.end;
    this.ttlMs = this.readNumber();
    this.delayMs = this.readNumber();
    this.kindAt = this.end;
    this.kind = this.readNumber() ?? 0;
    const keyBytes = this.readNumber() ?? 0;
    const typeBytes = this.readNumber() ?? 0;
    const valueBytes = this.readNumber() ?? 0;
    let at = (this.versionAt = this.end);
    while (at < bytes.length && bytes[at] !== comma) at += 1;
    this.keyAt = at + 1;
    this.typeAt = this.keyAt + keyBytes;
    this.valueAt = this.typeAt + typeBytes;
    this.end = this.valueAt + valueBytes;
    if (this.end > bytes.length) throw new WireError('a row of a listing is truncated');
    return true;
  }

  /** Compares the current key with a part of `other`, like `compareKeys`. */
  compareKey(other: Uint8Array, from: number, to: number): number {
    const { bytes, keyAt, typeAt } = this;
    const length = Math.min(typeAt - keyAt, to - from);
    for (let at = 0; at < length; at += 1) {
      const difference = (bytes[keyAt + at] ?? 0) - (other[from + at] ?? 0);
      if (difference !== 0) return difference;
    }
    return typeAt - keyAt - (to - from);
  }

  private readNumber(): number | null {
    const { bytes, end: from } = this;
    let value = 0;
    let at = from;
    for (let byte; (byte = bytes[at] ?? comma) >= zero; at += 1) value = 10 * value + byte - zero;
    this.end = at + 1;
    return at === from ? null : value;
  }
}

/** A listed key. Its value is empty unless values were requested. */
export interface RangeRow {
  key: Uint8Array;
  version: Version;
  contentType: string;
  value: Uint8Array;
  /** The remaining TTL. Only linearizable listings report it. */
  ttlMs: number | null;
  /** The remaining delay of a job. Only linearizable listings with values report it reliably. */
  delayMs: number | null;
}

/** Decodes a listing without a delimiter, for callers that process each key. The rows share its memory. */
export function unpackRows({ packed }: RangeChunk): RangeRow[] {
  const rows: RangeRow[] = [];
  for (const row = new RowCursor(packed); row.advance();) {
    const { key, versionAt, keyAt, typeAt, valueAt, end, ttlMs, delayMs } = row;
    const [epoch, seq] = readLatin1(packed, versionAt, keyAt - 1 - versionAt).split('-');
    const version = { epoch: Number(epoch), seq: Number(seq) };
    const contentType = readLatin1(packed, typeAt, valueAt - typeAt);
    rows.push({ key, version, contentType, value: packed.subarray(valueAt, end), ttlMs, delayMs });
  }
  return rows;
}
