/** `importKeys`: stores the rows of an export file. */
import type { Collection } from '../collection.js';
import { KvorumError, UnknownOutcomeError, invalidRequestError } from '../errors.js';
import { invalidLineError, readExport, type ExportLine, type ExportSource } from './export-format.js';
import { rethrowWithUpgradeHint } from './export-keys.js';
import { rejectLegacyOptions } from './legacy-names.js';
import {
  requestJsonWrite,
  asHttpCollection,
  buildRequestTarget,
  partialDeletionFailure,
} from '../transport/json-request.js';
import type { ParsedResponse } from '../transport/response.js';
import type { HttpCollection } from '../http-collection.js';
import type { CallOptions } from '../transport/transport.js';

/** Options for {@link importKeys}. `timeoutMs` applies to each request. */
export interface ImportOptions extends CallOptions {
  /** Accepts a file without a trailer. @defaultValue false */
  partial?: boolean | undefined;
  /**
   * How the import treats keys that already exist:
   * - `skip`: leaves them unchanged.
   * - `overwrite`: writes them only if they differ from the imported row in value, content type, owner, or in
   *   whether they have a TTL.
   *
   * By default, every row is written without a comparison.
   */
  onConflict?: 'skip' | 'overwrite' | undefined;
  /** Reports the outcome without writing. Requires `onConflict`. @defaultValue false */
  dryRun?: boolean | undefined;
}

/**
 * The result of {@link importKeys}: how many rows were stored or skipped, and why. The fields `created`,
 * `replaced`, `unchanged`, `skipped` and `sampleKeys` are populated only if the import used the `onConflict`
 * option.
 */
export interface ImportResult {
  /** Rows that were stored, including deletions. */
  rows: number;
  /** Rows that were skipped because they have expired. */
  expired: number;
  /** Dependent keys that were skipped because their owner does not exist. */
  ownerMissing: number;
  /** Rows that were skipped because their condition did not hold. */
  conflicts: number;
  created: number;
  replaced: number;
  /** Keys that already had the value. */
  unchanged: number;
  /** Keys that have a different value, which was kept. */
  skipped: number;
  /** Up to ten examples each of the keys that were created, replaced and skipped. */
  sampleKeys: Record<'created' | 'replaced' | 'skipped', string[]>;
}

type ImportResponse = Partial<ImportResult> & { ownerMissingLines?: number[] };

/** The fields that a failed import adds to its error response. Release 0.2.0 omits them. */
interface ImportProblem {
  reason?: string;
  line?: number;
}

const maxRequestRows = 1_000;
/**
 * Maximum length of the body of one import request, in characters. Requests are kept small so that the server
 * can validate all rows of a request before it writes any. A single row that exceeds the limit is sent in a
 * request of its own.
 */
const maxRequestLength = 2 ** 20;
/**
 * Size limit, in characters, of the import's buffer for postponed rows. A row is postponed if its `owner`
 * field names a key that has not been imported yet. Each row counts as its length plus `deferredRowOverhead`.
 */
const maxDeferredLength = 32 * 2 ** 20;
const deferredRowOverhead = 100;
const maxSamples = 10;
const summedFields = ['rows', 'expired', 'conflicts', 'created', 'replaced', 'unchanged', 'skipped'] as const;
const strictFields = ['contentType', 'owner', 'expiresAt', 'notBefore', 'ifAbsent', 'ifMatch', 'ifNoneMatch'];

/**
 * Imports an export file. It reads the source once and sends it in requests of about 1 MiB, which are retried
 * safely. Expiring keys keep their expiry time, and rows that have expired are skipped. A dependent key may
 * precede its owner.
 *
 * An import is not atomic: rows before an invalid line may already be stored. To store nothing of an invalid
 * file, call {@link verifyExport} first.
 *
 * @param collection - The target collection. Every key in the file must start with its prefix.
 * @param source - The contents of a file written by {@link exportKeys}.
 * @param options - Handling of existing keys, dry run, abort signal and timeout. By default every row is
 *   written.
 * @returns The number of rows by outcome.
 * @throws {@link InvalidRequestError} with the code `invalid-export` if the file is invalid and nothing was
 *   stored.
 * @throws {@link UnknownOutcomeError} if the import failed after storing rows. The message states which.
 *   Also if a request with a conditional deletion reports a conflict on a retry, because the earlier attempt
 *   may have deleted dependent keys.
 * @example
 * const { rows, expired } = await importKeys(kv, createReadStream('users.ndjson'));
 */
export async function importKeys(
  collection: Collection<unknown>,
  source: ExportSource,
  options: ImportOptions = {},
): Promise<ImportResult> {
  rejectLegacyOptions(options);
  const run = new ImportRun(asHttpCollection(collection), options);
  try {
    await run.sendAll(readExport(source, options.partial === true));
  } catch (error) {
    throw run.describeFailure(error);
  }
  return run.finish();
}

/** Splits the lines of an export into groups that each fit in one import request. */
export async function* splitIntoImportBatches(
  lines: AsyncIterable<ExportLine> | Iterable<ExportLine>,
): AsyncGenerator<ExportLine[], void, undefined> {
  let group: ExportLine[] = [];
  let length = 0;
  for await (const line of lines) {
    const isTooLong = group.length > 0 && length + line.text.length > maxRequestLength;
    if (group.length >= maxRequestRows || isTooLong) {
      yield group;
      [group, length] = [[], 0];
    }
    group.push(line);
    length += line.text.length;
  }
  if (group.length > 0) yield group;
}

/** @throws {@link InvalidRequestError} if a row names a key outside the collection. */
export function requireRowsInCollection(prefix: string, lines: readonly ExportLine[]): void {
  for (const { number, row } of lines) {
    if (!row.key.startsWith(prefix) || row.owner?.startsWith(prefix) === false)
      throw invalidLineError(number, `the row names a key outside the collection ${JSON.stringify(prefix)}`);
  }
}

class ImportRun {
  private readonly result: ImportResult = {
    rows: 0,
    expired: 0,
    ownerMissing: 0,
    conflicts: 0,
    created: 0,
    replaced: 0,
    unchanged: 0,
    skipped: 0,
    sampleKeys: { created: [], replaced: [], skipped: [] },
  };
  /**
   * Postponed rows of the import, indexed by key. The server could not store these rows, because their
   * `owner` field names a key that did not exist yet. Each row is sent again after its owner has been
   * imported.
   */
  private readonly deferred = new Map<string, ExportLine>();
  private deferredLength = 0;
  /**
   * The first row, and the total number of rows, that the import dropped because the key named in their
   * `owner` field did not exist. Undefined if no row was dropped.
   */
  private unresolved: { first: ExportLine; count: number } | undefined;
  private hasOverflowed = false;
  /** The last line that has been sent successfully. */
  private lastLine = 0;
  private inFlight: readonly ExportLine[] = [];

  constructor(
    private readonly store: HttpCollection<unknown>,
    private readonly options: ImportOptions,
  ) {}

  async sendAll(lines: AsyncIterable<ExportLine>): Promise<void> {
    for await (const group of splitIntoImportBatches(lines)) {
      requireRowsInCollection(this.store.prefix, group);
      const keys = new Set(group.map(({ row }) => row.key));
      // The last row of a key wins. Earlier ones count as stored and then overwritten.
      const superseded = this.takeDeferred(({ row }) => keys.has(row.key));
      const released = this.takeDeferred(({ row }) => keys.has(row.owner ?? ''));
      await this.send(group);
      this.result.rows += superseded.length;
      this.lastLine = group.at(-1)?.number ?? 0;
      for await (const dependents of splitIntoImportBatches(released)) await this.send(dependents);
    }
  }

  private takeDeferred(matches: (line: ExportLine) => boolean): ExportLine[] {
    const taken = [...this.deferred.values()].filter(matches);
    for (const { row, text } of taken) {
      this.deferred.delete(row.key);
      this.deferredLength -= text.length + deferredRowOverhead;
    }
    return taken;
  }

  private async send(lines: readonly ExportLine[]): Promise<void> {
    const { onConflict, dryRun, signal, timeoutMs } = this.options;
    // Workers that would ignore one of these fields reject `missingOwner`, so the import fails safely.
    const needsCurrentWorker = lines.some(({ row }) => strictFields.some((name) => name in row));
    const target = buildRequestTarget('/v1/import', {
      ...{ partial: 'true', onConflict, dryRun: dryRun === true ? 'true' : undefined },
      missingOwner: needsCurrentWorker ? 'report' : undefined,
    });
    const body = lines.map(({ text }) => `${text}\n`).join('');
    const keys = lines.map(({ row }) => row.key.slice(this.store.prefix.length));
    const call = { method: 'POST', target, lines: body, field: 'rows', signal, timeoutMs } as const;
    this.inFlight = lines;
    const review = reviewResponse.bind(undefined, lines);
    const request = requestJsonWrite<ImportResponse>(this.store, keys, { ...call, review }, () => []);
    const response = await request.catch(rethrowWithUpgradeHint);
    this.inFlight = [];
    for (const name of summedFields) this.result[name] += response[name] ?? 0;
    const { sampleKeys } = this.result;
    for (const name of ['created', 'replaced', 'skipped'] as const)
      sampleKeys[name] = [...sampleKeys[name], ...(response.sampleKeys?.[name] ?? [])].slice(0, maxSamples);
    for (const line of (response.ownerMissingLines ?? []).flatMap((number) => lines[number - 1] ?? []))
      this.defer(line);
  }

  private defer(line: ExportLine): void {
    const length = line.text.length + deferredRowOverhead;
    if (this.deferredLength + length > maxDeferredLength) {
      this.hasOverflowed = true;
      return this.markUnresolved(line);
    }
    this.deferred.set(line.row.key, line);
    this.deferredLength += length;
  }

  private markUnresolved(line: ExportLine): void {
    this.unresolved ??= { first: line, count: 0 };
    this.unresolved.count += 1;
  }

  /**
   * Returns the result of the import. Throws if rows could not be stored because their owner key is missing.
   */
  finish(): ImportResult {
    for (const line of this.deferred.values()) {
      // An owner with an expiry time can legitimately be gone.
      const isSkipped = this.options.onConflict !== undefined || line.row.expiresAt !== undefined;
      if (isSkipped) this.result.ownerMissing += 1;
      else this.markUnresolved(line);
    }
    if (this.unresolved === undefined) return this.result;
    const { first, count } = this.unresolved;
    const { rows } = this.result;
    const reason = this.hasOverflowed
      ? 'too many rows precede their owner; import the file again to store them'
      : `the owner of ${JSON.stringify(first.row.key)} does not exist or cannot own it`;
    const message = `Line ${first.number}: ${reason}. ${count} dependent rows were not stored; ${rows} other rows were.`;
    if (rows === 0) throw invalidRequestError(message, 'invalid-import');
    throw new UnknownOutcomeError(message, { code: 'invalid-import', applied: 'unknown' });
  }

  /**
   * Returns the error to throw for a failed import. The message of `error` is extended with the lines of the
   * file that had already been stored when the import failed.
   */
  describeFailure(error: unknown): unknown {
    const { rows } = this.result;
    const isAborted = this.options.signal?.aborted === true;
    if (isAborted || (rows === 0 && !(error instanceof KvorumError))) return error;
    const cause = error instanceof KvorumError ? error : undefined;
    const isUncertain = cause?.applied === 'unknown';
    const text = error instanceof Error ? error.message : String(error);
    const sentences = [this.inFlight.length === 0 ? text : `${text}.`];
    if (rows > 0) sentences.push(`${rows} rows were stored, from lines 1 to ${this.lastLine}.`);
    else if (!isUncertain) sentences.push('Nothing was stored.');
    const lastSentLine = Math.max(this.lastLine, ...this.inFlight.map(({ number }) => number));
    if (isUncertain) sentences.push(`Rows up to line ${lastSentLine} may have been stored.`);
    const message = sentences.join(' ');
    if (cause !== undefined && rows === 0) return Object.assign(cause, { message });
    const { code = 'unreadable-source', requestId, attempts = 0 } = cause ?? {};
    return new UnknownOutcomeError(message, { code, requestId, attempts, applied: 'unknown', cause: error });
  }
}

/**
 * Interprets the response to an import request that contains `lines`.
 *
 * The server counts lines and stored rows per request, so an error is rebuilt with the line number in the file.
 */
function reviewResponse(
  lines: readonly ExportLine[],
  response: ParsedResponse,
  { conflicts = 0, reason, line }: ImportResponse & ImportProblem,
  isUncertain: boolean,
): ParsedResponse {
  if (response.code === 'done') {
    // The response does not identify the rows that had a conflict.
    const isConditionalDeletion = ({ row }: ExportLine) =>
      row.deleted === true && (row.ifMatch ?? row.ifNoneMatch) !== undefined;
    const mayBePartial = isUncertain && conflicts > 0 && lines.some(isConditionalDeletion);
    return mayBePartial ? partialDeletionFailure(response) : response;
  }
  if (reason === undefined) {
    const start = lines[0]?.number ?? 1;
    const scope = start === 1 ? '' : `In the request that starts at line ${start}: `;
    return { ...response, detail: scope + response.detail };
  }
  const number = line === undefined ? undefined : lines[line - 1]?.number;
  return { ...response, detail: `${number === undefined ? '' : `line ${number}: `}${reason}.` };
}
