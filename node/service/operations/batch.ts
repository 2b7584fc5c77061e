/** Executes up to 1,000 single-key commands independently. Commands on the same key run in order. */
import { notAppliedOutcome } from '../../../core/protocol/model/operation.js';
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import { runInKeyOrder, readConcurrencyWeight } from '../../cluster/coordinator/batch.js';
import type { Caller, Operation, OperationContext, TypeTaggedValue } from '../operation.js';
import { malformedBodyError } from '../json-fields.js';
import { deleteKeyOperation, type DeleteCommand } from './delete.js';
import { getKeyOperation, type GetCommand, type GetResult } from './get.js';
import { putKeyOperation, type PutCommand, type PutResult } from './put.js';
import { renewTtlOperation, type RenewCommand } from './renew.js';
import { overloadedError } from '../../../core/rejections.js';
import { inFlightBytes, outOfMemory, resultFactor } from '../request-memory.js';

export const batchItemsMax = 1_000;
/** Maximum size in bytes of a batch's request body, and also of all the values in its response. */
export const batchBytesMax = 8 * 1024 * 1024;

export type BatchItem = GetCommand | PutCommand | DeleteCommand | RenewCommand;

export interface BatchCommand {
  type: 'batch';
  items: readonly BatchItem[];
}

/**
 * The result of one operation in a batch. `responseFull` means that a value was omitted because the response
 * had reached its size limit.
 */
export type BatchItemResult = GetResult | PutResult | { type: 'responseFull' };

export interface BatchResult {
  type: 'completed';
  /** One result per operation, in the order of the request. */
  results: BatchItemResult[];
}

const itemOperations = {
  get: getKeyOperation,
  put: putKeyOperation,
  delete: deleteKeyOperation,
  renew: renewTtlOperation,
};

function operationFor(item: BatchItem): Operation<BatchItem, BatchItemResult & TypeTaggedValue> {
  return itemOperations[item.type];
}

export const batchOperation: Operation<BatchCommand, BatchResult> = {
  access: 'write',

  validate({ items }) {
    if (items.length > batchItemsMax)
      throw malformedBodyError('the body', `it has ${items.length} operations, ${batchItemsMax} are allowed`);
    for (const [index, item] of items.entries()) operationFor(item).validate?.(item, `operation ${index}`);
  },

  permissions: ({ items }) => items.flatMap((item) => operationFor(item).permissions(item)),

  run({ items }, caller, context, done) {
    const results: BatchItemResult[] = [];
    if (!caller.memory.grow(inFlightBytes(items.length))) throw overloadedError('request_memory');
    let valueBytes = 0;
    const retained = (result: BatchItemResult): BatchItemResult => {
      if (result.type !== 'found') return result;
      const { length } = result.row.value;
      valueBytes += length;
      if (valueBytes > batchBytesMax) return { type: 'responseFull' };
      if (!caller.memory.grow(resultFactor * length)) return outOfMemory;
      // The store reuses the memory of a value after its callback returns.
      return { ...result, row: { ...result.row, value: new Uint8Array(result.row.value) } };
    };
    const runItem = itemRunner(items, caller, context);
    runInKeyOrder(items, {
      keyOf: ({ key }) => key,
      weightOf: ({ type }) => (type === 'get' ? readConcurrencyWeight : 1),
      run: (item, index, onItemDone) => {
        const finish = (result: BatchItemResult) => {
          results[index] = retained(result);
          onItemDone();
        };
        // A value that cannot be returned is not loaded. One batch could otherwise transfer a gigabyte.
        if (item.type === 'get' && valueBytes > batchBytesMax) finish({ type: 'responseFull' });
        else runItem(item, finish);
      },
      done: () => done({ type: 'completed', results }),
    });
  },
};

/**
 * Returns a function that runs one operation of a batch, and keeps the writes to each key in order across
 * client retries.
 *
 * When a batch with an idempotency key is retried, the writes that were already applied are skipped. If an
 * earlier write to the same key took effect only in the retry, it would overwrite a later one. Two measures
 * prevent this:
 * - Writes that changed nothing are recorded as well, so that a retry skips them.
 * - After a write fails temporarily, the batch's later writes to that key fail too.
 */
function itemRunner(items: readonly BatchItem[], caller: Caller, context: OperationContext) {
  const lastWrites = new Map<string, BatchItem>();
  for (const item of items)
    if (item.type !== 'get' && item.idempotencyKey !== '') lastWrites.set(toKeyString(item.key), item);
  const failed = new Set<string>();
  return (item: BatchItem, done: (result: BatchItemResult) => void): void => {
    const run = () => context.run(operationFor(item), item, caller, done);
    if (item.type === 'get' || item.idempotencyKey === '') return run();
    const name = toKeyString(item.key);
    if (failed.has(name))
      return done(notAppliedOutcome('unavailable', 'an earlier write of this key failed'));
    if (lastWrites.get(name) === item) return run();
    context.run(operationFor(item), { ...item, recordsNoOp: true }, caller, (result) => {
      const isRetryable = result.type === 'notApplied' && result.reason !== 'idempotencyConflict';
      if (isRetryable || result.type === 'unknown') failed.add(name);
      done(result);
    });
  };
}
