/** Workloads of transactions whose keys have no common hash tag, and of plain calls on the same keys. */
import { renew } from '../../../client/src/index.js';
import type { Actor } from './actor.js';
import { guardedPrefixes, prefixes, sharedAccounts } from './keys.js';
import { workQueue } from './queues.js';
import { sendTransaction, type Operation, type TransactionRequest } from './transaction-request.js';
import { incrementCounter, listAndRecord, transfer } from './writers.js';

/** Two of the keys share a tag, so that some transactions are tagged and some have several keys in a partition. */
const sharedKeys = ['1', '2', '3', '4', '5', '6', '{t}1', '{t}2'].map((name) => prefixes.shared + name);
const tally = `${prefixes.counters}1`;
const ttls = [0.02, 0.1, 0.4];

/** Runs one random transaction, or a short sequence of them. */
export function useTransactions(actor: Actor): Promise<unknown> {
  const choice = actor.random.next();
  if (choice < 0.4) return sendTransaction(actor, randomRequest(actor));
  if (choice < 0.65) return readAndUpdate(actor);
  if (choice < 0.78) return takeSnapshot(actor);
  if (choice < 0.9) return transferByIncrements(actor);
  return transfer(actor, `${prefixes.accounts}untagged/`);
}

/** Makes a plain call on a key that transactions use. */
export async function useSharedKeys(actor: Actor): Promise<unknown> {
  const { random, kv } = actor;
  const key = random.pick(sharedKeys);
  const ttl = random.pick(ttls);
  const choice = random.next();
  if (choice < 0.2) return actor.put(key, random.chance(0.5) ? { ttl } : {});
  if (choice < 0.25) return actor.write({ kind: 'delete', key }, () => kv.delete(key));
  if (choice < 0.35)
    return actor.write({ kind: 'renew', key, ttlMs: 1_000 * ttl }, () => renew(kv, key, ttl));
  if (choice < 0.4) return incrementCounter(actor);
  const entry = await actor.get(key);
  if (choice < 0.55)
    return actor.put(key, entry === undefined ? { ifAbsent: true } : { ifMatch: entry.version });
  // The second read must include every transaction that the first one has seen.
  return choice < 0.75 ? listAndRecord(actor, prefixes.shared) : actor.get(random.pick(sharedKeys));
}

/** Reads several shared keys, or all accounts, in a read-only transaction. */
export async function takeSnapshot(actor: Actor): Promise<void> {
  const isAudit = actor.random.chance(0.25);
  const rows = await sendTransaction(actor, { read: isAudit ? sharedAccounts : someKeys(actor, 5) });
  if (isAudit && rows !== undefined) actor.history.balances.push(rows.map(({ value = 0 }) => Number(value)));
}

function someKeys({ random }: Actor, countMax: number): string[] {
  return random.shuffled(sharedKeys).slice(0, random.integer(2, countMax));
}

function randomWrite(actor: Actor, key: string): Operation {
  const { random } = actor;
  const choice = random.next();
  if (choice < 0.15) return { op: 'delete', key };
  const put = { op: 'put', key, value: actor.unique() } as const;
  if (choice < 0.35) return { ...put, ttl: random.pick(ttls) };
  return choice < 0.38 ? { ...put, ttl: 'keep' } : put;
}

/** Returns a transaction without conditions that reads and writes shared keys, and may use other features. */
function randomRequest(actor: Actor): TransactionRequest {
  const { random } = actor;
  const keys = someKeys(actor, 5);
  const operations = keys.filter(() => random.chance(0.75)).map((key) => randomWrite(actor, key));
  const put = (key: string) => operations.push({ op: 'put', key, value: actor.unique() });
  if (random.chance(0.2)) operations.push({ op: 'increment', key: tally, by: 1 });
  while (random.chance(0.15)) operations.push({ op: 'enqueue', key: workQueue, value: actor.unique() });
  if (random.chance(0.15)) put(prefixes.shared + actor.unique());
  if (random.chance(0.15)) put(`${guardedPrefixes.revocable}1`);
  if (random.chance(0.03)) put(`${guardedPrefixes.forbidden}1`);
  const isWritten = (key: string) => operations.some((operation) => operation.key === key);
  return {
    do: random.shuffled(operations),
    read: keys.filter((key) => !isWritten(key) || random.chance(0.4)),
  };
}

/** Reads a snapshot, and writes some keys if it is unchanged. Keys that are only checked expose write skew. */
async function readAndUpdate(actor: Actor): Promise<unknown> {
  const { random } = actor;
  const rows = await sendTransaction(actor, { read: someKeys(actor, 3) });
  if (rows === undefined) return undefined;
  const written = random.chance(0.7) ? rows.map(({ key }) => key) : someKeys(actor, 2);
  return sendTransaction(actor, {
    if: rows.map(({ key, version }) => (version === undefined ? { key, absent: true } : { key, version })),
    do: written.slice(random.integer(0, 1)).map((key) => randomWrite(actor, key)),
  });
}

function transferByIncrements(actor: Actor): Promise<unknown> {
  const { random } = actor;
  const amount = random.integer(2, 9);
  const accounts = random.shuffled(sharedAccounts).slice(0, 2);
  return sendTransaction(actor, {
    do: accounts.map((key, index) => ({ op: 'increment', key, by: index === 0 ? amount : -amount })),
  });
}
