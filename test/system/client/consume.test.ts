/**
 * `consume` and `claim` with an in-memory store behind an unreliable network.
 *
 * @level gate
 */
import { afterEach, expect, it, jest } from '@jest/globals';
import {
  enqueue,
  claim,
  connect,
  InvalidRequestError,
  json,
  release,
  withLock,
  consume,
  type Fetch,
  type Job,
} from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

const queue = '{jobs}/';

afterEach(() => {
  jest.restoreAllMocks();
  jest.useRealTimers();
});

it('aborting a `claim` call in flight releases the claimed job without counting a delivery attempt', async () => {
  const store = new MemoryStore();
  const aborting = new AbortController();
  const fetch: Fetch = async (url, init) => {
    const reply = await store.fetch(url, init);
    if (url.includes('/v1/claim')) aborting.abort(new Error('canceled'));
    return reply;
  };
  const kv = connect('http://store', { fetch });
  const { key } = await enqueue(kv, queue, 'job');
  await expect(claim(kv, queue, { signal: aborting.signal })).rejects.toThrow('canceled');
  expect(await claim(kv, queue)).toMatchObject({ key, attempt: 1 });
});

it('`consume` reports the key of an undecodable job, and does not redeliver it immediately', async () => {
  const kv = connect('http://store', { fetch: new MemoryStore().fetch });
  const { key } = await enqueue(kv, queue, 'not JSON');
  await enqueue(kv, queue, '"valid"');
  const jobs = kv.collection('', json<string>());
  await expect(claim(jobs, queue, { retryAfter: 600 })).rejects.toThrow(key);
  expect((await claim(jobs, queue))?.value).toBe('valid');
});

it('`consume` stays below the listener limit of an AbortSignal at any concurrency', async () => {
  const kv = connect('http://store', { fetch: new MemoryStore().fetch });
  const stopping = new AbortController();
  const added = jest.spyOn(AbortSignal.prototype, 'addEventListener');
  const working = consume(kv, queue, () => undefined, { concurrency: 32, signal: stopping.signal });
  const signals = [...added.mock.contexts];
  added.mockRestore();
  stopping.abort();
  await working;
  const listeners = [...new Set(signals)].map((signal) => signals.filter((each) => each === signal).length);
  expect(listeners.length).toBeGreaterThan(32);
  expect(Math.max(...listeners)).toBeLessThan(10);
});

it('`consume` reports a job whose claim expired before it could be deleted', async () => {
  jest.useFakeTimers();
  const store = new MemoryStore();
  const direct = connect('http://store', { fetch: store.fetch });
  const fetch: Fetch = async (url, init) => {
    // The deletion is delayed until another consumer has the job.
    if (init.method === 'DELETE') await claim(direct, queue, { waitMs: 20_000 });
    return store.fetch(url, init);
  };
  const { key } = await enqueue(direct, queue, 'job');
  const stopping = new AbortController();
  const failed: unknown[] = [];
  const options = {
    ttl: 0.3,
    signal: stopping.signal,
    onError: (_: unknown, job?: object) => failed.push(job),
  };
  const consuming = consume(connect('http://store', { fetch }), queue, () => stopping.abort(), options);
  await Promise.all([consuming, jest.advanceTimersByTimeAsync(5_000)]);
  expect(failed).toMatchObject([{ key, attempt: 1, deadLettered: false }]);
});

it('`consume` counts a failed attempt even if the handler released the job before throwing', async () => {
  const kv = connect('http://store', { fetch: new MemoryStore().fetch });
  await enqueue(kv, queue, 'job');
  const attempts: number[] = [];
  const handler = async (job: Job<string>) => {
    attempts.push(job.attempt);
    await release(kv, job, { delay: 0 });
    throw new Error('failed');
  };
  await consume(kv, queue, handler, { untilEmpty: true, maxAttempts: 3, retryAfter: 0, onError: jest.fn() });
  expect(attempts).toEqual([1, 2, 3]);
});

it('`consume` starts a new job at attempt 1 even if an earlier job with the same key failed', async () => {
  const kv = connect('http://store', { fetch: new MemoryStore().fetch });
  const key = `${queue}0000000000000001.own`;
  await kv.put(key, 'first');
  const stopping = new AbortController();
  const seen: string[] = [];
  const handler = async ({ value, attempt }: Job<string>) => {
    seen.push(`${value} ${attempt}`);
    if (value === 'second') {
      stopping.abort();
      return;
    }
    await kv.delete(key);
    throw new Error('failed');
  };
  const onError = () => void kv.put(key, 'second');
  await consume(kv, queue, handler, { retryAfter: 0, signal: stopping.signal, onError });
  expect(seen).toEqual(['first 1', 'second 1']);
});

/** Returns a client whose first write fails after 19 seconds, as if its worker had died while it was waiting. */
function connectWithSlowFailure(store: MemoryStore) {
  let hasFailed = false;
  const fetch: Fetch = (url, init) => {
    if (hasFailed) return store.fetch(url, init);
    hasFailed = true;
    const now = Date.now.bind(Date);
    jest.spyOn(Date, 'now').mockImplementation(() => now() + 19_000);
    return Promise.reject(new Error('connection reset'));
  };
  return connect('http://store', { fetch });
}

it('`consume` runs a job even if claiming it took longer than the claim TTL because of retries', async () => {
  const store = new MemoryStore();
  await enqueue(connect('http://store', { fetch: store.fetch }), queue, 'job');
  const [handler, onError] = [jest.fn(), jest.fn<() => void>()];
  const stopping = new AbortController();
  for (const mock of [handler, onError]) mock.mockImplementation(() => stopping.abort());
  await consume(connectWithSlowFailure(store), queue, handler, { ttl: 15, signal: stopping.signal, onError });
  expect([handler.mock.calls.length, onError.mock.calls]).toEqual([1, []]);
});

it('`withLock` runs its callback even if acquiring the lock took longer than the lock TTL because of retries', async () => {
  expect(await withLock(connectWithSlowFailure(new MemoryStore()), 'lock', () => 'done')).toBe('done');
});

it.each([0, 1.5, NaN])('`consume` rejects a concurrency of %d', async (concurrency) => {
  const kv = connect('http://store', { fetch: new MemoryStore().fetch });
  await expect(consume(kv, queue, () => undefined, { concurrency })).rejects.toThrow(InvalidRequestError);
});
