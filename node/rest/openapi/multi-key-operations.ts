/** Multi-key operations in the OpenAPI specification. */
import { delimiterBytesMax } from '../../../core/protocol/messages/range-read.js';
import { batchKeyLengthMax } from '../routes/batch-body.js';
import {
  headerParameter,
  idempotencyKey,
  errorResponses,
  queryParameter,
  queryKey,
  readErrorCodes,
  replayedHeader,
  requestId,
  writeErrorCodes,
} from './components.js';
import { keySchema, prefixSchema } from './schema-builders.js';

const json = (schema: string) => ({
  'application/json': { schema: { $ref: `#/components/schemas/${schema}` } },
});
const text = { type: 'string' };
const flag = { type: 'boolean', default: false };
const lines = { 'application/x-ndjson': { schema: { type: 'string' } } };

const range = [
  queryParameter('prefix', 'Selects the keys with this prefix.', prefixSchema),
  queryParameter('start', 'Instead of `prefix`: the first key that counts.', prefixSchema),
  queryParameter('end', 'The first key behind the range.', keySchema),
];
/** A batch response: either per-operation results, or an error for the entire request. */
const results = (description: string) => ({
  description,
  content: { ...json('BatchResults'), 'application/problem+json': json('Problem')['application/json'] },
});

export const batchOperations = {
  post: {
    operationId: 'batch',
    summary: 'Up to 1,000 operations at once, each for itself',
    parameters: [
      { ...idempotencyKey, schema: { ...idempotencyKey.schema, maxLength: batchKeyLengthMax } },
      requestId,
    ],
    requestBody: { required: true, content: json('Batch') },
    responses: {
      ...errorResponses(
        ...(['malformed-body', 'malformed-query', 'unknown-parameter', 'malformed-header'] as const),
        ...(['malformed-request', 'origin-not-allowed', 'method-not-allowed', 'request-timeout'] as const),
        ...(['value-too-large', 'body-too-large', 'uri-too-long', 'headers-too-large'] as const),
      ),
      '200': { description: 'Every operation has its answer.', content: json('BatchResults') },
      '429': results('Some were refused: send the same batch again.'),
      '503': results('Some could not be performed: send the same batch again.'),
      '504': results('The outcome of some is unknown.'),
      '507': results('A disk is full.'),
    },
  },
};

export const listOperations = {
  get: {
    operationId: 'listKeys',
    summary: 'The keys of a range, a page at a time',
    parameters: [
      ...range,
      queryParameter('after', 'The last key of the page before.', keySchema),
      queryParameter('limit', 'Keys on a page.', {
        type: 'integer',
        minimum: 1,
        maximum: 1_000,
        default: 1_000,
      }),
      queryParameter('reverse', 'From the last key to the first.', flag),
      queryParameter('delimiter', 'One level: keys that have this further on count as one row, `prefix`.', {
        ...keySchema,
        maxLength: delimiterBytesMax,
      }),
      queryParameter('values', 'With their values, up to 8 MiB.', flag),
      queryParameter('includeTtl', 'With the seconds that keys have which end by themselves.', flag),
      queryParameter('count', 'How many there are, and nothing else.', flag),
      queryParameter('consistency', '`eventual`: any replica may answer.', {
        ...text,
        enum: ['linearizable', 'eventual'],
        default: 'linearizable',
      }),
      requestId,
    ],
    responses: { '200': { description: 'The page.', content: json('KeyList') }, ...readErrorCodes },
  },
  delete: {
    operationId: 'deleteKeys',
    summary: 'Deletes the keys of a range, for about five seconds at a time',
    parameters: [
      ...range,
      queryParameter('all', 'Needed where the range is everything.', flag),
      queryParameter('dryRun', 'Only tells how many there are, as `count`.', flag),
      requestId,
    ],
    responses: {
      '200': {
        description: 'How many were deleted, and whether that is all.',
        content: json('DeleteRangeResult'),
      },
      ...readErrorCodes,
      ...errorResponses('outcome-unknown', 'disk-full'),
    },
  },
};

export const historyOperations = {
  get: {
    operationId: 'getHistory',
    summary: 'The versions that a key had, the newest first, as far as the history reaches back',
    parameters: [
      queryKey,
      queryParameter('limit', 'Versions in one answer.', {
        type: 'integer',
        minimum: 1,
        maximum: 1_000,
        default: 100,
      }),
      queryParameter('after', 'Continues after the previous page.', {
        ...text,
        pattern: '^[1-9][0-9]{0,14}$',
      }),
      queryParameter('values', 'With their values.', flag),
      queryParameter('includeTtl', 'Marks the versions that had a TTL or an owner as `expiring`.', flag),
      requestId,
    ],
    responses: { '200': { description: 'The versions.', content: json('History') }, ...readErrorCodes },
  },
};

export const exportOperations = {
  get: {
    operationId: 'exportKeys',
    summary: 'Exports the keys of a range with their values and expiry times',
    parameters: [
      ...range,
      queryParameter('omitExpiring', 'Omits keys with a TTL and dependent keys.', flag),
      queryParameter('limit', 'Returns one page of at most this many keys as JSON, instead of a stream.', {
        type: 'integer',
        minimum: 1,
        maximum: 1_000,
      }),
      queryParameter('after', 'Starts after this key.', keySchema),
      requestId,
    ],
    responses: {
      '200': {
        description: 'NDJSON that ends with the trailer `{"end":true,"rows":…}`; with `limit`, one page.',
        content: { ...lines, ...json('ExportPage') },
      },
      ...readErrorCodes,
      ...errorResponses('disk-full'),
    },
  },
};

export const transactionOperations = {
  post: {
    operationId: 'transact',
    summary: 'Operations on keys of one {tag}: all of them or none',
    parameters: [idempotencyKey, requestId],
    requestBody: { required: true, content: json('Transaction') },
    responses: {
      '200': {
        description: 'All is applied, and what was asked for is read.',
        headers: { 'Idempotency-Replayed': replayedHeader },
        content: json('TransactionResult'),
      },
      ...writeErrorCodes,
      ...errorResponses(
        'malformed-body',
        'hash-tag-mismatch',
        'not-an-integer',
        'out-of-bounds',
        'upgrade-not-finalized',
      ),
      ...errorResponses('value-too-large', 'body-too-large'),
    },
  },
};

export const watchOperations = {
  get: {
    operationId: 'watch',
    summary: 'Changes as they are committed',
    parameters: [
      queryParameter('key', 'A key to watch; up to 64 keys and prefixes.', {
        type: 'array',
        maxItems: 64,
        items: keySchema,
      }),
      queryParameter('prefix', 'A prefix to watch. An empty prefix selects all keys.', {
        type: 'array',
        maxItems: 64,
        items: prefixSchema,
      }),
      queryParameter('values', 'With their values.', flag),
      queryParameter('initial', 'First the state, as events, then `synced`. Not with `wait`.', flag),
      queryParameter('since', 'The cursor from which to resume.', {
        ...text,
        pattern: '^[0-9]+[.][A-Za-z0-9_-]+$',
      }),
      queryParameter('wait', 'Instead of a stream, one answer: after the first change, or so many seconds.', {
        type: 'integer',
        minimum: 0,
        maximum: 60,
      }),
      headerParameter('Last-Event-ID', 'The newest `id` of a stream that broke: goes before `since`.'),
      requestId,
    ],
    responses: {
      '200': {
        description: 'Server-sent events `put`, `delete`, `synced`, `reset` and `gap`; or one answer.',
        content: { 'text/event-stream': { schema: text }, ...json('Changes') },
      },
      ...readErrorCodes,
      ...errorResponses('history-compacted'),
    },
  },
};

const importOperation = (operationId: string) => ({
  operationId,
  summary: 'Stores what an export has given',
  parameters: [
    queryParameter('partial', 'The file need not have the last line of an export.', flag),
    queryParameter(
      'onConflict',
      'Compares each row with what is there, and writes where there is no key; `replace`: also where it has another value.',
      { ...text, enum: ['skip', 'overwrite'] },
    ),
    queryParameter('dryRun', 'With `onConflict`: only tells what would be written.', flag),
    queryParameter(
      'missingOwner',
      'Lists the rows whose owner does not exist in `ownerMissingLines`, instead of failing.',
      {
        ...text,
        enum: ['report'],
      },
    ),
    idempotencyKey,
  ],
  requestBody: { required: true, content: lines },
  responses: {
    '200': { description: 'All is stored.', content: json('ImportResult') },
    ...errorResponses(
      'invalid-import',
      'import-interrupted',
      'malformed-query',
      'unknown-parameter',
      'malformed-header',
    ),
    ...errorResponses(
      'overloaded',
      'method-not-allowed',
      'origin-not-allowed',
      'internal',
      'upgrade-not-finalized',
    ),
  },
});

export const importOperations = {
  put: importOperation('importKeys'),
  post: importOperation('importKeysByPost'),
};
