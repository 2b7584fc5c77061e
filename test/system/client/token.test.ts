/**
 * Tests bearer token authentication in the client.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { AccessError, connect, type Fetch } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

/** Returns a `fetch` that responds with 401 unless the Authorization header is in `allowed`. */
function guarded(allowed: Set<string>) {
  const store = new MemoryStore();
  const seen: (string | undefined)[] = [];
  const fetch: Fetch = (url, init) => {
    const token = init.headers.Authorization;
    seen.push(token);
    if (allowed.has(token ?? '')) return store.fetch(url, init);
    return Promise.resolve({
      status: 401,
      headers: { get: () => null },
      arrayBuffer: () => Promise.resolve(new ArrayBuffer()),
    });
  };
  return { fetch, seen };
}

describe('bearer token handling in the client library', () => {
  it('sends the token with every request, and refreshes it when the cluster rejects it', async () => {
    const allowed = new Set(['Bearer first']);
    const { fetch, seen } = guarded(allowed);
    const tokens = ['first', 'second', 'third'];
    const kv = connect('http://store', { fetch, token: () => tokens.shift() ?? '' });
    await kv.put('key', 'value');
    await kv.get('key');
    expect(seen).toEqual(['Bearer first', 'Bearer first']);
    allowed.clear();
    allowed.add('Bearer second');
    await expect(kv.get('key')).resolves.toMatchObject({ value: 'value' });
    allowed.clear();
    await expect(kv.put('key', 'other')).rejects.toThrow(AccessError);
    expect(seen.slice(2)).toEqual(['first', 'second', 'second', 'third'].map((token) => `Bearer ${token}`));
  });

  it('refreshes a revoked token only once for many concurrently rejected calls', async () => {
    const { fetch, seen } = guarded(new Set(['Bearer second']));
    // Stagger the rejections, so that the last arrives long after the token was refreshed.
    let requests = 0;
    const slowly: Fetch = async (url, init) => {
      const turn = (requests += 1);
      const response = await fetch(url, init);
      for (let wait = 0; wait < turn; wait += 1) await new Promise((resolve) => setTimeout(resolve, 2));
      return response;
    };
    let calls = 0;
    const token = async () => {
      calls += 1;
      await new Promise((resolve) => setTimeout(resolve, 5));
      return ['first', 'second'][calls - 1] ?? 'third';
    };
    const kv = connect('http://store', { fetch: slowly, token, autoBatch: false });
    await Promise.all(Array.from({ length: 20 }, (_, key) => kv.put(String(key), 'value')));
    expect(calls).toBe(2);
    expect(seen.length).toBe(40);
  });

  it('fails a call after one retry if the refreshed token is rejected too', async () => {
    const { fetch, seen } = guarded(new Set());
    const kv = connect('http://store', { fetch, token: () => 'revoked', autoBatch: false });
    const calls = Array.from({ length: 20 }, (_, key) => kv.get(String(key)));
    await Promise.all(calls.map((call) => expect(call).rejects.toThrow(AccessError)));
    expect(seen.length).toBe(40);
  });

  it('does not retry a rejected call if the token is a fixed string that cannot be refreshed', async () => {
    const { fetch, seen } = guarded(new Set());
    const call = connect('http://store', { fetch, token: 'fixed' }).put('key', 'value');
    await expect(call).rejects.toMatchObject({ applied: 'nothing', attempts: 1 });
    expect(seen).toEqual(['Bearer fixed']);
  });
});
