/** Converts the dumps of etcd and Consul to the rows of an export file. Memory use is bounded by one record. */
import { Buffer, isUtf8 } from 'node:buffer';
import { tryParseJson } from '../core/json.js';
import { defaultLimits } from '../core/limits.js';

export const dumpFormats = ['etcd', 'consul'] as const;
export type DumpFormat = (typeof dumpFormats)[number];

/** The input is not a complete dump in the expected format. */
export class InvalidDumpError extends Error {
  override readonly name = 'InvalidDumpError';
}

export interface DumpOptions {
  format: DumpFormat;
  maxValueBytes: number;
  /** Omits keys that are attached to an etcd lease. */
  skipLeased?: true;
}

/** Reports a key that has a lease, has flags, or cannot be stored, or a warning about the whole dump. */
export type DumpReporter = (kind: 'leased' | 'flagged' | 'invalid' | 'warning', message: string) => void;

type Input = AsyncIterable<Uint8Array>;

/** Allows for a value of 16 MiB in base64. */
const maxRecordBytes = 24 * 2 ** 20;
const maxEnvelopeLength = 64 * 1024;
const [quote, backslash, openBrace, closeBrace, openBracket, closeBracket] = Buffer.from('"\\{}[]');

/** Passes the input through. Throws {@link InvalidDumpError} if it starts like a dump of etcd or Consul. */
export async function* rejectDumps(input: Input): AsyncGenerator<Uint8Array, void, undefined> {
  let start = '';
  for await (const chunk of input) {
    if (start.length < 64) start += Buffer.from(chunk.subarray(0, 64)).toString();
    if (/^\s*\{\s*"header"\s*:/.test(start))
      throw new InvalidDumpError('The file looks like an etcd dump; add --format etcd.');
    if (/^\s*\[\s*(\]|\{\s*"key"\s*:)/.test(start))
      throw new InvalidDumpError('The file looks like a Consul export; add --format consul.');
    yield chunk;
  }
}

/**
 * Yields the rows of a dump as NDJSON without a trailer.
 *
 * @throws InvalidDumpError if the dump is malformed or incomplete.
 */
export async function* convertDump(
  input: Input,
  options: DumpOptions,
  report: DumpReporter,
): AsyncGenerator<Uint8Array, void, undefined> {
  const splitter = new RecordSplitter(options.format === 'etcd' ? 2 : 1);
  let [count, hasValues] = [0, false];
  for await (const chunk of input) {
    const batch = splitter.push(chunk);
    hasValues ||= batch.some((record) => record.includes('"value"'));
    const rows = batch.map((record) => convertRecord(record, (count += 1), options, report));
    yield Buffer.from(rows.join(''));
  }
  const envelope = splitter.end() as { header?: unknown; kvs?: unknown; count?: unknown } | null;
  const records = options.format === 'etcd' ? envelope?.header && (envelope.kvs ?? []) : envelope;
  const total = options.format === 'etcd' ? (envelope?.count ?? 0) : count;
  if (typeof total !== 'number' || JSON.stringify(records) !== (count === 0 ? '[]' : '[0]'))
    throw new InvalidDumpError(`The file is not in the ${options.format} format.`);
  if (total !== count)
    throw new InvalidDumpError(`The dump contains ${count} of ${total} keys; create it without --limit.`);
  if (count > 0 && !hasValues)
    report('warning', 'all values are empty; was the dump created with --keys-only?');
}

/** Returns the line for a record, or an empty string if the record is omitted. */
function convertRecord(record: Buffer, number: number, options: DumpOptions, report: DumpReporter): string {
  const text = record.toString();
  const fields = (isUtf8(record) ? tryParseJson(text) : undefined) as Record<string, unknown> | undefined;
  const isEtcd = options.format === 'etcd';
  // etcd omits an empty value.
  const { key: name, value = isEtcd ? '' : undefined } = fields ?? {};
  const key = isEtcd ? decodeBase64(name) : typeof name === 'string' ? Buffer.from(name) : undefined;
  const valueBytes = decodeBase64(value)?.length;
  if (key === undefined || valueBytes === undefined)
    throw new InvalidDumpError(`Record ${number} is not in the ${options.format} format.`);
  const label = isUtf8(key) ? JSON.stringify(key.toString()) : `0x${key.toString('hex')}`;
  // Lease IDs and flags have 64 bits, which JSON.parse would round.
  const lease = /"lease"\s*:\s*(-?[1-9]\d*)/.exec(text)?.[1];
  const flags = /"flags"\s*:\s*([1-9]\d*)/.exec(text)?.[1];
  if (lease !== undefined) report('leased', `${label} has the lease ${BigInt(lease).toString(16)}`);
  if (lease !== undefined && options.skipLeased) return '';
  if (flags !== undefined) report('flagged', `${label} has the flags ${flags}`);
  // Consul exports each invalid byte of a key as U+FFFD, so distinct keys could overwrite each other.
  const isLossy = !isEtcd && key.includes('\ufffd');
  const problem = isLossy ? 'the key is not UTF-8' : findProblem(key, valueBytes, options.maxValueBytes);
  if (problem === undefined) return `${JSON.stringify({ key: key.toString(), valueBase64: value })}\n`;
  report('invalid', `${label} cannot be imported: ${problem}`);
  return '';
}

function findProblem(key: Buffer, valueBytes: number, maxValueBytes: number): string | undefined {
  const { maxKeyBytes } = defaultLimits;
  if (!isUtf8(key)) return 'the key is not UTF-8';
  if (key.includes(0)) return 'the key contains a zero byte';
  if (key.length === 0 || key.length > maxKeyBytes) return `the key is not 1 to ${maxKeyBytes} bytes long`;
  return valueBytes > maxValueBytes
    ? `the value exceeds ${maxValueBytes} bytes (--max-value-bytes)`
    : undefined;
}

function decodeBase64(text: unknown): Buffer | undefined {
  const bytes = typeof text === 'string' ? Buffer.from(text, 'base64') : undefined;
  return bytes?.toString('base64') === text ? bytes : undefined;
}

/**
 * Extracts the objects at one nesting depth of a streamed JSON document. The remaining text is the envelope, in
 * which a `0` replaces each sequence of comma-separated objects.
 */
class RecordSplitter {
  private depth = 0;
  private isInString = false;
  private isEscaped = false;
  private isInRecord = false;
  /** The bytes since the last start or end of a record. */
  private pending: Uint8Array[] = [];
  private pendingBytes = 0;
  private envelope = '';

  constructor(private readonly recordDepth: number) {}

  /** Returns the records that end in this chunk. */
  push(chunk: Uint8Array): Buffer[] {
    const records: Buffer[] = [];
    let from = 0;
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at];
      if (this.isEscaped) this.isEscaped = false;
      else if (byte === quote) this.isInString = !this.isInString;
      else if (this.isInString) this.isEscaped = byte === backslash;
      else if (byte === openBrace || byte === openBracket) {
        this.depth += 1;
        if (this.depth !== this.recordDepth + 1) continue;
        const gap = this.take(chunk.subarray(from, at)).toString();
        if (gap.trim() !== ',') this.envelope += `${gap} 0`;
        [from, this.isInRecord] = [at, true];
      } else if (byte === closeBrace || byte === closeBracket) {
        this.depth -= 1;
        if (!this.isInRecord || this.depth !== this.recordDepth) continue;
        records.push(this.take(chunk.subarray(from, at + 1)));
        [from, this.isInRecord] = [at + 1, false];
      }
    }
    this.pending.push(chunk.subarray(from));
    this.pendingBytes += chunk.length - from;
    if (this.pendingBytes > maxRecordBytes || this.envelope.length > maxEnvelopeLength)
      throw new InvalidDumpError(`The file is malformed, or a record exceeds ${maxRecordBytes} bytes.`);
    return records;
  }

  /** Returns the parsed envelope. */
  end(): unknown {
    const envelope = this.isInRecord ? undefined : tryParseJson(this.envelope + this.take().toString());
    if (envelope === undefined) throw new InvalidDumpError('The file is truncated or is not valid JSON.');
    return envelope;
  }

  private take(...last: Uint8Array[]): Buffer {
    const bytes = Buffer.concat([...this.pending, ...last]);
    [this.pending, this.pendingBytes] = [[], 0];
    return bytes;
  }
}
