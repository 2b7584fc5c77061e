/** Lists or counts the keys in a range. */
import type { KeyRange } from '../../../core/protocol/model/key-range.js';
import type { RangeQuery, RangeResult } from '../../../core/protocol/model/range-query.js';
import type { Operation } from '../operation.js';
import { malformedQueryError } from '../write.js';
import { listWithin } from '../request-memory.js';

/** Maximum total size of the values in one page of a listing, in bytes. */
export const pageBytesMax = 8 * 1024 * 1024;

export interface ListCommand {
  type: 'list';
  query: RangeQuery;
  /** Requests the remaining TTL of each key. */
  includeTtl: boolean;
}

const noBytes = new Uint8Array(0);

/**
 * Builds a query that lists the keys in `range` in ascending order, with linearizable consistency. Keys are
 * not grouped by a delimiter.
 */
export function buildRangeQuery(range: KeyRange, limit: number, wanted: RangeQuery['wanted']): RangeQuery {
  const flat = { isReverse: false, delimiter: noBytes, prefix: noBytes };
  return { ...flat, consistency: 'linearizable', range, limit, wanted, bytesMax: pageBytesMax };
}

export const listKeysOperation: Operation<ListCommand, RangeResult> = {
  access: 'read',

  validate({ query: { delimiter, wanted, consistency }, includeTtl }, where) {
    if (includeTtl && (delimiter.length > 0 || wanted === 'count' || consistency === 'eventual'))
      throw malformedQueryError('includeTtl cannot be combined with count, delimiter or consistency', where);
  },

  permissions: ({ query }) => [{ verb: 'read', keys: query.range }],

  run({ query }, { memory }, context, done) {
    listWithin(memory, context.store, query, done);
  },
};
