/** `history` and `undo`: access to the earlier versions of a key that have not been compacted yet. */
import { decodeBase64 } from '../transport/base64.js';
import type { Collection, ExpiryOptions, WriteResult } from '../collection.js';
import { ConflictError, InvalidRequestError } from '../errors.js';
import { requestJson, unwrapCollection, buildRequestTarget, type Row } from '../transport/json-request.js';
import type { HttpCollection } from '../http-collection.js';
import type { CallOptions } from '../transport/transport.js';

/** One version in a key's history, as listed by {@link history}. */
export interface HistoryEntry {
  version: string;
  /** Whether this version is a deletion or an expiry. */
  deleted: boolean;
  /** Present if this version created the key. */
  created?: true;
  /** Size of the value in bytes, or 0 for a deletion. */
  bytes: number;
}

/** Options for {@link undo}. */
export interface UndoOptions extends CallOptions, ExpiryOptions {
  /** The version to restore. Defaults to the one before the latest. */
  to?: string | undefined;
  /** Undoes the change only if this is still the latest version. */
  ifMatch?: string | undefined;
}

/** The result of {@link undo}. `version` is the key's version afterwards. */
export interface UndoResult extends WriteResult {
  /** The earlier version whose value was restored, or undefined if the key is now absent. */
  restored: string | undefined;
}

const details = { values: 'true', includeTtl: 'true' };

interface PastRow extends Row {
  version: string;
  deleted?: true;
  created?: true;
  /** The version had a TTL or an owner. */
  expiring?: true;
  bytes?: number;
}

/**
 * Lists the retained versions of a key, latest first. To read one, pass its `version` to {@link
 * Collection.get}.
 *
 * @param collection - The collection that contains the key.
 * @param key - The key, which does not have to exist now.
 * @param limits - Abort signal and timeout. `timeoutMs` applies to each page.
 * @returns An async iterator over the versions. It is empty if all changes have been compacted.
 * @throws {@link KvorumError} during iteration if a page cannot be read.
 * @example
 * for await (const { version, bytes } of history(kv, 'greeting')) console.log(version, bytes);
 */
export async function* history(
  collection: Collection<unknown>,
  key: string,
  limits: CallOptions = {},
): AsyncGenerator<HistoryEntry, void, undefined> {
  for await (const row of rowsOf(unwrapCollection(collection), key, {}, limits)) {
    const { version, deleted = false, created, bytes = 0 } = row;
    yield { version, deleted, bytes, ...(created && { created }) };
  }
}

/**
 * Reverts the latest change of a key, which can be a deletion. A second call reverts the first.
 *
 * Unless `options` specifies an expiry, a permanent version is restored as permanent, and an expiring one
 * keeps the key's current TTL or owner. If the key no longer has one, `ttl` or `owner` is required: an expired
 * session or lock must not return as a permanent key.
 *
 * @param collection - The collection that contains the key.
 * @param key - The key to revert.
 * @param options - The version to restore (`to`), a condition, and a new `ttl` in seconds or owner.
 * @returns The key's new version and the version that was restored.
 * @throws {@link ConflictError} if the key is modified concurrently or does not match `ifMatch`.
 * @throws {@link InvalidRequestError} with the code `history-compacted` if the earlier version is not available,
 *   or `expiry-required` if `ttl` or `owner` is required.
 * @example
 * await undo(kv, 'greeting');
 * await undo(kv, 'session/9', { ttl: 1800 });
 */
export async function undo(
  collection: Collection<unknown>,
  key: string,
  { to, ifMatch, ttl, owner, ...limits }: UndoOptions = {},
): Promise<UndoResult> {
  const store = unwrapCollection(collection);
  const [newest, before] = await firstOf(store, key, { limit: '2', ...details }, limits);
  if (newest === undefined) throw gone(key);
  if (ifMatch !== undefined && ifMatch !== newest.version) {
    const facts = { code: 'precondition-failed', applied: 'nothing', version: newest.version } as const;
    throw new ConflictError(`The latest version of ${JSON.stringify(key)} is ${newest.version}`, facts);
  }
  const wanted = to === undefined ? before : await versionOf(store, key, to, limits);
  const isAbsent = to === undefined && newest.created === true;
  if (wanted === undefined && !isAbsent) throw gone(key);
  if (wanted === undefined || isAbsent || wanted.deleted === true) {
    const receipt = await store.delete(key, { ...limits, ifMatch: newest.version });
    return { key, version: receipt?.version ?? newest.version, restored: undefined };
  }
  const version = await putBack(store, key, newest, wanted, { ...limits, ttl, owner });
  return { key, version, restored: wanted.version };
}

/** Writes an earlier value, provided that `newest` is still the state of the key. */
async function putBack(
  store: HttpCollection<unknown>,
  key: string,
  newest: PastRow,
  { value, valueBase64 = '', contentType, expiring }: PastRow,
  options: CallOptions & ExpiryOptions,
): Promise<string> {
  const hasExpiry = options.ttl !== undefined || options.owner !== undefined;
  if (!hasExpiry && expiring === true && newest.expiring !== true) {
    const message = `The earlier value of ${JSON.stringify(key)} had a TTL or an owner: specify ttl or with to restore it`;
    throw new InvalidRequestError(message, { code: 'expiry-required', applied: 'nothing' });
  }
  const condition = newest.deleted === true ? { ifAbsent: true } : { ifMatch: newest.version };
  const kept = hasExpiry || expiring !== true ? {} : ({ ttl: 'keep' } as const);
  const call = store.writeCall('PUT', key, { ...options, ...condition, ...kept });
  if (contentType !== undefined) call.headers = { ...call.headers, 'Content-Type': contentType };
  call.body = value === undefined ? decodeBase64(valueBase64) : new TextEncoder().encode(value);
  return (await store.send(call)).version ?? '';
}

async function versionOf(
  store: HttpCollection<unknown>,
  key: string,
  version: string,
  limits: CallOptions,
): Promise<PastRow | undefined> {
  const after = version.slice(version.indexOf('-') + 1);
  const [row] = await firstOf(store, key, { limit: '1', ...details, after }, limits);
  return row?.version === version ? row : undefined;
}

async function firstOf(
  store: HttpCollection<unknown>,
  key: string,
  parameters: Record<string, string>,
  limits: CallOptions,
): Promise<PastRow[]> {
  const rows: PastRow[] = [];
  for await (const row of rowsOf(store, key, parameters, limits)) {
    rows.push(row);
    // Versions from before the key was created are not needed.
    if (row.created === true || rows.length === Number(parameters.limit)) break;
  }
  return rows;
}

async function* rowsOf(
  store: HttpCollection<unknown>,
  key: string,
  parameters: Record<string, string>,
  limits: CallOptions,
): AsyncGenerator<PastRow, void, undefined> {
  let page: { versions: PastRow[]; nextAfter?: string } = { versions: [] };
  do {
    const after = page.nextAfter ?? parameters.after;
    const target = buildRequestTarget('/v1/history', { ...parameters, key: store.prefix + key, after });
    page = await requestJson(store, { ...limits, method: 'GET', target, field: 'versions' });
    yield* page.versions;
  } while (page.nextAfter !== undefined);
}

function gone(key: string): InvalidRequestError {
  const message = `The store does not remember what ${JSON.stringify(key)} had before`;
  return new InvalidRequestError(message, { code: 'history-compacted', applied: 'nothing' });
}
