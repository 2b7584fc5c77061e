/**
 * Tests that the in-memory store provides the same guarantees as a real cluster.
 *
 * @level full
 */
import { describe, expect, it } from '@jest/globals';
import { connect, UnavailableError } from '@kvorum/client';
import { memoryStore, MemoryStore } from '@kvorum/client/testing';
import { clientCases, runCase } from './cases.js';

describe('the in-memory store', () => {
  it.each(clientCases.map((one, number) => ({ ...one, number })))('$name', async ({ number, ...one }) => {
    await expect(runCase(one, memoryStore(), number)).resolves.toBeUndefined();
  });

  it.each([
    [{ op: 'delete', key: 'absent', ifAbsent: true }, { code: 'malformed-body' }],
    [{ op: 'increment', key: 'largest', by: 1 }, { code: 'out-of-bounds' }],
    [{ op: 'increment', key: 'unsafe', by: -9 }, { code: 'not-an-integer' }],
    [{ op: 'delete', key: 'absent' }, { unchanged: true }],
  ])('responds to the transaction %j with %j and no version', async (write, expected) => {
    const { fetch } = new MemoryStore();
    const kv = connect('http://memory', { fetch });
    await kv.put('largest', String(Number.MAX_SAFE_INTEGER));
    await kv.put('unsafe', String(2 ** 53));
    const { signal } = new AbortController();
    const body = JSON.stringify({ do: [write] });
    const response = await fetch('http://memory/v1/txn', {
      method: 'POST',
      headers: {},
      body,
      signal,
      redirect: 'manual',
      cache: 'no-store',
    });
    const result: unknown = JSON.parse(new TextDecoder().decode(await response.arrayBuffer()));
    expect(result).toMatchObject(expected);
    expect(result).not.toHaveProperty('version');
  });

  it('supports fault injection, and returns the original result for a retried write', async () => {
    const store = new MemoryStore();
    let losses = 1;
    const kv = connect('http://memory', {
      async fetch(url, init) {
        const reply = await store.fetch(url, init);
        if ((losses -= 1) >= 0) throw new TypeError('the answer was lost');
        return reply;
      },
    });
    await expect(kv.put('key', 'value', { ifAbsent: true })).resolves.toMatchObject({ version: '1-1' });
    losses = Infinity;
    await expect(kv.get('key', { timeoutMs: 100 })).rejects.toThrow(UnavailableError);
  });
});
