/** Tests watch cursors, the text form of the log positions from which clients resume. */
import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { formatCursor, parseCursor } from '../../../node/cluster/watch/cursor.js';
import '../../support/property-seed.js';

const partitionCount = 64;
const position = fc.record({
  epoch: fc.integer({ min: 1, max: 2 ** 52 - 1 }),
  seq: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
});
const positions = fc
  .uniqueArray(fc.tuple(fc.integer({ min: 0, max: partitionCount - 1 }), position), {
    selector: ([partition]) => partition,
  })
  .map((pairs) => new Map(pairs));

describe('a watch cursor', () => {
  it('round-trips', async () => {
    await fc.assert(
      fc.property(positions, (given) => {
        const text = formatCursor('here', partitionCount, given);
        expect(parseCursor(text, 'here', partitionCount)).toEqual(given);
      }),
    );
  });

  it('stays short by omitting partitions that have no entries', () => {
    const start = { epoch: 0, seq: 0 };
    const given = new Map(Array.from({ length: partitionCount }, (_, partition) => [partition, start]));
    given.set(9, { epoch: 493_341_936, seq: 3 });
    const text = formatCursor('here', partitionCount, given);
    expect(text.length).toBeLessThan(40);
    expect(parseCursor(text, 'here', partitionCount)).toEqual(given);
  });

  it('is rejected if it is for another cluster or partition count, truncated or malformed', () => {
    const text = formatCursor('here', partitionCount, new Map([[1, { epoch: 300, seq: 5_000 }]]));
    expect(parseCursor(text, 'there', partitionCount)).toBe('elsewhere');
    expect(parseCursor(text, 'here', 128)).toBe('elsewhere');
    for (let length = 0; length < text.length; length += 1)
      expect(parseCursor(text.slice(0, length), 'here', partitionCount)).toBeNull();
    expect(parseCursor(`${text}AAAA`, 'here', partitionCount)).toBeNull();
  });

  it('parses arbitrary input without throwing or yielding unsafe integers', async () => {
    await fc.assert(
      fc.property(fc.stringMatching(/^1\.[\w-]{0,60}$/), (text) => {
        const parsed = parseCursor(text, 'here', partitionCount);
        if (parsed === 'elsewhere') return;
        for (const { epoch, seq } of parsed?.values() ?? [])
          expect([epoch, seq].every(Number.isSafeInteger)).toBe(true);
      }),
    );
  });
});
