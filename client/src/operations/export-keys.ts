/** `exportKeys`: writes keys, values and expiry times in the export file format. */
import { callOptionTypes, checkArguments } from '../arguments.js';
import type { Collection } from '../collection.js';
import { formatExportTrailer, type ExportRow } from './export-format.js';
import { asHttpCollection, getJson } from '../transport/json-request.js';
import type { CallOptions } from '../transport/transport.js';

/** Options for {@link exportKeys}. `timeoutMs` applies to each request. */
export interface ExportOptions extends CallOptions {
  /** Exports only the keys with this prefix. */
  prefix?: string | undefined;
  /**
   * Excludes keys with a TTL from the export.
   *
   * @defaultValue false
   */
  omitExpiring?: boolean | undefined;
}

interface ExportPage {
  keys: ExportRow[];
  omitted?: number;
  nextAfter?: string;
}

/**
 * Exports keys with their values and expiry times as NDJSON. Holds one page of about 1 MiB of values at a
 * time, and continues at another endpoint if a worker fails. Rows contain the full key, including the
 * collection's prefix.
 *
 * An export is not a snapshot: each row is the state of its key at some time during the export.
 *
 * @param collection - The collection to export.
 * @param options - Filters, abort signal and timeout per request. By default all keys are exported.
 * @returns An async iterator over the file's contents, in chunks of text.
 * @throws {@link KvorumError} if a page cannot be read. The output then has no trailer, so an import rejects
 *   it.
 * @example
 * await pipeline(exportKeys(kv, { prefix: 'users/' }), createWriteStream('users.ndjson'));
 */
export async function* exportKeys(
  collection: Collection<unknown>,
  options: ExportOptions = {},
): AsyncGenerator<string, void, undefined> {
  checkArguments(arguments, {
    collection: 'Collection',
    options: { ...callOptionTypes, prefix: 'string', omitExpiring: 'boolean' },
  });
  const { prefix = '', omitExpiring = false, signal, timeoutMs } = options;
  const store = asHttpCollection(collection);
  const query = { prefix: store.prefix + prefix, omitExpiring: String(omitExpiring), limit: '1000' };
  const callOptions = { signal, timeoutMs };
  let [rows, omitted] = [0, 0];
  let after: string | undefined;
  do {
    const page = await getJson<ExportPage>(store, '/v1/export', { ...query, after }, 'keys', callOptions);
    if (page.keys.length > 0) yield page.keys.map((row) => `${JSON.stringify(row)}\n`).join('');
    rows += page.keys.length;
    omitted += page.omitted ?? 0;
    after = page.nextAfter;
  } while (after !== undefined);
  yield formatExportTrailer(rows, omitted);
}
