/** `verifyExport`: validates an export file, and optionally compares it with a cluster. */
import { callOptionTypes, checkArguments } from '../arguments.js';
import { executeBatchRows, type BatchResultRow } from './batch-requests.js';
import type { Collection } from '../collection.js';
import { readExport, type ExportRow, type ExportSource } from './export-format.js';
import { splitIntoImportBatches, requireRowsInCollection } from './import-keys.js';
import { asHttpCollection, buildRequestTarget, rowValueBytes } from '../transport/json-request.js';
import type { HttpCollection } from '../http-collection.js';
import type { CallOptions } from '../transport/transport.js';

/**
 * How a key in the cluster differs from its row in an export file:
 * - `absent`: the key does not exist.
 * - `different`: the key has another value or content type.
 * - `permanent`: the value matches, but the row has a TTL and the key has none.
 */
export type Difference = 'absent' | 'different' | 'permanent';

/** Options for {@link verifyExport}. `timeoutMs` applies to each request. */
export interface VerifyOptions extends CallOptions {
  /** Accepts a file without a trailer. @defaultValue false */
  partial?: boolean | undefined;
  /** Compares every row with this collection. By default no request is sent. */
  against?: Collection<unknown> | undefined;
  /** Called for each row that differs from the cluster. */
  onDifference?: ((key: string, difference: Difference) => void) | undefined;
}

/** The row counts returned by {@link verifyExport}. */
export interface VerifyResult {
  /** The number of rows in the file. */
  rows: number;
  /** The number of rows that have expired by the local clock. They are not compared. */
  expired: number;
  /** The number of rows that differ from the cluster. */
  different: number;
}

const notFoundStatus = 404;
const tooLargeStatus = 413;
const maxConcurrentReads = 16;

/**
 * Checks that an export file is valid and complete. It reads the source once, with bounded memory.
 *
 * With `against`, it also checks that the cluster has the value and content type of every row, and that rows
 * with a TTL still have one. Keys that are not in the file are ignored.
 *
 * @param source - The contents of a file written by {@link exportKeys}.
 * @param options - A collection to compare against, a callback for differences, abort signal and timeout.
 * @returns The numbers of total, expired and differing rows.
 * @throws {@link InvalidRequestError} with the code `invalid-export` and the line number if the file is
 *   invalid.
 * @throws {@link KvorumError} if a request for the comparison fails.
 * @example
 * const { different } = await verifyExport(createReadStream('users.ndjson'), { against: kv });
 */
export async function verifyExport(source: ExportSource, options: VerifyOptions = {}): Promise<VerifyResult> {
  checkArguments(arguments, {
    source: 'iterable',
    options: { ...callOptionTypes, partial: 'boolean', against: 'Collection', onDifference: 'function' },
  });
  const { against, onDifference, partial = false, signal, timeoutMs } = options;
  const result = { rows: 0, expired: 0, different: 0 };
  for await (const lines of splitIntoImportBatches(readExport(source, partial))) {
    signal?.throwIfAborted();
    const rows = lines.map(({ row }) => row).filter((row) => !isExpired(row));
    result.rows += lines.length;
    result.expired += lines.length - rows.length;
    if (against === undefined) continue;
    const store = asHttpCollection(against);
    requireRowsInCollection(store.prefix, lines);
    for await (const [row, difference] of findDifferences(store, rows, { signal, timeoutMs })) {
      // The row may have expired while it was compared.
      if (isExpired(row)) {
        result.expired += 1;
        continue;
      }
      result.different += 1;
      onDifference?.(row.key, difference);
    }
  }
  return result;
}

function isExpired({ expiresAt }: ExportRow): boolean {
  return expiresAt !== undefined && Date.parse(expiresAt) <= Date.now();
}

async function* findDifferences(
  store: HttpCollection<unknown>,
  rows: readonly ExportRow[],
  callOptions: CallOptions,
): AsyncGenerator<[ExportRow, Difference], void, undefined> {
  const expiring: ExportRow[] = [];
  // Values that did not fit into a response are requested again.
  for (let left = rows; left.length > 0;) {
    const again: ExportRow[] = [];
    const reads = left.map(({ key }) => ({ op: 'get', key }));
    let index = 0;
    for await (const found of executeBatchRows(store, reads, callOptions)) {
      const row = left[index];
      index += 1;
      if (row === undefined) continue;
      if (found.status === tooLargeStatus && index > 1) again.push(row);
      else if (!isEqual(row, found)) yield [row, found.status === notFoundStatus ? 'absent' : 'different'];
      else if (typeof row.ttl === 'number' || 'expiresAt' in row) expiring.push(row);
    }
    left = again;
  }
  for (let from = 0; from < expiring.length; from += maxConcurrentReads) {
    const part = expiring.slice(from, from + maxConcurrentReads);
    const permanent = await Promise.all(part.map((row) => isPermanent(store, row, callOptions)));
    for (const [index, row] of part.entries()) if (permanent[index] === true) yield [row, 'permanent'];
  }
}

function isEqual(row: ExportRow, found: BatchResultRow): boolean {
  if (row.deleted === true || found.status === notFoundStatus)
    return row.deleted === true && found.status === notFoundStatus;
  if (found.status === tooLargeStatus || (row.contentType ?? '') !== (found.contentType ?? '')) return false;
  if (row.value !== undefined && found.value !== undefined) return row.value === found.value;
  const [expected, actual] = [rowValueBytes(row), rowValueBytes(found)];
  return expected.length === actual.length && expected.every((byte, at) => byte === actual[at]);
}

async function isPermanent(
  store: HttpCollection<unknown>,
  { key }: ExportRow,
  callOptions: CallOptions,
): Promise<boolean> {
  const target = buildRequestTarget('/v1/kv', { key, includeTtl: 'true' });
  const response = await store.send({ ...callOptions, method: 'GET', target });
  return response.status !== notFoundStatus && response.expiresIn === undefined;
}
