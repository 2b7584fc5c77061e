/**
 * Tests watches, mirrors and locks under network faults and history compaction.
 *
 * @level gate
 */
import { afterEach, describe, expect, it, jest } from '@jest/globals';
import {
  AccessError,
  batch,
  connect,
  increment,
  json,
  KvorumError,
  list,
  mirror,
  watch,
  watchKeys,
  withLock,
  type Change,
  type Fetch,
  type Lock,
} from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';
import { until } from '../../support/until.js';

const writes = 300;

/**
 * Returns two clients of one store: `kv` connects directly, and `far` through `disturb`, which injects
 * faults.
 */
function twoWays(disturb: (url: URL, deliver: () => ReturnType<Fetch>) => ReturnType<Fetch>) {
  const store = new MemoryStore();
  const disturbed: Fetch = (url, init) => disturb(new URL(url), () => store.fetch(url, init));
  return {
    kv: connect('http://store', { fetch: store.fetch }),
    far: connect(['http://one', 'http://other'], { fetch: disturbed }),
  };
}

function rejection(status: number, code: string): Awaited<ReturnType<Fetch>> {
  const body = new TextEncoder().encode(JSON.stringify({ code, detail: '', applied: 'nothing' }));
  return { status, headers: { get: () => null }, arrayBuffer: () => Promise.resolve(body.buffer) };
}

afterEach(() => void jest.useRealTimers());

describe('a watch in the client library', () => {
  it.each([429, 500, 502, 503])('resumes after five minutes of %i responses', async (status) => {
    jest.useFakeTimers();
    let isDown = true;
    const { far } = twoWays(async (_url, deliver) => (isDown ? rejection(status, 'unavailable') : deliver()));
    const received: unknown[] = [];
    const onError = jest.fn();
    void watch(far, { initial: true, onError })
      .next()
      .then(({ value }) => received.push(value));
    await jest.advanceTimersByTimeAsync(300_000);
    isDown = false;
    await jest.advanceTimersByTimeAsync(3_000);
    expect(received).toEqual([{ type: 'synced' }]);
    expect(onError).toHaveBeenCalledTimes(1);
  });

  it('survives an outage shorter than timeoutMs, even if the outage starts near the end of a long poll', async () => {
    jest.useFakeTimers();
    let isDown = false;
    const { kv, far } = twoWays(async (_url, deliver) => {
      const reply = isDown ? undefined : await deliver();
      return reply === undefined || isDown ? rejection(502, 'unavailable') : reply;
    });
    const next = watch(far, { timeoutMs: 10_000, onError: jest.fn() }).next();
    const outcome = next.then(({ value }) => value.type, String);
    await jest.advanceTimersByTimeAsync(19_000);
    isDown = true;
    await jest.advanceTimersByTimeAsync(6_000);
    isDown = false;
    await jest.advanceTimersByTimeAsync(15_000);
    await kv.put('a', '1');
    expect(await outcome).toBe('put');
  });

  it.each([watch, watchKeys])('includes a write made before the first iteration (%p)', async (start) => {
    const { far } = twoWays(async (url, deliver) => {
      // The write would overtake the request for the starting position.
      if (url.pathname === '/v1/watch') await new Promise((resolve) => setTimeout(resolve, 20));
      return deliver();
    });
    const changes = start(far);
    await far.put('a', '1');
    expect((await changes.next()).value).toMatchObject({ type: 'put', key: 'a' });
  });

  it('delivers all writes made after `ready` resolves, even if the caller starts iterating later', async () => {
    const requests: string[] = [];
    const { kv, far } = twoWays((url, deliver) => (requests.push(url.search), deliver()));
    const changes = watchKeys(far.collection('x/'), { key: 'b' });
    await changes.ready;
    await kv.put('x/a', '1');
    const { version } = await kv.put('x/b', '2');
    expect(requests).toEqual(['?key=x%2Fb&wait=0']);
    expect((await changes.next()).value).toEqual({ type: 'put', key: 'b', version });
  });

  it('throws an error from its initial request only when the caller starts iterating', async () => {
    const { far } = twoWays(async (url, deliver) =>
      url.pathname === '/v1/watch' ? rejection(403, 'forbidden') : deliver(),
    );
    const changes = watch(far);
    await far.put('a', '1');
    await new Promise((resolve) => setImmediate(resolve));
    await expect(changes.next()).rejects.toThrow(AccessError);
  });

  it('does not repeat an initial value as a change event if the first poll returns no changes', async () => {
    let polls = 0;
    const { kv, far } = twoWays(async (url, deliver) => {
      if (url.pathname === '/v1/keys') await kv.put('a', 'listed');
      const cursor = url.searchParams.get('since');
      if (cursor === null || (polls += 1) > 1) return deliver();
      await kv.put('b', 'later');
      const body = new TextEncoder().encode(JSON.stringify({ changes: [], cursor }));
      return { ...rejection(200, ''), arrayBuffer: () => Promise.resolve(body.buffer) };
    });
    const changes = watch(far, { initial: true });
    const events = [await changes.next(), await changes.next(), await changes.next()];
    expect(events.map(({ value }) => value)).toMatchObject([{ key: 'a' }, { type: 'synced' }, { key: 'b' }]);
  });

  it('delivers each change exactly once while requests and responses are lost', async () => {
    const { kv, far } = twoWays(async (_url, deliver) => {
      const chance = Math.random();
      if (chance < 0.2) throw new Error('connect ECONNREFUSED');
      const reply = await deliver();
      if (chance < 0.4) throw new Error('the connection broke');
      return reply;
    });
    await increment(kv, 'number');
    const events: string[] = [];
    const watching = (async () => {
      for await (const change of watch(far, { initial: true, onError: jest.fn() })) {
        if (change.type === 'put') events.push(change.value);
        if (events.at(-1) === String(writes)) return;
      }
    })();
    await until(() => events.length > 0);
    for (let turn = 1; turn < writes; turn += 1) {
      await increment(kv, 'number');
      if (turn % 10 === 0) await new Promise((resolve) => setTimeout(resolve, 1));
    }
    await watching;
    expect(events).toEqual(Array.from({ length: writes }, (_, index) => String(index + 1)));
  });

  it('with the `initial` option reloads all keys if the changes that it needs have been compacted', async () => {
    let isGone = false;
    const { kv, far } = twoWays(async (url, deliver) => {
      if (!isGone || !url.searchParams.has('since')) return deliver();
      isGone = false;
      return rejection(410, 'history-compacted');
    });
    await kv.put('old', '1');
    const events: string[] = [];
    const textOf = (change: Change<string>) =>
      'key' in change ? `${change.type} ${change.key}` : change.type;
    for await (const change of watch(far, { initial: true })) {
      events.push(textOf(change));
      if (events.length === 2) {
        isGone = true;
        await kv.delete('old');
        await kv.put('new', '2');
      }
      if (events.length === 5) break;
    }
    expect(events).toEqual(['put old', 'synced', 'reset', 'put new', 'synced']);
    isGone = true;
    const error: unknown = await watch(far)
      .next()
      .catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(KvorumError);
    expect(error).toMatchObject({ code: 'history-compacted' });
  });
});

describe('`mirror` (an in-memory copy of keys that a watch keeps up to date)', () => {
  it('reports a failed watch, and keeps its old contents until it has reloaded all keys', async () => {
    let isRefused = false;
    const { kv, far } = twoWays(async (_url, deliver) => {
      const reply = await deliver();
      return isRefused ? rejection(403, 'origin-not-allowed') : reply;
    });
    await kv.put('a', '1');
    const ending = new AbortController();
    await kv.put('same', '');
    const onChange = jest.fn();
    const mirrored = await mirror(far, { signal: ending.signal, onChange, onError: jest.fn() });
    isRefused = true;
    await kv.delete('a');
    await kv.put('b', '2');
    await until(() => mirrored.failure !== undefined);
    expect(Object.fromEntries(mirrored)).toEqual({ a: '1', same: '' });
    isRefused = false;
    await until(() => mirrored.failure === undefined);
    expect(Object.fromEntries(mirrored)).toEqual({ b: '2', same: '' });
    expect(onChange.mock.calls).toEqual([
      ['a', undefined, '1'],
      ['b', '2', undefined],
    ]);
    ending.abort();
    isRefused = true;
    await expect(mirror(far)).rejects.toThrow(AccessError);
  });
});

describe('a stored value that the client cannot decode', () => {
  async function flagsWithInvalidValue() {
    const { kv } = twoWays((_url, deliver) => deliver());
    await kv.put('flags/a', 'True');
    await kv.put('flags/b', 'true');
    return { kv, flags: kv.collection('flags/', json()) };
  }

  it('is reported as an event by a watch, and the watch continues', async () => {
    const { kv, flags } = await flagsWithInvalidValue();
    const changes = watch(flags);
    await kv.put('flags/b', 'False');
    await flags.put('c', 1);
    expect((await changes.next()).value).toMatchObject({ type: 'invalid', key: 'b', error: { key: 'b' } });
    expect((await changes.next()).value).toMatchObject({ type: 'put', key: 'c' });
  });

  it('is listed as invalid by `mirror` until it is corrected, while other keys keep updating', async () => {
    const { kv, flags } = await flagsWithInvalidValue();
    const stopping = new AbortController();
    const mirrored = await mirror(flags, { signal: stopping.signal });
    const state = () => [Object.fromEntries(mirrored), [...mirrored.invalid.keys()], mirrored.failure];
    expect(state()).toEqual([{ b: true }, ['a'], undefined]);
    await kv.put('flags/b', 'False');
    await flags.put('a', false);
    await until(() => mirrored.has('a'));
    expect(state()).toEqual([{ a: false }, ['b'], undefined]);
    stopping.abort();
  });

  it('makes `list` throw an error that names the key, unless `onInvalid` is set to skip it', async () => {
    const { flags } = await flagsWithInvalidValue();
    await expect(list(flags).next()).rejects.toThrow('"flags/a"');
    const skipped: unknown[] = [];
    const { value } = await list(flags, { onInvalid: ({ key }) => skipped.push(key) }).next();
    expect([value?.key, skipped]).toEqual(['b', ['a']]);
  });

  it('makes a batch that reads it fail with an unknown outcome, because the batch’s writes may have been applied', async () => {
    const { flags } = await flagsWithInvalidValue();
    const operations = [{ op: 'delete', key: 'b' } as const, { op: 'get', key: 'a' } as const];
    await expect(batch(flags, operations)).rejects.toMatchObject({ key: 'a', applied: 'unknown' });
  });
});

describe('a lock', () => {
  it('is renewed after an abort until its callback has returned', async () => {
    jest.useFakeTimers();
    const { kv } = twoWays((_url, deliver) => deliver());
    const stopping = new AbortController();
    const work = async () => {
      stopping.abort(new Error('canceled'));
      await jest.advanceTimersByTimeAsync(60_000);
      expect(await kv.get('lock')).toBeDefined();
    };
    await expect(withLock(kv, 'lock', work, { signal: stopping.signal })).rejects.toThrow('canceled');
    expect(await kv.get('lock')).toBeUndefined();
  });

  it('is reported as lost after synchronous work that outlasts the TTL', async () => {
    jest.useFakeTimers();
    const { kv } = twoWays((_url, deliver) => deliver());
    // Moves the clock without running timers.
    const block = () => jest.setSystemTime(Date.now() + 4_000);
    await expect(withLock(kv, 'a', block, { ttl: 3 })).rejects.toMatchObject({ name: 'LockLostError' });
    const seen: boolean[] = [];
    const work = (lock: Lock) => seen.push(lock.signal.aborted, (block(), lock.signal.aborted));
    await expect(withLock(kv, 'b', work, { ttl: 3 })).rejects.toMatchObject({ name: 'LockLostError' });
    expect(seen).toEqual([false, true]);
  });

  it('is released if the caller aborts after the server has granted it but before the response arrives', async () => {
    const stopping = new AbortController();
    const { kv, far } = twoWays(async (_url, deliver) => {
      const reply = await deliver();
      stopping.abort(new Error('cancelled'));
      return reply;
    });
    const work = jest.fn();
    await expect(withLock(far, 'a', work, { signal: stopping.signal })).rejects.toThrow('cancelled');
    expect([await kv.get('a'), work.mock.calls]).toEqual([undefined, []]);
  });

  it('is reported as lost before another client can acquire it', async () => {
    jest.useFakeTimers();
    let isCut = false;
    let entryAtLoss: unknown;
    const { kv, far } = twoWays((_url, deliver) =>
      isCut ? Promise.reject(new Error('the connection broke')) : deliver(),
    );
    const locked = withLock(
      far,
      'lock',
      async ({ signal }) => {
        isCut = true;
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        entryAtLoss = await kv.get('lock');
      },
      { ttl: 4 },
    ).catch((error: unknown) => error);
    await jest.advanceTimersByTimeAsync(60_000);
    expect(await locked).toMatchObject({ name: 'LockLostError' });
    expect(entryAtLoss).toBeDefined();
  });
});
