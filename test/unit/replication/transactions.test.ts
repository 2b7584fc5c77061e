import { expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { evaluateTransaction, encodeResultForLog } from '../../../core/operations/evaluate-transaction.js';
import type { TransactionOperation } from '../../../core/protocol/model/transaction-operations.js';
import {
  findKeyChange,
  decodeLogEntryChanges,
  encodeLogEntryChanges,
} from '../../../core/protocol/wire/log-entry-changes.js';
import { encodeEntry, toKeyString, type Entry } from '../../../core/protocol/wire/log-entry.js';
import type { Row, WriteOutcome } from '../../../core/protocol/model/operation.js';
import { jobKey } from '../../../core/protocol/model/queue.js';
import { encodeTransaction, transactionItemsMax } from '../../../core/protocol/model/transaction.js';
import { op } from '../../support/operations.js';
import { put, ScriptedWorker } from './harness.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';

const version = { epoch: 1, seq: 1 };
const row = (text: string): Row => ({ version, contentType: '', value: Buffer.from(text) });

/** Evaluates a transaction against the rows in `stored`, with no unapplied entries. */
function evaluateOn(stored: Map<string, Row>, operations: TransactionOperation[], reads: Buffer[]) {
  return evaluateTransaction(
    { conditions: [], operations, reads },
    {
      get: (key) => stored.get(key) ?? null,
      isLocked: () => false,
      index: undefined,
      logTime: 5,
      version: { epoch: 1, seq: 2 },
    },
  );
}

function entryOf(value: Uint8Array): Entry {
  const rest = { contentType: '', idempotencyKey: '', logTime: 5, created: false };
  return encodeEntry({ kind: 'changes', version, key: Buffer.from('a'), value, ...rest }, () => 0);
}

it('a transaction’s log entry is unpacked only once for multiple key lookups', () => {
  const change = { kind: 'put', created: true, contentType: '', value: Buffer.from('1') } as const;
  const changes = ['a', 'b'].map((key) => ({ ...change, key: Buffer.from(key) }));
  const entry = entryOf(encodeLogEntryChanges(changes, new Uint8Array(0)));
  expect(toKeyString(findKeyChange(entry, 'b').key)).toBe('b');
  expect(findKeyChange(entry, 'b')).toBe(findKeyChange(entry, 'b'));
});

it('the largest allowed transaction fits in one log entry, even if every key has a TTL', () => {
  const keys = Array.from({ length: transactionItemsMax }, (_, at) => Buffer.from(`key-${at}`));
  const stored = new Map<string, Row>();
  for (const key of keys) stored.set(toKeyString(key), { ...row('1'), metadata: createMetadata(1) });
  for (const type of ['increment', 'renew', 'deleteExpired'] as const) {
    const evaluated = evaluateOn(
      stored,
      keys.map((key) => (type === 'deleteExpired' ? op(type, key, { expiresAt: 1 }) : op(type, key))),
      [],
    );
    expect(evaluated.changes.length).toBeGreaterThanOrEqual(transactionItemsMax);
    expect(
      decodeLogEntryChanges(
        entryOf(encodeLogEntryChanges(evaluated.changes, encodeResultForLog(evaluated.result).stored)),
      ),
    ).toHaveLength(evaluated.changes.length);
  }
});

it('a transaction is rejected if reading the same large value repeatedly would exceed the response size limit', () => {
  const stored = new Map([['a', row('x'.repeat(1_000_000))]]);
  const outcomeOf = (count: number) => {
    const reads = Array.from({ length: count }, () => Buffer.from('a'));
    const { changes, result } = evaluateOn(stored, [op('put', 'b')], reads);
    return [result.outcome, changes.length];
  };
  expect(outcomeOf(8)).toEqual(['done', 1]);
  expect(outcomeOf(transactionItemsMax)).toEqual(['tooLarge', 0]);
});

it('a job that is enqueued in a transaction gets a key that differs from the other keys that the transaction writes', () => {
  const queue = '{q}/';
  const puts = [2, 3].map((number) => op('put', jobKey(queue, { epoch: 1, seq: 2 }, number)));
  const append = op('enqueue', queue);
  for (const operations of [
    [...puts, append],
    [append, ...puts],
  ]) {
    const { changes } = evaluateOn(new Map(), operations, []);
    expect(new Set(changes.map(({ key }) => toKeyString(key))).size).toBe(3);
  }
});

it('key expiration and TTL renewal still work on a full disk', () => {
  const a = new ScriptedWorker();
  a.serve(2);
  a.diskMeasured({ freeBytes: defaultLimits.diskReserveBytes - 1, totalBytes: 100 * 1024 ** 3 });
  for (const [type, isFullyReplicated] of [
    ['deleteExpired', false],
    ['renew', false],
    ['put', true],
  ] as const) {
    const value = encodeTransaction({
      conditions: [],
      operations: [op(type, 'lock')],
      reads: [],
    });
    const outcomes: WriteOutcome[] = [];
    const done = (outcome: WriteOutcome) => void outcomes.push(outcome);
    a.worker.write(0, 2, { ...put('lock'), type: 'transaction', value }, done);
    a.settle();
    expect(outcomes.some((outcome) => outcome.type === 'notApplied' && outcome.reason === 'full')).toBe(
      isFullyReplicated,
    );
  }
});

it.each([
  ['a read-only transaction', [], false],
  ['a read of a TTL', [op('readTtl', '{q}/')], false],
  ['a job count', [op('queueStats', '{q}/')], false],
  ['a read with a delete', [op('readTtl', '{q}/'), op('delete', '{q}/a')], true],
])('a disk without any free space rejects only writes: %s', (_, operations, isRejected) => {
  const a = new ScriptedWorker();
  a.serve(2);
  a.diskMeasured({ freeBytes: 0, totalBytes: 100 * 1024 ** 3 });
  const value = encodeTransaction({ conditions: [], operations, reads: [Buffer.from('{q}/')] });
  const reasons: string[] = [];
  a.worker.write(0, 2, { ...put('{q}/'), type: 'transaction', value }, (outcome) => {
    if (outcome.type === 'notApplied') reasons.push(outcome.reason);
  });
  a.settle();
  expect(reasons).toEqual(isRejected ? ['full'] : []);
});

it.each(['log', 'table'])(
  'a primary limits concurrent transactions that read a large value from the %s',
  (source) => {
    const a = new ScriptedWorker();
    a.serve(2);
    const commit = () => {
      a.settle();
      for (const peer of ['b', 'c']) a.from(peer, a.ackMessage(2, a.replica.log.lastSeq));
      a.settle();
    };
    const isAdmitted = (read: string) => {
      const operations = [op('put', 'x')];
      const reads = Array.from({ length: 8 }, () => Buffer.from(read));
      const value = encodeTransaction({ conditions: [], operations, reads });
      const { lastSeq } = a.replica.log;
      a.worker.write(0, 2, { ...put('x'), type: 'transaction', value }, () => undefined);
      a.settle();
      return a.replica.log.lastSeq > lastSeq;
    };
    a.write('large', new Uint8Array(1024 * 1024));
    commit();
    if (source === 'table') a.pass(100);
    a.settle();
    expect(a.replica.log.appliedSeq > 0).toBe(source === 'table');
    const reads = ['large', 'large', 'large', 'large', 'small'];
    expect(reads.map(isAdmitted)).toEqual([true, true, true, false, true]);
    commit();
    expect(isAdmitted('large')).toBe(true);
  },
);
