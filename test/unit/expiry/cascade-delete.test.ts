/** Tests cascading deletion of dependent keys, on a primary with scripted disk, table and followers. */
import { describe, expect, it } from '@jest/globals';
import type { WriteOperation, WriteOutcome } from '../../../core/protocol/model/operation.js';
import {
  decodeTransactionResult,
  encodeTransaction,
  type Transaction,
  type TransactionOperation,
} from '../../../core/protocol/model/transaction.js';
import { ExpirySweeper } from '../../../node/cluster/expiry/expiry-sweeper.js';
import { put, ScriptedWorker } from '../replication/harness.js';

const bytes = (text: string) => new TextEncoder().encode(text);
const plain = { contentType: '', value: new Uint8Array(0), by: 0, min: null, max: null };
const session = bytes('{s}');

class Primary {
  readonly a: ScriptedWorker;
  private sweeper: ExpirySweeper;
  private skippedMs = 0;

  /** @param applyDelayMs - How long the table still shows a key after its deletion is committed. */
  constructor(applyDelayMs = 1) {
    this.a = new ScriptedWorker({}, { applyDelayMs });
    this.a.serve(2);
    this.sweeper = this.newSweeper();
  }

  private newSweeper(): ExpirySweeper {
    const clock = { now: () => this.a.now + this.skippedMs, wall: () => 0 };
    const sweeper = new ExpirySweeper('a', clock, this.a.worker);
    sweeper.ringChanged();
    return sweeper;
  }

  /** Replaces the expiry sweeper with one that has no cached state, as after a failover. */
  forget(): void {
    this.sweeper = this.newSweeper();
  }

  /** Advances the clock of the expiry sweeper only, so that the primary keeps its lease. */
  skip(ms: number): void {
    this.skippedMs += ms;
  }

  /** Advances time by 50 ms and has a follower acknowledge all entries. */
  step(): void {
    this.a.pass(50);
    this.sweeper.tick();
    this.a.settle();
    const round = Math.max(0, ...this.a.take('b', 'append').map((append) => append.round));
    this.a.from('b', this.a.ackMessage(2, this.a.replica.log.durable.lastSeq, round));
    this.a.settle();
  }

  /** Starts a write. Returns the list that will receive its outcome. */
  begin(operation: WriteOperation): WriteOutcome[] {
    const outcomes: WriteOutcome[] = [];
    this.sweeper.replicas.write(0, 2, operation, (outcome) => outcomes.push(outcome));
    return outcomes;
  }

  write(operation: WriteOperation): WriteOutcome {
    const outcomes = this.begin(operation);
    for (let steps = 0; outcomes.length === 0 && steps < 200; steps += 1) this.step();
    const [outcome] = outcomes;
    if (outcome === undefined) throw new Error('no outcome');
    return outcome;
  }

  /** Starts writing a dependent key, which is not committed until the next `step`. */
  beginTie(name: string): void {
    const key = bytes(name);
    const operations = [
      { ...plain, type: 'put', key } as const,
      { ...plain, type: 'tie', key, value: session } as const,
    ];
    const value = encodeTransaction({ conditions: [], operations, reads: [] });
    this.sweeper.replicas.write(0, 2, { ...put('{s}'), type: 'transaction', value }, () => undefined);
  }

  transact(operations: TransactionOperation[], conditions: Transaction['conditions'] = []): string {
    const value = encodeTransaction({ conditions, operations, reads: [] });
    const outcome = this.write({ ...put('{s}'), type: 'transaction', value });
    return outcome.type === 'unchanged' ? decodeTransactionResult(outcome.result).outcome : outcome.type;
  }

  open(ttlMs: number): string {
    const expire = { ...plain, type: 'expire', key: session, by: ttlMs } as const;
    return this.transact([{ ...plain, type: 'put', key: session }, expire]);
  }

  tie(...names: string[]): string {
    return this.transact(
      names.map(bytes).flatMap((key) => [
        { ...plain, type: 'put', key },
        { ...plain, type: 'tie', key, value: session },
      ]),
    );
  }

  has(name: string): boolean {
    const [outcome] = this.a.readHere(name);
    return outcome?.type === 'found';
  }
}

it.each([1, 4_000])(
  'a primary deletes hundreds of dependent keys in batches, and their owner key last (apply delay %i ms)',
  (applyDelayMs) => {
    const primary = new Primary(applyDelayMs);
    expect(primary.open(2_000)).toBe('applied');
    const names = Array.from({ length: 450 }, (_, at) => `{s}${at}`);
    for (let at = 0; at < names.length; at += 150)
      expect(primary.tie(...names.slice(at, at + 150))).toBe('applied');
    const left = () => names.filter((name) => primary.has(name)).length;
    const seen = new Set<number>();
    for (let steps = 0; primary.has('{s}') && steps < 500; steps += 1) {
      primary.step();
      seen.add(left());
      if (left() === names.length || left() === 0) continue;
      // The owner can no longer be renewed, and a new primary finishes the deletion.
      const expire = { ...plain, type: 'expire', key: session, by: 60_000 } as const;
      expect(primary.transact([expire])).toBe('condition');
      primary.forget();
    }
    expect([primary.has('{s}'), left()]).toEqual([false, 0]);
    expect(seen.size).toBeGreaterThan(2);
    expect(primary.open(60_000)).toBe('applied');
    expect(primary.tie('{s}0')).toBe('applied');
  },
);

it('deleting an owner key also deletes its dependent keys, unless the precondition fails', () => {
  const primary = new Primary();
  primary.open(60_000);
  primary.tie('{s}a', '{s}b');
  const versions = [{ epoch: 1, seq: 1 }];
  const deletion = { ...put('{s}'), type: 'delete', value: new Uint8Array(0) } as const;
  const wrong = primary.write({ ...deletion, precondition: { type: 'ifMatch', versions } });
  expect([wrong.type, primary.has('{s}a')]).toEqual(['preconditionFailed', true]);
  expect(primary.write({ ...deletion })).toMatchObject({ type: 'applied' });
  expect(['{s}', '{s}a', '{s}b'].map((name) => primary.has(name))).toEqual([false, false, false]);
  expect(primary.tie('{s}a')).toBe('noOwner');
});

it('a dependent key is deleted when its owner key finally expires, unless it was overwritten without an owner', () => {
  const primary = new Primary();
  primary.open(1_000);
  primary.tie('{s}a', '{s}b');
  primary.write(put('{s}b'));
  for (let at = 0; at < 40; at += 1) {
    primary.transact([{ ...plain, type: 'expire', key: session, by: 1_000 }]);
    expect(primary.has('{s}a')).toBe(true);
  }
  for (let at = 0; at < 40; at += 1) primary.step();
  expect(['{s}', '{s}a', '{s}b'].map((name) => primary.has(name))).toEqual([false, false, true]);
});

it('a primary deletes all keys of a large batch that expires at the same time', () => {
  const primary = new Primary(4_000);
  const names = Array.from({ length: 900 }, (_, at) => `{s}${at}`);
  for (let at = 0; at < names.length; at += 300)
    primary.transact(
      names.slice(at, at + 300).flatMap((name) => [
        { ...plain, type: 'put', key: bytes(name) },
        { ...plain, type: 'expire', key: bytes(name), by: 1_000 },
      ]),
    );
  for (let steps = 0; steps < 60; steps += 1) primary.step();
  expect(names.filter((name) => primary.has(name))).toEqual([]);
});

it('a dependent key that is written while a new primary scans for TTLs is still deleted with its owner key', () => {
  const primary = new Primary();
  primary.open(60_000);
  primary.forget();
  primary.beginTie('{s}a');
  for (let steps = 0; steps < 20; steps += 1) primary.step();
  expect(primary.has('{s}a')).toBe(true);
  primary.write({ ...put('{s}'), type: 'delete', value: new Uint8Array(0) });
  expect(['{s}', '{s}a'].map((name) => primary.has(name))).toEqual([false, false]);
});

it('a dependent key that is written during the write pause of a backup is still deleted with its owner key', () => {
  const primary = new Primary();
  primary.open(60_000);
  primary.step();
  const { a } = primary;
  a.worker.controllerRequest('c', { type: 'mark', requestId: 1, step: 'hold' });
  primary.beginTie('{s}a');
  a.worker.controllerRequest('c', { type: 'mark', requestId: 1, step: 'resume' });
  for (let steps = 0; steps < 20; steps += 1) primary.step();
  expect(primary.has('{s}a')).toBe(true);
  primary.write({ ...put('{s}'), type: 'delete', value: new Uint8Array(0) });
  expect(['{s}', '{s}a'].map((name) => primary.has(name))).toEqual([false, false]);
});

it('a transaction is rejected if it deletes a key but also requires a key that would be deleted with it to exist', () => {
  const primary = new Primary();
  primary.open(60_000);
  primary.tie('{s}a', '{s}b');
  const deletion = { ...plain, type: 'delete', key: session } as const;
  const exists = (key: Uint8Array) => [{ key, version: null, exists: true }];
  expect(primary.transact([deletion], exists(bytes('{s}a')))).toBe('noOwner');
  const key = bytes('{s}b');
  expect(primary.transact([deletion, { ...plain, type: 'put', key }, { ...plain, type: 'keep', key }])).toBe(
    'noOwner',
  );
  expect(['{s}', '{s}a', '{s}b'].filter((name) => !primary.has(name))).toEqual([]);
  expect(primary.transact([deletion], exists(session))).toBe('applied');
  expect(['{s}', '{s}a', '{s}b'].filter((name) => primary.has(name))).toEqual([]);
});

it('a transaction that fails because it reads too much data deletes neither its target key nor that key’s dependent keys', () => {
  const primary = new Primary();
  primary.open(60_000);
  primary.tie('{s}a');
  const key = bytes('{s}large');
  primary.transact([{ ...plain, type: 'put', key, value: new Uint8Array(100_000) }]);
  const operations = [{ ...plain, type: 'delete', key: session } as const];
  const value = encodeTransaction({ conditions: [], operations, reads: Array<Uint8Array>(100).fill(key) });
  expect(primary.write({ ...put('{s}'), type: 'transaction', value }).type).toBe('unchanged');
  expect([primary.has('{s}'), primary.has('{s}a')]).toEqual([true, true]);
});

it.each([0, 1, 2, 3])(
  'a transaction that deletes an owner key stays atomic if its condition becomes false after %i steps',
  (steps) => {
    const primary = new Primary();
    primary.open(60_000);
    primary.tie('{s}a');
    const conditions = [{ key: bytes('{s}veto'), version: null, exists: false }];
    const operations = [{ ...plain, type: 'delete', key: session } as const];
    const value = encodeTransaction({ conditions, operations, reads: [] });
    const outcomes = primary.begin({ ...put('{s}'), type: 'transaction', value });
    for (let step = 0; step < steps; step += 1) primary.step();
    primary.write(put('{s}veto'));
    for (let step = 0; step < 10; step += 1) primary.step();
    const isRejected = outcomes[0]?.type === 'unchanged';
    expect([outcomes.length, primary.has('{s}'), primary.has('{s}a')]).toEqual([1, isRejected, isRejected]);
  },
);

describe('deleting a key together with its dependent keys in several steps', () => {
  const deletion = { ...put('{s}'), type: 'delete', value: new Uint8Array(0) } as const;
  const names = Array.from({ length: 450 }, (_, at) => `{s}${at}`);

  /** Starts a conditional deletion, and returns when its first batch is in the log but not committed. */
  function beginDeletion(): { primary: Primary; outcomes: WriteOutcome[] } {
    const primary = new Primary();
    const created = primary.write(put('{s}'));
    if (created.type !== 'applied') throw new Error('the owner was not created');
    primary.tie(...names);
    const { log } = primary.a.replica;
    const { lastSeq } = log;
    const versions = [created.version];
    const outcomes = primary.begin({ ...deletion, precondition: { type: 'ifMatch', versions } });
    for (let steps = 0; log.lastSeq === lastSeq && steps < 20; steps += 1) primary.step();
    expect([log.lastSeq, outcomes]).toEqual([lastSeq + 1, []]);
    return { primary, outcomes };
  }

  it.each<[string, (primary: Primary) => unknown]>([
    ['a write breaks its condition', (primary) => primary.write(put('{s}'))],
    ['it reaches its time limit', (primary) => primary.skip(5_000)],
  ])('reports an unknown outcome if %s', (_, interrupt) => {
    const { primary, outcomes } = beginDeletion();
    interrupt(primary);
    for (let steps = 0; steps < 20; steps += 1) primary.step();
    expect([primary.has('{s}'), primary.has('{s}0')]).toEqual([true, false]);
    expect(outcomes).toMatchObject([{ type: 'unknown' }]);
    expect(primary.write({ ...deletion }).type).toBe('applied');
    expect(names.filter((name) => primary.has(name))).toEqual([]);
  });

  it('reports an unknown outcome if the primary changes partway through', () => {
    const { primary, outcomes } = beginDeletion();
    primary.a.fence(3);
    primary.a.publish({ epoch: 3, primary: { id: 'b', storeId: 'store-b', bootCount: 1 } });
    primary.a.pass(11_000);
    primary.a.settle();
    expect(outcomes).toMatchObject([{ type: 'unknown' }]);
  });

  it('reports an unknown outcome if the transaction fails after the dependent keys were already deleted', () => {
    const primary = new Primary();
    primary.open(60_000);
    primary.tie('{s}a');
    const increment = { ...plain, type: 'increment', key: bytes('{s}n'), by: 1 } as const;
    const operations = [{ ...plain, type: 'delete', key: session } as const, increment];
    const value = encodeTransaction({ conditions: [], operations, reads: [] });
    const outcomes = primary.begin({ ...put('{s}'), type: 'transaction', value });
    primary.write({ ...put('{s}n'), value: bytes('not a number') });
    for (let steps = 0; steps < 20; steps += 1) primary.step();
    expect([primary.has('{s}'), primary.has('{s}a')]).toEqual([true, false]);
    expect(outcomes).toMatchObject([{ type: 'unknown' }]);
  });
});
