/** Watches, mirrors and locks over a network that fails, or a store that has forgotten. */
import { afterEach, describe, expect, it, jest } from '@jest/globals';
import { AccessError, connect, increment, KvorumError, mirror, watch, withLock } from '@kvorum/client';
import type { Change, Fetch } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

const writes = 300;

/** A store, and one more way to it that a test can disturb. */
function twoWays(disturb: (url: URL, deliver: () => ReturnType<Fetch>) => ReturnType<Fetch>) {
  const store = new MemoryStore();
  const disturbed: Fetch = (url, init) => disturb(new URL(url), () => store.fetch(url, init));
  return {
    kv: connect('http://store', { fetch: store.fetch }),
    far: connect(['http://one', 'http://other'], { fetch: disturbed }),
  };
}

function refusal(status: number, code: string): Awaited<ReturnType<Fetch>> {
  const body = new TextEncoder().encode(JSON.stringify({ code, detail: '', applied: 'nothing' }));
  return { status, headers: { get: () => null }, arrayBuffer: () => Promise.resolve(body.buffer) };
}

afterEach(() => void jest.useRealTimers());

describe('a watch', () => {
  it.each([429, 502, 503])('resumes after 40 seconds of %i responses', async (status) => {
    jest.useFakeTimers();
    let isDown = true;
    const { far } = twoWays(async (_url, deliver) => (isDown ? refusal(status, 'unavailable') : deliver()));
    const received: unknown[] = [];
    void watch(far, { initial: true })
      .next()
      .then(({ value }) => received.push(value));
    await jest.advanceTimersByTimeAsync(40_000);
    isDown = false;
    await jest.advanceTimersByTimeAsync(3_000);
    expect(received).toEqual([{ type: 'live' }]);
  });

  it('tells each change once while questions and answers are lost', async () => {
    const { kv, far } = twoWays(async (_url, deliver) => {
      const chance = Math.random();
      if (chance < 0.2) throw new Error('connect ECONNREFUSED');
      const reply = await deliver();
      if (chance < 0.4) throw new Error('the connection broke');
      return reply;
    });
    await increment(kv, 'number');
    const told: string[] = [];
    const watching = (async () => {
      for await (const change of watch(far, { initial: true })) {
        if (change.type === 'put') told.push(change.value);
        if (told.at(-1) === String(writes)) return;
      }
    })();
    while (told.length === 0) await new Promise((resolve) => setTimeout(resolve, 1));
    for (let turn = 1; turn < writes; turn += 1) {
      await increment(kv, 'number');
      if (turn % 10 === 0) await new Promise((resolve) => setTimeout(resolve, 1));
    }
    await watching;
    expect(told).toEqual(Array.from({ length: writes }, (_, index) => String(index + 1)));
  });

  it('tells the state anew where changes are lost, and otherwise throws', async () => {
    let isGone = false;
    const { kv, far } = twoWays(async (url, deliver) => {
      if (!isGone || !url.searchParams.has('since')) return deliver();
      isGone = false;
      return refusal(410, 'history-gone');
    });
    await kv.put('old', '1');
    const told: string[] = [];
    const textOf = (change: Change<string>) =>
      'key' in change ? `${change.type} ${change.key}` : change.type;
    for await (const change of watch(far, { initial: true })) {
      told.push(textOf(change));
      if (told.length === 2) {
        isGone = true;
        await kv.delete('old');
        await kv.put('new', '2');
      }
      if (told.length === 5) break;
    }
    expect(told).toEqual(['put old', 'live', 'reset', 'put new', 'live']);
    isGone = true;
    const error: unknown = await watch(far)
      .next()
      .catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(KvorumError);
    expect(error).toMatchObject({ code: 'history-gone' });
  });
});

describe('a mirror', () => {
  it('says while it is not up to date, and shows the old state until the new one is whole', async () => {
    let isRefused = false;
    const { kv, far } = twoWays(async (_url, deliver) => {
      const reply = await deliver();
      return isRefused ? refusal(403, 'foreign-page') : reply;
    });
    const until = async (isSo: () => boolean) => {
      while (!isSo()) await new Promise((resolve) => setTimeout(resolve, 5));
    };
    await kv.put('a', '1');
    const ending = new AbortController();
    const mirrored = await mirror(far, { signal: ending.signal });
    isRefused = true;
    await kv.delete('a');
    await kv.put('b', '2');
    await until(() => mirrored.failure !== undefined);
    expect([...mirrored]).toEqual([['a', '1']]);
    isRefused = false;
    await until(() => mirrored.failure === undefined);
    expect([...mirrored]).toEqual([['b', '2']]);
    ending.abort();
    isRefused = true;
    await expect(mirror(far)).rejects.toThrow(AccessError);
  });
});

describe('a lock', () => {
  it('is told to be lost while nobody else can have it yet', async () => {
    let isCut = false;
    const { kv, far } = twoWays((_url, deliver) =>
      isCut ? Promise.reject(new Error('the connection broke')) : deliver(),
    );
    const holding = withLock(
      far,
      'lock',
      async ({ signal }) => {
        isCut = true;
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        return kv.get('lock').then((entry) => expect(entry).toBeDefined());
      },
      { ttl: 4 },
    );
    await expect(holding).rejects.toMatchObject({ name: 'LockLostError' });
  });
});
