/** Key ranges, as used by listings, counts and range deletes. */
import { callOptionTypes, rejectArgument } from '../arguments.js';
import type { Query } from '../transport/json-request.js';
import type { CallOptions } from '../transport/transport.js';

/** Selects keys of a collection, either by `prefix` or by `start` and `end`. Keys sort by their UTF-8 bytes. */
export interface RangeOptions extends CallOptions {
  /** Selects the keys with this prefix. Returned keys include it. */
  prefix?: string | undefined;
  /** Inclusive lower bound. Defaults to the start of the collection. */
  start?: string | undefined;
  /** Exclusive upper bound, which must sort after `start`. Defaults to the end of the collection. */
  end?: string | undefined;
}

export const rangeOptionTypes = {
  ...callOptionTypes,
  prefix: 'string',
  start: 'string',
  end: 'string',
} as const;

/** Returns the query parameters for a range within the collection whose prefix is `base`. */
export function rangeQuery(base: string, { prefix = '', start, end }: RangeOptions): Query {
  if (start === undefined && end === undefined) return { prefix: base + prefix };
  if (prefix !== '') rejectArgument('prefix cannot be combined with start or end');
  return { start: base + (start ?? ''), end: end === undefined ? prefixUpperBound(base) : base + end };
}

/** Returns the first string after all strings with `prefix`, or undefined if there is none. */
function prefixUpperBound(prefix: string): string | undefined {
  const characters = Array.from(prefix.replace(/\u{10ffff}+$/u, ''));
  const last = characters.pop()?.codePointAt(0);
  if (last === undefined) return undefined;
  // Surrogates have no UTF-8 encoding.
  return characters.join('') + String.fromCodePoint(last === 0xd7ff ? 0xe000 : last + 1);
}
