/** Tests in virtual time when keys, locks and job claims expire, using the client's in-memory store. */
import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import {
  claim,
  consume,
  count,
  enqueue,
  increment,
  LockLostError,
  renew,
  withLock,
  type Collection,
} from '@kvorum/client';
import { memoryStore } from '@kvorum/client/testing';

let kv: Collection<string>;

beforeEach(() => {
  jest.useFakeTimers();
  kv = memoryStore();
});
afterEach(() => void jest.useRealTimers());

it.each<[string, number, () => Promise<unknown>]>([
  ['a put with ttl "keep"', 6, () => kv.put('key', '2', { ttl: 'keep' })],
  ['an increment', 6, () => increment(kv, 'key')],
  ['a renewal', 60, () => renew(kv, 'key', 60)],
  ['a shorter renewal', 6, () => renew(kv, 'key', 1)],
])('after %s, a key with 6 seconds left expires in %i seconds', async (_name, seconds, change) => {
  await kv.put('key', '1', { ttl: 10 });
  await jest.advanceTimersByTimeAsync(4_000);
  await change();
  await jest.advanceTimersByTimeAsync(seconds * 1_000 - 1);
  expect(await kv.get('key')).toBeDefined();
  await jest.advanceTimersByTimeAsync(2);
  expect(await kv.get('key')).toBeUndefined();
});

it('`withLock` holds a lock beyond its TTL', async () => {
  const work = async ({ signal }: { signal: AbortSignal }) => {
    await jest.advanceTimersByTimeAsync(30_000);
    return { isAborted: signal.aborted, locks: await count(kv) };
  };
  expect(await withLock(kv, 'lock', work, { ttl: 3 })).toEqual({ isAborted: false, locks: 1 });
});

it('`withLock` detects a deleted lock with the next renewal', async () => {
  let isAborted = false;
  const work = async ({ signal }: { signal: AbortSignal }) => {
    await kv.delete('lock');
    await jest.advanceTimersByTimeAsync(1_100);
    isAborted = signal.aborted;
  };
  await expect(withLock(kv, 'lock', work, { ttl: 3 })).rejects.toThrow(LockLostError);
  expect(isAborted).toBe(true);
});

it('`consume` holds the claim of a job beyond its TTL', async () => {
  await enqueue(kv, '{jobs}/', 'long');
  const stopping = new AbortController();
  const seen: unknown[] = [];
  const handler = async ({ signal }: { signal: AbortSignal }) => {
    await jest.advanceTimersByTimeAsync(30_000);
    seen.push(signal.aborted, await claim(kv, '{jobs}/'));
    stopping.abort();
  };
  await consume(kv, '{jobs}/', handler, { ttl: 3, signal: stopping.signal });
  expect([seen, await count(kv)]).toEqual([[false, undefined], 0]);
});
