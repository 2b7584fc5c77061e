/**
 * Tests slow requests and responses with fake timers.
 *
 * @level gate
 */
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { bytes, connect, type Fetch } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

beforeEach(() => {
  jest.useFakeTimers();
});

afterEach(() => {
  jest.restoreAllMocks();
  jest.useRealTimers();
});

const later = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Returns a store that delays response headers by `beginMs` and bodies by `endMs`. Readiness checks are
 * exempt.
 */
function slowStore({ beginMs = 0, endMs = 0 }) {
  const store = new MemoryStore();
  const requests: string[] = [];
  const fetch: Fetch = async (url, init) => {
    if (url.endsWith('/readyz')) return store.fetch(url, init);
    requests.push(init.method);
    await later(beginMs);
    const reply = await store.fetch(url, init);
    return { ...reply, arrayBuffer: () => later(endMs).then(() => reply.arrayBuffer()) };
  };
  return { fetch, requests, store };
}

/** Advances time by one minute and returns the outcome of the call. */
async function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  let outcome: unknown = 'no end';
  void call.then(
    () => (outcome = 'done'),
    (error: unknown) => (outcome = error),
  );
  await jest.advanceTimersByTimeAsync(60_000);
  return outcome;
}

describe('a client library call', () => {
  it('has time to send a large value over a slow link', async () => {
    const { fetch, requests } = slowStore({ beginMs: 9_000 });
    const images = connect('http://store', { fetch }).collection('', bytes);
    expect(await outcomeOf(images.put('large', new Uint8Array(2 ** 20)))).toBe('done');
    expect(requests).toEqual(['PUT']);
    await outcomeOf(images.put('small', new Uint8Array(1)));
    expect(requests.length).toBeGreaterThan(2);
  });

  it('has time to receive a large value, up to its timeout', async () => {
    const { fetch, requests, store } = slowStore({ endMs: 14_000 });
    await connect('http://store', { fetch: store.fetch }).put('key', 'value');
    const kv = connect('http://store', { fetch });
    expect(await outcomeOf(kv.get('key'))).toBe('done');
    expect(await outcomeOf(kv.get('key', { timeoutMs: 13_000 }))).toMatchObject({ code: 'no-response' });
    expect(requests).toEqual(['GET', 'GET']);
  });

  it('continues after a failed readiness probe if its response is arriving', async () => {
    const { fetch, requests } = slowStore({ beginMs: 1_500, endMs: 1_000 });
    const congested: Fetch = (url, init) =>
      url.endsWith('/readyz') ? new Promise(() => undefined) : fetch(url, init);
    expect(await outcomeOf(connect('http://store', { fetch: congested }).put('key', 'value'))).toBe('done');
    expect(requests).toEqual(['PUT']);
  });

  it('continues if a readiness probe timed out while the event loop was blocked', async () => {
    const { fetch, requests } = slowStore({ beginMs: 2_500 });
    const now = performance.now.bind(performance);
    const blocking: Fetch = (url, init) => {
      if (!url.endsWith('/readyz')) return fetch(url, init);
      // The clock advances, but no timer runs.
      void later(500).then(() => jest.spyOn(performance, 'now').mockImplementation(() => now() + 1_000));
      return new Promise(() => undefined);
    };
    expect(await outcomeOf(connect('http://store', { fetch: blocking }).put('key', 'value'))).toBe('done');
    expect(requests).toEqual(['PUT']);
  });

  it('is retried after a 503 that took five seconds', async () => {
    const { fetch, requests, store } = slowStore({});
    const busy: Fetch = async (url, init) => {
      if (requests.length > 0) return fetch(url, init);
      requests.push(init.method);
      await later(5_000);
      const body = new TextEncoder().encode('{"code":"no-quorum","applied":"nothing"}');
      return {
        status: 503,
        headers: { get: (name) => (name === 'retry-after' ? '1' : null) },
        arrayBuffer: () => Promise.resolve(body.buffer),
      };
    };
    expect(await outcomeOf(connect('http://store', { fetch: busy }).put('key', 'value'))).toBe('done');
    expect(requests).toEqual(['PUT', 'PUT']);
    expect(await connect('http://store', { fetch: store.fetch }).get('key')).toMatchObject({
      value: 'value',
    });
  });
});
