/** `lease` in virtual time, with an in-memory store behind a network that fails on demand. */
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import {
  connect,
  count,
  InvalidRequestError,
  lease,
  LockLostError,
  UnknownOutcomeError,
  type Collection,
  type Fetch,
  type Lease,
} from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

const ttlMs = 15_000;
let store: MemoryStore;
/** Carries the requests of the lease. */
let network: Fetch;
/** Another client, which always reaches the store. */
let other: Collection<string>;
let held: Lease<string>;
/** The lease's signal. Unlike `held.signal`, it depends on the timers alone. */
let signal: AbortSignal;
let batches: string[][];

const advance = (ms: number) => jest.advanceTimersByTimeAsync(ms);
const delay = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const isBatch = (url: string) => url.endsWith('/v1/batch');
const rowsOf = (body: unknown) => JSON.parse(body as string) as { key: string }[];
const putKeys = (length: number) => Promise.all(Array.from({ length }, (_, at) => held.put(`k${at}`, '')));
const refused: Fetch = () => Promise.reject(new Error('connect ECONNREFUSED'));

function respond(status: number, body: string): ReturnType<Fetch> {
  const arrayBuffer = () => Promise.resolve(new TextEncoder().encode(body).buffer);
  return Promise.resolve({ status, headers: new Headers(), arrayBuffer });
}

/** Returns a network that delays the requests with `method`, and their responses. */
function slow(method: string, requestMs: number, responseMs: number): Fetch {
  return async (url, init) => {
    if (init.method === method) await delay(requestMs);
    const response = await store.fetch(url, init);
    if (init.method === method) await delay(responseMs);
    return response;
  };
}

/** Returns a network on which the selected operations of each batch fail with `status`. */
function partlyFailing(status: number, fails: (key: string, at: number) => boolean): Fetch {
  return async (url, init) => {
    if (!isBatch(url)) return store.fetch(url, init);
    const rows = rowsOf(init.body);
    const served = rows.filter(({ key }, at) => !fails(key, at));
    const response = await store.fetch(url, { ...init, headers: {}, body: JSON.stringify(served) });
    const body = JSON.parse(new TextDecoder().decode(await response.arrayBuffer())) as { results: object[] };
    const results = rows.map((row) => body.results[served.indexOf(row)] ?? { status });
    return respond(served.length < rows.length ? status : 200, JSON.stringify({ results }));
  };
}

/** Advances the time by `ms`, and returns the result or the error of `call`. */
async function outcomeOf(call: Promise<unknown>, ms: number): Promise<unknown> {
  return (await Promise.all([call.catch((error: unknown) => error), advance(ms)]))[0];
}

async function expectKeptAlive(keys: number): Promise<void> {
  await advance(2 * ttlMs);
  expect([signal.reason, await count(other)]).toEqual([undefined, keys]);
}

beforeEach(() => {
  jest.useFakeTimers();
  jest.spyOn(Math, 'random').mockReturnValue(0.5);
  store = new MemoryStore();
  network = store.fetch;
  batches = [];
  const fetch: Fetch = (url, init) => {
    if (isBatch(url)) batches.push(rowsOf(init.body).map(({ key }) => key));
    return network(url, init);
  };
  other = connect('http://other', { fetch: store.fetch });
  held = lease(connect('http://first,http://second', { fetch, autoBatch: false }));
  ({ signal } = held);
});

afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

describe('renewal', () => {
  it('renews and deletes thousands of keys in batches, and leaves no timer', async () => {
    await putKeys(2_500);
    await expectKeptAlive(2_500);
    expect(batches).toHaveLength(6 * 10);
    await held.revoke();
    expect([await count(other), jest.getTimerCount()]).toEqual([0, 0]);
  });

  it('combines keys that were added at different times', async () => {
    for (let key = 0; key < 100; key += 1) await outcomeOf(held.put(String(key), ''), 100);
    batches = [];
    await expectKeptAlive(100);
    expect(batches.length).toBeLessThanOrEqual(12);
  });

  it.each([
    ['an update overtakes a renewal', slow('POST', 500, 0), 5_100, 1],
    ['a renewal overtakes the response to an update', slow('PUT', 0, 500), 4_900, 1],
    ['a deletion overtakes a renewal', slow('POST', 500, 0), 5_100, 0],
    ['a renewal overtakes the response to a deletion', slow('DELETE', 0, 500), 4_900, 0],
  ])('continues when %s', async (_, racing, atMs, keys) => {
    await putKeys(1);
    network = racing;
    await advance(atMs);
    await Promise.all([keys === 0 ? held.delete('k0') : held.put('k0', 'new'), expectKeptAlive(keys)]);
  });

  it.each([8_000, 14_000])('keeps all keys if the response to a put takes %d ms', async (ms) => {
    await putKeys(1);
    network = (url, init) => slow('PUT', 0, ms - performance.now())(url, init);
    await Promise.all([held.put('slow', ''), expectKeptAlive(2)]);
  });

  it('retries only the operations that failed', async () => {
    await putKeys(5);
    network = partlyFailing(429, (_, at) => at >= 2);
    await expectKeptAlive(5);
    expect(batches.slice(1, 3)).toEqual([['k2', 'k3', 'k4'], ['k4']]);
    expect([await outcomeOf(held.revoke(), 1_000), await count(other)]).toEqual([undefined, 0]);
  });

  it('recovers after concurrent batches have used up the retry budget', async () => {
    await putKeys(2_000);
    network = () => respond(502, '<html>');
    await advance(10_000);
    network = store.fetch;
    await expectKeptAlive(2_000);
  });

  it('fails over from a worker that reaches no partition', async () => {
    await putKeys(2);
    let isolated: string | undefined;
    network = (url, init) => partlyFailing(503, () => url === (isolated ??= url))(url, init);
    await expectKeptAlive(2);
  });
});

describe.each<[string, Fetch]>([
  ['refused connections', refused],
  ['429 responses', () => respond(429, '{"code":"rate-limited","applied":"nothing"}')],
  ['proxy errors', () => respond(502, '<html>')],
  ['a proxy that returns its own page', () => respond(200, '<html>')],
  ['an unavailable partition', partlyFailing(503, (key) => key === 'k0')],
])('with %s', (_, failing) => {
  beforeEach(async () => {
    await putKeys(3);
    network = failing;
  });

  it('survives a short outage', async () => {
    await advance(11_000);
    network = store.fetch;
    await expectKeptAlive(3);
  });

  it('reports the loss before a key expires, and stops renewing', async () => {
    await advance(0.9 * ttlMs);
    expect([signal.reason, await count(other)]).toEqual([expect.any(LockLostError), 3]);
    expect(jest.getTimerCount()).toBe(0);
    expect(batches.length).toBeLessThan(50);
  });

  it('reports an incomplete revocation, which can be repeated', async () => {
    expect(await outcomeOf(held.revoke({ timeoutMs: 2_000 }), 2_000)).toBeInstanceOf(UnknownOutcomeError);
    expect(jest.getTimerCount()).toBe(0);
    network = store.fetch;
    await held.revoke();
    expect(await count(other)).toBe(0);
  });
});

describe('loss', () => {
  it.each([
    ['PUT', 0],
    ['POST', 5_000],
  ])('measures the TTL from when a %s was sent', async (method, sentAtMs) => {
    network = slow(method, 0, 4_000);
    await outcomeOf(putKeys(1), sentAtMs + 4_100);
    network = slow('POST', 60_000, 0);
    await advance(0.9 * ttlMs - 4_100);
    expect([signal.aborted, await count(other)]).toEqual([true, 1]);
  });

  it('is detected without timers after the host was suspended', async () => {
    await putKeys(1);
    jest.setSystemTime(Date.now() + ttlMs);
    expect(held.signal.reason).toBeInstanceOf(LockLostError);
  });

  it('prevents a put after a pause in which no timer ran', async () => {
    await putKeys(1);
    await advance(2 * ttlMs);
    await putKeys(1);
    jest.setSystemTime(Date.now() + ttlMs);
    await expect(held.put('late', '')).rejects.toThrow(LockLostError);
    expect(await other.get('late')).toBeUndefined();
  });

  it('names an overwritten key, and does not extend its TTL', async () => {
    await putKeys(2);
    await other.put('k1', '', { ttl: 6 });
    await advance(6_001);
    expect(String(signal.reason)).toContain('"k1" was overwritten');
    expect(await other.get('k1')).toBeUndefined();
  });
});

describe('a write with an unknown outcome', () => {
  it.each([
    ['a new key that was written expires', 'new', slow('PUT', 0, 200), false],
    ['an update that was not applied keeps the lease', 'k0', slow('PUT', 60_000, 0), false],
    ['an update that was applied loses the lease', 'k0', slow('PUT', 0, 200), true],
  ])('%s', async (_, key, failing, isLost) => {
    await putKeys(1);
    network = failing;
    expect(await outcomeOf(held.put(key, '', { timeoutMs: 100 }), 5_000)).toBeInstanceOf(UnknownOutcomeError);
    expect(signal.aborted).toBe(isLost);
    await advance(2 * ttlMs);
    expect(await count(other)).toBe(isLost ? 0 : 1);
  });

  describe.each([
    ['delete', (key: string) => held.delete(key)],
    ['revoke', () => held.revoke()],
  ])('followed by %s', (_, remove) => {
    it.each(['new', 'k0'])('reports that the key %s may remain, until it expires', async (key) => {
      await putKeys(1);
      network = slow('PUT', 0, 200);
      await outcomeOf(held.put(key, '', { timeoutMs: 100 }), 200);
      await expect(remove(key)).rejects.toThrow(UnknownOutcomeError);
      await expect(remove(key)).rejects.toThrow(UnknownOutcomeError);
      await advance(ttlMs);
      await remove(key);
      expect(await other.get(key)).toBeUndefined();
    });

    it('succeeds if the update was not applied', async () => {
      await putKeys(1);
      network = slow('PUT', 60_000, 0);
      await outcomeOf(held.put('k0', '', { timeoutMs: 100 }), 200);
      await remove('k0');
      expect(await count(other)).toBe(0);
    });
  });

  it('a key whose deletion failed expires', async () => {
    await putKeys(2);
    network = slow('DELETE', 60_000, 0);
    expect(await outcomeOf(held.delete('k0', { timeoutMs: 100 }), 100)).toBeInstanceOf(UnknownOutcomeError);
    await expectKeptAlive(1);
  });
});

describe('revocation', () => {
  it('deletes the keys of writes in progress, and rejects queued writes', async () => {
    await putKeys(1);
    network = slow('PUT', 500, 500);
    const calls = Promise.allSettled([putKeys(2), held.put('k1', 'queued'), held.revoke()]);
    await advance(1_100);
    expect((await calls).map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
    expect([await count(other), jest.getTimerCount()]).toEqual([0, 0]);
  });

  it('deletes the other keys while a partition is unavailable and a write hangs', async () => {
    await putKeys(600);
    network = (url, init) => (isBatch(url) ? partlyFailing(503, (key) => key === 'k0') : refused)(url, init);
    void held.put('new', '').catch(() => undefined);
    expect(await outcomeOf(held.revoke({ timeoutMs: 1_000 }), 1_000)).toBeInstanceOf(UnknownOutcomeError);
    expect(await count(other)).toBe(1);
  });
});

describe('invalid arguments', () => {
  it.each([15, null, { ttlMs: 1 }, ...[0, -1, NaN, 1e9, '15', null].map((ttl) => ({ ttl }))])(
    'rejects the options %p',
    (options) => {
      expect(() => lease(other, options as never)).toThrow(InvalidRequestError);
    },
  );

  it('rejects invalid calls without affecting the lease', async () => {
    await putKeys(1);
    for (const options of [
      { ttl: 1 },
      { ifMatch: '*' },
      { ifAbsent: 1 },
      { timeoutMs: NaN },
      { signal: 1 },
    ] as never[]) {
      await expect(held.put('k0', '', options)).rejects.toThrow(InvalidRequestError);
      await expect(held.delete('k0', options)).rejects.toThrow(InvalidRequestError);
      await expect(held.revoke(options)).rejects.toThrow(InvalidRequestError);
    }
    await expect(held.put('', '')).rejects.toThrow(InvalidRequestError);
    await expect(held.delete(undefined as never)).rejects.toThrow(InvalidRequestError);
    await expectKeptAlive(1);
  });
});
