/**
 * Imports keys from an uploaded file of any size, in chunks of 8 MiB. All rows of a chunk are validated and
 * authorized before any of them is stored. If a file fits into one chunk, an invalid row therefore prevents
 * the whole file from being stored.
 */
import { type Buffer, isUtf8 } from 'node:buffer';
import { createHash } from 'node:crypto';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { isJsonObject, tryParseJson } from '../../../core/json.js';
import type { RequiredPermission } from '../../../core/access/permissions.js';
import { KvorumError, type ErrorCode } from '../../../core/errors.js';
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import { thresholds } from '../../../core/performance-thresholds.js';
import { jsonStructureProblem, quoteFieldName } from '../json-validation.js';
import { keyAbsentCondition, permissionsOfWrite, type Write } from '../write.js';
import { parseImportRow, describeRowError, type ImportRow } from './import-row.js';
import { NdjsonLines } from './ndjson-lines.js';
import { ImportRowWriter, type ImportRowWriterOptions } from './row-writer.js';
import type { Reservation } from '../../../core/memory/memory-budget.js';
import { costOf, isBulkCost, type BulkScheduler } from '../bulk-scheduler.js';
import { inFlightBytes, mapEntryBytes, outOfMemory, resultFactor } from '../request-memory.js';

export interface ImportSettings extends Pick<ImportRowWriterOptions, 'onConflict' | 'isDryRun'> {
  /** Whether to accept a file that lacks the trailer line with which a complete export ends. */
  isPartial: boolean;
  /**
   * Identifies the import across retries. A row with the same idempotency key, line number and content is
   * applied at most once.
   */
  idempotencyKey: string;
  /** Resolves when the next rows may be written. */
  throttle: () => Promise<void>;
}

interface ImportOptions extends ImportSettings, ImportRowWriterOptions {
  memory: Reservation;
  bulk: BulkScheduler;
  /** Throws `KvorumError` unless the caller may write a row. */
  authorize: (row: ImportRowRequest) => void;
  /** Records a row that is about to be written. */
  audit: (row: ImportRowRequest) => void;
}

/**
 * Describes one row of an import as a request, so that it can be passed to the permission check and the audit
 * log.
 */
export interface ImportRowRequest {
  type: 'row';
  write: Write;
  /** Whether the row is only compared with the stored value and not written, as in a dry run. */
  isRead: boolean;
}

/** Returns the permissions that a row requires. */
export function permissionsOfRow({ write, isRead }: ImportRowRequest): RequiredPermission[] {
  return isRead ? [{ verb: 'read', keys: write.key }] : permissionsOfWrite(write);
}

export type ImportResult = Pick<ImportRowWriter, 'stored' | 'counts' | 'samples'>;

/** Why an import failed, and the line of the file that caused it, if any. */
interface ImportFailureCause {
  reason: string;
  line?: number;
}

/** The error of a failed import. Its `detail` text ends with `progress`, which states the rows that were stored. */
export class ImportError extends KvorumError {
  constructor(
    code: ErrorCode,
    readonly failure: ImportFailureCause,
    progress: string,
    readonly applied: 'nothing' | 'unknown',
  ) {
    super(
      code,
      `${failure.line === undefined ? '' : `line ${failure.line}: `}${failure.reason}. ${progress}`,
    );
  }
}

/** Maximum number of rows that are parsed, authorized and written as one batch. */
const batchRowsMax = 1_000;
/** Number of rows that are written before throttling starts, so that small imports are never delayed. */
const unthrottledRows = 4_000;
/** Amount of input after which an import lets other work run, and the least that a line counts, in bytes. */
const slice = { bytes: 256 * 1024, lineBytesMin: 512 };
const trailerFields = ['end', 'rows', 'omitted'];

export class FileImporter {
  private readonly writer: ImportRowWriter;
  /**
   * The rows of the import file that have been validated but not stored yet. They are kept as raw text, which
   * needs far less memory than parsed rows.
   */
  private chunk: { line: number; text: string }[] = [];
  /** For each key in the current chunk of the file, the number of the last line that contains it. */
  private lastLines = new Map<string, number>();
  private chunkBytes = 0;
  private lines = 0;
  private rows = 0;
  private isComplete = false;
  /**
   * Line number in the import file up to which all rows have been processed. Used to report progress if the
   * import fails.
   */
  private processedLine = 0;
  /**
   * Line number in the import file up to which writing rows has started. Used to report progress if the
   * import fails.
   */
  private startedLine = 0;
  private processedRows = 0;
  private unyieldedBytes = 0;

  constructor(private readonly options: ImportOptions) {
    this.writer = new ImportRowWriter(options);
  }

  /**
   * Reads a file and stores its rows.
   *
   * @throws {@link ImportError}, or the error of `body`.
   */
  async run(body: AsyncIterable<Uint8Array>): Promise<ImportResult> {
    const { maxValueBytes } = this.options.limits;
    const splitter = new NdjsonLines(6 * maxValueBytes + 64 * 1024);
    for await (const piece of body) {
      await this.reserve(splitter.bytes + piece.length);
      const { lines, isTooLong } = splitter.push(piece);
      for (const line of lines) await this.addLine(line);
      const limit = `a value is at most ${maxValueBytes} bytes (--max-value-bytes)`;
      if (isTooLong) throw this.failure('invalid-import', `the line is too long: ${limit}`, this.lines + 1);
    }
    await this.addLine(splitter.rest());
    if (!this.isComplete && !this.options.isPartial) {
      const found = `the file is truncated: it ends after ${this.rows} rows without a trailer`;
      throw this.invalidLine(`${found}; use ?partial=true to import it anyway`);
    }
    await this.reserve(0);
    await this.storeChunk({ isLast: true });
    return this.writer;
  }

  /**
   * Creates the error for a failed import. Its message consists of `line`, `reason` and the number of rows that were
   * already stored.
   */
  failure(code: ErrorCode, reason: string, line?: number): ImportError {
    const cause = { reason, line };
    const { stored, uncertain } = this.writer;
    if (stored + uncertain === 0) return new ImportError(code, cause, 'No rows were stored.', 'nothing');
    const isPrefix = stored === this.processedRows && this.startedLine === this.processedLine;
    const progress = isPrefix
      ? `The first ${stored} rows were stored (lines 1 to ${this.processedLine}).`
      : `${stored} rows from lines 1 to ${this.startedLine} were stored.`;
    const possibly = uncertain === 0 ? '' : ` ${uncertain} more may have been stored.`;
    // Other codes promise that nothing was applied.
    const reported = code === 'import-interrupted' ? code : 'invalid-import';
    return new ImportError(reported, cause, progress + possibly, 'unknown');
  }

  /** Reserves memory for the chunk and for `unparsedBytes`. If it is scarce, chunks after the first end early. */
  private async reserve(unparsedBytes: number): Promise<void> {
    const rows = this.chunk.length;
    const rowBytes = 3 * mapEntryBytes * rows + inFlightBytes(rows);
    if (this.options.memory.growTo(resultFactor * (this.chunkBytes + unparsedBytes) + rowBytes)) return;
    if (this.processedRows === 0) throw this.failure('overloaded', outOfMemory.detail);
    if (rows === 0) throw this.failure('import-interrupted', outOfMemory.detail);
    await this.storeChunk({ isLast: false });
  }

  private async addLine(bytes: Buffer): Promise<void> {
    if (isBulkCost(bytes.length)) await this.schedule(bytes.length, nextIteration);
    else if (this.endsSlice(bytes.length)) await nextIteration();
    const line = (this.lines += 1);
    if (!isUtf8(bytes)) throw this.invalidLine('invalid UTF-8; use valueBase64 for binary values');
    const text = bytes.toString('utf8').trim();
    if (text === '') return;
    if (this.isComplete) throw this.invalidLine('unexpected data after the "end" trailer line');
    const problem = jsonStructureProblem(text);
    if (problem !== null) throw this.invalidLine(problem);
    const fields = this.parseObject(text);
    if ('end' in fields) {
      this.acceptTrailer(fields);
      return;
    }
    const row = this.parseRow(fields, line);
    this.authorize(row);
    if (this.chunkBytes + bytes.length > thresholds.importChunkBytes)
      await this.storeChunk({ isLast: false });
    this.lastLines.set(toKeyString(row.write.key), line);
    this.rows += 1;
    this.chunk.push({ line, text });
    this.chunkBytes += bytes.length;
  }

  /** Counts a line, and returns whether to yield to the event loop, which awaiting buffered input does not do. */
  private endsSlice(lineBytes: number): boolean {
    this.unyieldedBytes += Math.max(lineBytes, slice.lineBytesMin);
    if (this.unyieldedBytes < slice.bytes) return false;
    this.unyieldedBytes = 0;
    return true;
  }

  private schedule(cost: number, step: () => Promise<void>): Promise<void> {
    return this.options.bulk.run(this.options.memory.client, cost, step);
  }

  private invalidLine(problem: string): ImportError {
    return this.failure('invalid-import', problem, this.lines);
  }

  private parseObject(text: string): Record<string, unknown> {
    const parsed = tryParseJson(text);
    if (isJsonObject(parsed)) return parsed;
    throw this.invalidLine('not a JSON object');
  }

  private acceptTrailer(fields: Record<string, unknown>): void {
    const unknown = Object.keys(fields).find((name) => !trailerFields.includes(name));
    if (unknown !== undefined) throw this.invalidLine(`unknown field ${quoteFieldName(unknown)}`);
    const { end, rows } = fields;
    if (end !== true || typeof rows !== 'number')
      throw this.invalidLine('trailer must be {"end":true,"rows":N}');
    if (rows !== this.rows)
      throw this.invalidLine(`the file has ${this.rows} rows, but its trailer says ${rows}`);
    this.isComplete = true;
  }

  private parseRow(fields: Record<string, unknown>, line: number): ImportRow {
    const { limits, clock, onConflict } = this.options;
    let row: ImportRow;
    try {
      row = parseImportRow(fields, `line ${line}`, limits, clock.wall());
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      throw this.failure(
        'invalid-import',
        describeRowError(fields, error).replace(`line ${line}: `, ''),
        line,
      );
    }
    const { write } = row;
    const isPlainPut =
      write.type === 'put' && write.condition.type === 'none' && write.expiry?.type !== 'keep';
    if (onConflict !== null && !isPlainPut)
      throw this.invalidLine('a deletion, a condition or "ttl":"keep" cannot be combined with onConflict');
    row.line = line;
    return row;
  }

  private requestFor({ write }: ImportRow, isRead: boolean): ImportRowRequest {
    // With `onConflict`, the row is compared with the stored value, so it counts as a conditional write.
    const checked = this.options.onConflict === null ? write : { ...write, condition: keyAbsentCondition };
    return { type: 'row', write: checked, isRead };
  }

  private authorize(row: ImportRow): void {
    try {
      this.options.authorize(this.requestFor(row, false));
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      const problem =
        this.writer.stored === 0 ? error.detail : error.detail.replace(/^Nothing was applied[.:] /, '');
      throw this.failure(error.code, problem.replace(/\.$/, ''), row.line);
    }
  }

  /**
   * Stores the current chunk of the file in batches. No batch contains a key twice, so rows with the same key
   * are applied in file order.
   */
  private async storeChunk({ isLast }: { isLast: boolean }): Promise<void> {
    const { chunk, lastLines } = this;
    [this.chunk, this.chunkBytes, this.lastLines] = [[], 0, new Map<string, number>()];
    let batch = new Map<string, ImportRow>();
    let batchBytes = 0;
    const store = async () => {
      if (this.processedRows >= unthrottledRows) await this.options.throttle();
      await this.schedule(costOf(batchBytes, batch.size), () => this.storeBatch(batch));
      batch = new Map();
      batchBytes = 0;
    };
    for (const { line, text } of chunk) {
      if (this.endsSlice(text.length)) await nextIteration();
      const row = this.parseRow(this.parseObject(text), line);
      const hash = createHash('sha256').update(`${this.options.idempotencyKey}\n${line}\n`).update(text);
      row.idempotencyKey = `import-${hash.digest('base64url').slice(0, 22)}`;
      const key = toKeyString(row.write.key);
      row.mayBeOverwritten = !isLast || lastLines.get(key) !== line;
      if (batch.has(key) || batch.size >= batchRowsMax) await store();
      batch.set(key, row);
      batchBytes += text.length;
    }
    if (batch.size > 0) await store();
  }

  private async storeBatch(batch: ReadonlyMap<string, ImportRow>): Promise<void> {
    const rows = [...batch.values()];
    // Permissions may have been revoked since the rows arrived.
    for (const row of rows) this.authorize(row);
    for (const row of rows) this.options.audit(this.requestFor(row, this.options.isDryRun));
    this.startedLine = rows.at(-1)?.line ?? 0;
    try {
      await this.writer.write(rows);
    } catch (error) {
      throw error instanceof KvorumError ? this.failure(error.code, error.detail) : error;
    }
    this.processedLine = this.startedLine;
    this.processedRows += rows.length;
  }
}
