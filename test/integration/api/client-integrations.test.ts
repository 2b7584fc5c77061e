/**
 * The Keyv adapter and the express-session store, used through the real libraries.
 *
 * @level gate
 */
import { once } from 'node:events';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { connect, json, type Fetch } from '@kvorum/client';
import { createSessionStore } from '@kvorum/client/express-session';
import { KeyvKvorum } from '@kvorum/client/keyv';
import { memoryStore } from '@kvorum/client/testing';
import express from 'express';
import session, { type SessionData } from 'express-session';
import { Keyv } from 'keyv';
import { RunningApi } from './running-api.js';

const api = new RunningApi();
beforeAll(() => api.start());
afterAll(() => api.stop());
afterEach(() => void jest.useRealTimers());
beforeEach(() => {
  api.store.rows.clear();
  api.store.rejection = null;
});

const collection = () => connect(api.url(''), { timeoutMs: 1_000 }).collection('app/');

/** Returns the remaining TTL of a key, rounded up to minutes; 0 if it has none. */
async function minutesLeft(key: string): Promise<number> {
  const { headers } = await api.fetch(`/v1/kv/app/${key}?includeTtl=true`);
  return Math.ceil(Number(headers.get('Kvorum-Expires-In')) / 60);
}

describe('the Keyv adapter', () => {
  const keyv = (namespace: string) => new Keyv({ store: new KeyvKvorum(collection()), namespace });

  it('converts TTLs of any size', async () => {
    const cache = keyv('n');
    await cache.set('negative', 0);
    const ttls = { minutes: 120_000, tiny: 1e-9, huge: 1e15, negative: -1 };
    await cache.setMany(Object.entries(ttls).map(([key, ttl]) => ({ key, value: 1, ttl })));
    expect([await minutesLeft('n/minutes'), await minutesLeft('n/huge')]).toEqual([2, 0]);
    expect(await cache.hasMany(['minutes', 'huge', 'negative'])).toEqual([true, true, false]);
  });

  it('separates namespaces that share a prefix, and accepts keys that need escaping', async () => {
    const [outer, inner] = [keyv('a'), keyv('a/b')];
    const keys = ['../é?&=+ %', 'b/c'];
    for (const key of keys) await outer.set(key, key);
    await inner.set('c', 'inner');
    expect(await outer.getMany(keys)).toEqual(keys);
    await outer.clear();
    expect([await outer.get('b/c'), await inner.get('c')]).toEqual([undefined, 'inner']);
  });

  it('rejects ambiguous calls if it is shared between namespaces', async () => {
    const store = new KeyvKvorum(collection());
    const [first, second] = ['a', 'b'].map((namespace) => new Keyv({ store, namespace }));
    // Keyv 5 adds the namespace to each key, which identifies the caller.
    await store.set('b:key', 'value');
    await expect(first?.clear()).rejects.toThrow('the adapter is shared');
    await expect(second?.set('key', 1)).rejects.toThrow('the adapter is shared');
    await expect(store.get('a:key')).rejects.toThrow('the adapter is shared');
    expect(await store.get('b:key')).toBe('value');
  });

  it('rejects a value that is too large', async () => {
    await expect(keyv('n').set('key', 'x'.repeat(2 ** 20))).rejects.toMatchObject({
      code: 'value-too-large',
    });
  });
});

describe('the session store', () => {
  const withCookie = (maxAge?: number): SessionData => ({
    cookie: Object.assign(new session.Cookie(), maxAge === undefined ? {} : { maxAge }),
  });

  function call(method: string, ...args: unknown[]): Promise<unknown> {
    const store = createSessionStore(session, collection(), { ttl: 600 });
    const methods = store as unknown as Record<string, (...args: unknown[]) => void>;
    return promisify((done: (error: unknown) => void) => methods[method]?.(...args, done))();
  }

  it.each(['destroy', 'set', 'touch'] as const)(
    'completes %s for an ended session if the first attempt fails, but not if all attempts do',
    async (method) => {
      async function callAfter(failures: number): Promise<void> {
        let failuresLeft = 0;
        const flaky: Fetch = (url, init) =>
          (failuresLeft -= 1) >= 0 ? Promise.reject(new Error('Connection reset')) : fetch(url, init);
        const timeoutMs = failures === Infinity ? 1_000 : 15_000;
        const client = connect(api.url(''), { fetch: flaky, timeoutMs });
        const store = createSessionStore(session, client.collection('app/'));
        const data = withCookie();
        await promisify(store.set.bind(store))('id', data);
        await call('destroy', 'id');
        failuresLeft = failures;
        await promisify((done: (error?: unknown) => void) =>
          method === 'destroy' ? store.destroy('id', done) : store[method]?.('id', data, done),
        )();
      }
      await expect(callAfter(1)).resolves.toBeUndefined();
      expect(await call('get', 'id')).toBeUndefined();
      await expect(callAfter(Infinity)).rejects.toMatchObject({ applied: 'unknown' });
    },
  );

  it('expires a session with its cookie, or else after the default TTL', async () => {
    await call('set', 'cookie', withCookie(120_000));
    await call('set', 'default', withCookie());
    await call('touch', 'default', { cookie: { expires: false } });
    await call('set', 'expired', withCookie(-1));
    expect([await minutesLeft('cookie'), await minutesLeft('default')]).toEqual([2, 10]);
    await call('touch', 'cookie', withCookie(300_000));
    expect(await minutesLeft('cookie')).toBe(5);
    expect(Object.keys((await call('all')) as object)).toEqual(['cookie', 'default']);
    await call('clear');
    expect(await call('length')).toBe(0);
  });

  it.each(['saved', 'loaded'])('fails to save a %s session that has since expired', async (kind) => {
    jest.useFakeTimers();
    const store = createSessionStore(session, memoryStore());
    const [get, set] = [promisify(store.get.bind(store)), promisify(store.set.bind(store))];
    const saved = withCookie(6_000);
    await set('id', saved);
    jest.advanceTimersByTime(4_000);
    const data = kind === 'saved' ? saved : await get('id');
    jest.advanceTimersByTime(4_000);
    await expect(data && set('id', data)).rejects.toMatchObject({ code: 'session-expired' });
    expect(await get('id')).toBeUndefined();
  });

  it('does not revive a destroyed session on touch', async () => {
    await call('set', 'id', withCookie());
    await call('destroy', 'id');
    await call('touch', 'id', withCookie());
    expect(await call('get', 'id')).toBeUndefined();
  });

  it('reports an unavailable cluster as an error, not as a missing session', async () => {
    api.store.rejection = 'noQuorum';
    await expect(call('get', 'id')).rejects.toMatchObject({ applied: 'nothing' });
  });
});

describe('an Express application with the session store', () => {
  const sessions = () => collection().collection('', json<object>());
  let server: Server;
  afterEach(() => {
    server.close().closeAllConnections();
  });

  const save = (request: express.Request) => promisify(request.session.save.bind(request.session))();

  /** Serves paths that modify the session; `/` then calls `handle`. Returns a client for one user. */
  async function serve(handle: (request: express.Request) => Promise<unknown>) {
    const store = createSessionStore(session, collection());
    const options = { resave: false, saveUninitialized: false, cookie: { maxAge: 120_000 } };
    const app = express().use(session({ store, secret: 'secret', ...options }));
    app.use(async (request, response) => {
      Object.assign(request.session, { path: request.path });
      if (request.path === '/') await handle(request);
      response.send(request.sessionID);
    });
    server = app.listen(0, '127.0.0.1');
    await once(server, 'listening');
    let cookie = '';
    return async (path: string) => {
      const { port } = server.address() as AddressInfo;
      const response = await fetch(`http://127.0.0.1:${port}${path}`, { headers: { cookie } });
      expect(response.status).toBe(200);
      cookie = response.headers.get('Set-Cookie')?.split(';')[0] ?? cookie;
      return response.text();
    };
  }

  it.each(['loaded', 'reloaded', 'new'])('does not revive a %s session after a logout', async (kind) => {
    const visit = await serve(async (request) => {
      if (kind === 'reloaded') await promisify(request.session.reload.bind(request.session))();
      if (kind === 'new') await save(request);
      expect(await sessions().delete(request.sessionID)).toBeDefined();
      Object.assign(request.session, { cart: 1 });
    });
    if (kind !== 'new') await visit('/login');
    expect(await sessions().get(await visit('/'))).toBeUndefined();
  });

  it('stores a regenerated session', async () => {
    const visit = await serve(async (request) => {
      await promisify(request.session.regenerate.bind(request.session))();
      Object.assign(request.session, { user: 'ada' });
    });
    const [before, after] = [await visit('/login'), await visit('/')];
    expect(await sessions().get(before)).toBeUndefined();
    expect(await sessions().get(after)).toMatchObject({ value: { user: 'ada' } });
  });

  it('saves a session that was kept alive beyond its stored expiry time', async () => {
    const visit = await serve(save);
    const id = await visit('/login');
    const cookie = { originalMaxAge: 120_000, expires: new Date(0) };
    await sessions().put(id, { cookie }, { ttl: 30 });
    await visit('/');
    expect(await sessions().get(id)).toMatchObject({ value: { path: '/' } });
    expect(await minutesLeft(id)).toBe(2);
  });
});
