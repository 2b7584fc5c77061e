/** Idempotency records on a primary: their scope and checksum collisions. */
import { crc32 } from 'node:zlib';
import { describe, expect, it } from '@jest/globals';
import { conflictWithRejectedWrite } from '../../../core/protocol/model/idempotency.js';
import type { WriteOperation, WriteOutcome } from '../../../core/protocol/model/operation.js';
import type { TransactionOperation } from '../../../core/protocol/model/transaction-operations.js';
import { encodeTransaction } from '../../../core/protocol/model/transaction.js';
import { idempotencyRecordIdOf } from '../../../node/replica/idempotency-record-id.js';
import { op } from '../../support/operations.js';
import { put, ScriptedWorker } from './harness.js';

const epoch = 5;
const idempotencyKey = 'order-7';
/** Two strings of equal length with the same CRC-32, also after a common prefix or before a common suffix. */
const [first, second] = ['c50963c80102', 'd3f504638284'];

function operationOf(type: TransactionOperation['type'] | 'plain', name: string, text = 'paid') {
  const value = Buffer.from(text);
  const base: WriteOperation = { ...put(name), value, idempotencyKey };
  if (type === 'plain') return base;
  return transactionOf(op(type, name, { value }));
}

function transactionOf(...operations: [TransactionOperation, ...TransactionOperation[]]): WriteOperation {
  const value = encodeTransaction({ conditions: [], operations, reads: [] });
  return { ...put(''), type: 'transaction', key: operations[0].key, value, idempotencyKey };
}

class Primary extends ScriptedWorker {
  constructor() {
    super();
    this.serve(epoch);
  }

  /** Sends the operations in one tick, commits them, applies them to the table, and returns the outcomes. */
  submit(...operations: WriteOperation[]): string[] {
    const outcomes: string[] = [];
    for (const [index, operation] of operations.entries())
      this.worker.write(0, 0, { ...operation }, (outcome) => (outcomes[index] = summaryOf(outcome)));
    this.settle();
    const round = this.take('b', 'append').at(-1)?.round ?? 0;
    this.from('b', this.ackMessage(epoch, this.replica.log.durable.lastSeq, round));
    this.pass(100);
    this.settle();
    expect(this.replica.leader?.idempotency.size).toBe(0);
    return outcomes;
  }
}

function summaryOf(outcome: WriteOutcome): string {
  if (outcome.type === 'applied') return outcome.replayed ? 'replayed' : 'applied';
  return outcome.type === 'notApplied' ? outcome.reason : outcome.type;
}

const schedules = {
  'in the log': (primary: Primary, all: WriteOperation[]) => primary.submit(...all),
  'in the table': (primary: Primary, all: WriteOperation[]) => all.flatMap((one) => primary.submit(one)),
};

it('the two keys that the checksum collision tests use have the same CRC-32', () => {
  expect(crc32(first)).toBe(crc32(second));
});

describe.each(Object.entries(schedules))('an idempotency record %s', (_name, run) => {
  it.each(['plain', 'put', 'increment', 'enqueue'] as const)('is scoped to the key of a %s write', (type) => {
    const all = [first, second, 'other'].map((name) => operationOf(type, `{t}${name}/`));
    const outcomes = run(new Primary(), [...all, ...all]);
    expect(outcomes).toEqual([...all.map(() => 'applied'), ...all.map(() => 'replayed')]);
  });

  it.each(['plain', 'put', 'enqueue'] as const)('rejects a %s write of a value with the same CRC', (type) => {
    const all = [first, second, first].map((value) => operationOf(type, '{t}/', value));
    expect(run(new Primary(), all)).toEqual(['applied', 'idempotencyConflict', 'replayed']);
  });

  it.each<[string, WriteOperation]>([
    ['absent', { ...operationOf('plain', 'a', ''), type: 'delete' }],
    [
      'preconditionFailed',
      { ...operationOf('plain', 'a'), precondition: { type: 'ifMatch', versions: null } },
    ],
    ['unchanged', transactionOf(op('put', 'a', { ttlMs: 'keep' }))],
  ])('repeats the outcome %s after the key has changed, if the write asks for that', (outcome, write) => {
    expect(run(new Primary(), [write, put('a'), write])).toEqual([outcome, 'applied', 'applied']);
    const recorded = { ...write, recordsNoOp: true };
    const different = { ...operationOf('plain', 'a', 'other'), recordsNoOp: true };
    const outcomes = run(new Primary(), [recorded, put('a'), recorded, write, different]);
    expect(outcomes).toEqual([outcome, 'applied', outcome, outcome, 'idempotencyConflict']);
  });

  it.each<Partial<WriteOperation>>([
    { type: 'delete' },
    { contentType: 'text/plain' },
    { precondition: { type: 'ifMatch', versions: null } },
    { precondition: { type: 'ifNoneMatch', versions: [{ epoch: 1, seq: 1 }] } },
    { value: Buffer.alloc(40_000).fill(1, 39_999) },
  ])('rejects a request that differs in one field (%#)', (change) => {
    const original = { ...operationOf('plain', 'a'), value: Buffer.alloc(40_000) };
    expect(run(new Primary(), [original, { ...original, ...change }])).toEqual([
      'applied',
      'idempotencyConflict',
    ]);
  });
});

describe('the fingerprint of a transaction', () => {
  it('does not depend on its encoding, the order of its fields, or an added field that is null', () => {
    const write = transactionOf(op('increment', 'a'));
    const operations = [{ added: null, by: 1, ...op('increment', 'a') }];
    const upgraded = {
      ...write,
      value: Uint8Array.of(9),
      transaction: { reads: [], operations, conditions: [] },
    };
    expect(idempotencyRecordIdOf(upgraded)).toBe(idempotencyRecordIdOf(write));
  });

  it('distinguishes the same data in different fields', () => {
    const ids = [
      op('increment', 'b', { min: 0 }),
      op('increment', 'b', { max: 0 }),
      op('increment', 'b'),
      op('put', 'b', { value: Buffer.from('cd') }),
      op('put', 'bc', { value: Buffer.from('d') }),
    ].map((operation) => idempotencyRecordIdOf(transactionOf(op('put', 'a'), operation)));
    expect(new Set(ids).size).toBe(ids.length);
  });
});

it('a conflict reports whether the earlier write was rejected, which the retry of an import row needs', () => {
  const write = { ...operationOf('plain', 'a'), recordsNoOp: true };
  const wasRejected = (['ifMatch', 'ifNoneMatch'] as const).map((type) => {
    const primary = new Primary();
    primary.submit({ ...write, precondition: { type, versions: null } });
    const outcomes: WriteOutcome[] = [];
    primary.worker.write(0, 0, write, (outcome) => outcomes.push(outcome));
    return outcomes.map((outcome) => 'detail' in outcome && outcome.detail === conflictWithRejectedWrite);
  });
  expect(wasRejected).toEqual([[true], [false]]);
});
