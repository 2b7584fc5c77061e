/** What the client promises of keys that end, and of what they had before. */
import { bytes, ConflictError, history, inspect, InvalidRequestError, undo } from '@kvorum/client';
import { equal, throws } from './case-checks.js';
import type { ClientCase } from './case-checks.js';

export const endingCases: readonly ClientCase[] = [
  {
    name: 'ends keys with the one that they are tied to',
    async run(kv) {
      const worker = kv.collection('{w7}:');
      for (const end of ['deleted', 'over']) {
        await worker.put('alive', end, end === 'over' ? { ttl: 0.5 } : {});
        for (const job of ['a', 'b', 'c']) await worker.put(job, 'work', { with: 'alive' });
        await worker.put('b', 'more work', { ttl: 'keep' });
        await worker.put('c', 'for ever');
        if (end === 'deleted') await worker.delete('alive');
        while ((await worker.get('alive')) !== undefined)
          await new Promise((resolve) => setTimeout(resolve, 50));
        equal([await worker.get('a'), await worker.get('b')], [undefined, undefined]);
        equal((await worker.get('c'))?.value, 'for ever');
      }
      await throws(ConflictError, () => worker.put('a', 'work', { with: 'alive' }));
      equal(
        (await throws(InvalidRequestError, () => kv.put('{w8}', '', { with: '{w7}' }))).code,
        'different-tags',
      );
    },
  },
  {
    name: 'changes a value that goes on ending when it did',
    async run(kv) {
      await kv.put('session', 'ada', { ttl: 0.5 });
      await kv.put('session', 'bob', { ttl: 'keep' });
      await kv.put('settled', 'ada');
      await kv.put('settled', 'bob', { ttl: 'keep' });
      equal((await kv.get('session'))?.value, 'bob');
      while ((await kv.get('session')) !== undefined) await new Promise((resolve) => setTimeout(resolve, 50));
      equal((await kv.get('settled'))?.value, 'bob');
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
    name: 'reads what a key had, and takes changes back',
    async run(all) {
      // In one partition, where no two keys have a version in common.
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
      const told = [];
      for await (const row of history(kv, 'greeting')) told.push(row);
      equal(told.length, 7);
      equal(told.slice(5), [
        { version: second.version, deleted: false, bytes: 5 },
        { version: first.version, deleted: false, bytes: 5, created: true },
      ]);
      equal(told[2], { version: deletion?.version, deleted: true, bytes: 0 });
    },
  },
  {
    name: 'takes back that a key was written, and knows where nothing is to be taken back',
    async run(kv) {
      const images = kv.collection('images/', bytes);
      await images.put('dot', Uint8Array.of(1, 255));
      equal((await undo(images, 'dot')).restored, undefined);
      equal(await images.get('dot'), undefined);
      await undo(images, 'dot');
      equal([...((await images.get('dot'))?.value ?? [])], [1, 255]);
      equal((await throws(InvalidRequestError, () => undo(kv, 'never'))).code, 'history-gone');
      await throws(ConflictError, () => images.put('dot', Uint8Array.of(1), { ifAbsent: true }));
    },
  },
];
