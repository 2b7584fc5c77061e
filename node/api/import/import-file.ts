/**
 * An export on its way back in. Rows are stored some thousand at a time, each key's in their order, so the
 * file may be of any length. A file that fits in memory is checked as a whole before anything of it is
 * stored.
 */
import type { Buffer } from 'node:buffer';
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import type { Operation } from '../../../core/protocol/operation.js';
import { importRowIn, operationsOf, rowProblem } from './import-row.js';
import type { ImportRow, RowCondition } from './import-row.js';
import { NdjsonLines } from './ndjson-lines.js';

/** Rows that are stored together. */
const heldRowsMax = 4_000;
const heldBytesMax = 8 * 1024 * 1024;

/** Where the rows go. */
export interface RowSink {
  /** So many were stored. */
  readonly stored: number;
  /** On which each is written. */
  readonly condition: RowCondition;
  /** Resolves when all of them are settled. Throws `KvorumError`. */
  take(rows: readonly ImportRow[]): Promise<void>;
}

export interface ImportOptions {
  limits: Limits;
  sink: RowSink;
  /** The file need not say that it is whole. */
  isPart: boolean;
  /** Throws `KvorumError` unless the client may do that. */
  permit: (operation: Operation) => void;
  /** Records an operation that is about to be performed. */
  audit: (operation: Operation) => void;
}

export class ImportFile {
  private held: { row: ImportRow; line: number }[] = [];
  private heldBytes = 0;
  private lines = 0;
  private rows = 0;
  private isWhole = false;

  constructor(private readonly options: ImportOptions) {}

  /** Resolves when all is stored. Throws {@link KvorumError}, whose text says what was. */
  async take(body: AsyncIterable<Uint8Array>): Promise<void> {
    const { valueBytesMax } = this.options.limits;
    const lines = new NdjsonLines(6 * valueBytesMax + 64 * 1024);
    for await (const piece of body) {
      const whole = lines.push(piece);
      if (whole === null) {
        const limit = `a value is at most ${valueBytesMax} bytes (--value-bytes-max)`;
        throw this.refusal(`line ${this.lines + 1} is too long: ${limit}`);
      }
      for (const line of whole) await this.takeLine(line);
    }
    await this.takeLine(lines.rest());
    if (!this.isWhole && !this.options.isPart) {
      const found = `it ends after ${this.rows} rows without the last line of an export`;
      throw this.refusal(`${found}, so some may be missing; with ?partial=true that is no fault`);
    }
    await this.store();
  }

  private async takeLine(line: Buffer): Promise<void> {
    this.lines += 1;
    const text = line.toString('utf8').trim();
    if (text === '') return;
    if (this.isWhole) throw this.refusal(`line ${this.lines} comes after the end`);
    const fields = this.parse(text);
    if (fields.end === true) {
      if (typeof fields.rows !== 'number') throw this.refusal(`line ${this.lines}: rows must be a number`);
      if (fields.rows !== this.rows) throw this.refusal(`it has ${this.rows} rows, and says ${fields.rows}`);
      this.isWhole = true;
      return;
    }
    this.rows += 1;
    const row = this.rowOf(fields);
    this.held.push({ row, line: this.lines });
    this.heldBytes += row.value.length + row.key.length;
    if (this.held.length >= heldRowsMax || this.heldBytes >= heldBytesMax) await this.store();
  }

  private parse(text: string): Record<string, unknown> {
    try {
      const row = JSON.parse(text) as unknown;
      if (typeof row === 'object' && row !== null && !Array.isArray(row))
        return row as Record<string, unknown>;
    } catch {
      // As below.
    }
    throw this.refusal(`line ${this.lines} is no JSON object`);
  }

  private rowOf(fields: Record<string, unknown>): ImportRow {
    const { limits, sink } = this.options;
    let row: ImportRow;
    try {
      row = importRowIn(fields, `line ${this.lines}`, limits);
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      throw this.refusal(rowProblem(fields, error));
    }
    if (row.isDeleted && sink.condition !== 'none')
      throw this.refusal(`line ${this.lines} deletes a key, which does not go with existing=`);
    return row;
  }

  /**
   * Authorizes a row and returns its operations. Runs immediately before the row is stored, because
   * permissions can be revoked while the file arrives.
   */
  private authorize(row: ImportRow, line: number): Operation[] {
    const { limits, sink, permit } = this.options;
    try {
      const operations = operationsOf(row, sink.condition, limits);
      for (const operation of operations) permit(operation);
      return operations;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      const code = sink.stored === 0 ? error.code : 'import-refused';
      throw new KvorumError(code, `Line ${line}: ${error.detail} ${this.storedText()}`);
    }
  }

  private refusal(why: string): KvorumError {
    return new KvorumError('import-refused', `${why}. ${this.storedText()}`);
  }

  /** What was not stored can be sent again. */
  interrupted(why: string): KvorumError {
    return new KvorumError('import-interrupted', `${why}. ${this.storedText()}`);
  }

  private storedText(): string {
    const { stored } = this.options.sink;
    if (stored === 0) return 'Nothing of it was stored.';
    return `The first ${stored} rows were stored; importing the file again does no harm.`;
  }

  private async store(): Promise<void> {
    const { held } = this;
    this.held = [];
    this.heldBytes = 0;
    const operations = held.flatMap(({ row, line }) => this.authorize(row, line));
    for (const operation of operations) this.options.audit(operation);
    try {
      await this.options.sink.take(held.map(({ row }) => row));
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      const { stored } = this.options.sink;
      // The sink has also stored rows that follow the one that it rejected.
      const hasGap = error.code === 'import-refused' && stored > 0;
      const progress = hasGap ? `Other rows were stored (${stored} in total).` : this.storedText();
      throw new KvorumError(error.code, `${error.detail}. ${progress}`);
    }
  }
}
