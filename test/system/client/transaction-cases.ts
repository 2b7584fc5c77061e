/** Client cases for transactions and snapshots on keys that do not share a hash tag. */
import {
  claim,
  ConflictError,
  count,
  InvalidRequestError,
  json,
  OutOfBoundsError,
  renew,
  snapshot,
  transaction,
  withLock,
  type Collection,
  type Transaction,
} from '@kvorum/client';
import { equal, throws, type ClientCase } from './case-checks.js';

const names = (length: number) => Array.from({ length }, (_, index) => `key-${index}`);

async function valuesOf<Value>(kv: Collection<Value>, ...keys: string[]): Promise<(Value | null)[]> {
  return (await snapshot(kv, keys)).map((entry) => entry?.value ?? null);
}

/** Returns the code with which a transaction is rejected, and checks that its other write is not applied. */
async function rejectionOf(kv: Collection<string>, work: (t: Transaction<string>) => void): Promise<string> {
  const error = await throws(InvalidRequestError, () =>
    transaction(kv, (t) => {
      t.put('bystander', '');
      work(t);
    }),
  );
  equal([error.applied, await kv.get('bystander')], ['nothing', undefined]);
  return error.code;
}

export const transactionCases: readonly ClientCase[] = [
  {
    name: 'commits puts, TTLs, deletes, increments and enqueues on unrelated keys',
    async run(kv) {
      await kv.put('cart', 'apples');
      await transaction(kv, async (t) => {
        t.put('order', (await t.get('cart'))?.value ?? '', { ifAbsent: true });
        t.put('{ada}:hold', 'held', { ttl: 60 });
        t.delete('cart');
        t.increment('orders', 2);
        t.enqueue('{mails}/', 'first');
        t.enqueue('{mails}/', 'second');
      });
      equal(await valuesOf(kv, 'order', 'cart', 'orders', '{ada}:hold'), ['apples', null, '2', 'held']);
      await renew(kv, '{ada}:hold', 60);
      equal(
        [(await claim(kv, '{mails}/'))?.value, (await claim(kv, '{mails}/'))?.value],
        ['first', 'second'],
      );
    },
  },
  {
    name: 'reads a snapshot in the order of its keys',
    async run(kv) {
      const numbers = kv.collection('numbers/', json<number>());
      await numbers.put('a', 1);
      await numbers.put('b', 2);
      const [a, b] = [await numbers.get('a'), await numbers.get('b')];
      equal(await snapshot(numbers, ['b', 'missing', 'a', 'b']), [b, undefined, a, b]);
      equal(await snapshot(numbers, []), []);
      equal((await throws(InvalidRequestError, () => snapshot(kv, names(1_001)))).code, 'malformed-body');
    },
  },
  {
    name: 'applies no write of a transaction if one of them fails',
    async run(kv) {
      const keys = names(6);
      await kv.put('taken', 'text');
      const withOthers = (work: (t: Transaction<string>) => void) => () =>
        transaction(kv, (t) => {
          for (const key of keys) t.increment(key);
          work(t);
        });
      await throws(
        ConflictError,
        withOthers((t) => t.put('taken', '', { ifAbsent: true })),
      );
      await throws(
        ConflictError,
        withOthers((t) => t.put('expired', '', { ttl: 'keep' })),
      );
      await throws(
        OutOfBoundsError,
        withOthers((t) => t.increment('balance', -1, { min: 0 })),
      );
      equal(await rejectionOf(kv, (t) => t.increment('taken')), 'not-an-integer');
      equal(await count(kv), 1);
    },
  },
  {
    name: 'rejects an invalid or oversized transaction',
    async run(kv) {
      const putAll = (keys: string[], value: string, ttl?: number) => (t: Transaction<string>) => {
        for (const key of keys) t.put(key, value, { ttl });
      };
      equal(await rejectionOf(kv, putAll(names(1_000), '')), 'malformed-body');
      equal(
        await rejectionOf(
          kv,
          putAll(
            names(1_001).map((key) => `{t}${key}`),
            '',
            60,
          ),
        ),
        'malformed-body',
      );
      equal(await rejectionOf(kv, putAll(names(2), 'x'.repeat(600_000))), 'body-too-large');
      equal(await rejectionOf(kv, (t) => t.enqueue('untagged/', '')), 'malformed-body');
      equal(await rejectionOf(kv, (t) => t.increment('a', 0.5)), 'malformed-request');
    },
  },
  {
    name: 'rejects a transaction with a bound that JSON cannot represent',
    async run(kv) {
      for (const bounds of [{ min: NaN }, { max: NaN }, { min: Infinity }, { max: -Infinity }])
        equal(await rejectionOf(kv, (t) => t.increment('balance', -1, bounds)), 'malformed-request');
      await transaction(kv, (t) => t.increment('balance', -1, { min: -Infinity, max: Infinity }));
    },
  },
  {
    name: 'commits the state that an object had when a transaction wrote it',
    async run(kv) {
      const objects = kv.collection('', json<{ id: string }>());
      await transaction(objects, (t) => {
        const reused = { id: '' };
        for (const id of ['a', 'b']) {
          reused.id = id;
          t.put(id, reused);
          t.enqueue('{jobs}/', reused);
        }
      });
      equal(await valuesOf(objects, 'a', 'b'), [{ id: 'a' }, { id: 'b' }]);
      equal((await claim(objects, '{jobs}/'))?.value, { id: 'a' });
    },
  },
  {
    name: 'rejects a write after the callback of its transaction has returned',
    async run(kv) {
      const ended = await transaction(kv, (t) => t);
      for (const write of [() => ended.put('late', ''), () => ended.enqueue('{jobs}/', '')])
        await throws(InvalidRequestError, () => Promise.resolve().then(write));
    },
  },
  {
    name: 'keeps the total constant and an index unique under concurrent transactions',
    async run(kv) {
      const numbers = kv.collection('', json<number>());
      const keys = names(4);
      const move = (turn: number) =>
        transaction(numbers, async (t) => {
          const [from = '', to = ''] = [keys[turn % 4], keys[(turn + 1) % 4]];
          t.put(from, ((await t.get(from))?.value ?? 0) - turn);
          t.put(to, ((await t.get(to))?.value ?? 0) + turn);
        });
      const total = () =>
        transaction(numbers, async (t) => {
          let sum = 0;
          for (const key of keys) sum += (await t.get(key))?.value ?? 0;
          return sum;
        });
      const register = (user: number) =>
        transaction(numbers, async (t) => {
          if ((await t.get('email')) !== undefined) return;
          t.put('email', user);
          t.put(`users/${user}`, user);
        });
      const turns = [1, 2, 3, 4, 5, 6, 7, 8];
      const [totals] = await Promise.all([
        Promise.all(turns.map(total)),
        ...turns.map(move),
        ...turns.map(register),
      ]);
      equal(
        totals,
        turns.map(() => 0),
      );
      equal(await valuesOf(numbers, ...keys), [-2, 6, -2, -2]);
      equal(await count(kv, { prefix: 'users/' }), 1);
    },
  },
  {
    name: 'reads its own writes of unrelated keys in a session',
    async run(kv) {
      const session = kv.session();
      const keys = names(6);
      for (let turn = 0; turn < keys.length; turn += 1) {
        await transaction(session, (t) => {
          t.enqueue('{log}/', '');
          for (const [at, key] of keys.entries())
            if (at === turn) t.delete(key);
            else t.put(key, `${turn}`);
        });
        for (const [at, key] of keys.entries())
          equal((await session.get(key))?.value, at === turn ? undefined : `${turn}`);
      }
    },
  },
  {
    name: 'fences a write with a lock on an unrelated key',
    async run(kv) {
      const write = (token: string, value: string) =>
        transaction(kv, async (t) => {
          if ((await t.get('lock'))?.version !== token) throw new RangeError('The lock is lost');
          t.put('report', value);
        });
      const token = await withLock(kv, 'lock', (lock) => write(lock.token, 'held').then(() => lock.token));
      await throws(RangeError, () => write(token, 'released'));
      equal(await valuesOf(kv, 'report'), ['held']);
    },
  },
];
