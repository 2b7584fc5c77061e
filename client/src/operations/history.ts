/** `history` and `undo`: access to the earlier versions of a key that have not been compacted yet. */
import { callOptionTypes, checkArguments } from '../arguments.js';
import type { Collection, ExpiryOptions, WriteResult } from '../collection.js';
import { ConflictError, invalidRequestError, type InvalidRequestError } from '../errors.js';
import {
  asHttpCollection,
  rowValueBytes,
  fetchPaginatedRows,
  type JsonRow,
  type Query,
} from '../transport/json-request.js';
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
  /** The earlier version of the key to restore. Defaults to the key's second most recent version. */
  to?: string | undefined;
  /** Undoes the change only if this is still the latest version. */
  ifMatch?: string | undefined;
}

/** The result of {@link undo}. `version` is the key's version afterwards. */
export interface UndoResult extends WriteResult {
  /**
   * The earlier version whose value the undo restored. Undefined if the undo returned the key to a state in
   * which it did not exist.
   */
  restored: string | undefined;
}

interface HistoryRow extends JsonRow {
  version: string;
  deleted?: true;
  created?: true;
  /** Present if the key had a TTL in this version. */
  expiring?: true;
  bytes?: number;
}

/**
 * Lists the retained versions of a key, latest first. To read one, pass its `version` to {@link
 * Collection.get}.
 *
 * @param collection - The collection that contains the key.
 * @param key - The key, which does not have to exist now.
 * @param callOptions - Abort signal and timeout. `timeoutMs` applies to each page.
 * @returns An async iterator over the versions. It is empty if all changes have been compacted.
 * @throws {@link KvorumError} during iteration if a page cannot be read.
 * @example
 * for await (const { version, bytes } of history(kv, 'greeting')) console.log(version, bytes);
 */
export async function* history(
  collection: Collection<unknown>,
  key: string,
  callOptions: CallOptions = {},
): AsyncGenerator<HistoryEntry, void, undefined> {
  checkArguments(arguments, { collection: 'Collection', key: 'string', options: callOptionTypes });
  const store = asHttpCollection(collection);
  const query = { key: store.prefix + key };
  for await (const row of fetchHistory(store, query, callOptions)) {
    const { version, deleted = false, created, bytes = 0 } = row;
    yield { version, deleted, bytes, ...(created && { created }) };
  }
}

/**
 * Reverts the latest write or deletion of a key. The revert is itself a change, so calling `undo` again
 * reverts it.
 *
 * The restored key expires as follows:
 * - If `options` sets `ttl`, that setting applies.
 * - If the earlier version had no TTL, the key does not expire.
 * - Otherwise the key keeps its current TTL. If it currently has none, the call fails, so that an
 *   expired session or lock is not restored as a permanent key.
 *
 * @param collection - The collection that contains the key.
 * @param key - The key to revert.
 * @param options - The version to restore (`to`), a condition, and a new `ttl` in seconds.
 * @returns The key's new version and the version that was restored.
 * @throws {@link ConflictError} if the key is modified concurrently or does not match `ifMatch`.
 * @throws {@link InvalidRequestError} with the code `history-compacted` if the earlier version is not available,
 *   or `expiry-required` if `ttl` is required.
 * @example
 * await undo(kv, 'greeting');
 * await undo(kv, 'session/9', { ttl: 1800 });
 */
export async function undo(
  collection: Collection<unknown>,
  key: string,
  options: UndoOptions = {},
): Promise<UndoResult> {
  checkArguments(arguments, {
    collection: 'Collection',
    key: 'string',
    options: { ...callOptionTypes, to: 'string', ifMatch: 'string', ttl: 'number' },
  });
  const { to, ifMatch, ttl, ...callOptions } = options;
  const store = asHttpCollection(collection);
  const [latest, before] = await readLatestRows(store, key, { limit: '2' }, callOptions);
  if (latest === undefined) throw historyCompactedError(key);
  if (ifMatch !== undefined && ifMatch !== latest.version) {
    const { version } = latest;
    const message = `The latest version of ${JSON.stringify(key)} is ${version}`;
    throw new ConflictError(message, {
      code: 'precondition-failed',
      applied: 'nothing',
      version,
      keys: [store.prefix + key],
    });
  }
  let wanted = before;
  if (to !== undefined) {
    const range = { limit: '1', after: to.slice(to.indexOf('-') + 1) };
    wanted = (await readLatestRows(store, key, range, callOptions)).find(({ version }) => version === to);
  }
  const isAbsent = to === undefined && latest.created === true;
  if (wanted === undefined && !isAbsent) throw historyCompactedError(key);
  if (wanted === undefined || isAbsent || wanted.deleted === true) {
    const result = await store.delete(key, { ...callOptions, ifMatch: latest.version });
    return { key, version: result?.version ?? latest.version, restored: undefined };
  }
  const version = await restoreValue(store, key, latest, wanted, { ...callOptions, ttl });
  return { key, version, restored: wanted.version };
}

/**
 * Writes an earlier value again and returns the new version. The write fails if the key has changed since the
 * version `latest`.
 */
async function restoreValue(
  store: HttpCollection<unknown>,
  key: string,
  latest: HistoryRow,
  { contentType, expiring, ...row }: HistoryRow,
  options: CallOptions & ExpiryOptions,
): Promise<string> {
  const hasExpiry = options.ttl !== undefined;
  if (!hasExpiry && expiring === true && latest.expiring !== true) {
    const message = `The earlier value of ${JSON.stringify(key)} had a TTL: specify ttl to restore it`;
    throw invalidRequestError(message, 'expiry-required');
  }
  const condition = latest.deleted === true ? { ifAbsent: true } : { ifMatch: latest.version };
  const expiry = hasExpiry || expiring !== true ? {} : ({ ttl: 'keep' } as const);
  const call = store.buildWriteCall('PUT', key, { ...options, ...condition, ...expiry });
  if (contentType !== undefined) call.headers = { ...call.headers, 'Content-Type': contentType };
  call.body = rowValueBytes(row);
  return (await store.sendForKey(call)).version ?? '';
}

/** Returns up to `range.limit` versions of a key with their values, latest first. */
async function readLatestRows(
  store: HttpCollection<unknown>,
  key: string,
  range: { limit: string; after?: string },
  callOptions: CallOptions,
): Promise<HistoryRow[]> {
  const query = { ...range, values: 'true', includeTtl: 'true', key: store.prefix + key };
  const rows: HistoryRow[] = [];
  for await (const row of fetchHistory(store, query, callOptions)) {
    rows.push(row);
    // Versions from before the key was created are not needed.
    if (row.created === true || rows.length === Number(range.limit)) break;
  }
  return rows;
}

function fetchHistory(store: HttpCollection<unknown>, query: Query, callOptions: CallOptions) {
  return fetchPaginatedRows<HistoryRow>(store, '/v1/history', query, 'versions', callOptions);
}

function historyCompactedError(key: string): InvalidRequestError {
  return invalidRequestError(`No earlier version of ${JSON.stringify(key)} is retained`, 'history-compacted');
}
