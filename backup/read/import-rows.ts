/**
 * Converts the keys of a backup to `/v1/import` rows, for restoring them into a running cluster. State that a
 * client cannot write is omitted: versions, idempotency records and job claims.
 */
import { Buffer } from 'node:buffer';
import { remainingDelayMs } from '../../core/protocol/model/job-records.js';
import { rangeOfPrefix } from '../../core/protocol/model/key-range.js';
import { isRuleEnabled } from '../../core/safety-rules.js';
import type { RestoredRow } from '../restore-keys.js';
import type { RestoredPartition } from './restored-partition.js';
import type { StoredRow } from '../../platform/row-checksum.js';
import { toJsonValueFields } from '../../platform/json-value-fields.js';
import { remainingTtlMs } from '../../core/protocol/model/row-metadata.js';

export interface KeyRestoreFilter {
  prefix: Uint8Array;
  /**
   * Age of the restored data, in milliseconds. It is subtracted from the remaining TTL of each restored key.
   */
  elapsedMs: number;
  /** The current wall-clock time. */
  wallMs: number;
  /**
   * Called for each key that has expired by now. Such keys are skipped, because an old session or lock must
   * not be revived.
   */
  onExpired: () => void;
}

type Source = Pick<RestoredPartition, 'rows' | 'logTime'>;

/** Yields the keys of one partition as rows for `/v1/import`. */
export function* toImportRows(
  source: Source,
  { prefix, elapsedMs, wallMs, onExpired }: KeyRestoreFilter,
): Generator<RestoredRow, void, undefined> {
  const logTime = source.logTime + elapsedMs;
  for (const row of source.rows(rangeOfPrefix(prefix))) {
    const ttlMs = remainingTtlMs(row.metadata, logTime);
    const delayMs = remainingDelayMs(row.metadata, logTime) ?? 0;
    const restored = formatRow(row);
    if (delayMs > 0) restored.notBefore = new Date(wallMs + delayMs).toISOString();
    if (ttlMs === null || !isRuleEnabled('expired-keys-not-restored')) yield restored;
    else if (ttlMs > 0)
      yield { ...restored, ttl: ttlMs / 1_000, expiresAt: new Date(wallMs + ttlMs).toISOString() };
    else onExpired();
  }
}

function formatRow({ key, value, contentType }: StoredRow): RestoredRow {
  const type = contentType === '' ? {} : { contentType };
  return { key: Buffer.from(key).toString('utf8'), ...toJsonValueFields(value), ...type };
}
