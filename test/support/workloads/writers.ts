/** Workloads on plain keys, counters and transactions. Each function performs one step. */
import { deleteKeys, increment, list, transaction } from '../../../client/src/index.js';
import { rowOf, type Actor } from './actor.js';
import type { Row } from './history.js';
import { prefixes, registerGroups } from './keys.js';

/** Reads, writes or deletes one of a few permanent keys, with or without a condition. */
export async function useRegister(actor: Actor): Promise<unknown> {
  const { random, kv } = actor;
  const key = `${random.pick(registerGroups)}${random.integer(1, 3)}`;
  const choice = random.next();
  if (choice < 0.55) return actor.put(key);
  if (choice < 0.7) return actor.write({ kind: 'delete', key }, () => kv.delete(key));
  if (choice < 0.75) return listAndRecord(actor, prefixes.registers);
  const entry = await actor.get(key);
  return actor.put(key, entry === undefined ? { ifAbsent: true } : { ifMatch: entry.version });
}

/** Makes several calls at once, which the client batches. Some have a timeout that others outlast. */
export function callConcurrently(actor: Actor): Promise<unknown> {
  const { random } = actor;
  const hurried = () =>
    actor.put(`${random.pick(registerGroups)}${random.integer(1, 3)}`, { timeoutMs: random.between(1, 20) });
  const read = () => actor.get(`${random.pick(registerGroups)}${random.integer(1, 3)}`);
  const calls = Array.from({ length: random.integer(3, 8) }, () =>
    random.pick([useRegister, useRegister, read, read, incrementCounter, incrementCounter, hurried])(actor),
  );
  return Promise.all(calls.map((call) => call.catch((error: unknown) => actor.recordError(error))));
}

/** Overwrites one of a few keys with a TTL, or deletes all of them. */
export async function useCache(actor: Actor): Promise<unknown> {
  const { random } = actor;
  const prefix = prefixes.cache;
  if (random.chance(0.85))
    return actor.put(`${prefix}${random.integer(1, 4)}`, { ttl: random.pick([0.05, 0.3, 3]) });
  await deleteRange(actor, prefix);
  return listAndRecord(actor, prefix);
}

export async function deleteRange(actor: Actor, prefix: string): Promise<void> {
  const range = { prefix, start: actor.now(), end: Infinity };
  actor.history.rangeDeletes.push(range);
  await deleteKeys(actor.kv, { prefix });
  range.end = actor.now();
}

export function incrementCounter(actor: Actor): Promise<unknown> {
  const key = `${prefixes.counters}${actor.random.integer(1, 2)}`;
  return actor.write({ kind: 'increment', key }, async (write) => {
    write.count = await increment(actor.kv, key);
    return {};
  });
}

/** Increments a counter that expires. Each increment gives the key a new version. */
export function incrementRateLimit(actor: Actor): Promise<unknown> {
  const key = `${prefixes.rateLimits}${actor.random.integer(1, 2)}`;
  return actor.write({ kind: 'increment', key, ttlMs: 2_000 }, async () => {
    await increment(actor.kv, key, 1, { ttl: 2 });
    return {};
  });
}

/** Transfers an amount between two accounts in a transaction, and records the balances that it read. */
export function transfer(actor: Actor, bank = `${prefixes.accounts}{bank}/`): Promise<unknown> {
  const { random, kv, history } = actor;
  const accounts = [`${bank}a`, `${bank}b`];
  const amount = random.integer(1, 9);
  const [key, value] = [`${bank}last-transfer`, actor.unique()];
  return actor.write({ kind: 'put', key, value }, async () => {
    const balances = await transaction(kv, async (t) => {
      const found = await Promise.all(accounts.map(async (name) => Number((await t.get(name))?.value ?? 0)));
      for (const [index, name] of accounts.entries())
        t.put(name, String((found[index] ?? 0) + (index === 0 ? amount : -amount)));
      t.put(key, value);
      return found;
    });
    history.balances.push(balances);
    return {};
  });
}

/** Lists a prefix, records the result and returns it. */
export async function listAndRecord(actor: Actor, prefix: string): Promise<Map<string, Row>> {
  const start = actor.now();
  const rows = new Map<string, Row>();
  for await (const entry of list(actor.kv, { prefix, reverse: actor.random.chance(0.3) }))
    rows.set(entry.key, rowOf(entry));
  actor.recordListing(prefix, start, rows);
  return rows;
}
