/** Lists the versions of a key that the log still contains, latest first. */
import { expiryRecordKey, expiringKeyBytesMax } from '../../../core/protocol/model/expiry.js';
import type {
  HistoryQuery,
  HistoryResult,
  HistoricalVersion,
} from '../../../core/protocol/messages/history-message.js';
import type { NotAppliedOutcome } from '../../../core/protocol/model/operation.js';
import { KeyOrderedBatchExecutor } from '../../cluster/coordinator/batch.js';
import type { Operation, OperationContext } from '../operation.js';
import { formatVersion } from '../key-versions.js';

export interface HistoryCommand {
  type: 'history';
  query: HistoryQuery;
  /** Whether to report which of the versions had a TTL. */
  includeTtl: boolean;
}

/** The version history of a key. If requested, `expiring` contains the versions that had a TTL. */
export type VersionHistoryResult = HistoryResult & { expiring?: ReadonlySet<HistoricalVersion> };

/**
 * Number of slots of the batch concurrency limit that one lookup in a key's version history occupies. A write
 * occupies one slot. With the default limit, four lookups run at once. The number is high because a worker
 * accepts only a few concurrent history reads.
 */
const lookupWeight = 64;

export const keyHistoryOperation: Operation<HistoryCommand, VersionHistoryResult> = {
  access: 'read',

  permissions: ({ query }) => [{ verb: 'read', keys: query.key }],

  run({ query, includeTtl }, _caller, context, done) {
    context.store.history(query, (result) => {
      if (!includeTtl || result.type !== 'found' || query.key.length > expiringKeyBytesMax)
        return done(result);
      // The store reuses the memory of the values after this callback returns.
      const changes = result.changes.map((change) => ({ ...change, value: new Uint8Array(change.value) }));
      findExpiring(query.key, changes, context, (expiring) =>
        done(expiring instanceof Set ? { ...result, changes, expiring } : expiring),
      );
    });
  },
};

/**
 * Determines which versions in a key's history were written with a TTL. For each
 * version, it checks whether the same log entry also wrote the internal row that stores the key's expiry.
 */
function findExpiring(
  key: Uint8Array,
  changes: readonly HistoricalVersion[],
  { store }: OperationContext,
  done: (expiring: Set<HistoricalVersion> | NotAppliedOutcome) => void,
): void {
  const expiring = new Set<HistoricalVersion>();
  let failure: NotAppliedOutcome | null = null;
  const query = { key: expiryRecordKey(key), throughSeq: 0, limit: 1, hasValues: false };
  const puts = changes.filter(({ isDelete }) => !isDelete);
  new KeyOrderedBatchExecutor(puts, {
    keyOf: ({ version }) => formatVersion(version),
    weightOf: () => lookupWeight,
    run: (change, _index, onItemDone) =>
      store.history({ ...query, version: change.version }, (record) => {
        if (record.type === 'notApplied') failure = record;
        // If the entry was just compacted, the safe assumption is that the version had a TTL.
        else if (record.type === 'gone' || record.changes[0]?.isDelete === false) expiring.add(change);
        onItemDone();
      }),
    done: () => done(failure ?? expiring),
  }).start();
}
