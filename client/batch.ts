/** `batch`: many operations in few requests. */
import { performRows } from './batch-rows.js';
import type { OperationRow } from './batch-rows.js';
import type { Collection, WriteOptions } from './collection.js';
import { InvalidValueError } from './errors.js';
import { optionFieldsOf, rowOf, storeOf, valueIn } from './json-call.js';
import type { StoreCollection } from './store-collection.js';
import type { CallOptions } from './transport.js';

export type BatchOperation<Value> =
  | { op: 'get'; key: string }
  | ({ op: 'put'; key: string; value: Value } & WriteOptions)
  | { op: 'delete'; key: string; ifMatch?: string }
  /** Extends an existing TTL or claim to `ttl` seconds. Any other key results in a conflict. */
  | { op: 'renew'; key: string; ttl: number; ifMatch?: string };

export type BatchResult<Value> =
  /** `value` is that of a `get`. */
  | { type: 'done'; key: string; value?: Value; version: string }
  /** There was nothing to get or to delete. */
  | { type: 'absent'; key: string }
  /** The condition did not hold: `version` is the current one, undefined if there is none. */
  | { type: 'conflict'; key: string; version: string | undefined };

const done = 300;
const absent = 404;
const tooLarge = 413;

/**
 * Performs each operation for itself, those of one key in their order, and resolves to their results. Throws
 * if one could not be performed; others may have been then.
 *
 *     await batch(kv, [{ op: 'put', key: 'a', value: '1' }, { op: 'delete', key: 'b' }]);
 */
export async function batch<Value>(
  collection: Collection<Value>,
  operations: readonly BatchOperation<Value>[],
  limits: CallOptions = {},
): Promise<BatchResult<Value>[]> {
  const store = storeOf(collection);
  const rows: OperationRow[] = [];
  for (const operation of operations) rows.push(await rowFor(store, operation));
  try {
    return await resultsOf(store, operations, rows, limits);
  } catch (error) {
    if (!(error instanceof InvalidValueError) || operations.every(({ op }) => op === 'get')) throw error;
    const { message, code, key, cause } = error;
    const facts = { code, key, cause, applied: 'unknown' } as const;
    throw new InvalidValueError(`${message}. Writes of this batch may have been applied.`, facts);
  }
}

async function resultsOf<Value>(
  store: StoreCollection<Value>,
  operations: readonly BatchOperation<Value>[],
  rows: readonly OperationRow[],
  limits: CallOptions,
): Promise<BatchResult<Value>[]> {
  const results: BatchResult<Value>[] = [];
  for await (const { status, version, ...row } of performRows(store, rows, limits)) {
    const { op, key } = operations[results.length] ?? { op: 'get', key: '' };
    if (status < done) {
      const value = op === 'get' ? { value: await valueIn(store, { ...row, key: store.prefix + key }) } : {};
      results.push({ type: 'done', key, ...value, version: version ?? '' });
    } else if (status === tooLarge) {
      // The values before it fill the answer.
      const entry = await store.get(key, limits);
      results.push(entry === undefined ? { type: 'absent', key } : { type: 'done', ...entry });
    } else {
      results.push(status === absent ? { type: 'absent', key } : { type: 'conflict', key, version });
    }
  }
  return results;
}

async function rowFor<Value>(
  store: StoreCollection<Value>,
  operation: BatchOperation<Value>,
): Promise<OperationRow> {
  // Refuses what is no key.
  store.targetOf(operation.key);
  const key = store.prefix + operation.key;
  if (operation.op === 'get') return { ...operation, key };
  const options = optionFieldsOf(store, operation);
  if (operation.op === 'renew') return { ifMatch: '*', ...operation, key };
  if (operation.op !== 'put') return { ...operation, key };
  // Unknown fields are sent, so that the server reports them.
  const { value, ifAbsent: _ifAbsent, ...rest } = operation;
  return { ...rest, key, ...options, ...(await rowOf(store, value)) };
}
