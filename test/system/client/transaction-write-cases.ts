/** Client cases for the collections, conditions, results and idempotency keys of transactions. */
import {
  bytes,
  claim,
  ConflictError,
  connect,
  InvalidRequestError,
  json,
  OutOfBoundsError,
  transaction,
  type Transaction,
} from '@kvorum/client';
import { equal, minutesLeft, throws, type ClientCase } from './case-checks.js';

export const transactionWriteCases: readonly ClientCase[] = [
  {
    name: 'spans typed collections, and returns versions, counter values and job keys',
    async run(kv) {
      const [orders, stock] = [
        kv.collection('orders/', json<string[]>()),
        kv.collection('stock/', json<number>()),
      ];
      await stock.put('tea', 5);
      const { job, first, second, order } = await transaction(orders, (t) => ({
        job: t.in(kv).enqueue('{mails}/', 'receipt'),
        first: t.in(stock).increment('tea', -1, { min: 0 }),
        order: t.put('7', ['tea']),
        second: t.in(stock).increment('tea', -2, { min: 0 }),
      }));
      equal([first.value, second], [4, await stock.get('tea')]);
      equal(await orders.get('7'), { key: order.key, value: ['tea'], version: order.version });
      await kv.delete(job.key, { ifMatch: job.version });
      equal(await claim(kv, '{mails}/'), undefined);
      await throws(InvalidRequestError, () => transaction(kv, (t) => t.put('early', '').version));
      await throws(InvalidRequestError, () =>
        transaction(kv, (t) => t.in(connect('http://other', { token: '' }))),
      );
    },
  },
  {
    name: 'reads the writes of its own transaction, also through another collection',
    async run(kv) {
      await kv.put('n/stored', '5');
      await transaction(kv, async (t) => {
        const numbers = t.in(kv.collection('n/', json<number>()));
        t.put('n/new', '1', { ttl: 600, ifAbsent: true });
        for (const key of ['new', 'stored']) numbers.increment(key);
        const [created, stored] = [await numbers.get('new'), await numbers.get('stored')];
        equal([created?.value, stored?.value], [2, 6]);
        numbers.put('new', 3, { ttl: 'keep', ifMatch: created?.version ?? '' });
        t.delete('n/stored');
        equal(await numbers.get('stored'), undefined);
      });
      equal(
        [(await kv.get('n/new'))?.value, await minutesLeft(kv, 'n/new'), await kv.get('n/stored')],
        ['3', 10, undefined],
      );
    },
  },
  {
    name: 'names the keys that fail a transaction',
    async run(kv) {
      const { version: old } = await kv.put('/a', '1');
      const { version } = await kv.put('/a', '1');
      const failures: [
        typeof OutOfBoundsError | typeof ConflictError,
        string,
        (t: Transaction<string>) => unknown,
      ][] = [
        [ConflictError, 'a', (t) => t.check('/a', old)],
        [ConflictError, 'a', (t) => t.delete('/a', { ifMatch: old })],
        [
          ConflictError,
          'a,b',
          (t) => [t.put('/a', '', { ifAbsent: true }), t.put('/b', '', { ifMatch: '*' })],
        ],
        [ConflictError, 'b', (t) => t.put('/b', '', { ttl: 'keep' })],
        [OutOfBoundsError, 'a', (t) => [t.increment('/a', -2, { min: 0 }), t.increment('/a', 9)]],
      ];
      for (const [kind, expected, work] of failures) {
        const { keys } = await throws(kind, () =>
          transaction(kv, async (t) => [
            await t.get('/read'),
            t.put('/free', '', { ifAbsent: true }),
            work(t),
          ]),
        );
        equal(keys.map((key) => key.split('/').at(-1)).join(), expected);
      }
      await throws(ConflictError, () => transaction(kv, (t) => t.check('/a', null)));
      await transaction(kv, (t) => {
        t.check('/free', null);
        t.delete('/a', { ifMatch: version });
      });
      equal(
        (await throws(ConflictError, () => kv.delete('/a', { ifMatch: '*' }))).keys[0]?.endsWith('/a'),
        true,
      );
    },
  },
  {
    name: 'applies a transaction once per idempotency key',
    async run(kv) {
      const pay = (amount: number) =>
        transaction(
          kv,
          (t) => [
            t.put('order', '', { ifAbsent: true, ttl: 600 }),
            t.increment('sum', amount),
            t.enqueue('{q}/', ''),
          ],
          { idempotencyKey: 'payment' },
        );
      equal(await pay(5), await pay(5));
      equal((await throws(InvalidRequestError, () => pay(6))).code, 'idempotency-key-reused');
      equal((await kv.get('sum'))?.value, '5');
    },
  },
  {
    name: 'stores the bytes of any typed array in a transaction',
    async run(kv) {
      const [binary, floats] = [kv.collection<unknown>('', bytes), new Float32Array([0.5, 1.5])];
      await transaction(binary, (t) => t.put('key', floats.subarray(1)));
      equal((await binary.get('key'))?.value, new Uint8Array(floats.buffer, 4));
    },
  },
];
