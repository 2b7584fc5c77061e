/** Client cases for leases. */
import {
  ConflictError,
  count,
  inspect,
  InvalidRequestError,
  json,
  lease,
  LockLostError,
} from '@kvorum/client';
import { equal, throws, type ClientCase } from './case-checks.js';

export const leaseCases: readonly ClientCase[] = [
  {
    name: 'adds, updates and deletes the keys of a lease, and revokes it',
    async run(all) {
      const kv = all.collection('leased/', json<number>()).session();
      const held = lease(kv, { ttl: 600 });
      try {
        await Promise.all([held.put('a', 1), held.put('a', 2), held.put('b', 3), held.delete('b')]);
        await throws(ConflictError, () => held.put('a', 4, { ifAbsent: true }));
        const { value, expiresIn = 0 } = (await inspect(kv, 'a')) ?? {};
        equal([value, expiresIn > 0, await count(kv), held.signal.aborted], [2, true, 1, false]);
      } finally {
        await Promise.all([held.put('c', 5), held.revoke(), held.revoke()]);
      }
      equal((await throws(InvalidRequestError, () => held.put('a', 6))).code, 'lease-revoked');
      equal([await kv.get('a'), await count(kv), held.signal.aborted], [undefined, 0, true]);
    },
  },
  {
    name: 'does not update or delete leased keys that another client has overwritten or recreated',
    async run(kv) {
      const held = lease(kv, { ttl: 600 });
      const taken = ['updated', 'deleted', 'revoked', 'recreated'];
      try {
        for (const key of [...taken, 'own']) await held.put(key, 'same');
        await kv.delete('recreated');
        for (const key of taken) await kv.put(key, 'same');
        await held.delete('deleted');
        await throws(ConflictError, () => held.put('updated', 'new'));
        await throws(LockLostError, () => held.put('added', 'new'));
      } finally {
        await held.revoke();
      }
      for (const key of taken) equal((await kv.get(key))?.value, 'same');
      equal(await count(kv), taken.length);
    },
  },
  {
    name: 'loses a lease instead of renewing a key that another client has overwritten',
    async run(kv) {
      const held = lease(kv, { ttl: 15 });
      const lost = new Promise((resolve) => held.signal.addEventListener('abort', resolve));
      await held.put('a', 'first');
      await kv.put('a', 'second', { ttl: 600 });
      await lost;
      await held.revoke();
      equal([held.signal.reason instanceof LockLostError, (await kv.get('a'))?.value], [true, 'second']);
    },
  },
];
