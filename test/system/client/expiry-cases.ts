/** Client cases for key expiration and version history. */
import {
  batch,
  bytes,
  ConflictError,
  count,
  enqueue,
  withLock,
  history,
  increment,
  inspect,
  InvalidRequestError,
  renew,
  transaction,
  undo,
} from '@kvorum/client';
import { equal, minutesLeft, throws, type ClientCase } from './case-checks.js';

export const expiryCases: readonly ClientCase[] = [
  {
    name: 'rejects an unknown option in every call, and writes nothing',
    async run(kv) {
      const options: object = { owner: '{t}session' };
      const put = { op: 'put', key: '{t}a', value: '' } as const;
      const calls: (() => Promise<unknown>)[] = [
        () => kv.put('{t}a', '', options),
        () => kv.update('{t}a', () => '', options),
        () => undo(kv, '{t}a', options),
        () => increment(kv, '{t}a', 1, options),
        () => enqueue(kv, '{t}q/', '', options),
        () => withLock(kv, '{t}a', () => undefined, options),
        () => batch(kv, [put, { ...put, ...options }]),
        () => transaction(kv, (t) => t.put('{t}a', '', options)),
        () => transaction(kv, (t) => t.increment('{t}a', 1, options)),
        () => transaction(kv, (t) => t.enqueue('{t}q/', '', options)),
      ];
      for (const call of calls) {
        const { applied, message } = await throws(InvalidRequestError, call);
        equal([applied, message.includes('unknown option "owner"')], ['nothing', true]);
      }
      equal(await count(kv), 0);
    },
  },
  {
    name: 'preserves the expiry time when it changes a value',
    async run(kv) {
      await kv.put('session', 'ada', { ttl: 600 });
      await kv.put('session', 'bob', { ttl: 'keep' });
      await kv.put('settled', 'ada');
      await kv.put('settled', 'bob', { ttl: 'keep' });
      equal((await kv.get('session'))?.value, 'bob');
      equal([await minutesLeft(kv, 'session'), await minutesLeft(kv, 'settled')], [10, undefined]);
      equal((await kv.get('settled'))?.value, 'bob');
    },
  },
  {
    name: 'sets and preserves TTLs in puts, updates, batches and transactions',
    async run(all) {
      const kv = all.collection('{ttl}:');
      await kv.put('put', 'a', { ttl: 599.3340546791673 });
      await batch(kv, [{ op: 'put', key: 'batch', value: 'a', ttl: 600, ifAbsent: true }]);
      await kv.update('update', () => 'a', { ttl: 600 });
      await transaction(kv, (t) => {
        t.put('txn', 'a', { ttl: 600 });
        t.increment('counter', 1, { ttl: 600 });
      });
      await kv.update('put', () => 'b');
      await batch(kv, [{ op: 'put', key: 'batch', value: 'b', ttl: 'keep' }]);
      await transaction(kv, (t) => {
        t.put('txn', 'b', { ttl: 'keep' });
        t.increment('counter');
      });
      for (const key of ['put', 'batch', 'update', 'txn', 'counter'])
        equal([key, await minutesLeft(kv, key)], [key, 10]);
    },
  },
  {
    name: 'rejects ttl "keep" for an absent key, and the renewal of a permanent key',
    async run(all) {
      const kv = all.collection('{kept}:');
      const keep = { ttl: 'keep' } as const;
      const { version } = await kv.put('permanent', '5\n');
      await throws(ConflictError, () => kv.put('absent', 'a', keep));
      await throws(ConflictError, () => transaction(kv, (t) => t.put('absent', 'a', keep)));
      let runs = 0;
      await throws(ConflictError, () =>
        transaction(kv, async (t) => {
          runs += 1;
          await t.get('permanent');
          t.put('absent', 'a', keep);
        }),
      );
      equal(runs, 1);
      await throws(ConflictError, () => renew(kv, 'permanent', 60));
      const results = await batch(kv, [
        { op: 'put', key: 'absent', value: 'a', ...keep },
        { op: 'renew', key: 'permanent', ttl: 60 },
      ]);
      equal(results, [
        { type: 'conflict', key: 'absent', version: undefined },
        { type: 'conflict', key: 'permanent', version },
      ]);
      equal([await kv.get('absent'), await minutesLeft(kv, 'permanent')], [undefined, undefined]);
      equal(await increment(kv, 'permanent'), 6);
    },
  },
  {
    name: 'removes an accidental TTL when it restores a permanent value',
    async run(kv) {
      await kv.put('accident', 'good');
      await kv.put('accident', 'bad', { ttl: 600 });
      await undo(kv, 'accident');
      equal([(await kv.get('accident'))?.value, await minutesLeft(kv, 'accident')], ['good', undefined]);
    },
  },
  {
    name: 'never restores an expiring value as a permanent key',
    async run(kv) {
      await kv.put('restored', 'ada', { ttl: 600 });
      await kv.update('restored', () => 'bob');
      await undo(kv, 'restored');
      equal(await minutesLeft(kv, 'restored'), 10);
      for (const change of [() => kv.delete('restored'), () => kv.put('restored', 'permanent')]) {
        await change();
        equal((await throws(InvalidRequestError, () => undo(kv, 'restored'))).code, 'expiry-required');
        await throws(ConflictError, () => undo(kv, 'restored', { ttl: 300, ifMatch: '1-999999' }));
        await undo(kv, 'restored', { ttl: 300 });
        equal([(await kv.get('restored'))?.value, await minutesLeft(kv, 'restored')], ['ada', 5]);
      }
    },
  },
  {
    name: 'inspects the content type and the TTL of a key',
    async run(kv) {
      const first = await kv.put('inspected', 'a', { ttl: 600 });
      const { expiresIn = 0, contentType } = (await inspect(kv, 'inspected')) ?? {};
      equal([contentType, expiresIn > 0 && expiresIn <= 600], ['text/plain; charset=utf-8', true]);
      await kv.put('inspected', 'b');
      equal((await inspect(kv, 'inspected'))?.expiresIn, undefined);
      equal((await inspect(kv, 'inspected', { version: first.version }))?.value, 'a');
      equal(await inspect(kv, 'never written'), undefined);
    },
  },
  {
    name: 'reads the version history of a key, and undoes changes',
    async run(all) {
      // Use one partition, where versions are unique across keys.
      const kv = all.collection('{past}:');
      const first = await kv.put('greeting', 'hello');
      const second = await kv.put('greeting', 'hullo');
      await kv.put('other', 'word');
      equal((await kv.get('greeting', { version: first.version }))?.value, 'hello');
      equal(await kv.get('other', { version: first.version }), undefined);
      equal((await undo(kv, 'greeting')).restored, first.version);
      equal((await kv.get('greeting'))?.value, 'hello');
      await undo(kv, 'greeting');
      equal((await kv.get('greeting'))?.value, 'hullo');
      const deletion = await kv.delete('greeting');
      await undo(kv, 'greeting');
      equal((await kv.get('greeting'))?.value, 'hullo');
      await undo(kv, 'greeting', { to: first.version });
      equal((await kv.get('greeting'))?.value, 'hello');
      const reported = [];
      for await (const row of history(kv, 'greeting')) reported.push(row);
      equal(reported.length, 7);
      equal(reported.slice(5), [
        { version: second.version, deleted: false, bytes: 5 },
        { version: first.version, deleted: false, bytes: 5, created: true },
      ]);
      equal(reported[2], { version: deletion?.version, deleted: true, bytes: 0 });
    },
  },
  {
    name: 'undoes the creation of a key, and detects when there is nothing to undo',
    async run(kv) {
      const images = kv.collection('images/', bytes);
      await images.put('dot', Uint8Array.of(1, 255));
      equal((await undo(images, 'dot')).restored, undefined);
      equal(await images.get('dot'), undefined);
      await undo(images, 'dot');
      equal([...((await images.get('dot'))?.value ?? [])], [1, 255]);
      equal((await throws(InvalidRequestError, () => undo(kv, 'never'))).code, 'history-compacted');
      await throws(ConflictError, () => images.put('dot', Uint8Array.of(1), { ifAbsent: true }));
    },
  },
];
