/** Parses the body of a batch request. One malformed operation rejects the whole batch. */
import * as z from 'zod';
import type { Limits } from '../../../core/limits.js';
import { boundedArray, operationUnion, validate } from '../../service/json-validation.js';
import { withCurrentNames } from '../../service/legacy-names.js';
import { batchItemsMax, type BatchItem } from '../../service/operations/batch.js';
import { getCommand } from '../../service/operations/get.js';
import {
  deleteSchema,
  ifMatchField,
  keyField,
  putSchema,
  toDelete,
  toKey,
  toPut,
  ttlField,
} from '../../service/write-fields.js';
import { secondsToMs } from '../../service/write.js';
import { parseJson } from '../json-body.js';

const operation = operationUnion([
  z.strictObject({ op: z.literal('get'), key: keyField }),
  putSchema({ op: z.literal('put') }),
  deleteSchema({ op: z.literal('delete') }),
  z.strictObject({ op: z.literal('renew'), key: keyField, ttl: ttlField, ifMatch: ifMatchField }),
]);

export const batchSchema = boundedArray(z.preprocess(withCurrentNames, operation), batchItemsMax).describe(
  'The operations are independent. Those on one key are performed in order.',
);

/** Validates about three times as fast as the schema that it is compiled from. */
const compiledSchema = z.compile(batchSchema);

/** Limits the idempotency key of a batch. Each write appends its position to it. */
export const batchKeyLengthMax = 255 - `#${batchItemsMax}`.length;

/**
 * Returns the commands of a batch.
 *
 * @param idempotencyKey - That of the whole batch; '' if it has none.
 * @throws KvorumError if the body is malformed.
 */
export function parseBatch(body: Uint8Array, idempotencyKey: string, limits: Limits): BatchItem[] {
  return validate(compiledSchema, parseJson(body), 'the body', 'operation').map((row, index) =>
    toItem(row, `operation ${index}`, idempotencyKey === '' ? '' : `${idempotencyKey}#${index}`, limits),
  );
}

function toItem(
  row: z.output<typeof operation>,
  where: string,
  idempotencyKey: string,
  limits: Limits,
): BatchItem {
  switch (row.op) {
    case 'get':
      return getCommand(toKey(row.key, where));
    case 'put':
      return Object.assign(toPut(row, where, limits), { idempotencyKey, waitMs: null });
    case 'delete':
      return Object.assign(toDelete(row, where), { idempotencyKey });
    case 'renew': {
      const version = row.ifMatch?.[0] ?? null;
      return {
        type: 'renew',
        key: toKey(row.key, where),
        version,
        ttlMs: secondsToMs(row.ttl),
        idempotencyKey,
      };
    }
  }
}
