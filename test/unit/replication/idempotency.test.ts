/** Idempotency records on a primary: their scope and checksum collisions. */
import { crc32 } from 'node:zlib';
import { describe, expect, it } from '@jest/globals';
import type { WriteOperation, WriteOutcome } from '../../../core/protocol/model/operation.js';
import type { TransactionOperation } from '../../../core/protocol/model/transaction-operations.js';
import { encodeTransaction } from '../../../core/protocol/model/transaction.js';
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
  const item = op(type, name, { value });
  const encoded = encodeTransaction({ conditions: [], operations: [item], reads: [] });
  return { ...base, type: 'transaction', value: encoded } satisfies WriteOperation;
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
