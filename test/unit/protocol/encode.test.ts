/** Tests that the buffer which `encode` reuses never affects its results. */
import { describe, expect, it } from '@jest/globals';
import { encode, list, u8, WireError, type Codec } from '../../../core/protocol/wire/wire.js';

describe('encode', () => {
  it('does not change an earlier result', () => {
    expect([encode(u8, 1), encode(u8, 2)]).toEqual([Uint8Array.of(1), Uint8Array.of(2)]);
  });

  it('discards the partial output of an invalid value', () => {
    expect(() => encode(list(u8, 2), [1, -1])).toThrow(WireError);
    expect(encode(u8, 3)).toEqual(Uint8Array.of(3));
  });

  it('can be called by a codec', () => {
    const nested: Codec<number> = { ...u8, write: (writer, value) => writer.raw(encode(u8, value)) };
    encode(u8, 0);
    expect(encode(list(nested, 2), [7, 8])).toEqual(Uint8Array.of(0, 0, 0, 2, 7, 8));
  });
});
