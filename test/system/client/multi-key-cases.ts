/**
 * Client cases for the standalone functions: multi-key operations, watches, counters, locks and transactions.
 */
import {
  batch,
  bytes,
  ConflictError,
  count,
  deleteKeys,
  increment,
  InvalidRequestError,
  json,
  list,
  listKeys,
  LockLostError,
  LockTimeoutError,
  mirror,
  OutOfBoundsError,
  renew,
  transaction,
  watch,
  withLock,
  type Change,
  type Collection,
} from '@kvorum/client';
import { equal, minutesLeft, throws, type ClientCase } from './case-checks.js';
import { expiryCases } from './expiry-cases.js';
import { transactionCases } from './transaction-cases.js';
import { until } from '../../support/until.js';

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const found: Item[] = [];
  for await (const item of items) found.push(item);
  return found;
}

async function isAbsent(kv: Collection<string>, key: string): Promise<boolean> {
  return (await kv.get(key)) === undefined;
}

const many: ClientCase[] = [
  {
    name: 'performs the operations of a batch independently',
    async run(kv) {
      const { version } = await kv.put('taken', 'first');
      const results = await batch(kv, [
        { op: 'put', key: 'a', value: '1' },
        { op: 'put', key: 'taken', value: '2', ifAbsent: true },
        { op: 'put', key: 'taken', value: '3', ifMatch: version },
        { op: 'get', key: 'taken' },
        { op: 'delete', key: 'a' },
        { op: 'get', key: 'a' },
        { op: 'delete', key: 'absent' },
      ]);
      equal(
        results.map(({ type }) => type),
        ['done', 'conflict', 'done', 'done', 'done', 'absent', 'absent'],
      );
      equal(results[1], { type: 'conflict', key: 'taken', version });
      equal(results[3], { type: 'done', ...(await kv.get('taken')) });
      equal(await batch(kv, []), []);
      await throws(InvalidRequestError, () => batch(kv, [{ op: 'delete', key: 'zero \0 byte' }]));
    },
  },
  {
    name: 'deletes keys by prefix',
    async run(kv) {
      const parts = kv.collection('parts/');
      for (const key of ['a/1', 'a/2', 'b']) await parts.put(key, '');
      equal(await deleteKeys(parts, { prefix: 'a/' }), 2);
      equal(await deleteKeys(parts, { prefix: 'a/' }), 0);
      equal(await count(parts), 1);
      equal(await deleteKeys(parts, { all: true }), 1);
    },
  },
  {
    name: 'splits a batch that exceeds the request or response limit',
    async run(kv) {
      const raw = kv.collection('raw/', bytes);
      const value = Uint8Array.from({ length: 900_000 }, (_, index) => index % 256);
      const keys = Array.from({ length: 12 }, (_, index) => String(index));
      await batch(
        raw,
        keys.map((key) => ({ op: 'put', key, value })),
      );
      const found = await batch(
        raw,
        keys.map((key) => ({ op: 'get', key })),
      );
      const isIntact = (one: Uint8Array | undefined) => one?.every((byte, index) => byte === value[index]);
      equal(
        found.map((result) => result.type === 'done' && isIntact(result.value) && result.value?.length),
        keys.map(() => value.length),
      );
    },
  },
  {
    name: 'lists keys in byte order across many pages',
    async run(kv) {
      const numbers = kv.collection('numbers/', json<number>());
      const keys = Array.from(
        { length: 1_500 },
        (_, index) => `${index % 3}/${String(index).padStart(4, '0')}`,
      );
      await batch(
        numbers,
        keys.map((key, value) => ({ op: 'put', key, value })),
      );
      const found = await all(list(numbers));
      equal(
        found.map(({ key }) => key),
        [...keys].sort(),
      );
      equal(found[1]?.value, 3);
      equal((await numbers.get(found[1]?.key ?? ''))?.version, found[1]?.version);
      equal((await all(list(numbers, { prefix: '1/', reverse: true })))[0]?.key, '1/1498');
      equal(await count(numbers), 1_500);
      equal(await count(kv, { prefix: 'numbers/2/' }), 500);
      equal(
        (await all(listKeys(kv, { prefix: 'numbers/', delimiter: '/' }))).map(({ key }) => key),
        ['numbers/0/', 'numbers/1/', 'numbers/2/'],
      );
      for (const key of ['\uffee', '𝒦', 'é']) await kv.put(`order/${key}`, '');
      equal(
        (await all(listKeys(kv.collection('order/')))).map(({ key }) => key),
        ['é', '\uffee', '𝒦'],
      );
    },
  },
];

/** Collects watch events as text, without versions, until `isLast` returns true. */
async function collectEvents(
  changes: AsyncIterable<Change<string>>,
  isLast: (change: Change<string>) => boolean,
): Promise<string[]> {
  const texts: string[] = [];
  for await (const change of changes) {
    const key = 'key' in change ? ` ${change.key}` : '';
    texts.push(`${change.type}${key}${change.type === 'put' ? ` ${change.value}` : ''}`);
    if (isLast(change)) break;
  }
  return texts;
}

const watches: ClientCase[] = [
  {
    name: 'watches the initial state and then changes',
    async run(kv) {
      await kv.put('config/a', '1');
      await kv.put('config/b', '2');
      const configs = kv.collection('config/');
      let isLive = false;
      const telling = collectEvents(watch(configs, { initial: true }), (change) => {
        isLive ||= change.type === 'synced';
        return change.type === 'delete';
      });
      await until(() => isLive);
      await kv.put('other', 'untold');
      await configs.put('a', '3');
      await configs.delete('a');
      equal(await telling, ['put a 1', 'put b 2', 'synced', 'put a 3', 'delete a']);
    },
  },
  {
    name: 'aborts a waiting watch through its signal',
    async run(kv) {
      const controller = new AbortController();
      const reason = new Error('enough');
      const changes = watch(kv, { initial: true, signal: controller.signal });
      let isLive = false;
      const telling = throws(Error, async () => {
        for await (const change of changes) isLive ||= change.type === 'synced';
      });
      await until(() => isLive);
      controller.abort(reason);
      equal((await telling) === reason, true);
    },
  },
  {
    name: 'mirrors a collection',
    async run(kv) {
      const flags = kv.collection('flags/', json<boolean>());
      await flags.put('old', true);
      const controller = new AbortController();
      const mirrored = await mirror(flags, { signal: controller.signal });
      equal([...mirrored], [['old', true]]);
      await flags.put('new', false);
      await flags.delete('old');
      await until(() => mirrored.get('new') === false && !mirrored.has('old'));
      equal([...mirrored], [['new', false]]);
      equal(mirrored.failure, undefined);
      controller.abort();
    },
  },
];

const counters: ClientCase[] = [
  {
    name: 'applies each increment once, and enforces bounds',
    async run(kv) {
      const sums = await Promise.all(Array.from({ length: 10 }, () => increment(kv, 'hits')));
      equal(
        sums.sort((a, b) => a - b),
        [1, 2, 3, 4, 5, 6, 7, 8, 9, 10],
      );
      equal(await increment(kv, 'hits', -3), 7);
      await throws(OutOfBoundsError, () => increment(kv, 'hits', 1, { max: 7 }));
      await throws(OutOfBoundsError, () => increment(kv, 'hits', -8, { min: 0 }));
      equal((await kv.get('hits'))?.value, '7');
      await kv.put('word', 'seven');
      equal((await throws(InvalidRequestError, () => increment(kv, 'word'))).code, 'not-an-integer');
    },
  },
  {
    name: 'restarts a counter when its initial TTL expires',
    async run(kv) {
      equal(await increment(kv, 'minute', 1, { max: 2, ttl: 60 }), 1);
      equal(await increment(kv, 'minute', 1, { max: 2, ttl: 0.1 }), 2);
      await throws(OutOfBoundsError, () => increment(kv, 'minute', 1, { max: 2, ttl: 60 }));
      equal(await increment(kv, 'moment', 5, { ttl: 0.2 }), 5);
      await until(() => isAbsent(kv, 'moment'));
      equal(await increment(kv, 'moment', 1, { ttl: 60 }), 1);
      equal((await kv.get('minute'))?.value, '2');
    },
  },
  {
    name: 'commits several keys atomically, and retries on conflict',
    async run(kv) {
      const order = kv.collection('{order-7}:');
      await order.put('state', 'open');
      let runs = 0;
      const result = await transaction(order, async (t) => {
        runs += 1;
        const state = await t.get('state');
        equal(await t.get('bill'), undefined);
        // A concurrent write causes a conflict on the first run.
        if (runs === 1) await order.put('state', 'packed');
        t.put('state', `${state?.value}, paid`);
        t.put('bill', 'all');
        t.increment('tries', 2);
        return state?.value;
      });
      equal([result, runs], ['packed', 2]);
      const [state, bill, tries] = await all(list(kv, { prefix: '{order-7}:' }));
      equal([state?.value, bill?.value, tries?.value].sort(), ['2', 'all', 'packed, paid']);
      equal(new Set([state?.version, bill?.version, tries?.version]).size, 1);
    },
  },
  {
    name: 'reads its own batch, transaction and increment writes in a session',
    async run(kv) {
      const session = kv.session();
      for (let turn = 1; turn <= 5; turn += 1) {
        equal(await increment(session, 'number'), turn);
        equal((await session.get('number'))?.value, String(turn));
        await batch(session, [{ op: 'put', key: 'batched', value: `${turn}` }]);
        equal((await session.get('batched'))?.value, `${turn}`);
        await transaction(session, (t) => t.put('{tag}', `${turn}`));
        equal((await session.get('{tag}'))?.value, `${turn}`);
      }
    },
  },
];

const locks: ClientCase[] = [
  {
    name: 'expires keys after their TTL, and renews them',
    async run(kv) {
      const { version } = await kv.put('session', 'ada', { ttl: 300 });
      equal((await renew(kv, 'session', 600, { ifMatch: version })).version, version);
      const renewed = await batch(kv, [
        { op: 'renew', key: 'session', ttl: 900 },
        { op: 'renew', key: 'session', ttl: 60, ifMatch: '9-9' },
        { op: 'renew', key: 'nobody', ttl: 60 },
      ]);
      equal(renewed, [
        { type: 'done', key: 'session', version },
        { type: 'conflict', key: 'session', version },
        { type: 'conflict', key: 'nobody', version: undefined },
      ]);
      const changes = watch(kv);
      await changes.ready;
      await kv.put('brief', 'bob', { ttl: 0.3 });
      const telling = collectEvents(changes, (change) => change.type === 'delete');
      await until(() => isAbsent(kv, 'brief'));
      equal((await telling).at(-1), 'delete brief');
      await throws(ConflictError, () => renew(kv, 'brief', 60));
      await kv.put('replaced', '1', { ttl: 300 });
      await kv.put('replaced', '2');
      await kv.put('counted', '1', { ttl: 300 });
      await increment(kv, 'counted');
      equal(await Promise.all(['session', 'replaced', 'counted'].map((key) => minutesLeft(kv, key))), [
        15,
        undefined,
        5,
      ]);
      equal((await kv.get('replaced'))?.value, '2');
      equal((await kv.get('session'))?.value, 'ada');
    },
  },
  {
    name: 'grants a lock to one holder at a time',
    async run(kv) {
      let working = 0;
      const order: string[] = [];
      const job = () =>
        withLock(
          kv,
          'job',
          async ({ token, signal }) => {
            working += 1;
            equal([working, signal.aborted], [1, false]);
            order.push(token);
            await new Promise((resolve) => setTimeout(resolve, 50));
            working -= 1;
          },
          { ttl: 600, waitMs: 30_000 },
        );
      await Promise.all([job(), job(), job()]);
      const numbers = order.map((token) => token.split('-').map(Number));
      const sorted = [...numbers].sort(([a = 0, b = 0], [c = 0, d = 0]) => a - c || b - d);
      equal([numbers.length, numbers], [3, sorted]);
      equal(await kv.get('job'), undefined);
    },
  },
  {
    name: 'times out waiting for a held lock, and reports a lost lock',
    async run(kv) {
      const rival = () => withLock(kv, 'long', () => 'acquired', { waitMs: 200 });
      await withLock(kv, 'long', () => throws(LockTimeoutError, rival), { ttl: 600 });
      const lost = withLock(
        kv,
        'lost',
        async ({ signal }) => {
          await kv.delete('lost');
          await until(() => signal.aborted);
        },
        { ttl: 1 },
      );
      await throws(LockLostError, () => lost);
      const error = new Error('work failed');
      const failed = withLock(kv, 'long', () => Promise.reject(error));
      equal((await throws(Error, () => failed)) === error, true);
      equal(await kv.get('long'), undefined);
    },
  },
];

export const multiKeyCases: readonly ClientCase[] = [
  ...many,
  ...watches,
  ...counters,
  ...locks,
  ...expiryCases,
  ...transactionCases,
];
