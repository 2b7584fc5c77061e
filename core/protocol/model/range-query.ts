/** Range queries from clients and their results. */
import type { KeyRange } from './key-range.js';
import type { Consistency, NotApplied } from './operation.js';
import type { RangeChunk, RangeProjection } from '../messages/range-read.js';

/**
 * Parameters of a hierarchical listing. Keys more than one level below the prefix are grouped into one row
 * per common prefix.
 */
export interface DelimiterGrouping {
  /** The prefix that all listed keys share. */
  prefix: Uint8Array;
  /** The separator between levels. Empty for a flat listing. */
  delimiter: Uint8Array;
}

export interface RangeQuery extends DelimiterGrouping {
  range: KeyRange;
  wanted: RangeProjection;
  isReverse: boolean;
  /** Maximum number of rows. */
  limit: number;
  /** Maximum total size of the values, in bytes. At least one row is returned regardless. */
  bytesMax: number;
  consistency: Consistency;
}

export type RangeResult =
  /** If the page is full, `next` is the position at which the next page starts. */
  ({ type: 'found' } & RangeChunk) | NotApplied;
