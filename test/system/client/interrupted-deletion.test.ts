/**
 * A deletion whose first attempt has an unknown outcome, and whose retry fails its condition.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import {
  batch,
  ConflictError,
  connect,
  importKeys,
  transaction,
  UnknownOutcomeError,
  type Collection,
  type Fetch,
} from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

/** Returns a client whose first write is overtaken by another write of the key, and ends with `504`. */
async function interrupted() {
  const store = new MemoryStore();
  const direct = connect('http://store', { fetch: store.fetch });
  const { version } = await direct.put('{s}', 'idle');
  let isFirst = true;
  const fetch: Fetch = async (url, init) => {
    if (init.method === 'GET' || !isFirst) return store.fetch(url, init);
    isFirst = false;
    await direct.put('{s}', 'active');
    const problem = { code: 'outcome-unknown', detail: 'Interrupted.', applied: 'unknown' };
    const headers = { 'Content-Type': 'application/problem+json' };
    return new Response(JSON.stringify(problem), { status: 504, headers });
  };
  return { kv: connect('http://store', { fetch }), direct, version };
}

it('a conditional delete reports that nothing was applied if its first attempt times out and its retry gets a conflict', async () => {
  const { kv, version } = await interrupted();
  const deletion = kv.delete('{s}', { ifMatch: version });
  await expect(deletion).rejects.toThrow(ConflictError);
  await expect(deletion).rejects.toMatchObject({ applied: 'nothing', attempts: 2 });
});

it('a delete reports that nothing was applied if its first attempt fails the condition', async () => {
  const { direct, version } = await interrupted();
  await direct.put('{s}', 'active');
  await expect(direct.delete('{s}', { ifMatch: version })).rejects.toMatchObject({ applied: 'nothing' });
});

it('a transaction that deletes a key runs again if its commit times out and the retry gets a conflict', async () => {
  const { kv } = await interrupted();
  const cleanup = transaction(kv, async (t) => {
    if ((await t.get('{s}'))?.value === 'idle') t.delete('{s}');
  });
  await cleanup;
  expect((await kv.get('{s}'))?.value).toBe('active');
});

it('a transaction without deletes runs again if its commit times out and the retry gets a conflict', async () => {
  const { kv } = await interrupted();
  await transaction(kv, async (t) => t.put('{s}', `was ${(await t.get('{s}'))?.value}`));
  expect((await kv.get('{s}'))?.value).toBe('was active');
});

it('a transaction throws UnknownOutcomeError if its commit times out and the retry deletes only absent keys', async () => {
  const remove = (kv: Collection<string>, keys: string[]) =>
    transaction(kv, (t) => {
      for (const key of keys) t.delete(key);
    });
  const { kv, direct } = await interrupted();
  await expect(remove(kv, ['a', 'b'])).rejects.toThrow(UnknownOutcomeError);
  await expect(remove(direct, ['a', 'b'])).resolves.toBeUndefined();
  await expect(remove((await interrupted()).kv, ['a', '{s}'])).resolves.toBeUndefined();
});

describe('a batch that deletes an absent key', () => {
  const operations = [
    { op: 'delete', key: 'absent' },
    { op: 'put', key: 'a', value: '1' },
  ] as const;

  /** Runs the batch. Its first attempts end with these statuses for the deletion, or without a response if null. */
  function runAfter(...failures: (number | null)[]) {
    const store = new MemoryStore();
    const fetch: Fetch = (url, init) => {
      const status = init.method === 'POST' ? failures.shift() : undefined;
      if (status === undefined) return store.fetch(url, init);
      if (status === null) return Promise.reject(new Error('Connection reset'));
      const results = [{ status, code: 'failed', detail: 'Failed.' }, { status: 201 }];
      return Promise.resolve(new Response(JSON.stringify({ results }), { status }));
    };
    return batch(connect('http://store', { fetch }), operations);
  }

  it.each([[[504]], [[null]], [[503, null]], [[504, 503]]])(
    'throws UnknownOutcomeError after the attempts %j',
    async (failures) => {
      await expect(runAfter(...failures)).rejects.toThrow(UnknownOutcomeError);
    },
  );

  it('succeeds if no earlier attempt can still be applied', async () => {
    expect(await runAfter(503, 429)).toMatchObject([{ type: 'absent' }, { type: 'done' }]);
  });

  it('throws UnknownOutcomeError after a timeout if the deletion requires the key to exist', async () => {
    const { kv } = await interrupted();
    await expect(batch(kv, [{ op: 'delete', key: 'absent', ifMatch: '*' }])).rejects.toThrow(
      UnknownOutcomeError,
    );
  });

  it('succeeds after a timeout if only a get finds no key', async () => {
    const { kv } = await interrupted();
    const results = await batch(kv, [
      { op: 'get', key: 'absent' },
      { op: 'delete', key: '{s}' },
    ]);
    expect(results).toMatchObject([{ type: 'absent' }, { type: 'done' }]);
  });
});

describe.each([
  {
    name: 'batch',
    remove: (kv: Collection<string>, ifMatch: string) => batch(kv, [{ op: 'delete', key: '{s}', ifMatch }]),
    put: (kv: Collection<string>, ifMatch: string) =>
      batch(kv, [{ op: 'put', key: '{s}', value: '', ifMatch }]),
    conflict: [{ type: 'conflict' }],
  },
  {
    name: 'importKeys',
    remove: (kv: Collection<string>, ifMatch: string) => importRow(kv, { deleted: true, ifMatch }),
    put: (kv: Collection<string>, ifMatch: string) => importRow(kv, { value: '', ifMatch }),
    conflict: { conflicts: 1 },
  },
])('$name', ({ remove, put, conflict }) => {
  it('reports a conflict if a deletion times out and its retry gets a conflict', async () => {
    const { kv, version } = await interrupted();
    expect(await remove(kv, version)).toMatchObject(conflict);
  });

  it('reports a conflict for a retried put, and for a deletion without an earlier attempt', async () => {
    const { kv, version } = await interrupted();
    expect(await put(kv, version)).toMatchObject(conflict);
    expect(await remove(kv, version)).toMatchObject(conflict);
  });
});

function importRow(kv: Collection<string>, fields: object): Promise<unknown> {
  return importKeys(kv, [JSON.stringify({ key: '{s}', ...fields })], { partial: true });
}
