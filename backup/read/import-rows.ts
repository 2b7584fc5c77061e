/**
 * Converts the keys of a backup to `/v1/import` rows, for restoring them into a running cluster. State that a
 * client cannot write is omitted: versions, idempotency records and job claims.
 */
import { Buffer } from 'node:buffer';
import { toKeyString } from '../../core/protocol/wire/log-entry.js';
import { expiryRecordKey, parseExpiryRecord, type ExpiryRecord } from '../../core/protocol/model/expiry.js';
import { isJobDelayRecord } from '../../core/protocol/model/job-records.js';
import { rangeOfPrefix } from '../../core/protocol/model/key-range.js';
import { jobClaimRecordKey } from '../../core/protocol/model/queue.js';
import { isRuleEnabled } from '../../core/safety-rules.js';
import type { RestoredRow } from '../restore-keys.js';
import type { RestoredPartition } from './restored-partition.js';
import type { StoredRow } from '../../platform/row-checksum.js';
import { toJsonValueFields } from '../../platform/json-value-fields.js';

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
  const range = rangeOfPrefix(prefix);
  const expiryOf = indexExpiryRecords(source, prefix, expiryRecordKey);
  const claimOf = indexExpiryRecords(source, prefix, jobClaimRecordKey);
  const toImportRow = (row: StoredRow): RestoredRow => {
    const claim = claimOf(row);
    const delayMs =
      claim !== undefined && isJobDelayRecord(claim) ? claim.at - source.logTime - elapsedMs : 0;
    return delayMs > 0
      ? { ...formatRow(row), notBefore: new Date(wallMs + delayMs).toISOString() }
      : formatRow(row);
  };
  for (const row of source.rows(range)) {
    const expiry = expiryOf(row);
    const remainingMs = expiry === undefined ? null : expiry.at - source.logTime - elapsedMs;
    if (remainingMs === null || !isRuleEnabled('expired-keys-not-restored')) yield toImportRow(row);
    else if (remainingMs > 0) yield { ...toImportRow(row), ttl: remainingMs / 1_000 };
    else onExpired();
  }
}

/**
 * Loads the expiry metadata that a backup stores for the keys that start with `prefix`.
 *
 * Returns a function that looks up the metadata of a row. The lookup returns undefined if there is no
 * metadata, or if the metadata belongs to a different version of the key.
 */
function indexExpiryRecords(
  source: Source,
  prefix: Uint8Array,
  internalKey: (key: Uint8Array) => Uint8Array,
): (row: StoredRow) => ExpiryRecord | undefined {
  const records = new Map<string, ExpiryRecord>();
  for (const { key, value } of source.rows(rangeOfPrefix(internalKey(prefix))))
    records.set(toKeyString(key), parseExpiryRecord(value));
  return ({ key, epoch, seq }) => {
    const expiry = records.size === 0 ? undefined : records.get(toKeyString(internalKey(key)));
    return expiry?.version.epoch === epoch && expiry.version.seq === seq ? expiry : undefined;
  };
}

function formatRow({ key, value, contentType }: StoredRow): RestoredRow {
  const type = contentType === '' ? {} : { contentType };
  return { key: Buffer.from(key).toString('utf8'), ...toJsonValueFields(value), ...type };
}
