/** Parses the body of a batch request. One malformed operation rejects the whole batch. */
import { keyBytesMost } from '../../../core/limits.js';
import type { Limits } from '../../../core/limits.js';
import { withCurrentNames } from '../../service/legacy-names.js';
import { batchItemsMax } from '../../service/operations/batch.js';
import type { BatchItem } from '../../service/operations/batch.js';
import { getCommand } from '../../service/operations/get.js';
import { keyIn, malformedBody } from '../../service/row-form.js';
import {
  deleteFields,
  parseCondition,
  parseDelete,
  parsePut,
  putFields,
} from '../../service/write-fields.js';
import { ttlMsOf } from '../../service/write.js';
import { objectIn, opIn, parseJson } from '../json-body.js';
import type { Fields } from '../json-body.js';

/** The fields of each operation. */
export const batchFields = {
  get: ['key'],
  put: putFields,
  delete: deleteFields,
  renew: ['key', 'ttl', 'ifMatch'],
};

/** Limits the idempotency key of a batch. Each write appends its position to it. */
export const batchKeyLengthMax = 255 - `#${batchItemsMax}`.length;

/**
 * Returns the commands of a batch.
 *
 * @param idempotencyKey - That of the whole batch; '' if it has none.
 * @throws KvorumError if the body is malformed.
 */
export function parseBatch(body: Uint8Array, idempotencyKey: string, limits: Limits): BatchItem[] {
  const rows = parseJson(body);
  if (!Array.isArray(rows)) throw malformedBody('the body', 'it must be a JSON array of operations');
  if (rows.length > batchItemsMax)
    throw malformedBody('the body', `it has ${rows.length} operations, ${batchItemsMax} are allowed`);
  return rows.map((row: unknown, index) => {
    const where = `operation ${index}`;
    return parseItem(
      withCurrentNames(objectIn(row, where), where),
      where,
      idempotencyKey === '' ? '' : `${idempotencyKey}#${index}`,
      limits,
    );
  });
}

function parseItem(row: Fields, where: string, idempotencyKey: string, limits: Limits): BatchItem {
  switch (opIn(row, batchFields, where)) {
    case 'get':
      return getCommand(keyIn(row, where, keyBytesMost));
    case 'put':
      return Object.assign(parsePut(row, where, limits), { idempotencyKey, waitMs: null });
    case 'delete':
      return Object.assign(parseDelete(row, where), { idempotencyKey });
    case 'renew': {
      if (row.ifMatch === undefined) throw malformedBody(where, 'a renewal needs ifMatch: a version, or *');
      const version = parseCondition(row, where).versions?.[0] ?? null;
      const key = keyIn(row, where, keyBytesMost);
      return { type: 'renew', key, version, ttlMs: ttlMsOf(row.ttl, 'ttl', where), idempotencyKey };
    }
  }
}
