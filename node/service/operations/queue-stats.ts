/** Counts the jobs of a queue by state. */
import { rangeOfPrefix } from '../../../core/protocol/model/key-range.js';
import { notAppliedOutcome, type NotAppliedOutcome } from '../../../core/protocol/model/operation.js';
import { resultsOfType, type ResultOf } from '../../../core/protocol/model/transaction-operations.js';
import type { Operation } from '../operation.js';
import { runTransaction } from '../store-operations.js';
import { checkQueueName } from '../write.js';

export interface QueueStatsCommand {
  type: 'queueStats';
  queue: Uint8Array;
}

export type QueueStatsResult = ResultOf<'queueStats'> | NotAppliedOutcome;

export const queueStatsOperation: Operation<QueueStatsCommand, QueueStatsResult> = {
  access: 'read',
  validate: ({ queue }, where) => checkQueueName(queue, 'prefix', where),
  permissions: ({ queue }) => [{ verb: 'read', keys: rangeOfPrefix(queue) }],

  run({ type, queue }, caller, context, done) {
    const transaction = { conditions: [], operations: [{ type, key: queue }], reads: [] };
    runTransaction(transaction, '', caller, context, (result) => {
      if (result.type === 'notApplied') return done(result);
      const [stats] = result.type === 'unchanged' ? resultsOfType(type, result.results) : [];
      done(stats ?? notAppliedOutcome('unavailable', 'the primary did not respond'));
    });
  },
};
