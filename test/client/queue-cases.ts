/** What the client promises of queues. */
import {
  append,
  claim,
  ConflictError,
  InvalidRequestError,
  json,
  listKeys,
  transaction,
  work,
} from '@kvorum/client';
import { equal, throws } from './case-checks.js';
import type { ClientCase } from './case-checks.js';

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export const queueCases: ClientCase[] = [
  {
    name: 'hands out jobs in their order, each to one caller at a time',
    async run(kv) {
      const mails = kv.collection('{mails}/', json<{ to: string }>());
      const first = await append(mails, 'out/', { to: 'ada' });
      await append(mails, 'out/', { to: 'bob' });
      equal(/^out\/\d{16}\.\w+$/.test(first.key), true);
      const job = await claim(mails, 'out/');
      equal([job?.key, job?.value], [first.key, { to: 'ada' }]);
      equal((await claim(mails, 'out/'))?.value, { to: 'bob' });
      equal(await claim(mails, 'out/'), undefined);
      await throws(ConflictError, () => mails.delete(first.key, { ifMatch: first.version }));
      await mails.delete(first.key, { ifMatch: job?.version ?? '' });
      await throws(InvalidRequestError, () => append(kv, 'mails/', 'x'));
      await throws(InvalidRequestError, () => claim(kv, '{mails}/', { ttl: 0 }));
    },
  },
  {
    name: 'appends behind a job that was imported from another cluster',
    async run(kv) {
      await kv.put('{moved}/0000000000500000', 'imported');
      await append(kv, '{moved}/', 'new');
      equal((await claim(kv, '{moved}/'))?.value, 'imported');
      equal((await claim(kv, '{moved}/'))?.value, 'new');
    },
  },
  {
    name: 'gives a job to another when its time is over, and refuses who had it',
    async run(kv) {
      await append(kv, '{short}/', 'x');
      const late = await claim(kv, '{short}/', { ttl: 0.3 });
      const next = await claim(kv, '{short}/', { waitMs: 20_000 });
      equal(next?.key, late?.key);
      await throws(ConflictError, () => kv.delete(late?.key ?? '', { ifMatch: late?.version ?? '' }));
      await kv.delete(next?.key ?? '', { ifMatch: next?.version ?? '' });
    },
  },
  {
    name: 'works on jobs as they come, keeps them, and tries again what fails',
    async run(kv) {
      const ending = new AbortController();
      const [done, failed]: string[][] = [[], []];
      const working = work(
        kv,
        '{work}/',
        async ({ value, signal }) => {
          // Longer than the claim lasts.
          if (value === 'long') await pause(1_500);
          if (value === 'bad' && !failed?.includes(value)) throw new Error('once');
          equal(signal.aborted, false);
          done?.push(value);
          if (done?.length === 3) ending.abort();
        },
        {
          ttl: 1,
          retryAfter: 0.2,
          concurrency: 2,
          signal: ending.signal,
          onError: (_error, job) => failed?.push(job?.value ?? 'no job'),
        },
      );
      for (const value of ['long', 'bad', 'good']) await append(kv, '{work}/', value);
      await working;
      equal([done?.sort(), failed], [['bad', 'good', 'long'], ['bad']]);
      for await (const { key } of listKeys(kv, { prefix: '{work}/' })) throw new Error(`${key} is left`);
    },
  },
  {
    name: 'has a job that failed done again soon, however long it could have taken',
    async run(kv) {
      const ending = new AbortController();
      await append(kv, '{again}/', 'x');
      const fail = () => {
        throw new Error('once');
      };
      const onError = () => {
        ending.abort();
      };
      await work(kv, '{again}/', fail, { ttl: 60, retryAfter: 0.2, signal: ending.signal, onError });
      equal((await claim(kv, '{again}/', { waitMs: 10_000 }))?.value, 'x');
    },
  },
  {
    name: 'appends a job in a transaction, and ends when a queue is empty',
    async run(kv) {
      await transaction(kv, (t) => {
        t.put('{order-8}:state', 'paid');
        t.append('{order-8}:mails/', 'thank you');
      });
      const done: string[] = [];
      const perform = ({ value }: { value: string }) => void done.push(value);
      await work(kv, '{order-8}:mails/', perform, { untilEmpty: true });
      equal(done, ['thank you']);
    },
  },
];
