/**
 * Finishes the cross-partition transactions that were in progress at a recovery point, for readers that have
 * no cluster to do so. The rule is the same as in a cluster's recovery: an intent is applied exactly when the
 * coordinator partition has a commit record with the intent's token.
 */
import { buildDeleteChange } from '../../core/protocol/wire/log-entry-changes.js';
import {
  attemptIdOfKey,
  commitRecordRange,
  committedIntentToken,
  coordinatorPartitionOf,
  decodeCommitRecord,
  decodeIntent,
  hasToken,
  intentRange,
  type AttemptId,
  type CommitRecord,
} from '../../core/protocol/model/transaction-records.js';
import { isRuleEnabled } from '../../core/safety-rules.js';
import type { RestoredPartition } from './restored-partition.js';

/** Returns the commit records of a partition, by attempt ID. */
export function readCommitRecords(coordinator: RestoredPartition): [AttemptId, CommitRecord][] {
  return Array.from(coordinator.rows(commitRecordRange), ({ key, value }) => [
    attemptIdOfKey(key),
    decodeCommitRecord(value),
  ]);
}

/**
 * Applies the committed intents of a partition, and removes all of its intents.
 *
 * A written key gets the position of its intent as its version. No other version of the key has that
 * position or a later one, because the key has been locked since then.
 *
 * @param loadRecords - Returns the commit records of the given partitions at the same recovery point.
 */
export async function resolveIntents(
  participant: RestoredPartition,
  loadRecords: (coordinators: readonly number[]) => Promise<ReadonlyMap<AttemptId, CommitRecord>>,
): Promise<void> {
  const rows = [...participant.rows(intentRange)];
  if (rows.length === 0) return;
  const records = await loadRecords(rows.map(({ key }) => coordinatorPartitionOf(attemptIdOfKey(key))));
  for (const { key, epoch, seq, value } of rows) {
    const intent = decodeIntent(value);
    const token = committedIntentToken(records.get(attemptIdOfKey(key)) ?? [], participant.partition);
    const isCommitted = hasToken(intent, token) || !isRuleEnabled('restore-checks-commit-record');
    const isApplied = isCommitted && isRuleEnabled('restore-keeps-intents');
    const changes = isApplied ? intent.changes : [];
    participant.applyChanges([...changes, buildDeleteChange(key)], { epoch, seq });
  }
}
