/**
 * Tests read routing in a session: any replica may serve a read, unless it could be behind what the session
 * has seen.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import * as client from '@kvorum/client';
import { connect, ConflictError, UnknownOutcomeError, type Fetch } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

type Answer = ReturnType<Fetch>;

/** Creates clients of an in-memory store whose responses a test can delay or replace. */
function storeOf() {
  const store = new MemoryStore();
  const reads: string[] = [];
  const instead: ((url: string, init: Parameters<Fetch>[1]) => Answer)[] = [];
  const fetch: Fetch = (url, init) => {
    if (init.method === 'GET') reads.push(new URL(url).search.replace(/^\?key=[^&]*&?/, ''));
    return (instead.shift() ?? store.fetch)(url, init);
  };
  const others = connect('http://store', { fetch: store.fetch });
  const kv = connect('http://store', { fetch, timeoutMs: 300 });
  return { kv, session: kv.session(), others, reads, instead, store };
}

/** Returns a `fetch` that executes immediately, but withholds its response until `give` is called. */
function delayed(store: MemoryStore) {
  let give: () => void = () => undefined;
  const isDue = new Promise<void>((resolve) => (give = resolve));
  const fetch: Fetch = async (url, init) => {
    const response = await store.fetch(url, init);
    await isDue;
    return response;
  };
  return { fetch, give };
}

const anyReplica = 'consistency=eventual';
const primary = '';

describe('a client session with read-your-writes consistency', () => {
  it('reads its own writes from any replica by sending the written version as `minVersion`', async () => {
    const { kv, session, reads } = storeOf();
    await session.get('key');
    const { version } = await session.put('key', 'value');
    await session.get('key');
    await kv.get('key');
    expect(reads).toEqual([anyReplica, `minVersion=${version}`, primary]);
  });

  it('sends the next read of a key to the primary after a write to that key has failed', async () => {
    const { session, others, reads, instead } = storeOf();
    const first = await session.put('key', 'old');
    const broken = () => Promise.reject(new Error('broken'));
    instead.push(...Array.from({ length: 20 }, () => broken));
    await expect(session.put('key', 'new')).rejects.toThrow(UnknownOutcomeError);
    instead.length = reads.length = 0;
    await session.get('key', { consistency: 'eventual', minVersion: first.version });
    await session.get('key');
    expect(reads).toEqual([primary, `minVersion=${first.version}`]);
    const { version } = await others.put('key', 'of others');
    for (const write of [
      () => session.put('key', 'mine', { ifAbsent: true }),
      () => session.delete('key', { ifMatch: first.version }),
    ]) {
      await expect(write()).rejects.toThrow(ConflictError);
      reads.length = 0;
      await session.get('key');
      await session.get('key');
      expect(reads).toEqual([primary, `minVersion=${version}`]);
    }
  });

  it('reads a key from the primary after a failed write, even if the response to an older read arrives in between', async () => {
    const { session, reads, instead, store } = storeOf();
    await session.put('key', 'old');
    const { fetch, give } = delayed(store);
    instead.push(fetch);
    const early = session.get('key');
    await expect(session.put('key', 'new', { ifAbsent: true })).rejects.toThrow(ConflictError);
    give();
    await early;
    await session.get('key');
    expect(reads.at(-1)).toBe(primary);
  });

  it('sends the higher of its own and the caller’s `minVersion`, and no `minVersion` for a linearizable read', async () => {
    const { session, reads } = storeOf();
    const { version } = await session.put('key', 'value');
    await session.get('key', { minVersion: '1-0' });
    await session.get('key', { minVersion: '"1-0"' });
    await session.get('key', { minVersion: '2-0' });
    await session.get('key', { minVersion: '1-10' });
    await session.get('key', { consistency: 'linearizable' });
    await session.get('key', { consistency: 'linearizable', minVersion: version });
    const versions = [version, version, '2-0', '1-10'].map((one) => `minVersion=${one}`);
    expect(reads).toEqual([...versions, primary, primary]);
  });

  it('reads a key from the primary after trying to delete it and finding it already deleted', async () => {
    const { session, others, reads } = storeOf();
    await session.put('key', 'value');
    await others.delete('key');
    expect(await session.delete('key')).toBeUndefined();
    await session.get('key');
    await session.get('key');
    expect(reads).toEqual([primary, primary]);
  });

  it('keeps reading a deleted key from the primary even if a delayed response still contains its old value', async () => {
    const { session, others, reads, instead, store } = storeOf();
    await others.put('key', 'value');
    const { fetch, give } = delayed(store);
    instead.push(fetch);
    const early = session.get('key');
    await others.delete('key');
    expect(await session.get('key')).toBeUndefined();
    give();
    expect(await early).toMatchObject({ value: 'value' });
    await session.get('key');
    expect(reads).toEqual([anyReplica, anyReplica, primary]);
  });

  it('falls back to reading from the primary when it has seen too many keys to remember their versions', async () => {
    const { session, reads } = storeOf();
    for (let key = 0; key <= 1_000; key += 1) await session.get(`key ${key}`);
    reads.length = 0;
    await session.get('key 0');
    await session.get('another');
    expect(reads).toEqual([primary, primary]);
  });
});

describe('a client session after a call that can involve several keys', () => {
  const queue = '{jobs}/';
  const first = (items: AsyncIterable<unknown>) => items[Symbol.asyncIterator]().next();
  const calls: Record<
    string,
    (session: client.Collection<string>, others: client.Collection<string>) => Promise<unknown>
  > = {
    list: (session) => first(client.list(session)),
    listKeys: (session) => first(client.listKeys(session)),
    history: (session) => first(client.history(session, 'key')),
    exportKeys: (session) => first(client.exportKeys(session)),
    importKeys: (session, others) => client.importKeys(session, client.exportKeys(others, { prefix: 'k' })),
    watch: async (session, others) => {
      const changes = client.watch(session);
      await changes.ready;
      await session.get('key');
      await others.put('key', 'new');
      await first(changes);
    },
    deleteKeys: (session) => client.deleteKeys(session, { prefix: 'k' }),
    batch: (session) => client.batch(session, [{ op: 'put', key: 'key', value: 'new' }]),
    snapshot: (session) => client.snapshot(session, ['key']),
    transaction: (session) => client.transaction(session, (t) => void t.put('key', 'new')),
    enqueue: (session) => client.enqueue(session, queue, 'job'),
    claim: (session) => client.claim(session, queue),
    release: async (session, others) => {
      const job = await client.claim(others, queue);
      if (job !== undefined) await client.release(session, job);
    },
  };

  it.each(Object.entries(calls))('reads each key from the primary once after %s', async (_name, call) => {
    const { session, others, reads } = storeOf();
    await session.put('key', 'old');
    await client.enqueue(others, queue, 'job');
    const { version } = await others.put('unseen', 'value');
    await call(session, others);
    reads.length = 0;
    for (const key of ['key', 'unseen', 'unseen']) await session.get(key);
    expect(reads).toEqual([primary, primary, `minVersion=${version}`]);
  });

  it('reads from the primary if the call failed, even if the response to an older read arrives later', async () => {
    const { session, reads, instead, store } = storeOf();
    await session.put('key', 'old');
    const { fetch, give } = delayed(store);
    instead.push(fetch, () => Promise.resolve(new Response('', { status: 400 })));
    const early = session.get('key');
    await expect(client.deleteKeys(session, { prefix: 'k' })).rejects.toThrow(client.KvorumError);
    give();
    await early;
    await session.get('key');
    expect(reads.at(-1)).toBe(primary);
  });
});
