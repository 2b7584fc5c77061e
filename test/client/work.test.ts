/** `work` and `claim` with an in-memory store behind an unreliable network. */
import { expect, it, jest } from '@jest/globals';
import { append, claim, connect, InvalidRequestError, json, work } from '@kvorum/client';
import type { Fetch } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

const queue = '{jobs}/';

it('releases a job whose claim is aborted in transit, without counting an attempt', async () => {
  const store = new MemoryStore();
  const aborting = new AbortController();
  const fetch: Fetch = async (url, init) => {
    const reply = await store.fetch(url, init);
    if (url.includes('/v1/claim')) aborting.abort(new Error('canceled'));
    return reply;
  };
  const kv = connect('http://store', { fetch });
  const { key } = await append(kv, queue, 'job');
  await expect(claim(kv, queue, { signal: aborting.signal })).rejects.toThrow('canceled');
  expect(await claim(kv, queue)).toMatchObject({ key, attempt: 1 });
});

it('names an undecodable job, and does not deliver it again at once', async () => {
  const kv = connect('http://store', { fetch: new MemoryStore().fetch });
  const { key } = await append(kv, queue, 'not JSON');
  await append(kv, queue, '"valid"');
  const jobs = kv.collection('', json<string>());
  await expect(claim(jobs, queue, { retryAfter: 600 })).rejects.toThrow(key);
  expect((await claim(jobs, queue))?.value).toBe('valid');
});

it('stays below the listener limit of a signal, whatever the concurrency', async () => {
  const kv = connect('http://store', { fetch: new MemoryStore().fetch });
  const stopping = new AbortController();
  const added = jest.spyOn(AbortSignal.prototype, 'addEventListener');
  const working = work(kv, queue, () => undefined, { concurrency: 32, signal: stopping.signal });
  const signals = [...added.mock.contexts];
  added.mockRestore();
  stopping.abort();
  await working;
  const listeners = [...new Set(signals)].map((signal) => signals.filter((each) => each === signal).length);
  expect(listeners.length).toBeGreaterThan(32);
  expect(Math.max(...listeners)).toBeLessThan(10);
});

it('reports a job whose claim expired before it could be deleted', async () => {
  const store = new MemoryStore();
  const direct = connect('http://store', { fetch: store.fetch });
  const fetch: Fetch = async (url, init) => {
    // The deletion is delayed until another consumer has the job.
    if (init.method === 'DELETE') await claim(direct, queue, { waitMs: 20_000 });
    return store.fetch(url, init);
  };
  const { key } = await append(direct, queue, 'job');
  const stopping = new AbortController();
  const failed: unknown[] = [];
  const options = {
    ttl: 0.3,
    signal: stopping.signal,
    onError: (_: unknown, job?: object) => failed.push(job),
  };
  await work(connect('http://store', { fetch }), queue, () => stopping.abort(), options);
  expect(failed).toMatchObject([{ key, attempt: 1, deadLettered: false }]);
});

it.each([0, 1.5, NaN])('rejects a concurrency of %d', async (concurrency) => {
  const kv = connect('http://store', { fetch: new MemoryStore().fetch });
  await expect(work(kv, queue, () => undefined, { concurrency })).rejects.toThrow(InvalidRequestError);
});
