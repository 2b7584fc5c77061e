/** Which keys of a range end by themselves, and when: it is hidden beside them, in the same order. */
import { Buffer } from 'node:buffer';
import { keyText } from '../../core/protocol/entry.js';
import { deadlineKey, parseDeadline } from '../../core/protocol/expiry.js';
import { placeAfter } from '../../core/protocol/key-range.js';
import type { KeyRange } from '../../core/protocol/key-range.js';
import type { NotApplied } from '../../core/protocol/operation.js';
import type { RangeQuery } from '../../core/protocol/range-query.js';
import { placeBytesMax } from '../../core/protocol/range-read.js';
import type { RangeRow } from '../../core/protocol/range-read.js';
import type { Store } from '../ports.js';

/**
 * Milliseconds that are left, or -1 if it ends with another key: by the key's name in the version that ends.
 * One that was written since stays.
 */
export type Times = Map<string, number>;
type Done = (times: Times | NotApplied) => void;

/** Behind all keys. */
const last = Uint8Array.of(0xff);

export function nameInVersion({ key, version }: Pick<RangeRow, 'key' | 'version'>): string {
  return `${version?.epoch}-${version?.seq} ${keyText(key)}`;
}

/** Keys that end are shorter than others, so cut off it still stands between the same two of them. */
function placeOf(key: Uint8Array): Uint8Array {
  return deadlineKey(key).subarray(0, placeBytesMax);
}

/** `query`: what the keys themselves are listed with. */
export function timesIn(
  store: Pick<Store, 'list'>,
  query: RangeQuery,
  { start, end }: KeyRange,
  done: Done,
): void {
  const form = { delimiter: new Uint8Array(0), isReverse: false, wanted: 'values' } as const;
  const range = { start: placeOf(start), end: placeOf(end ?? last) };
  const times: Times = new Map();
  const readOn = (place: Uint8Array) => {
    store.list({ ...query, ...form, range: { ...range, start: place } }, (found) => {
      if (found.type !== 'found') return done(found);
      for (const { key, value } of found.rows) {
        const { version, at, owner } = parseDeadline(value);
        const left = owner === undefined ? at : -1;
        times.set(nameInVersion({ key: key.subarray(2), version }), left);
      }
      if (found.next !== null) readOn(found.next);
      else done(times);
    });
  };
  readOn(range.start);
}

/** Of the keys on a page. */
export function timesOf(
  store: Pick<Store, 'list'>,
  query: RangeQuery,
  rows: readonly RangeRow[],
  done: Done,
): void {
  const [one, other] = [rows[0]?.key, rows.at(-1)?.key];
  if (one === undefined || other === undefined) return done(new Map());
  const [start, end] = Buffer.compare(one, other) < 0 ? [one, other] : [other, one];
  timesIn(store, query, { start, end: placeAfter(end) }, done);
}
