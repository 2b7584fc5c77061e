/**
 * Hierarchical listings: keys more than one level below the prefix are grouped into one row per common
 * prefix.
 */
import { Buffer } from 'node:buffer';
import type { DelimiterGrouping } from '../../../../core/protocol/model/range-query.js';
import type { RangeRow } from '../../../../core/protocol/messages/range-read.js';

const noValue = new Uint8Array(0);

/**
 * Returns the row that represents a key in a hierarchical listing: the key's own row, or one for its common
 * prefix.
 */
export function groupByDelimiter(row: RangeRow, { prefix, delimiter }: DelimiterGrouping): RangeRow {
  if (delimiter.length === 0) return row;
  const key = Buffer.from(row.key.buffer, row.key.byteOffset, row.key.length);
  const at = key.indexOf(delimiter, prefix.length);
  if (at < 0) return row;
  return {
    key: row.key.subarray(0, at + delimiter.length),
    version: null,
    contentType: '',
    value: noValue,
  };
}
