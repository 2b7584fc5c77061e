/** `batch`: executes many independent operations with few requests. */
import { callOptionTypes, checkArguments, checkValue, writeOptionTypes } from '../arguments.js';
import { executeBatchRows, type BatchOperationRow } from './batch-requests.js';
import type { Collection, WriteOptions } from '../collection.js';
import { InvalidValueError } from '../errors.js';
import { encodeRowValue, asHttpCollection, decodeRowValue } from '../transport/json-request.js';
import type { HttpCollection } from '../http-collection.js';
import type { CallOptions } from '../transport/transport.js';

/** One operation of a {@link batch}. */
export type BatchOperation<Value> =
  | { op: 'get'; key: string }
  | ({ op: 'put'; key: string; value: Value } & WriteOptions)
  | { op: 'delete'; key: string; ifMatch?: string }
  /**
   * Extends a key's TTL, or a consumer's claim on a queued job, to `ttl` seconds. The result is `conflict` if
   * the key has no TTL and is not a claimed job.
   */
  | { op: 'renew'; key: string; ttl: number; ifMatch?: string };

/** The result of one operation of a {@link batch}. */
export type BatchResult<Value> =
  /** The operation succeeded. `value` is present only for a `get`. */
  | { type: 'done'; key: string; value?: Value; version: string }
  /** The key of a `get` or `delete` does not exist. */
  | { type: 'absent'; key: string }
  /** The condition was not met. `version` is the current version, or undefined if the key does not exist. */
  | { type: 'conflict'; key: string; version: string | undefined };

const operationTypes = {
  get: {},
  put: { value: 'any', ...writeOptionTypes },
  delete: { ifMatch: 'version' },
  renew: { ttl: 'number', ifMatch: 'version' },
} as const;

const firstErrorStatus = 300;
const notFoundStatus = 404;
const tooLargeStatus = 413;

/**
 * Executes multiple operations independently, not atomically. Operations on the same key run in order. Large
 * batches are split into several requests.
 *
 * @param collection - The collection that contains the keys.
 * @param operations - The operations to execute.
 * @param callOptions - Abort signal and timeout. `timeoutMs` applies to each request.
 * @returns One result per operation, in order. Missing keys and unmet conditions are results, not errors.
 * @throws {@link InvalidValueError} if a value cannot be encoded or decoded.
 * @throws {@link UnknownOutcomeError} if the retry of a `delete` finds no key while an earlier attempt may still
 *   be in progress.
 * @throws {@link KvorumError} if an operation cannot be executed. If `applied` is `unknown`, other operations
 *   may have been applied.
 * @example
 * const [put, deleted] = await batch(kv, [
 *   { op: 'put', key: 'a', value: '1' },
 *   { op: 'delete', key: 'b' },
 * ]);
 */
export async function batch<Value>(
  collection: Collection<Value>,
  operations: readonly BatchOperation<Value>[],
  callOptions: CallOptions = {},
): Promise<BatchResult<Value>[]> {
  checkArguments(arguments, { collection: 'Collection', operations: 'array', options: callOptionTypes });
  const store = asHttpCollection(collection);
  const rows: BatchOperationRow[] = [];
  for (const operation of operations) rows.push(await toOperationRow(store, operation));
  try {
    return await collectResults(store, operations, rows, callOptions);
  } catch (error) {
    if (!(error instanceof InvalidValueError) || operations.every(({ op }) => op === 'get')) throw error;
    const { message, code, key, cause } = error;
    const errorOptions = { code, key, cause, applied: 'unknown' } as const;
    throw new InvalidValueError(`${message}. Writes of this batch may have been applied.`, errorOptions);
  }
}

async function collectResults<Value>(
  store: HttpCollection<Value>,
  operations: readonly BatchOperation<Value>[],
  rows: readonly BatchOperationRow[],
  callOptions: CallOptions,
): Promise<BatchResult<Value>[]> {
  const results: BatchResult<Value>[] = [];
  for await (const { status, version, ...row } of executeBatchRows(store, rows, callOptions)) {
    const { op, key } = operations[results.length] ?? { op: 'get', key: '' };
    if (status < firstErrorStatus) {
      const value =
        op === 'get' ? { value: await decodeRowValue(store, { ...row, key: store.prefix + key }) } : {};
      results.push({ type: 'done', key, ...value, version: version ?? '' });
    } else if (status === tooLargeStatus) {
      // Earlier values filled the response, so read this key separately.
      const entry = await store.get(key, callOptions);
      results.push(entry === undefined ? { type: 'absent', key } : { type: 'done', ...entry });
    } else {
      results.push(status === notFoundStatus ? { type: 'absent', key } : { type: 'conflict', key, version });
    }
  }
  return results;
}

async function toOperationRow<Value>(
  store: HttpCollection<Value>,
  operation: BatchOperation<Value>,
): Promise<BatchOperationRow> {
  checkValue('op', (Object(operation) as typeof operation).op, ['"get"', '"put"', '"delete"', '"renew"']);
  checkValue('operation', operation, { op: 'string', key: 'string', ...operationTypes[operation.op] });
  // Throws if the key is invalid.
  store.keyTarget(operation.key);
  const key = store.prefix + operation.key;
  if (operation.op === 'renew') return { ifMatch: '*', ...operation, key };
  if (operation.op !== 'put') return { ...operation, key };
  const { value, ifAbsent, ...rest } = operation;
  return { ...rest, key, ...(ifAbsent === true && { ifAbsent }), ...(await encodeRowValue(store, value)) };
}
