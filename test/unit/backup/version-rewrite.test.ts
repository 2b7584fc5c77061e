import { describe, expect, it } from '@jest/globals';
import {
  rewriteTransactionResultEpoch,
  rewriteValueEpoch,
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
import {
  committedChanges,
  decodeIntent,
  encodeIntent,
  intentKey,
} from '../../../core/protocol/model/transaction-records.js';

const key = new TextEncoder().encode('session');
const deadline = { at: 5_000, ttlMs: 700, version: { epoch: 3, seq: 9 } };

describe('rewriting versions to a new epoch during a restore', () => {
  it('updates the key version that is recorded with each TTL and job claim', () => {
    const value = rewriteValueEpoch(expiryRecordKey(key), formatExpiryRecord(deadline), 80);
    expect(parseExpiryRecord(value)).toEqual({ ...deadline, version: { epoch: 80, seq: 9 } });
    const claim = { ...deadline, extra: '1 4 5 1000 9000' };
    expect(
      parseExpiryRecord(rewriteValueEpoch(expiryRecordKey(key), formatExpiryRecord(claim), 80)),
    ).toMatchObject({
      extra: '1 4 5 1000 9000',
      version: { epoch: 80 },
    });
    expect(
      parseExpiryRecord(rewriteValueEpoch(jobClaimRecordKey(key), formatExpiryRecord(deadline), 80)).version
        .epoch,
    ).toBe(80);
  });

  it('leaves values that contain no version unchanged', () => {
    const value = formatExpiryRecord(deadline);
    for (const other of [key, expiryIndexKey(5_000, key)])
      expect(rewriteValueEpoch(other, value, 80)).toBe(value);
  });

  it('keeps the token of an intent, and its TTLs follow the versions of their keys', () => {
    const token = { epoch: 3, seq: 12 };
    const changes = [token, deadline.version].map((version) => ({
      ...{ kind: 'put' as const, created: true, contentType: '', key: expiryRecordKey(key) },
      value: formatExpiryRecord({ ...deadline, version }),
    }));
    const stored = encodeIntent({ token, preparedAt: 0, sharedKeys: [], exclusiveKeys: [key], changes });
    const restored = decodeIntent(rewriteValueEpoch(intentKey('7-3-1'), stored, 80));
    expect(restored.token).toEqual(token);
    const committed = committedChanges(restored, { epoch: 81, seq: 13 });
    expect(committed.map(({ value }) => parseExpiryRecord(value).version)).toEqual([
      { epoch: 81, seq: 13 },
      { epoch: 80, seq: 9 },
    ]);
  });

  it('updates the versions in stored transaction results', () => {
    const row = { key, version: { epoch: 3, seq: 9 }, contentType: '', value: key };
    const result = {
      outcome: 'done' as const,
      results: [{ type: 'increment' as const, value: 4 }],
      rows: [row, { ...row, version: null }],
    };
    const renewed = decodeTransactionResult(
      rewriteTransactionResultEpoch(encodeTransactionResult(result), 80),
    );
    expect(renewed.rows.map(({ version }) => version)).toEqual([{ epoch: 80, seq: 9 }, null]);
    expect(renewed.results).toEqual(result.results);
    const unreadable = Uint8Array.of(1, 2, 3);
    expect(rewriteTransactionResultEpoch(unreadable, 80)).toBe(unreadable);
  });
});
