import { describe, expect, it } from '@jest/globals';
import { rewriteTransactionResultEpoch } from '../../../core/backup/rewrite-restored-versions.js';
import {
  decodeTransactionResult,
  encodeTransactionResult,
} from '../../../core/protocol/model/transaction.js';

const key = new TextEncoder().encode('session');

describe('rewriting versions to a new epoch during a restore', () => {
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
