/** Export, import and range deletes of expiring keys, for the real and the in-memory store. */
import {
  enqueue,
  batch,
  claim,
  deleteKeys,
  exportKeys,
  importKeys,
  inspect,
  verifyExport,
} from '@kvorum/client';
import { equal, type ClientCase } from './case-checks.js';

export const transferCases: readonly ClientCase[] = [
  {
    name: 'exports, deletes and imports more than one page of keys, including a TTL',
    async run(kv) {
      const keys = kv.collection('{w}');
      await keys.put('session', 'alive', { ttl: 600 });
      await batch(
        keys,
        Array.from({ length: 500 }, (_, index) => ({ op: 'put', key: `m${index}`, value: '' }) as const),
      );
      const file: string[] = [];
      for await (const chunk of exportKeys(keys)) file.push(chunk);
      equal(await deleteKeys(keys, { all: true }), 501);
      equal((await verifyExport(file, { against: keys })).different, 501);

      equal((await importKeys(keys, file)).rows, 501);
      equal(await verifyExport(file, { against: keys }), { rows: 501, expired: 0, different: 0 });
      equal(typeof (await inspect(keys, 'session'))?.expiresIn, 'number');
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
      await deleteKeys(kv, { all: true });
      equal((await importKeys(kv, file)).rows, 2);
      equal([(await claim(kv, '{q}/'))?.value, await claim(kv, '{q}/')], ['claimed', undefined]);
    },
  },
];
