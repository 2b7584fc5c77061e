/** Tests which stored values a primary keeps in memory while it evaluates a transaction. */
import { expect, it, jest } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import type { Row } from '../../../core/protocol/model/operation.js';
import type { TransactionOperation } from '../../../core/protocol/model/transaction-operations.js';
import { buildSingleKeyTransaction, encodeTransactionWrite } from '../../../node/service/store-operations.js';
import { KeyLookup } from '../../../node/replica/key-lookup.js';
import { op } from '../../support/operations.js';
import { put, ScriptedWorker } from './harness.js';

const row = { version: { epoch: 1, seq: 7 }, contentType: '', value: new Uint8Array(100) };

it.each<[TransactionOperation['type'], number]>([
  ['deleteExpired', 0],
  ['renew', 0],
  ['release', 100],
  ['increment', 100],
])('the key lookup for a %s operation keeps the version and %d bytes of the value', (type, bytes) => {
  const machine = { context: {}, known: () => undefined };
  const get = (_partition: number, _key: Uint8Array, headOnly: boolean) =>
    headOnly ? { ...row, value: new Uint8Array(0) } : row;
  const stored = new KeyLookup({ get } as never, machine as never, () => undefined);
  const operations = [op(type, 'a')];
  const rows = stored.transactionRows(
    0,
    encodeTransactionWrite({ conditions: [], operations, reads: [] }, '', defaultLimits),
  );
  const found = typeof rows === 'object' ? rows?.byKey.get('a') : null;
  expect([found?.version, found?.value.length]).toEqual([row.version, bytes]);
});

it.each([
  ['is not cached', undefined, 1],
  ['has a cached version', { version: row.version, row: null }, 1],
  ['is absent or has an unapplied entry', { version: null, row: null }, 0],
])('the key lookup reads a key only if needed, when it %s', (_state, known, expected) => {
  let reads = 0;
  const get = () => {
    reads += 1;
    return row;
  };
  const stored = new KeyLookup(
    { get } as never,
    { context: {}, known: () => known } as never,
    () => undefined,
  );
  const operations = [op('increment', 'a')];
  stored.transactionRows(
    0,
    encodeTransactionWrite({ conditions: [], operations, reads: [] }, '', defaultLimits),
  );
  expect(reads).toBe(expected);
});

it('checks the condition of a write without loading the value', () => {
  const a = new ScriptedWorker();
  a.serve(2);
  a.rows.set('k', { ...row, value: new Uint8Array(1024 * 1024) });
  const lookups = jest.spyOn(KeyLookup.prototype, 'row');
  const precondition = { type: 'ifMatch' as const, versions: [{ epoch: 9, seq: 9 }] };
  a.worker.write(0, 0, { ...put('k'), precondition }, () => undefined);
  // This read would wait if the write had used up the budget for large values.
  a.startRead('k');
  expect(lookups).toHaveBeenCalledTimes(1);
  lookups.mockRestore();
});

it.each(['increment', 'release', 'redrive'] as const)(
  'a burst of %s operations loads large values over several event loop iterations',
  (type) => {
    const a = new ScriptedWorker();
    a.serve(2);
    const keys = Array.from({ length: 64 }, (_, at) => `k${at}`);
    const value = new Uint8Array(1024 * 1024);
    for (const key of keys) a.rows.set(key, { ...row, value });
    const lookups = jest.spyOn(KeyLookup.prototype, 'transactionRows');
    const precondition = { type: 'ifMatch' as const, versions: [{ epoch: 9, seq: 9 }] };
    for (const { key } of keys.map((name) => put(name))) {
      const operation = buildSingleKeyTransaction(key, precondition, [op(type, key)], '', defaultLimits);
      a.worker.write(0, 0, operation, () => undefined);
    }
    const immediate = lookups.mock.calls.length;
    keys.forEach(() => a.endTick());
    const total = lookups.mock.calls.length;
    lookups.mockRestore();
    expect(immediate).toBeLessThanOrEqual(16);
    expect(total).toBe(keys.length);
  },
);

it('rejects reads and writes that have waited too long to load a large value', () => {
  const a = new ScriptedWorker();
  a.serve(2);
  a.rows.set('k', { ...row, value: new Uint8Array(1024 * 1024) });
  a.startRead('k');
  const outcomes: unknown[] = a.startRead('k');
  a.worker.write(0, 0, { ...put('k'), headOnly: true }, (outcome) => outcomes.push(outcome));
  a.now += defaultLimits.requestDeadlineMs;
  a.endTick();
  const rejection = {
    type: 'notApplied',
    detail: 'too many requests are reading large values (limit: large_reads)',
  };
  expect(outcomes).toMatchObject([rejection, rejection]);
});

it.each([
  ['is bulk work', 128, 0],
  ['would wait for other large reads', 64, 8],
])('omits a multiplexed value that %s', (_name, kibibytes, otherReads) => {
  const a = new ScriptedWorker();
  a.serve(2);
  a.rows.set('k', { ...row, value: new Uint8Array(kibibytes * 1024) });
  for (let count = 0; count < otherReads; count += 1) a.startRead('k');
  const outcomes: unknown[] = [];
  const read = { key: put('k').key, consistency: 'linearizable', minVersion: null, headOnly: false } as const;
  a.worker.read(0, 0, { ...read, isMultiplexed: true }, (outcome) => outcomes.push(outcome));
  expect(outcomes).toMatchObject([{ detail: 'Values are too large to multiplex: send this request alone.' }]);
});

it('reports the size of a large value without loading it, and does not cache the empty row', () => {
  const a = new ScriptedWorker();
  a.serve(2);
  a.rows.set('k', { ...row, value: new Uint8Array(32 * 1024) });
  const lookups = jest.spyOn(KeyLookup.prototype, 'row');
  const read = { key: put('k').key, consistency: 'linearizable', minVersion: null } as const;
  for (const headOnly of [true, false]) a.worker.read(0, 0, { ...read, headOnly }, () => undefined);
  const [head, full] = lookups.mock.results.map(({ value }) => value as Row);
  lookups.mockRestore();
  expect([head?.omittedBytes, full?.omittedBytes, full?.value.length]).toEqual([
    32 * 1024,
    undefined,
    32 * 1024,
  ]);
});
