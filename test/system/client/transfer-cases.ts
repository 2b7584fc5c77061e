/** Export, import and range deletes of expiring and dependent keys, for the real and the in-memory store. */
import {
  enqueue,
  batch,
  claim,
  count,
  deleteKeys,
  exportKeys,
  importKeys,
  inspect,
  verifyExport,
} from '@kvorum/client';
import { equal, type ClientCase } from './case-checks.js';

export const transferCases: readonly ClientCase[] = [
  {
    name: 'exports, deletes and imports an owner with 400 dependent keys',
    async run(kv) {
      const keys = kv.collection('{w}');
      // The owner sorts between its dependent keys.
      await keys.put('200-owner', 'alive', { ttl: 600 });
      for (let group = 0; group < 400; group += 20) {
        const names = Array.from({ length: 20 }, (_, index) => `${String(group + index).padStart(3, '0')}x`);
        await Promise.all(names.map((key) => keys.put(key, key, { owner: '200-owner' })));
      }
      const file: string[] = [];
      for await (const chunk of exportKeys(keys)) file.push(chunk);
      equal(await deleteKeys(keys), 401);
      equal((await verifyExport(file, { against: keys })).different, 401);

      equal((await importKeys(keys, file)).rows, 401);
      equal(await verifyExport(file, { against: keys }), { rows: 401, expired: 0, different: 0 });
      equal(typeof (await inspect(keys, '200-owner'))?.expiresIn, 'number');
      await keys.delete('200-owner');
      equal(await count(keys), 0);
    },
  },
  {
    name: 'keeps the delay of a job through an export, but not its claim',
    async run(kv) {
      await enqueue(kv, '{q}/', 'delayed', { delay: 600 });
      await enqueue(kv, '{q}/', 'claimed');
      equal((await claim(kv, '{q}/'))?.value, 'claimed');
      const file: string[] = [];
      for await (const chunk of exportKeys(kv)) file.push(chunk);
      await deleteKeys(kv);
      equal((await importKeys(kv, file)).rows, 2);
      equal([(await claim(kv, '{q}/'))?.value, await claim(kv, '{q}/')], ['claimed', undefined]);
    },
  },
  {
    name: 'counts a dependent key that a range delete lists on a later page than its owner',
    async run(kv) {
      await kv.put('{w}a', 'owner');
      await batch(
        kv,
        Array.from({ length: 500 }, (_, index) => ({ op: 'put', key: `{w}m${index}`, value: '' }) as const),
      );
      await kv.put('{w}z', 'dependent', { owner: '{w}a' });
      equal(await deleteKeys(kv), 502);
    },
  },
];
