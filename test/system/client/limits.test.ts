/**
 * Tests that every call terminates, whatever the server does, and correctly reports whether it may have been
 * applied. A call that hangs fails its test by timeout.
 *
 * @level full
 */
import { afterEach, describe, expect, it, jest } from '@jest/globals';
import * as client from '@kvorum/client';
import {
  connect,
  InvalidRequestError,
  KvorumError,
  text,
  UnavailableError,
  UnknownOutcomeError,
  type Collection,
  type Fetch,
} from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';
import { runtimeFetch } from '../../../client/src/transport/fetch.js';
import { until } from '../../support/until.js';
import { hostileServer, serverFaults, type HostileServer } from './hostile-server.js';

const timeoutMs = 300;
const servers: HostileServer[] = [];

afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

async function start(fault: keyof typeof serverFaults): Promise<HostileServer> {
  const server = await hostileServer(serverFaults[fault]);
  servers.push(server);
  return server;
}

/** Returns a `fetch` that uses an in-memory store, except for URLs to which `instead` responds. */
function storeBeside(instead: (url: string) => ReturnType<Fetch> | undefined) {
  const store = new MemoryStore();
  const requested: string[] = [];
  const fetch: Fetch = (url, init) => {
    requested.push(url.replace(/\?.*/, ''));
    return instead(url) ?? store.fetch(url, init);
  };
  return { fetch, requested, store };
}

const never = () => new Promise<never>(() => undefined);

const exportFile = '{"key":"key","value":"value"}\n{"end":true,"rows":1}\n';

/** The exported functions that are not methods of a collection. */
const functions: Record<string, (kv: Collection<string>) => Promise<unknown>> = {
  enqueue: (kv) => client.enqueue(kv, '{queue}/', 'job'),
  batch: (kv) => client.batch(kv, [{ op: 'put', key: 'key', value: 'value' }]),
  claim: (kv) => client.claim(kv, '{queue}/'),
  count: (kv) => client.count(kv),
  deadLetters: (kv) => client.deadLetters(kv, '{queue}/').next(),
  deleteKeys: (kv) => client.deleteKeys(kv, { prefix: 'key' }),
  explain: (kv) => client.explain(kv, 'key'),
  inspect: (kv) => client.inspect(kv, 'key'),
  whoami: (kv) => client.whoami(kv),
  exportKeys: (kv) => client.exportKeys(kv).next(),
  history: (kv) => client.history(kv, 'key').next(),
  importKeys: (kv) => client.importKeys(kv, exportFile, { timeoutMs }),
  increment: (kv) => client.increment(kv, 'key'),
  lease: (kv) => client.lease(kv).put('key', 'value'),
  list: (kv) => client.list(kv).next(),
  listKeys: (kv) => client.listKeys(kv).next(),
  mirror: (kv) => client.mirror(kv, { timeoutMs }),
  queueStats: (kv) => client.queueStats(kv, '{queue}/'),
  redrive: (kv) => client.redrive(kv, '{queue}/'),
  release: (kv) => client.release(kv, { key: '{queue}/job', version: '1-1' }),
  renew: (kv) => client.renew(kv, 'key', 1),
  snapshot: (kv) => client.snapshot(kv, ['key']),
  transaction: (kv) => client.transaction(kv, (t) => t.put('key', 'value')),
  undo: (kv) => client.undo(kv, 'key'),
  verifyExport: (kv) => client.verifyExport(exportFile, { against: kv, timeoutMs }),
  watch: (kv) => client.watch(kv, { timeoutMs }).next(),
  watchKeys: (kv) => client.watchKeys(kv, { timeoutMs }).next(),
  withLock: (kv) => client.withLock(kv, 'key', () => 'held'),
};
/** Exported functions that send no request, or that run until they are aborted. */
const others = ['connect', 'json', 'consume'];

describe('a client library call', () => {
  it.each(Object.keys(serverFaults) as (keyof typeof serverFaults)[])(
    'terminates if the server %s',
    async (fault) => {
      const { url, requests } = await start(fault);
      const kv = connect(url, { timeoutMs });
      await expect(kv.get('key')).rejects.toThrow(UnavailableError);
      await expect(kv.put('key', 'value')).rejects.toThrow(UnknownOutcomeError);
      await expect(kv.delete('key')).rejects.toMatchObject({ applied: 'unknown', code: 'no-response' });
      await expect(kv.update('key', () => 'value')).rejects.toThrow(KvorumError);
      expect(requests()).toBeGreaterThan(3);
    },
  );

  it('fails with an error instead of hanging if the response body stalls, for every exported function', async () => {
    const exported = Object.entries(client).filter(([, one]) => typeof one === 'function');
    const calls = exported.map(([name]) => name).filter((name) => !name.endsWith('Error'));
    expect(calls.sort()).toEqual([...Object.keys(functions), ...others].sort());
    const { url } = await start('stalls within the body');
    const kv = connect(url, { timeoutMs });
    const ended = Object.entries(functions).map(async ([name, call]) => {
      const ending = await call(kv).catch((error: unknown) => error);
      return [name, ending instanceof KvorumError];
    });
    expect(await Promise.all(ended)).toEqual(Object.keys(functions).map((name) => [name, true]));
  });

  it('reports that nothing was applied if the connection is refused', async () => {
    const { url, close } = await start('is silent');
    close();
    const error: unknown = await connect(url, { timeoutMs })
      .put('key', 'value')
      .catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(UnavailableError);
    expect(error).toMatchObject({ applied: 'nothing' });
  });

  it('terminates if `fetch` or the token provider never returns', async () => {
    const stuck = connect('http://store', { timeoutMs, fetch: never });
    await expect(stuck.put('key', 'value')).rejects.toThrow(UnknownOutcomeError);
    const silent = connect('http://store', { timeoutMs, token: never });
    await expect(silent.put('key', 'value')).rejects.toThrow(UnavailableError);
    const token = () => Promise.reject(new Error('no such file'));
    const broken = connect('http://store', { timeoutMs, token }).put('key', 'value');
    await expect(broken).rejects.toMatchObject({ applied: 'nothing', cause: new Error('no such file') });
  });

  it('is rejected if its timeout is invalid, rather than running without one', async () => {
    const { fetch, requested } = storeBeside(() => undefined);
    for (const wrong of [Number(undefined), -1, '5' as unknown as number]) {
      const kv = connect('http://store', { fetch });
      const calls = [
        kv.get('key', { timeoutMs: wrong }),
        kv.put('key', 'value', { timeoutMs: wrong }),
        kv.update('key', () => 'value', { timeoutMs: wrong }),
        Promise.resolve().then(() => connect('http://store', { fetch, timeoutMs: wrong })),
      ];
      await Promise.all(calls.map((call) => expect(call).rejects.toThrow(InvalidRequestError)));
    }
    expect(requested).toEqual([]);
  });

  it('fails with InvalidRequestError and sends nothing if a header value is invalid', async () => {
    const { fetch, requested } = storeBeside(() => undefined);
    const kv = connect('http://store', { fetch, timeoutMs });
    const calls = [
      kv.put('key', 'value', { ifMatch: '€' }),
      kv.collection('', { ...text, contentType: 'text/é' }).put('key', 'value'),
      connect('http://store', { fetch, timeoutMs, token: 'clé' }).put('key', 'value'),
      connect('http://store', { fetch, timeoutMs, token: () => 'two\nlines' }).delete('key'),
      connect('http://localhost:6000', { timeoutMs, fetch: runtimeFetch }).put('key', 'value'),
    ];
    const rejection = { name: 'InvalidRequestError', applied: 'nothing' };
    await Promise.all(calls.map((call) => expect(call).rejects.toMatchObject(rejection)));
    expect(requested).toEqual([]);
    expect(() => connect('http://localhost:74011')).toThrow(InvalidRequestError);
    await connect('http://store', { fetch, token: 'from a file\n' }).put('key', 'value');
  });

  it('is not retried if the host was suspended for so long that the idempotency key may have expired', async () => {
    const now = jest.spyOn(Date, 'now');
    const { fetch, requested } = storeBeside(() => {
      now.mockReturnValue(Date.now() + 60_000);
      return Promise.reject(new Error('the connection is gone'));
    });
    try {
      await expect(connect('http://store', { fetch }).put('key', 'value')).rejects.toThrow(
        UnknownOutcomeError,
      );
      expect(requested.length).toBe(1);
    } finally {
      now.mockRestore();
    }
  });

  it('is aborted by its signal', async () => {
    const { url, requests } = await start('is silent');
    const controller = new AbortController();
    const call = connect(url).put('key', 'value', { signal: controller.signal });
    const reason = new Error('enough');
    await until(() => requests() > 0);
    controller.abort(reason);
    await expect(call).rejects.toBe(reason);
  });
});

describe('with several endpoints', () => {
  it('a call fails over from a broken or unresponsive endpoint, and later calls avoid it', async () => {
    for (const fault of ['closes the connection', 'is silent'] as const) {
      const { url, requests } = await start(fault);
      const { fetch, requested } = storeBeside((to) =>
        to.startsWith(url) ? globalThis.fetch(to) : undefined,
      );
      // Each client starts at a random endpoint.
      const clients = Array.from({ length: 8 }, () => connect([url, 'http://store'], { fetch }));
      await Promise.all(clients.map((kv) => kv.put('key', 'value')));
      const before = requests();
      requested.length = 0;
      await Promise.all(clients.map((kv) => kv.get('key')));
      expect(requests()).toBe(before);
      expect(new Set(requested)).toEqual(new Set(['http://store/v1/kv']));
    }
  });
});
