/**
 * The export file format: UTF-8 text with one JSON object per line. Each line is a row, except the trailer
 * (`{"end":true,"rows":2}`), which proves that the file is complete.
 */
import { invalidRequestError, type InvalidRequestError } from '../errors.js';

/** The contents of an export file, in chunks of any size. A Node.js readable stream is such a source. */
export type ExportSource = AsyncIterable<Uint8Array | string> | Iterable<Uint8Array | string>;

export interface ExportRow {
  key: string;
  value?: string;
  valueBase64?: string;
  contentType?: string;
  /** The version that the key had when it was exported. An import ignores this field. */
  version?: string;
  /** The remaining TTL in seconds. If `expiresAt` is also present, the earlier expiry applies. */
  ttl?: number | 'keep';
  /** The time at which the key expires, in RFC 3339 format. */
  expiresAt?: string;
  /** For a delayed job in a queue, the time from which it can be claimed, in RFC 3339 format. */
  notBefore?: string;
  deleted?: boolean;
  ifAbsent?: boolean;
  ifMatch?: string;
  ifNoneMatch?: string;
}

export interface ExportLine {
  /** The line number, starting at 1. */
  number: number;
  text: string;
  row: ExportRow;
}

const textFields = [
  'key',
  'value',
  'valueBase64',
  'contentType',
  'version',
  'expiresAt',
  'notBefore',
  'ifMatch',
  'ifNoneMatch',
];
const fieldTypes = new Map<string, string>([
  ...textFields.map((name) => [name, 'string'] as const),
  ['ttl', 'number'],
  ['deleted', 'boolean'],
  ['ifAbsent', 'boolean'],
]);
const deletionFields = ['key', 'deleted', 'version', 'ifMatch', 'ifNoneMatch'];
const conditionFields = ['ifMatch', 'ifNoneMatch', 'ifAbsent'];
const trailerFields = ['end', 'rows', 'omitted'];
/**
 * Maximum size of one line of an export file, in bytes. It allows for a 16 MiB value (the highest
 * configurable limit) in which every byte needs a six-byte JSON escape.
 */
const maxLineBytes = 6 * 16 * 2 ** 20 + 64 * 1024;
/** Maximum TTL that a cluster accepts: ten years. */
export const maxTtlSeconds = 315_360_000;
const newline = 0x0a;
const base64Text = /^[A-Za-z0-9+/]*={0,2}$/;
const timestamp = /^(\d{4}-\d\d-\d\d)T([01]\d|2[0-3]):\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;
const unpairedSurrogate = /\p{Surrogate}/u;

/**
 * Returns the trailer, the last line of an export file. `rows` is the number of exported keys, and `omitted`
 * is the number of keys that the export skipped.
 */
export function formatExportTrailer(rows: number, omitted: number): string {
  return `${JSON.stringify({ end: true, rows, ...(omitted > 0 ? { omitted } : {}) })}\n`;
}

/**
 * Parses and validates an export file. It reads the source once and holds one line at a time.
 *
 * @param isPartial - Accepts a file without a trailer.
 * @throws {@link InvalidRequestError} with the code `invalid-export` at the first invalid line.
 */
export async function* readExport(
  source: ExportSource,
  isPartial: boolean,
): AsyncGenerator<ExportLine, void, undefined> {
  let rows = 0;
  let lastNumber = 0;
  let isComplete = false;
  for await (const { number, text } of readLines(source)) {
    lastNumber = number;
    if (isComplete) throw invalidLineError(number, 'unexpected data after the "end" trailer line');
    const fields = parseObject(text);
    if (fields === undefined) throw invalidLineError(number, 'not a JSON object');
    isComplete = 'end' in fields;
    const problem = isComplete ? trailerProblem(fields, rows) : rowProblem(fields);
    if (problem !== undefined) throw invalidLineError(number, problem);
    if (isComplete) continue;
    rows += 1;
    yield { number, text, row: fields as unknown as ExportRow };
  }
  if (isComplete || isPartial) return;
  const problem = `the file is truncated: it ends after ${rows} rows without a trailer`;
  throw invalidLineError(lastNumber + 1, problem);
}

/** Returns the error for an invalid line of an export file. */
export function invalidLineError(number: number, problem: string): InvalidRequestError {
  return invalidRequestError(`Invalid export at line ${number}: ${problem}.`, 'invalid-export');
}

/** Yields the lines that are not blank. */
async function* readLines(source: ExportSource): AsyncGenerator<Omit<ExportLine, 'row'>, void, undefined> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  const encoder = new TextEncoder();
  let [number, text, bytes] = [1, '', 0];
  const append = (part: Uint8Array, stream: boolean) => {
    bytes += part.length;
    if (bytes > maxLineBytes) throw invalidLineError(number, `the line exceeds ${maxLineBytes} bytes`);
    try {
      text += decoder.decode(part, { stream });
    } catch {
      throw invalidLineError(number, 'invalid UTF-8');
    }
  };
  // A string is iterable, but by character.
  for await (const chunk of typeof source === 'string' ? [source] : source) {
    if (typeof chunk === 'string' && unpairedSurrogate.test(chunk))
      throw invalidLineError(number, 'a chunk of text contains an unpaired surrogate');
    const data = typeof chunk === 'string' ? encoder.encode(chunk) : chunk;
    let from = 0;
    for (let at = data.indexOf(newline); at >= 0; at = data.indexOf(newline, from)) {
      append(data.subarray(from, at), false);
      if (text.trim() !== '') yield { number, text: text.trim() };
      [number, text, bytes, from] = [number + 1, '', 0, at + 1];
    }
    append(data.subarray(from), true);
  }
  append(new Uint8Array(0), false);
  if (text.trim() !== '') yield { number, text: text.trim() };
}

function parseObject(text: string): Record<string, unknown> | undefined {
  try {
    const parsed = JSON.parse(text) as unknown;
    const isObject = typeof parsed === 'object' && parsed !== null && !Array.isArray(parsed);
    return isObject ? (parsed as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

function unknownField(name: string): string {
  return `unknown field ${JSON.stringify(name.slice(0, 60))}`;
}

function trailerProblem(fields: Record<string, unknown>, rows: number): string | undefined {
  const unknown = Object.keys(fields).find((name) => !trailerFields.includes(name));
  if (unknown !== undefined) return unknownField(unknown);
  if (fields.end !== true || typeof fields.rows !== 'number') return 'trailer must be {"end":true,"rows":N}';
  return fields.rows === rows ? undefined : `the file has ${rows} rows, but its trailer says ${fields.rows}`;
}

/** Returns why a row is invalid, or undefined. Size limits, which depend on the cluster, are not checked. */
function rowProblem(fields: Record<string, unknown>): string | undefined {
  for (const [name, value] of Object.entries(fields)) {
    const type = fieldTypes.get(name);
    if (type === undefined) return unknownField(name);
    if (name === 'ttl' && value === 'keep') continue;
    if (typeof value !== type) return `${name} must be a ${type}`;
    if (typeof value === 'string' && unpairedSurrogate.test(value))
      return `${name} has an unpaired surrogate`;
  }
  const row = fields as Partial<ExportRow>;
  const { key = '', deleted = false, value, valueBase64 } = row;
  if (key === '' || key.includes('\0')) return 'key must not be empty or contain a zero byte';
  if (conditionFields.filter((name) => name in fields).length > 1) return 'a row can have only one condition';
  if (deleted) {
    const extra = Object.keys(fields).find((name) => !deletionFields.includes(name));
    return extra === undefined ? undefined : `${unknownField(extra)} in a deleted row`;
  }
  if ((value === undefined) === (valueBase64 === undefined)) return 'a row needs either value or valueBase64';
  if (valueBase64 !== undefined && (valueBase64.length % 4 !== 0 || !base64Text.test(valueBase64)))
    return 'valueBase64 is not valid padded base64';
  if (row.notBefore !== undefined && !isTimestamp(row.notBefore))
    return 'notBefore must be an RFC 3339 timestamp';
  return expiryProblem(row);
}

function expiryProblem({ ttl, expiresAt }: Partial<ExportRow>): string | undefined {
  if (typeof ttl === 'number' && !(ttl > 0 && ttl <= maxTtlSeconds))
    return `ttl must be above 0 and at most ${maxTtlSeconds}`;
  if (ttl === 'keep' && expiresAt !== undefined) return 'expiresAt and "ttl":"keep" exclude each other';
  if (expiresAt !== undefined && !isTimestamp(expiresAt)) return 'expiresAt must be an RFC 3339 timestamp';
  return undefined;
}

function isTimestamp(text: string): boolean {
  const date = timestamp.exec(text)?.[1];
  // Date.parse turns February 30 into a day in March.
  return (
    date !== undefined && !Number.isNaN(Date.parse(text)) && new Date(date).toISOString().startsWith(date)
  );
}
