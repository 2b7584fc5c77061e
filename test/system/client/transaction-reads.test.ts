/**
 * Transactions whose reads are overtaken by another writer.
 *
 * @level gate
 */
import { describe, expect, it } from '@jest/globals';
import { connect, InvalidValueError, json, transaction } from '@kvorum/client';
import { MemoryStore } from '@kvorum/client/testing';

async function accounts() {
  const kv = connect('http://store', { fetch: new MemoryStore().fetch }).collection('accounts/');
  const numbers = kv.collection('', json<number>());
  const set = (a: number, b: number) =>
    transaction(numbers, (t) => {
      t.put('a', a);
      t.put('b', b);
    });
  await set(0, 100);
  return { kv, numbers, set };
}

describe('a transaction callback that throws', () => {
  it('runs again if its reads were inconsistent', async () => {
    const { numbers, set } = await accounts();
    let runs = 0;
    const sum = await transaction(numbers, async (t) => {
      const a = await t.get('a');
      if ((runs += 1) === 1) await set(100, 0);
      const total = (a?.value ?? 0) + ((await t.get('b'))?.value ?? 0);
      if (total < 100) throw new Error('insufficient funds');
      return total;
    });
    expect([sum, runs]).toEqual([100, 2]);
  });

  it('fails with its own error and writes nothing if its reads were consistent', async () => {
    const { numbers } = await accounts();
    let runs = 0;
    const failing = transaction(numbers, async (t) => {
      runs += 1;
      await Promise.all([t.get('a'), t.get('b')]);
      t.put('a', 7);
      throw new Error('rejected');
    });
    await expect(failing).rejects.toThrow('rejected');
    expect([(await numbers.get('a'))?.value, runs]).toEqual([0, 1]);
  });
});

describe('a transaction whose reads are overtaken', () => {
  it('returns a consistent result after two runs if it writes nothing, however often the keys change', async () => {
    const { numbers, set } = await accounts();
    let runs = 0;
    const sum = await transaction(numbers, async (t) => {
      const a = await t.get('a');
      runs += 1;
      await set(runs, 100 - runs);
      return (a?.value ?? 0) + ((await t.get('b'))?.value ?? 0);
    });
    expect([sum, runs]).toEqual([100, 2]);
  });

  it('validates a run that reads a key which is not in its snapshot', async () => {
    const { numbers } = await accounts();
    let runs = 0;
    const values = await transaction(numbers, async (t) => {
      runs += 1;
      const a = await t.get('a');
      if (runs <= 2)
        await transaction(numbers, (other) => ['a', 'b', 'c'].forEach((key) => other.put(key, runs)));
      return [a?.value, (await t.get(runs === 1 ? 'b' : 'c'))?.value];
    });
    expect([values, runs]).toEqual([[2, 2], 3]);
  });

  it('runs again if the inconsistent reads made it build an invalid request', async () => {
    const { numbers, set } = await accounts();
    let runs = 0;
    await transaction(numbers, async (t) => {
      const a = await t.get('a');
      if ((runs += 1) === 1) await set(100, 0);
      t.increment('ratio', 100 / ((a?.value ?? 0) + ((await t.get('b'))?.value ?? 0)));
    });
    expect([(await numbers.get('ratio'))?.value, runs]).toEqual([1, 2]);
  });

  it('runs again even if its reads are too large for one snapshot', async () => {
    const { kv } = await accounts();
    const keys = Array.from({ length: 9 }, (_, index) => `large-${index}`);
    for (const key of keys) await kv.put(key, 'x'.repeat(1_000_000));
    let runs = 0;
    await transaction(kv, async (t) => {
      await Promise.all([...keys, 'a'].map((key) => t.get(key)));
      if ((runs += 1) === 1) await kv.put('a', '1');
      t.put('done', 'yes');
    });
    expect([(await kv.get('done'))?.value, runs]).toEqual(['yes', 2]);
  });
});

describe('a stored value that a transaction cannot decode', () => {
  it('causes no decoding error until the transaction callback reads it', async () => {
    const { kv } = await accounts();
    const events: string[] = [];
    const decode = (bytes: Uint8Array) => (events.push('decode'), json().decode(bytes));
    const failing = transaction(kv.collection('', { ...json(), decode }), async (t) => {
      await new Promise((resolve) => setImmediate(resolve));
      events.push('get');
      await t.get('a');
      await kv.put('a', 'not JSON');
      t.put('a', 1);
    });
    await expect(failing).rejects.toThrow(InvalidValueError);
    expect(events).toEqual(['get', 'decode', 'get', 'decode']);
  });

  it('can be overwritten by a transaction callback that catches the decoding error', async () => {
    const { kv, numbers } = await accounts();
    await kv.put('a', 'not JSON');
    await transaction(numbers, async (t) => {
      await t.get('a').catch(() => t.put('a', 1));
    });
    expect((await numbers.get('a'))?.value).toBe(1);
  });
});
