/** Tests the client at the boundaries of its arguments, limits and cancellation. */
import { afterEach, expect, it, jest } from '@jest/globals';
import { batch, connect, count, transaction, watch, withLock, type Fetch } from '@kvorum/client';
import { memoryStore, MemoryStore } from '@kvorum/client/testing';

afterEach(() => void jest.useRealTimers());

it.each([Infinity, -Infinity])('rejects a duration of %d, which JSON would drop', async (seconds) => {
  const kv = memoryStore();
  const calls = [
    () => transaction(kv, (t) => t.enqueue('{q}/', '', { delay: seconds })),
    () => transaction(kv, (t) => t.put('k', '', { ttl: seconds })),
    () => transaction(kv, (t) => t.increment('k', 1, { ttl: seconds })),
    () => batch(kv, [{ op: 'put', key: 'k', value: '', ttl: seconds }]),
  ];
  for (const call of calls) await expect(call()).rejects.toThrow('finite number');
  expect(await count(kv)).toBe(0);
});

it('counts a condition that repeats a read once toward the limit of a transaction', async () => {
  const kv = memoryStore();
  await transaction(kv, async (t) => {
    const keys = Array.from({ length: 501 }, (_, index) => `{tag}${index}`);
    await Promise.all(keys.map((key) => t.get(key)));
    for (const key of keys) t.put(key, '', { ifAbsent: true });
  });
  expect(await count(kv)).toBe(501);
});

it.each([false, true])('delivers no buffered event after an abort (initial: %s)', async (initial) => {
  const [kv, stopping] = [memoryStore(), new AbortController()];
  const changes = watch(kv, { initial, signal: stopping.signal });
  for (const key of ['a', 'b']) await kv.put(key, '');
  await changes.next();
  const { cursor } = changes;
  stopping.abort(new Error('canceled'));
  await expect(changes.next()).rejects.toThrow('canceled');
  expect(changes.cursor).toBe(cursor);
});

it('acquires a free lock after a proxy error without waiting for its key to change', async () => {
  jest.useFakeTimers();
  const store = new MemoryStore();
  let failures = 2;
  const fetch: Fetch = async (url, init) =>
    init.method === 'PUT' && (failures -= 1) >= 0
      ? { status: 404, headers: { get: () => null }, arrayBuffer: () => Promise.resolve(new ArrayBuffer(0)) }
      : store.fetch(url, init);
  const work = jest.fn();
  const locked = withLock(connect('http://store', { fetch }), 'lock', work);
  await jest.advanceTimersByTimeAsync(2_000);
  expect(work).toHaveBeenCalled();
  await locked;
});

it.each(['returns', 'throws'])(
  'repeats a callback that %s if a conflict follows many retries',
  async (end) => {
    jest.useFakeTimers();
    const store = new MemoryStore();
    let failures = 4;
    const fetch: Fetch = async (url, init) => {
      if (init.method !== 'POST' || (failures -= 1) < 0) return store.fetch(url, init);
      return new Response('', { status: 503, headers: { 'Retry-After': '7' } });
    };
    const kv = connect('http://store', { fetch, timeoutMs: 50_000 });
    for (const key of ['k', 'other']) await kv.put(key, 'old');
    const committed = transaction(kv, async (t) => {
      const value = (await t.get('k'))?.value;
      await t.get('other');
      if (end === 'throws' && value === 'old') throw new Error('stale');
      t.put('k', `${value} and more`);
    });
    await jest.advanceTimersByTimeAsync(1_000);
    await kv.put('k', 'new');
    await Promise.all([committed, jest.advanceTimersByTimeAsync(49_000)]);
    expect(await kv.get('k')).toMatchObject({ value: 'new and more' });
  },
);

it('reports the conflict of a retried commit if no time is left for the callback', async () => {
  jest.useFakeTimers();
  const store = new MemoryStore();
  let failures = 2;
  const fetch: Fetch = async (url, init) =>
    init.method === 'POST' && (failures -= 1) >= 0
      ? new Response('', { status: 503 })
      : store.fetch(url, init);
  const kv = connect('http://store', { fetch, timeoutMs: 50_000 });
  await kv.put('k', 'old');
  const failed = transaction(kv, async (t) => {
    await t.get('k');
    await kv.put('k', 'new');
    await new Promise((resolve) => setTimeout(resolve, 30_000));
    t.put('k', 'stale');
  }).catch((error: unknown) => error);
  await jest.advanceTimersByTimeAsync(70_000);
  expect(await failed).toMatchObject({ name: 'ConflictError' });
});
