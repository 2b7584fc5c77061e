/** A deletion whose first attempt may have deleted dependent keys, and whose retry fails its condition. */
import { expect, it } from '@jest/globals';
import { ConflictError, connect, transaction, UnknownOutcomeError, type Fetch } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

/** Returns a client whose first write is overtaken by a write of the owner, and ends with `504`. */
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

it('a delete whose retry fails its condition reports a conflict with an unknown outcome, as dependent keys may be gone', async () => {
  const { kv, version } = await interrupted();
  const deletion = kv.delete('{s}', { ifMatch: version });
  await expect(deletion).rejects.toThrow(ConflictError);
  await expect(deletion).rejects.toMatchObject({ applied: 'unknown', attempts: 2 });
});

it('a delete reports that nothing was applied if its first attempt fails the condition', async () => {
  const { direct, version } = await interrupted();
  await direct.put('{s}', 'active');
  await expect(direct.delete('{s}', { ifMatch: version })).rejects.toMatchObject({ applied: 'nothing' });
});

it('an interrupted transaction that deletes a key fails instead of running again after a conflict', async () => {
  const { kv } = await interrupted();
  const cleanup = transaction(kv, async (t) => {
    if ((await t.get('{s}'))?.value === 'idle') t.delete('{s}');
  });
  await expect(cleanup).rejects.toThrow(UnknownOutcomeError);
});

it('an interrupted transaction that deletes no key runs again after a conflict', async () => {
  const { kv } = await interrupted();
  await transaction(kv, async (t) => t.put('{s}', `was ${(await t.get('{s}'))?.value}`));
  expect((await kv.get('{s}'))?.value).toBe('was active');
});
