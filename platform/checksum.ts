/** CRC-32 checksums (zlib) over raw bytes and over the fields of a small row. */
import { crc32 } from 'node:zlib';

export function checksum(bytes: Uint8Array): number {
  return crc32(bytes);
}

/**
 * Continues a running CRC-32 checksum, whose value so far is `start`, over `bytes`. Empty input returns
 * `start` without calling zlib, because zlib can reset the checksum when given an empty buffer.
 */
export function continueChecksum(bytes: Uint8Array, start: number): number {
  return bytes.length === 0 ? start : crc32(bytes, start);
}

/** Returns the checksum of `fields` in order, followed by `bytes`. Too slow for hot paths. */
export function checksumOfFields(fields: readonly (string | number)[], bytes?: Uint8Array | null): number {
  const start = crc32(JSON.stringify(fields));
  return bytes === undefined || bytes === null ? start : continueChecksum(bytes, start);
}
