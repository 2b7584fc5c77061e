/** Tests how the client leaves a faulty endpoint, in virtual time. Every client starts at the endpoint `a`. */
import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { connect, watch, withLock, type CallOptions, type Collection, type Fetch } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';
import { Exchanges } from '../../../client/src/transport/exchanges.js';
import { createFetchClient } from '../../../client/src/transport/fetch.js';

interface Behavior {
  delayMs?: number;
  status?: number;
  closes?: boolean;
}
type Fault = (request: { isProbe: boolean; bytes: number }) => Behavior;

const silence = { delayMs: 1e9 };
const faults = {
  'is paused': () => silence,
  stutters: () => ({ delayMs: Math.max(0, 1_200 - (performance.now() % 1_300)) }),
  flaps: () => (performance.now() % 6_000 < 3_000 ? silence : {}),
  'drops large packets': ({ bytes }) => (bytes > 1_400 ? silence : {}),
  // Every third request for each path needs a retransmission.
  'loses packets': () => ({
    delayMs: requests.filter((one) => one === requests.at(-1)).length % 3 === 2 ? 210 : 0,
  }),
  'is degraded': ({ isProbe }) => ({ closes: true, ...(isProbe && { status: 503 }) }),
  'reaches no quorum': ({ isProbe }) => ({ status: 503, delayMs: isProbe ? 0 : 5_000 }),
  'rejects all calls but reports ready': ({ isProbe }) => (isProbe ? {} : { status: 503 }),
} satisfies Record<string, Fault>;
const answersOnlyProbes: Fault = ({ isProbe }) => (isProbe ? {} : silence);

const value = 'x'.repeat(2_000);
const later = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
let store: MemoryStore;
let hosts: Record<string, Fault>;
/** The host and path of each request. */
let requests: string[];

const fetch: Fetch = async (url, init) => {
  const { host, pathname } = new URL(url);
  if (host === 'down') throw new Error('Connection refused');
  requests.push(host + pathname);
  const request = { isProbe: !pathname.startsWith('/v1/'), bytes: JSON.stringify(init).length };
  const { delayMs = 0, status, closes = false } = hosts[host]?.(request) ?? {};
  await later(1 + delayMs);
  if (status !== undefined)
    return { status, headers: new Headers(), arrayBuffer: () => Promise.resolve(new ArrayBuffer(0)) };
  const response = await store.fetch(url, init);
  if (hosts[host] === faults['is paused']) await later(silence.delayMs);
  const get = (name: string) => (closes && name === 'connection' ? 'close' : response.headers.get(name));
  return { ...response, headers: { get } };
};

const client = (names = ['a', 'b', 'c']) =>
  connect(
    names.map((name) => `http://${name}`),
    { fetch },
  );

/** Advances the time, and returns the result of the call if it has ended. */
async function within(ms: number, call: Promise<unknown>): Promise<unknown> {
  const result = Promise.race([call.catch((error: unknown) => error), later(ms).then(() => 'pending')]);
  await jest.advanceTimersByTimeAsync(ms);
  return result;
}

/** Starts ten writes per second. */
async function writeFor(seconds: number, kv: Collection<string>, options = (): CallOptions => ({})) {
  for (let n = 0; n < 10 * seconds; n += 1) await within(100, kv.put('key', value, options()));
}

/** Returns the requests that one more write causes. */
async function nextRequests(kv: Collection<string>): Promise<string[]> {
  requests = [];
  expect(await within(10, kv.put('key', value))).toMatchObject({ key: 'key' });
  return requests;
}

function abortSoon(): CallOptions {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), 100);
  return { signal: controller.signal };
}

beforeEach(() => {
  jest.useFakeTimers();
  jest.spyOn(Math, 'random').mockReturnValue(0);
  [store, hosts, requests] = [new MemoryStore(), {}, []];
});

afterEach(() => {
  jest.restoreAllMocks();
  jest.useRealTimers();
});

describe.each<[string, () => CallOptions]>([
  ['a timeout of 100 ms', () => ({ timeoutMs: 100 })],
  ['a timeout of 1 s', () => ({ timeoutMs: 1_000 })],
  ['the default timeout', () => ({})],
  ['an abort signal', abortSoon],
])('a client with %s', (_, options) => {
  it.each(Object.entries(faults))('leaves an endpoint that %s', async (_, fault) => {
    hosts.a = fault;
    const kv = client();
    await writeFor(2, kv, options);
    expect(await nextRequests(kv)).toEqual(['b/v1/kv']);
  });

  it('does not move to the faulty primary for which its healthy endpoint waits', async () => {
    hosts = { a: answersOnlyProbes, b: faults['drops large packets'] };
    const kv = client(['a', 'b']);
    await writeFor(3, kv, options);
    delete hosts.a;
    expect(requests).not.toContain('b/v1/kv');
    expect(await nextRequests(kv)).toContain('a/v1/kv');
  });
});

describe('a waiting call', () => {
  it.each([100, 1_000, 15_000])('moves in time with a timeout of %i ms', async (timeoutMs) => {
    for (const fault of ['is paused', 'drops large packets', 'reaches no quorum'] as const) {
      hosts.a = faults[fault];
      expect(await within(2_500, client().put('key', value, { timeoutMs }))).toMatchObject({ key: 'key' });
    }
  });

  it('moves with its batch', async () => {
    hosts.a = faults['is paused'];
    const kv = client();
    expect(await within(2_500, Promise.all(['1', '2', '3'].map((key) => kv.put(key, value))))).toHaveLength(
      3,
    );
    expect(requests).toContain('a/v1/multiplex');
  });

  it('moves within five seconds if it is a watch', async () => {
    const change = watch(client()).next();
    await jest.advanceTimersByTimeAsync(100);
    hosts.a = faults['is paused'];
    void client(['b']).put('key', value);
    expect(await within(5_000, change)).toMatchObject({ value: { key: 'key' } });
  });

  it('moves before the lock that it renews is lost', async () => {
    const work = () => {
      hosts.a = faults['is paused'];
      return later(3_000).then(() => 'held');
    };
    expect(await within(4_000, withLock(client(), 'lock', work, { ttl: 1 }))).toBe('held');
  });

  it('is repeated if it renews a lock on a stalled connection to a load balancer', async () => {
    const work = async () => {
      hosts.a = answersOnlyProbes;
      await later(2_500);
      delete hosts.a;
      return later(6_000).then(() => 'held');
    };
    expect(await within(9_000, withLock(client(['a']), 'lock', work, { ttl: 6 }))).toBe('held');
  });

  it('does not repeat a write on an endpoint that pauses briefly', async () => {
    hosts.a = () => ({ delayMs: 1_200 });
    expect(await within(2_000, client().put('key', value))).toMatchObject({ key: 'key' });
    expect(requests).not.toContain('b/v1/kv');
  });

  it('stays on a busy endpoint', async () => {
    hosts.a = ({ isProbe }) => ({ delayMs: isProbe ? 400 : 3_000 });
    expect(await within(4_000, client().put('key', value))).toMatchObject({ key: 'key' });
    expect(requests).not.toContain('b/v1/kv');
  });

  it('stays if no endpoint is ready', async () => {
    hosts.a = hosts.b = faults['reaches no quorum'];
    await within(4_000, client(['a', 'b']).put('key', value));
    expect(requests).not.toContain('b/v1/kv');
  });
});

describe('while all endpoints are slow', () => {
  /** Returns a worker that takes 25 ms for each request in turn, even if its client has given up. */
  function busyWorker(): Fault {
    let idleAt = 0;
    return () => {
      idleAt = Math.max(idleAt, performance.now()) + 25;
      return { delayMs: idleAt - performance.now() };
    };
  }

  it.each<[string, string[], number, string[]]>([
    ['three endpoints', ['a', 'b', 'c', 'a', 'b'], 3, []],
    ['one endpoint', ['a', 'a', 'a'], 1, []],
    ['a worker that is down', ['a', 'b', 'c', 'a', 'b'], 3, ['down']],
  ])('40 clients per worker with %s complete their writes', async (_, names, length, others) => {
    hosts = { a: busyWorker(), b: busyWorker(), c: busyWorker() };
    const writers = Array.from({ length: 40 * length }, async (_, index) => {
      const kv = client([...names.slice(index % 3, (index % 3) + length), ...others]);
      for (let n = 0; n < 10; n += 1) await kv.put('key', 'x');
    });
    expect(await within(90_000, Promise.all(writers))).toHaveLength(writers.length);
  });

  it('a client stops probing for calls that are no slower than the previous ones', async () => {
    hosts.a = hosts.b = hosts.c = () => ({ delayMs: 1_500 });
    const kv = client();
    await within(3_000, kv.put('key', value));
    requests = [];
    for (let n = 0; n < 5; n += 1) await within(2_000, kv.put('key', value));
    expect(requests).toEqual(Array(5).fill('a/v1/kv'));
  });

  it('a client waits longer for its probes after a slow call', async () => {
    hosts.a = hosts.b = hosts.c = () => ({ delayMs: 1_500 });
    const kv = client();
    await within(3_000, kv.put('key', value));
    hosts.a = hosts.b = hosts.c = ({ isProbe }) => ({ delayMs: isProbe ? 2_000 : 6_000 });
    requests = [];
    expect(await within(6_500, kv.put('key', value))).toMatchObject({ key: 'key' });
    expect(requests.filter((request) => request.endsWith('/v1/kv'))).toHaveLength(1);
  });

  it('a client leaves an endpoint that does not respond at all', async () => {
    hosts.b = hosts.c = () => ({ delayMs: 1_100 });
    hosts.a = faults['is paused'];
    const kv = client();
    for (let n = 0; n < 3; n += 1)
      expect(await within(5_000, kv.put('key', value, { timeoutMs: 5_000 }))).toMatchObject({ key: 'key' });
  });

  it('the backoff leaves the calls of a batch time to move', async () => {
    hosts.a = hosts.b = hosts.c = ({ isProbe }) => ({ delayMs: isProbe ? 0 : 1_500 });
    const kv = client();
    await within(3_000, kv.put('key', value));
    hosts = { a: faults['is paused'] };
    const calls = ['1', '2', '3'].map((key) => kv.put(key, value, { timeoutMs: 2_000 }));
    expect(await within(2_000, Promise.all(calls))).toHaveLength(3);
    expect(requests).toContain('a/v1/multiplex');
  });

  it('a call moves to the only endpoint that recovers', async () => {
    for (let outageMs = 1_000; outageMs <= 20_000; outageMs += 1_000) {
      hosts.a = hosts.b = hosts.c = () => silence;
      const call = client().put('key', value, { timeoutMs: 40_000 });
      await within(outageMs, call);
      delete hosts.c;
      expect(await within(8_000, call)).toMatchObject({ key: 'key' });
    }
  });

  it('a short lock outlasts the failure of an endpoint', async () => {
    hosts.a = hosts.b = hosts.c = () => ({ delayMs: 600 });
    const work = async () => {
      await later(5_000);
      hosts.a = faults['is paused'];
      return later(10_000).then(() => 'held');
    };
    expect(await within(20_000, withLock(client(), 'lock', work, { ttl: 5 }))).toBe('held');
  });

  it.each<[string, (kv: Collection<string>) => Promise<unknown>]>([
    ['fast responses', (kv) => writeFor(1, kv)],
    ['ten idle seconds', () => jest.advanceTimersByTimeAsync(10_000)],
  ])('%s end the backoff', async (_, recover) => {
    hosts.a = hosts.b = hosts.c = () => ({ delayMs: 1_500 });
    const kv = client();
    await within(3_000, kv.put('key', value));
    hosts = {};
    await recover(kv);
    hosts = { a: faults['is paused'] };
    expect(await within(1_000, kv.get('key'))).toMatchObject({ key: 'key' });
  });
});

describe('a client', () => {
  it('sends no probes to a healthy endpoint', async () => {
    await writeFor(2, client());
    expect(new Set(requests)).toEqual(new Set(['a/v1/kv']));
  });

  it('stays behind a proxy that closes every connection, and limits its probes', async () => {
    hosts.a = () => ({ closes: true });
    await writeFor(2, client());
    expect(requests.filter((request) => request !== 'a/v1/kv')).toEqual(Array(4).fill('a/readyz'));
  });

  it('leaves an endpoint that reports ready if a call times out', async () => {
    hosts.a = answersOnlyProbes;
    const kv = client();
    await within(200, kv.get('key', { timeoutMs: 100 }));
    expect(await nextRequests(kv)).toEqual(['b/v1/kv']);
  });

  it('keeps the endpoint of a successful retry if none is ready', async () => {
    hosts = { a: faults['is paused'], b: faults['is degraded'] };
    const kv = client(['a', 'b']);
    await within(2_000, kv.get('key'));
    expect(await nextRequests(kv)).not.toContain('a/v1/kv');
  });

  it('closes its idle connections to an endpoint that does not answer a probe', async () => {
    const closeIdleConnections = jest.fn();
    hosts.a = faults['is paused'];
    const http = Object.assign(createFetchClient(fetch), { closeIdleConnections });
    await within(2_000, new Exchanges(http, ['http://a', 'http://b'], 0).endpoints.select());
    expect(closeIdleConnections.mock.calls).toEqual([['http://a']]);
  });

  it('starts at a random endpoint', async () => {
    jest.spyOn(Math, 'random').mockReturnValue(0.99);
    expect(await nextRequests(client())).toEqual(['c/v1/kv']);
  });
});
