/** Tests which stored values a primary keeps in memory while it evaluates a transaction. */
import { expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { TransactionOperation } from '../../../core/protocol/model/transaction.js';
import { encodeTransactionWrite } from '../../../node/service/store-operations.js';
import { KeyLookup } from '../../../node/replica/key-lookup.js';

const row = { version: { epoch: 1, seq: 7 }, contentType: '', value: new Uint8Array(100) };
const plain = { contentType: '', value: new Uint8Array(0), by: 0, min: null, max: null };

it.each<[TransactionOperation['type'], number]>([
  ['end', 0],
  ['endTied', 0],
  ['close', 0],
  ['release', 100],
  ['increment', 100],
])('the key lookup for a %s operation keeps the version and %d bytes of the value', (type, bytes) => {
  const stored = new KeyLookup({ get: () => row } as never, { context: {} } as never, () => undefined);
  const operations = [{ ...plain, type, key: Uint8Array.of(97) }];
  const rows = stored.transactionRows(
    0,
    encodeTransactionWrite({ conditions: [], operations, reads: [] }, '', defaultLimits),
  );
  const found = typeof rows === 'object' ? rows?.get('a') : null;
  expect([found?.version, found?.value.length]).toEqual([row.version, bytes]);
});
