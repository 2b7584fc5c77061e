/** Executes up to 1,000 single-key commands independently. Commands on the same key run in order. */
import { keyText } from '../../../core/protocol/entry.js';
import { KeyOrderedRun, readWeight } from '../../coordinator/batch.js';
import type { Operation, Tagged } from '../operation.js';
import { malformedBody } from '../row-form.js';
import { deleteKey } from './delete.js';
import type { DeleteCommand } from './delete.js';
import { get } from './get.js';
import type { GetCommand, GetResult } from './get.js';
import { put } from './put.js';
import type { PutCommand, PutResult } from './put.js';
import { renew } from './renew.js';
import type { RenewCommand } from './renew.js';

export const batchItemsMax = 1_000;
/** Limits the request body, and the total size of the returned values. */
export const batchBytesMax = 8 * 1024 * 1024;

export type BatchItem = GetCommand | PutCommand | DeleteCommand | RenewCommand;

export interface BatchCommand {
  type: 'batch';
  items: readonly BatchItem[];
}

/** `responseFull`: the value was omitted, because other values already fill the response. */
export type BatchItemResult = GetResult | PutResult | { type: 'responseFull' };

export interface BatchResult {
  type: 'completed';
  /** In the order of the items. */
  results: BatchItemResult[];
}

const itemOperations = { get, put, delete: deleteKey, renew };

function operationFor(item: BatchItem): Operation<BatchItem, BatchItemResult & Tagged> {
  return itemOperations[item.type];
}

export const batch: Operation<BatchCommand, BatchResult> = {
  access: 'write',

  validate({ items }) {
    if (items.length > batchItemsMax)
      throw malformedBody('the body', `it has ${items.length} operations, ${batchItemsMax} are allowed`);
    for (const [index, item] of items.entries()) operationFor(item).validate?.(item, `operation ${index}`);
  },

  permissions: ({ items }) => items.flatMap((item) => operationFor(item).permissions(item)),

  run({ items }, caller, context, done) {
    const results: BatchItemResult[] = [];
    let valueBytes = 0;
    const retained = (result: BatchItemResult): BatchItemResult => {
      if (result.type !== 'found') return result;
      valueBytes += result.row.value.length;
      if (valueBytes > batchBytesMax) return { type: 'responseFull' };
      // The store reuses the memory of a value after its callback returns.
      return { ...result, row: { ...result.row, value: new Uint8Array(result.row.value) } };
    };
    new KeyOrderedRun(items, {
      keyOf: ({ key }) => keyText(key),
      weightOf: ({ type }) => (type === 'get' ? readWeight : 1),
      perform: (item, index, performed) =>
        context.run(operationFor(item), item, caller, (result) => {
          results[index] = retained(result);
          performed();
        }),
      done: () => done({ type: 'completed', results }),
    }).start();
  },
};
