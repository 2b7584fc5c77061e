/** `history` and `undo`: what a key had before, as long as the store remembers it. */
import { bytesOfBase64 } from './base64.js';
import type { Collection, Receipt } from './collection.js';
import { InvalidRequestError } from './errors.js';
import { ask, storeOf, targetOf } from './json-call.js';
import type { Row } from './json-call.js';
import type { StoreCollection } from './store-collection.js';
import type { Call, CallOptions } from './transport.js';

export interface PastVersion {
  version: string;
  /** This is when the key was deleted, or ended. */
  deleted: boolean;
  /** Present if this version created the key. */
  created?: true;
  /** Of the value. */
  bytes: number;
}

export interface UndoOptions extends CallOptions {
  /** Back to this version: the one before the newest unless said otherwise. */
  to?: string | undefined;
}

export interface Undone extends Receipt {
  /** What the key has again: undefined if it is absent again. */
  restored: string | undefined;
}

interface PastRow extends Row {
  version: string;
  deleted?: true;
  created?: true;
  bytes?: number;
}

/**
 * The versions that a key had, the newest first.
 *
 *     for await (const { version, bytes } of history(kv, 'greeting')) console.log(version, bytes);
 */
export async function* history(
  collection: Collection<unknown>,
  key: string,
  limits: CallOptions = {},
): AsyncGenerator<PastVersion, void, undefined> {
  for await (const row of rowsOf(storeOf(collection), key, {}, limits)) {
    const { version, deleted = false, created, bytes = 0 } = row;
    yield { version, deleted, bytes, ...(created && { created }) };
  }
}

/**
 * Takes the newest change of a key back, a deletion too, unless somebody changes it again meanwhile. Undone
 * once more, the key is as it was before the first `undo`.
 *
 *     await undo(kv, 'greeting');
 */
export async function undo(
  collection: Collection<unknown>,
  key: string,
  { to, ...limits }: UndoOptions = {},
): Promise<Undone> {
  const store = storeOf(collection);
  const [newest, before] = await firstOf(store, key, { limit: '2', values: 'true' }, limits);
  if (newest === undefined) throw gone(key);
  const wanted = to === undefined ? before : await versionOf(store, key, to, limits);
  const isAbsent = to === undefined && newest.created === true;
  if (wanted === undefined && !isAbsent) throw gone(key);
  if (wanted === undefined || isAbsent || wanted.deleted === true) {
    const receipt = await store.delete(key, { ...limits, ifMatch: newest.version });
    return { key, version: receipt?.version ?? newest.version, restored: undefined };
  }
  const version = await putBack(store, key, newest, wanted, limits);
  return { key, version, restored: wanted.version };
}

/** The key goes on ending when it did. */
async function putBack(
  store: StoreCollection<unknown>,
  key: string,
  newest: PastRow,
  { value, base64 = '', type }: PastRow,
  limits: CallOptions,
): Promise<string> {
  const headers: Record<string, string> =
    newest.deleted === true ? { 'If-None-Match': '*' } : { 'If-Match': `"${newest.version}"` };
  if (type !== undefined) headers['Content-Type'] = type;
  const body = value === undefined ? bytesOfBase64(base64) : new TextEncoder().encode(value);
  const target = `${store.targetOf(key)}&ttl=keep`;
  const call: Call = {
    ...limits,
    method: 'PUT',
    target,
    headers,
    body,
    namesVersion: newest.deleted !== true,
  };
  return (await store.send(call)).version ?? '';
}

async function versionOf(
  store: StoreCollection<unknown>,
  key: string,
  version: string,
  limits: CallOptions,
): Promise<PastRow | undefined> {
  const after = version.slice(version.indexOf('-') + 1);
  const [row] = await firstOf(store, key, { limit: '1', values: 'true', after }, limits);
  return row?.version === version ? row : undefined;
}

async function firstOf(
  store: StoreCollection<unknown>,
  key: string,
  parameters: Record<string, string>,
  limits: CallOptions,
): Promise<PastRow[]> {
  const rows: PastRow[] = [];
  for await (const row of rowsOf(store, key, parameters, limits)) {
    rows.push(row);
    // What the key had before it was absent does not matter.
    if (row.created === true || rows.length === Number(parameters.limit)) break;
  }
  return rows;
}

async function* rowsOf(
  store: StoreCollection<unknown>,
  key: string,
  parameters: Record<string, string>,
  limits: CallOptions,
): AsyncGenerator<PastRow, void, undefined> {
  let page: { versions: PastRow[]; after?: string } = { versions: [] };
  do {
    const { after = parameters.after } = page;
    const target = targetOf('/v1/history', { ...parameters, key: store.prefix + key, after });
    page = await ask(store, { ...limits, method: 'GET', target, field: 'versions' });
    yield* page.versions;
  } while (page.after !== undefined);
}

function gone(key: string): InvalidRequestError {
  const message = `The store does not remember what ${JSON.stringify(key)} had before`;
  return new InvalidRequestError(message, { code: 'history-gone', applied: 'nothing' });
}
