/** `/v1/txn`: transactions, which atomically check, read and write several keys. */
import type { Limits } from '../../../core/limits.js';
import type { TransactionCommand, TransactionWrite } from '../../service/operations/transaction.js';
import { defineCommandEndpoint, type Endpoint, type EndpointDependencies } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import { parseQuery, type PathAndQuery } from '../key-path.js';
import { checkIdempotencyKey, rejectConditionalHeaders } from '../request-fields.js';
import { formatTransactionResponse } from './transaction-response.js';
import * as z from 'zod';
import { delaySecondsMax, maxQueueNameBytes } from '../../../core/protocol/model/queue.js';
import { transactionItemsMax } from '../../../core/protocol/model/transaction.js';
import {
  boundedArraySchema,
  operationUnionSchema,
  strictObjectSchema,
  validateJson,
} from '../../service/json-validation.js';
import * as fields from '../../service/write-field-schemas.js';
import { secondsToMs } from '../../service/write.js';
import { parseJson } from '../json-body.js';
import { notAppliedError } from '../../service/json-fields.js';

export function transactionEndpoint(services: EndpointDependencies): Endpoint<TransactionCommand> {
  const { limits } = services;
  // The writes of a transaction can become one log entry, like a value.
  const bodyBytesMax = limits.maxValueBytes;
  return {
    ...defineCommandEndpoint(parseTransactionHead, formatTransactionResponse)(services),
    bodyBytesMax,
    bodyTooLarge: () =>
      notAppliedError('body-too-large', `a transaction is at most ${bodyBytesMax} bytes long`),
    complete: ({ idempotencyKey }, body) => parseTransaction(body, idempotencyKey, limits),
  };
}

/**
 * Validates the request head and returns an empty transaction as a placeholder, so that the client can be
 * authenticated before the body is read.
 */
function parseTransactionHead(head: RequestHead, { query }: PathAndQuery): TransactionCommand {
  parseQuery(query, []);
  rejectConditionalHeaders(head);
  const idempotencyKey = checkIdempotencyKey(head.idempotencyKey);
  return { type: 'transaction', conditions: [], writes: [], reads: [], idempotencyKey };
}

const onlyTrue = z.literal(true, 'must be true').optional();
const condition = strictObjectSchema(
  {
    key: fields.keyFieldSchema,
    version: fields.versionFieldSchema.optional(),
    absent: onlyTrue,
    exists: onlyTrue,
  },
  { exactlyOne: ['version', 'absent', 'exists'] },
).describe('Has exactly one of `version`, `absent` and `exists`.');

const integer = z.int('must be an integer of at most 2^53 - 1').meta({ format: 'int64' });
const increment = strictObjectSchema(
  {
    op: z.literal('increment'),
    ...fields.preconditionFieldSchemas,
    by: integer,
    min: integer.nullish(),
    max: integer.nullish(),
    ttl: fields.ttlFieldSchema.optional(),
  },
  { atMostOne: [fields.conditionFieldNames] },
);

const delayMessage = `must be a number of seconds from 0 to ${delaySecondsMax}`;
const delay = z.number(delayMessage).min(0, delayMessage).max(delaySecondsMax, delayMessage);
const queueName = { pattern: fields.hashTagKeyPattern, maxLength: maxQueueNameBytes };
const enqueue = strictObjectSchema(
  {
    op: z.literal('enqueue'),
    key: fields.keyFieldSchema,
    ...fields.rowValueFieldSchemas,
    delay: delay.describe('Seconds before an enqueued job can be claimed.').optional(),
  },
  { exactlyOne: fields.valueFieldNames, documented: [{ properties: { key: queueName } }] },
);

const write = operationUnionSchema([
  fields.putSchema({ op: z.literal('put') }),
  fields.deleteSchema({ op: z.literal('delete') }),
  increment,
  enqueue,
]);

const isEmpty = { maxItems: 0 };
/** Schema of a transaction request body. Each list may be null, which is how Go serializes an empty slice. */
export const transactionSchema = strictObjectSchema(
  {
    if: boundedArraySchema(condition, transactionItemsMax).nullish(),
    do: boundedArraySchema(write, transactionItemsMax).nullish(),
    read: boundedArraySchema(fields.keyFieldSchema, transactionItemsMax).nullish(),
  },
  { documented: [{ not: { properties: { if: isEmpty, do: isEmpty, read: isEmpty } } }] },
).describe(
  'Specifies at least one key, and `do` writes each key at most once. Keys that share a {tag} are faster.',
);

/** Parses the body of a transaction request into a command. Throws `KvorumError` if it is invalid. */
function parseTransaction(body: Uint8Array, idempotencyKey: string, limits: Limits): TransactionCommand {
  const parts = validateJson(transactionSchema, parseJson(body), 'the body');
  return {
    type: 'transaction',
    conditions: (parts.if ?? []).map(({ key, version = null, absent }, index) => ({
      key: fields.parseKeyField(key, `if ${index}`),
      version,
      exists: absent === undefined,
    })),
    writes: (parts.do ?? []).map((row, index) => toWrite(row, `do ${index}`, limits)),
    reads: (parts.read ?? []).map((key, index) => fields.parseKeyField(key, `read ${index}`)),
    idempotencyKey,
  };
}

function toWrite(row: z.output<typeof write>, where: string, limits: Limits): TransactionWrite {
  if (row.op === 'put') return fields.rowToPut(row, where, limits);
  if (row.op === 'delete') return fields.rowToDelete(row, where);
  const key = fields.parseKeyField(row.key, where, limits.maxKeyBytes);
  if (row.op === 'enqueue') {
    const { contentType = '', delay = 0 } = row;
    const value = fields.decodeRowValueBytes(row, where, limits);
    return { type: 'enqueue', key, value, contentType, delayMs: secondsToMs(delay) };
  }
  const { by, min = null, max = null, ttl } = row;
  const ttlMs = ttl === undefined ? null : secondsToMs(ttl);
  return { type: 'increment', key, by, min, max, condition: fields.rowToWriteCondition(row), ttlMs };
}
