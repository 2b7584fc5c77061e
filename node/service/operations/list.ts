/** Lists or counts the keys in a range. */
import type { RangeQuery, RangeResult } from '../../../core/protocol/model/range-query.js';
import type { Operation } from '../operation.js';
import { malformedQueryError } from '../write.js';
import { listWithin } from '../request-memory.js';

export interface ListCommand {
  type: 'list';
  query: RangeQuery;
  /** Requests the remaining TTL of each key. */
  includeTtl: boolean;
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
