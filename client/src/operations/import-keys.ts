/** `importKeys`: stores the rows of an export file. */
import { callOptionTypes, checkArguments } from '../arguments.js';
import type { Collection } from '../collection.js';
import { KvorumError, UnknownOutcomeError } from '../errors.js';
import { invalidLineError, readExport, type ExportLine, type ExportSource } from './export-format.js';
import { requestJson, asHttpCollection, buildRequestTarget } from '../transport/json-request.js';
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
   * - `overwrite`: writes them only if they differ from the imported row in value, content type, or in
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

/** The fields that a failed import adds to its error response. */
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
const maxSamples = 10;
const summedFields = ['rows', 'expired', 'conflicts', 'created', 'replaced', 'unchanged', 'skipped'] as const;

/**
 * Imports an export file. It reads the source once and sends it in requests of about 1 MiB, which are retried
 * safely. Expiring keys keep their expiry time, and rows that have expired are skipped.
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
 * @example
 * const { rows, expired } = await importKeys(kv, createReadStream('users.ndjson'));
 */
export async function importKeys(
  collection: Collection<unknown>,
  source: ExportSource,
  options: ImportOptions = {},
): Promise<ImportResult> {
  checkArguments(arguments, {
    collection: 'Collection',
    source: 'iterable',
    options: {
      ...callOptionTypes,
      partial: 'boolean',
      onConflict: ['"skip"', '"overwrite"'],
      dryRun: 'boolean',
    },
  });
  const run = new ImportRun(asHttpCollection(collection), options);
  try {
    await run.sendAll(readExport(source, options.partial === true));
  } catch (error) {
    throw run.describeFailure(error);
  }
  return run.result;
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
    if (!row.key.startsWith(prefix))
      throw invalidLineError(number, `the row names a key outside the collection ${JSON.stringify(prefix)}`);
  }
}

class ImportRun {
  readonly result: ImportResult = {
    rows: 0,
    expired: 0,
    conflicts: 0,
    created: 0,
    replaced: 0,
    unchanged: 0,
    skipped: 0,
    sampleKeys: { created: [], replaced: [], skipped: [] },
  };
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
      await this.send(group);
      this.lastLine = group.at(-1)?.number ?? 0;
    }
  }

  private async send(lines: readonly ExportLine[]): Promise<void> {
    const { onConflict, dryRun, signal, timeoutMs } = this.options;
    const target = buildRequestTarget('/v1/import', {
      partial: 'true',
      onConflict,
      dryRun: dryRun === true ? 'true' : undefined,
    });
    const body = lines.map(({ text }) => `${text}\n`).join('');
    const call = { method: 'POST', target, lines: body, field: 'rows', signal, timeoutMs } as const;
    this.inFlight = lines;
    const review = reviewResponse.bind(undefined, lines);
    const response = await requestJson<Partial<ImportResult>>(this.store, { ...call, review });
    this.inFlight = [];
    for (const name of summedFields) this.result[name] += response[name] ?? 0;
    const { sampleKeys } = this.result;
    for (const name of ['created', 'replaced', 'skipped'] as const)
      sampleKeys[name] = [...sampleKeys[name], ...(response.sampleKeys?.[name] ?? [])].slice(0, maxSamples);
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
  { reason, line }: ImportProblem,
): ParsedResponse {
  if (response.code === 'done') return response;
  if (reason === undefined) {
    const start = lines[0]?.number ?? 1;
    const scope = start === 1 ? '' : `In the request that starts at line ${start}: `;
    return { ...response, detail: scope + response.detail };
  }
  const number = line === undefined ? undefined : lines[line - 1]?.number;
  return { ...response, detail: `${number === undefined ? '' : `line ${number}: `}${reason}.` };
}
