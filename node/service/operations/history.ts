/** Lists the versions of a key that the log still contains, latest first. */
import {
  type HistoryQuery,
  type HistoryResult,
  historyValueBytesMax,
} from '../../../core/protocol/messages/history-message.js';
import type { Operation } from '../operation.js';
import { whenReserved } from '../request-memory.js';

export interface HistoryCommand {
  type: 'history';
  query: HistoryQuery;
  /** Whether to report which of the versions had a TTL. */
  includeTtl: boolean;
}

export const keyHistoryOperation: Operation<HistoryCommand, HistoryResult> = {
  access: 'read',

  permissions: ({ query }) => [{ verb: 'read', keys: query.key }],

  run({ query }, { memory }, { store, limits }, done) {
    const valueBytes = query.hasValues
      ? Math.min(historyValueBytesMax, query.limit * limits.maxValueBytes)
      : 0;
    whenReserved(memory, limits.maxValueBytes + valueBytes, done, () => store.history(query, done));
  },
};
