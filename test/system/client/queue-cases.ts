/** Client cases for queues. */
import {
  enqueue,
  claim,
  ConflictError,
  deadLetters,
  InvalidRequestError,
  InvalidValueError,
  json,
  listKeys,
  queueStats,
  redrive,
  release,
  renew,
  transaction,
  consume,
  type Job,
} from '@kvorum/client';
import { equal, throws, type ClientCase } from './case-checks.js';
import { until } from '../../support/until.js';

export const queueCases: ClientCase[] = [
  {
    name: 'delivers jobs in order, each to one consumer at a time',
    async run(kv) {
      const mails = kv.collection('{mails}/', json<{ to: string }>());
      const first = await enqueue(mails, 'out/', { to: 'ada' });
      await enqueue(mails, 'out/', { to: 'bob' });
      equal(/^out\/\d{16}\.\w+$/.test(first.key), true);
      const job = await claim(mails, 'out/');
      equal([job?.key, job?.value], [first.key, { to: 'ada' }]);
      equal((await claim(mails, 'out/'))?.value, { to: 'bob' });
      await renew(mails, first.key, 600, { ifMatch: job?.version ?? '' });
      equal(await claim(mails, 'out/'), undefined);
      await throws(ConflictError, () => mails.delete(first.key, { ifMatch: first.version }));
      await mails.delete(first.key, { ifMatch: job?.version ?? '' });
      await throws(InvalidRequestError, () => enqueue(kv, 'mails/', 'x'));
      await throws(InvalidRequestError, () => claim(kv, '{mails}/', { ttl: 0 }));
    },
  },
  {
    name: 'never claims or counts the jobs of a queue with a longer name, or other keys',
    async run(kv) {
      const queue = '{mail}:tenant-1';
      const longer = ['0', '/urgent/', '0000000000000001', '0000000000000001.'].map((end) => queue + end);
      for (const name of longer) await enqueue(kv, name, name);
      await kv.put(`${queue}:config`, 'not a job');
      equal([await claim(kv, queue), (await queueStats(kv, queue)).ready], [undefined, 0]);
      await consume(kv, queue, () => undefined, { untilEmpty: true });
      for (const name of longer) equal((await claim(kv, name))?.value, name);
    },
  },
  {
    name: 'counts the jobs of a queue by state',
    async run(kv) {
      const jobs = kv.collection('{counted}');
      const empty = { ready: 0, delayed: 0, claimed: 0, dead: 0, oldestReadyAge: 0 };
      equal(await queueStats(jobs, '/'), empty);
      for (const delay of [600, 600, 600, 0, 0, 0, 0, 0, 0, 0]) await enqueue(jobs, '/', 'x', { delay });
      const next = () => claim(jobs, '/', { maxAttempts: 1, ttl: 600 });
      const [failed] = [await next(), await next(), await next()];
      await release(jobs, failed ?? { key: '', version: '' });
      const { ready, delayed, claimed, dead } = await queueStats(jobs, '/');
      equal([ready, delayed, claimed, dead], [4, 3, 2, 1]);
      await until(async () => (await queueStats(jobs, '/')).oldestReadyAge > 0);
      for await (const { key } of listKeys(jobs)) await jobs.delete(key);
      equal(await queueStats(jobs, '/'), empty);
      await throws(InvalidRequestError, () => queueStats(kv, 'untagged/'));
    },
  },
  {
    name: 'enqueues 990 delayed jobs to queues with long names in one transaction',
    async run(kv) {
      const queues = Array.from({ length: 990 }, (_, index) => `{wide}${index}/`.padEnd(900, 'q'));
      await transaction(kv, (t) => queues.forEach((queue) => t.enqueue(queue, 'x', { delay: 600 })));
      for (const queue of [queues[0], queues[989]]) equal((await queueStats(kv, queue ?? '')).delayed, 1);
    },
  },
  {
    name: 'enqueues after a job that was imported from another cluster',
    async run(kv) {
      await kv.put('{moved}/0000000000500000', 'imported');
      await enqueue(kv, '{moved}/', 'new');
      equal((await claim(kv, '{moved}/'))?.value, 'imported');
      equal((await claim(kv, '{moved}/'))?.value, 'new');
    },
  },
  {
    name: 'redelivers a job when its claim expires, and rejects the previous consumer',
    async run(kv) {
      await enqueue(kv, '{short}/', 'x');
      const late = await claim(kv, '{short}/', { ttl: 0.3 });
      const next = await claim(kv, '{short}/', { waitMs: 20_000 });
      equal(next?.key, late?.key);
      await throws(ConflictError, () => kv.delete(late?.key ?? '', { ifMatch: late?.version ?? '' }));
      await kv.delete(next?.key ?? '', { ifMatch: next?.version ?? '' });
    },
  },
  {
    name: 'consumes jobs as they arrive, and retries failures',
    async run(kv) {
      const ending = new AbortController();
      const [done, failed]: string[][] = [[], []];
      const working = consume(
        kv,
        '{work}/',
        async ({ value, signal }) => {
          // The other jobs complete while this one is running.
          if (value === 'long') await until(() => done?.length === 2);
          if (value === 'bad' && !failed?.includes(value)) throw new Error('once');
          equal(signal.aborted, false);
          done?.push(value);
          if (done?.length === 3) ending.abort();
        },
        {
          ttl: 600,
          retryAfter: 0.2,
          concurrency: 2,
          signal: ending.signal,
          onError: (_error, job) => failed?.push(job?.value ?? 'no job'),
        },
      );
      for (const value of ['long', 'bad', 'good']) await enqueue(kv, '{work}/', value);
      await working;
      equal([done?.sort(), failed], [['bad', 'good', 'long'], ['bad']]);
      for await (const { key } of listKeys(kv, { prefix: '{work}/' })) throw new Error(`${key} is left`);
    },
  },
  {
    name: 'retries a failed job promptly, regardless of the claim TTL',
    async run(kv) {
      const ending = new AbortController();
      await enqueue(kv, '{again}/', 'x');
      const fail = () => {
        throw new Error('once');
      };
      const onError = () => {
        ending.abort();
      };
      await consume(kv, '{again}/', fail, { ttl: 60, retryAfter: 0.2, signal: ending.signal, onError });
      equal((await claim(kv, '{again}/', { waitMs: 10_000 }))?.value, 'x');
    },
  },
  {
    name: 'enqueues a job in a transaction, and stops when the queue is empty',
    async run(kv) {
      await transaction(kv, (t) => {
        t.put('{order-8}:state', 'paid');
        t.enqueue('{order-8}:mails/', 'thank you');
      });
      const done: string[] = [];
      const perform = ({ value }: { value: string }) => void done.push(value);
      await consume(kv, '{order-8}:mails/', perform, { untilEmpty: true });
      equal(done, ['thank you']);
    },
  },
  {
    name: 'enqueues several jobs in one transaction, and waits for a delayed one',
    async run(kv) {
      await transaction(kv, (t) => {
        t.enqueue('{several}/', 'delayed', { delay: 0.3 });
        t.enqueue('{several}/', 'never due', { delay: 3_600 });
        for (const value of ['a', 'b']) t.enqueue('{several}/', value);
      });
      const next = async () => (await claim(kv, '{several}/', { waitMs: 20_000 }))?.value;
      const values = [await next(), await next(), await next()];
      equal([values.filter((value) => value !== 'delayed'), values.includes('delayed')], [['a', 'b'], true]);
      equal(await claim(kv, '{several}/'), undefined);
      await throws(InvalidRequestError, () => enqueue(kv, '{several}/', 'x', { delay: -1 }));
    },
  },
  {
    name: 'dead-letters failing and undecodable jobs, completes the others, and redrives',
    async run(kv) {
      const jobs = kv.collection('{poison}', json<string>());
      const undecodable = (await enqueue(kv.collection('{poison}'), '/', 'not JSON')).key;
      const failing = (await enqueue(jobs, '/', 'bad')).key;
      await enqueue(jobs, '/', 'good');
      const [done, failures]: string[][] = [[], []];
      const perform = ({ value }: { value: string }) => {
        if (value === 'bad') throw new Error('always');
        done?.push(value);
      };
      await consume(jobs, '/', perform, {
        ...{ untilEmpty: true, maxAttempts: 2, retryAfter: 0.05 },
        onError: (error, job) =>
          failures?.push(
            [job?.key, job?.attempt, job?.deadLettered, error instanceof InvalidValueError].join(),
          ),
      });
      const expected = [`${undecodable},1,false,true`, `${undecodable},2,true,true`];
      equal(
        [done, failures?.sort()],
        [['good'], [...expected, `${failing},1,false,false`, `${failing},2,true,false`]],
      );
      const dead = [];
      for await (const letter of deadLetters(jobs, '/')) dead.push(letter);
      equal(
        dead.map(({ originalKey }) => originalKey),
        [undecodable, failing],
      );
      equal((await jobs.get(dead[1]?.key ?? ''))?.value, 'bad');
      await jobs.put(undecodable, 'reused');
      equal(await redrive(jobs, '/'), { redriven: 1, skipped: [dead[0]?.key] });
      await jobs.delete(undecodable);
      const job = await claim(jobs, '/');
      equal([job?.key, job?.attempt], [failing, 1]);
    },
  },
  {
    name: 'counts expired claims as attempts, but not canceled ones',
    async run(kv) {
      await enqueue(kv, '{crash}/', 'x');
      const options = { ttl: 0.2, maxAttempts: 2, waitMs: 20_000 };
      const canceled = await claim(kv, '{crash}/', { ...options, ttl: 60 });
      await release(kv, canceled ?? { key: '', version: '' }, { cancel: true });
      equal(
        [(await claim(kv, '{crash}/', options))?.attempt, (await claim(kv, '{crash}/', options))?.attempt],
        [1, 2],
      );
      const delivered: string[] = [];
      await consume(kv, '{crash}/', ({ key }) => delivered.push(key), { untilEmpty: true });
      equal([delivered, (await deadLetters(kv, '{crash}/').next()).value?.originalKey], [[], canceled?.key]);
    },
  },
  {
    name: 'reports no error if a handler settles its job, and backs off with an error if it overwrites the job',
    async run(kv) {
      for (const value of ['stuck', 'paid', 'later', 'saved', 'last']) await enqueue(kv, '{settle}/', value);
      const stopping = new AbortController();
      const [seen, errors]: string[][] = [[], []];
      const perform = async ({ key, value, version }: { key: string; value: string; version: string }) => {
        seen?.push(value);
        if (value === 'paid') await transaction(kv, (t) => t.delete(key));
        else if (value === 'later') await release(kv, { key, version }, { delay: 600 });
        else if (value === 'last') stopping.abort();
        else await kv.put(key, value, { ifMatch: version });
        if (value === 'stuck') throw new Error('stuck');
      };
      const onError = (error: unknown) => errors?.push((error as Error).name);
      await consume(kv, '{settle}/', perform, { retryAfter: 600, signal: stopping.signal, onError });
      equal(
        [seen, errors],
        [
          ['stuck', 'paid', 'later', 'saved', 'last'],
          ['Error', 'LockLostError'],
        ],
      );
    },
  },
  {
    name: 'dead-letters a job whose handler saves progress and then throws',
    async run(kv) {
      const { key } = await enqueue(kv, '{progress}/', '0');
      const stopping = new AbortController();
      const [attempts, failures]: unknown[][] = [[], []];
      const perform = async (job: Job<string>) => {
        attempts?.push(job.attempt);
        if (attempts?.length === 6) stopping.abort();
        await kv.put(key, String(Number(job.value) + 1), { ifMatch: job.version });
        throw new Error('always');
      };
      await consume(kv, '{progress}/', perform, {
        ...{ untilEmpty: true, maxAttempts: 3, retryAfter: 0.02, signal: stopping.signal },
        onError: (_error, job) => failures?.push(`${job?.attempt} ${job?.deadLettered}`),
      });
      equal(attempts, [1, 2, 3]);
      equal(failures, ['1 false', '2 false', '3 false', '3 true']);
      const dead = (await deadLetters(kv, '{progress}/').next()).value;
      equal([dead?.originalKey, (await kv.get(dead?.key ?? key))?.value], [key, '3']);
      const invalid = [{ minAttempt: 0 }, { minAttempt: 2, cancel: true }];
      for (const options of invalid)
        await throws(InvalidRequestError, () => release(kv, dead ?? { key, version: '' }, options));
    },
  },
];
