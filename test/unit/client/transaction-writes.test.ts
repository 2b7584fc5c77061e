/** Compares several writes to one key in a transaction with the same writes in separate transactions. */
import { expect, it } from '@jest/globals';
import { inspect, transaction, type KvorumError, type Transaction } from '@kvorum/client';
import { memoryStore } from '@kvorum/client/testing';

type Step = (t: Transaction<string>) => unknown;

const steps: Step[] = [
  (t) => t.get('k'),
  (t) => t.put('k', '1', { ttl: 1_000 }),
  (t) => t.put('k', 'text', { ifAbsent: true }),
  (t) => t.put('k', '2', { ttl: 'keep' }),
  (t) => t.delete('k', { ifMatch: '*' }),
  (t) => t.increment('k', 2, { max: 3, ttl: 2_000 }),
  (t) => t.increment('k', -1, { min: 0 }),
];

async function outcomeOf(exists: boolean, transactions: Step[][]): Promise<unknown> {
  const kv = memoryStore();
  if (exists) await kv.put('k', '1', { ttl: 3_000 });
  const results: unknown[] = [];
  try {
    for (const group of transactions)
      results.push(
        ...(await transaction(kv, async (t) => {
          const returned = [];
          for (const step of group) returned.push(await step(t));
          return returned;
        })),
      );
  } catch (error) {
    return (error as KvorumError).keys;
  }
  const { value, expiresIn = 0 } = (await inspect(kv, 'k')) ?? {};
  return [
    value,
    Math.round(expiresIn / 1_000),
    results.map((result) => (result as { value?: unknown } | undefined)?.value),
  ];
}

it.each([false, true])(
  'every sequence of three calls has its sequential effect (key exists: %s)',
  async (exists) => {
    const sequences = steps.flatMap((a) => steps.flatMap((b) => steps.map((c) => [a, b, c])));
    await Promise.all(
      sequences.map(async (calls) => {
        const separate = await outcomeOf(
          exists,
          calls.map((step) => [step]),
        );
        expect([String(calls), await outcomeOf(exists, [calls])]).toEqual([String(calls), separate]);
      }),
    );
  },
);

it('reports a timeout if the callback outlasts timeoutMs', async () => {
  await expect(transaction(memoryStore(), (t) => t.put('k', ''), { timeoutMs: 0 })).rejects.toThrow(
    'timed out',
  );
});
