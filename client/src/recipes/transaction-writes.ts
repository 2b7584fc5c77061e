/** The buffered writes of a transaction. The server accepts one write per key, so several are combined into one. */
import type { Entry, WriteOptions } from '../collection.js';
import { ConflictError, InvalidRequestError, KvorumError, OutOfBoundsError } from '../errors.js';
import { rowValueBytes, type JsonRow } from '../transport/json-request.js';
import { lenientDecoder } from '../utf8.js';

type ValueFields = Omit<JsonRow, 'key' | 'version'>;

/** A write in wire format, without its key and value. */
export interface Operation {
  op: 'put' | 'delete' | 'increment' | 'enqueue';
  ttl?: WriteOptions['ttl'];
  by?: number;
  min?: number | undefined;
  max?: number | undefined;
  delay?: number | undefined;
}

export interface BufferedWrite {
  operation: Operation;
  row?: Promise<ValueFields>;
  /** Receives the full key, its version and the counter's value. The response to a retry can lack them. */
  onCommit?: (key: string | undefined, version: string | undefined, value: number | undefined) => void;
}

export interface CombinedWrite {
  operation: Operation & ValueFields;
  /** The counter's value after each write. If `operation` is an increment, they are relative to its result. */
  values: number[];
}

type ReadStored = () => Promise<Entry<Uint8Array> | undefined>;

/** Returns one write with the effect of all `writes` to a key. It reads the key only if that is unavoidable. */
export async function combineWrites(
  key: string,
  writes: readonly BufferedWrite[],
  read: ReadStored,
): Promise<CombinedWrite> {
  const [first] = writes;
  if (first !== undefined && writes.length === 1)
    return { operation: { ...first.operation, ...(await first.row) }, values: [0] };
  return combineIncrements(writes.map(({ operation }) => operation)) ?? evaluateWrites(key, writes, read);
}

/** Combines increments, and converts the bounds of each to bounds of the final value. */
function combineIncrements(operations: readonly Operation[]): CombinedWrite | undefined {
  if (operations.some(({ op }) => op !== 'increment')) return undefined;
  let [by, min, max] = [0, -Infinity, Infinity];
  const sums: number[] = [];
  for (const { by: step = 0, min: low = -Infinity, max: high = Infinity } of operations) {
    [by, min, max] = [by + step, Math.max(min + step, low), Math.min(max + step, high)];
    if (min > max || !isValidIncrement(by, min, max)) return undefined;
    sums.push(by);
  }
  return {
    operation: { op: 'increment', by, min, max, ttl: operations[0]?.ttl },
    values: sums.map((sum) => sum - by),
  };
}

/** Returns whether JSON can represent an increment. It encodes an infinite bound as null, which means none. */
export function isValidIncrement(by: number, min = -Infinity, max = Infinity): boolean {
  return [by, min === -Infinity ? 0 : min, max === Infinity ? 0 : max].every(Number.isSafeInteger);
}

/** Applies `writes` in the client, and returns the resulting state of the key as a put or a delete. */
export async function evaluateWrites(
  key: string,
  writes: readonly BufferedWrite[],
  read: ReadStored,
): Promise<CombinedWrite> {
  let state: CombinedWrite['operation'] | undefined;
  const values: number[] = [];
  for (const [at, { operation, row }] of writes.entries()) {
    if (operation.op !== 'increment' && operation.ttl !== 'keep') {
      state = { ...operation, ...(await row) };
      continue;
    }
    state ??= storedState(await read());
    if (operation.op === 'increment') {
      const before = state.op === 'put' ? state : { ttl: operation.ttl, value: '0', contentType: undefined };
      const { ttl, contentType } = before;
      values[at] = addToCounter(key, before, operation);
      state = {
        op: 'put',
        ttl,
        value: String(values[at]),
        ...(contentType !== undefined && { contentType }),
      };
    } else if (state.op === 'put') state = { op: 'put', ttl: state.ttl, ...(await row) };
    else throw unmetConditionError(key);
  }
  return { operation: state ?? { op: 'delete' }, values };
}

/** Describes a stored key as the write that leaves it unchanged. Its value is used only as a counter. */
function storedState(stored: Entry<Uint8Array> | undefined): CombinedWrite['operation'] {
  return stored ? { op: 'put', ttl: 'keep', value: lenientDecoder.decode(stored.value) } : { op: 'delete' };
}

function addToCounter(
  key: string,
  row: Omit<ValueFields, 'contentType'>,
  { by = 0, min = -Infinity, max = Infinity }: Operation,
): number {
  const text = lenientDecoder.decode(rowValueBytes(row));
  if (!/^-?\d{1,16}(?:\r?\n)?$/.test(text) || !Number.isSafeInteger(Number(text)))
    throw new InvalidRequestError(...rejection(key, 'not-an-integer', 'is not an integer'));
  const sum = Number(text) + by;
  if (Number.isSafeInteger(sum) && sum >= min && sum <= max) return sum;
  throw new OutOfBoundsError(...rejection(key, 'out-of-bounds', 'would be out of bounds'));
}

/** Returns the error for a condition that the client has evaluated. */
export function unmetConditionError(key: string): ConflictError {
  return new ConflictError(...rejection(key, 'precondition-failed', 'does not meet a condition'));
}

function rejection(key: string, code: string, problem: string) {
  const message = `Nothing was applied: ${JSON.stringify(key)} ${problem}`;
  return [message, { code, applied: 'nothing', keys: [key], version: undefined }] as const;
}

/** Returns the result object of a write. Its `fields` throw until the commit has provided them. */
export function resultAfterCommit(
  write: BufferedWrite,
  prefix: string,
  fields: readonly ('key' | 'version' | 'value')[],
): Entry<number> {
  const result = {};
  let isCommitted = false;
  const get = () => {
    const code = 'result-unavailable';
    throw isCommitted
      ? new KvorumError('The transaction has committed, but the response to its retry lacks this result', {
          code,
          applied: 'unknown',
        })
      : new InvalidRequestError('The result of a write is available only after the commit', {
          code,
          applied: 'nothing',
        });
  };
  for (const field of fields)
    Object.defineProperty(result, field, { get, configurable: true, enumerable: true });
  write.onCommit = (key, version, value) => {
    isCommitted = true;
    const known = { key: key?.slice(prefix.length), version, value };
    for (const field of fields)
      if (known[field] !== undefined) Object.defineProperty(result, field, { value: known[field] });
  };
  return result as Entry<number>;
}
