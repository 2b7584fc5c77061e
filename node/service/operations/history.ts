/** Lists the versions of a key that the log still contains, latest first. */
import type { HistoryQuery, HistoryResult } from '../../../core/protocol/history.js';
import type { Operation } from '../operation.js';

export interface HistoryCommand {
  type: 'history';
  query: HistoryQuery;
}

export const history: Operation<HistoryCommand, HistoryResult> = {
  access: 'read',

  permissions: ({ query }) => [{ verb: 'read', keys: query.key }],

  run: ({ query }, _caller, { store }, done) => store.history(query, done),
};
