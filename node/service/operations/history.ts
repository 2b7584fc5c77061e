/** Lists the versions of a key that the log still contains, latest first. */
import type { HistoryQuery, HistoryResult } from '../../../core/protocol/messages/history-message.js';
import type { Operation } from '../operation.js';

export interface HistoryCommand {
  type: 'history';
  query: HistoryQuery;
  /** Whether to report which of the versions had a TTL. */
  includeTtl: boolean;
}

export const keyHistoryOperation: Operation<HistoryCommand, HistoryResult> = {
  access: 'read',

  permissions: ({ query }) => [{ verb: 'read', keys: query.key }],

  run: ({ query }, _caller, context, done) => context.store.history(query, done),
};
