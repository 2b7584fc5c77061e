/** What a client asks of many keys, and every answer that it can get. */
import type { KeyRange } from './key-range.js';
import type { Consistency, NotApplied } from './operation.js';
import type { RangePart, Wanted } from './range-read.js';

/** Keys as a tree: what lies further down than one level is listed as one row. */
export interface Levels {
  /** What all keys begin with. */
  prefix: Uint8Array;
  /** Ends a level; empty: there are none. */
  delimiter: Uint8Array;
}

export interface RangeQuery extends Levels {
  range: KeyRange;
  wanted: Wanted;
  isReverse: boolean;
  /** Rows. */
  limit: number;
  /** Of the values together; one row at least. */
  bytesMax: number;
  consistency: Consistency;
}

export type RangeResult =
  /** `next` of a page that is full: what comes after it begins there. */
  ({ type: 'found' } & RangePart) | NotApplied;
