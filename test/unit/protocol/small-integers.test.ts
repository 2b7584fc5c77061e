/**
 * Checks that integers decoded from floats are stored as V8 small integers (Smis). V8's serialization format
 * distinguishes the two representations.
 */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { serialize } from 'node:v8';
import { toV8SmallInteger } from '../../../core/protocol/wire/big-endian.js';
import { encodeEntry, decodeEntryContent, parseEntry } from '../../../core/protocol/wire/log-entry.js';
import { unpackEntries, packEntries } from '../../../node/storage/entry-batch.js';

/**
 * Returns whether `value` is a Smi. The tag after the two-byte header is `I` for a Smi and `N` for a float.
 */
function isSmall(value: unknown): boolean {
  return typeof value === 'number' && serialize(value)[2] === 'I'.charCodeAt(0);
}

const checksum = () => 5;
const entry = encodeEntry(
  {
    kind: 'put',
    version: { epoch: 3, seq: 7 },
    logTime: 1_000,
    created: true,
    key: Uint8Array.of(107),
    contentType: '',
    idempotencyKey: '',
    value: Uint8Array.of(1, 2),
  },
  checksum,
);

describe('V8’s small integer representation', () => {
  it('is used for the result of toV8SmallInteger, even if the input was stored as a float', () => {
    const [float = 0] = Float64Array.of(7);
    expect(isSmall(7)).toBe(true);
    expect(isSmall(float)).toBe(false);
    expect(isSmall(toV8SmallInteger(float))).toBe(true);
  });

  it('is requested with toV8SmallInteger, which returns a number equal to its input', async () => {
    const any = fc.oneof(fc.integer(), fc.maxSafeNat(), fc.double({ noNaN: true }));
    await fc.assert(fc.property(any, (value) => expect(toV8SmallInteger(value) === value).toBe(true)));
    for (const value of [2 ** 31 - 1, 2 ** 31, -(2 ** 31), 2 ** 32, 2 ** 53 - 1, 0.5, -0.5, Infinity])
      expect(toV8SmallInteger(value)).toBe(value);
    expect(toV8SmallInteger(-0)).toBe(0);
    expect(toV8SmallInteger(NaN)).toBeNaN();
  });

  it('is used for the epoch and sequence number of parsed and unpacked entries', () => {
    const parsed = parseEntry(entry.bytes, checksum);
    expect(parsed).toEqual(entry);
    const [unpacked] = unpackEntries(packEntries([parsed]));
    for (const { epoch, seq } of [
      parsed,
      decodeEntryContent(parsed).version,
      unpacked ?? { epoch: 0.5, seq: 0.5 },
    ])
      expect([isSmall(epoch), isSmall(seq)]).toEqual([true, true]);
  });
});
