import { describe, expect, it } from '@jest/globals';
import {
  rewriteTransactionResultEpoch,
  rewriteExpiryRecordEpoch,
} from '../../../core/backup/rewrite-restored-versions.js';
import {
  expiryRecordKey,
  expiryIndexKey,
  formatExpiryRecord,
  parseExpiryRecord,
} from '../../../core/protocol/model/expiry.js';
import { jobClaimRecordKey } from '../../../core/protocol/model/queue.js';
import {
  decodeTransactionResult,
  encodeTransactionResult,
} from '../../../core/protocol/model/transaction.js';

const key = new TextEncoder().encode('session');
const deadline = { at: 5_000, ttlMs: 700, version: { epoch: 3, seq: 9 } };

describe('rewriting versions to a new epoch during a restore', () => {
  it('updates the key version that is recorded with each TTL and job claim', () => {
    const value = rewriteExpiryRecordEpoch(expiryRecordKey(key), formatExpiryRecord(deadline), 80);
    expect(parseExpiryRecord(value)).toEqual({ ...deadline, version: { epoch: 80, seq: 9 } });
    const owned = { ...deadline, owner: 'user-1 x' };
    expect(
      parseExpiryRecord(rewriteExpiryRecordEpoch(expiryRecordKey(key), formatExpiryRecord(owned), 80)),
    ).toMatchObject({
      owner: 'user-1 x',
      version: { epoch: 80 },
    });
    expect(
      parseExpiryRecord(rewriteExpiryRecordEpoch(jobClaimRecordKey(key), formatExpiryRecord(deadline), 80))
        .version.epoch,
    ).toBe(80);
  });

  it('leaves values that contain no version unchanged', () => {
    const value = formatExpiryRecord(deadline);
    for (const other of [key, expiryIndexKey(5_000, key)])
      expect(rewriteExpiryRecordEpoch(other, value, 80)).toBe(value);
  });

  it('updates the versions in stored transaction results', () => {
    const row = { key, version: { epoch: 3, seq: 9 }, contentType: '', value: key };
    const result = { outcome: 'done' as const, numbers: [4], rows: [row, { ...row, version: null }] };
    const renewed = decodeTransactionResult(
      rewriteTransactionResultEpoch(encodeTransactionResult(result), 80),
    );
    expect(renewed.rows.map(({ version }) => version)).toEqual([{ epoch: 80, seq: 9 }, null]);
    expect(renewed.numbers).toEqual([4]);
    const unreadable = Uint8Array.of(1, 2, 3);
    expect(rewriteTransactionResultEpoch(unreadable, 80)).toBe(unreadable);
  });
});
