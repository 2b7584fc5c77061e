/** Range queries from clients and their results. */
import type { NotAppliedOutcome } from './operation.js';
import type { RangeChunk, PartitionRangeRead } from '../messages/range-read.js';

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

/** A range read across all partitions. */
export type RangeQuery = PartitionRangeRead & DelimiterGrouping;

export type RangeResult =
  /**
   * The result of a range query: one page of rows, or the reason why the query was not executed. If the page
   * is full, its `next` field is the key at which the next page starts.
   */
  ({ type: 'found' } & RangeChunk) | NotAppliedOutcome;
