/** Multi-key operations in the OpenAPI specification. */
import { delimiterBytesMax } from '../../../core/protocol/range-read.js';
import { batchKeyLengthMax } from '../batch/batch-body.js';
import {
  header,
  idempotencyKey,
  problems,
  query,
  queryKey,
  reading,
  replayed,
  requestId,
  writing,
} from './parts.js';
import { keySchema, prefixSchema } from './schema-parts.js';

const json = (schema: string) => ({
  'application/json': { schema: { $ref: `#/components/schemas/${schema}` } },
});
const text = { type: 'string' };
const flag = { type: 'boolean', default: false };
const lines = { 'application/x-ndjson': { schema: { type: 'string' } } };

const range = [
  query('prefix', 'Selects the keys with this prefix.', prefixSchema),
  query('start', 'Instead of `prefix`: the first key that counts.', prefixSchema),
  query('end', 'The first key behind the range.', keySchema),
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
      ...problems(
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
      query('after', 'The last key of the page before.', keySchema),
      query('limit', 'Keys on a page.', { type: 'integer', minimum: 1, maximum: 1_000, default: 1_000 }),
      query('reverse', 'From the last key to the first.', flag),
      query('delimiter', 'One level: keys that have this further on count as one row, `prefix`.', {
        ...keySchema,
        maxLength: delimiterBytesMax,
      }),
      query('values', 'With their values, up to 8 MiB.', flag),
      query('includeTtl', 'With the seconds that keys have which end by themselves.', flag),
      query('count', 'How many there are, and nothing else.', flag),
      query('consistency', '`eventual`: any replica may answer.', {
        ...text,
        enum: ['linearizable', 'eventual'],
        default: 'linearizable',
      }),
      requestId,
    ],
    responses: { '200': { description: 'The page.', content: json('KeyList') }, ...reading },
  },
  delete: {
    operationId: 'deleteKeys',
    summary: 'Deletes the keys of a range, for about five seconds at a time',
    parameters: [
      ...range,
      query('all', 'Needed where the range is everything.', flag),
      query('dryRun', 'Only tells how many there are, as `count`.', flag),
      requestId,
    ],
    responses: {
      '200': {
        description: 'How many were deleted, and whether that is all.',
        content: json('DeleteRangeResult'),
      },
      ...reading,
      ...problems('outcome-unknown', 'disk-full'),
    },
  },
};

export const historyOperations = {
  get: {
    operationId: 'getHistory',
    summary: 'The versions that a key had, the newest first, as far as the history reaches back',
    parameters: [
      queryKey,
      query('limit', 'Versions in one answer.', {
        type: 'integer',
        minimum: 1,
        maximum: 1_000,
        default: 100,
      }),
      query('after', 'Continues after the previous page.', { ...text, pattern: '^[1-9][0-9]{0,14}$' }),
      query('values', 'With their values.', flag),
      query('includeTtl', 'Marks the versions that had a TTL or an owner as `expiring`.', flag),
      requestId,
    ],
    responses: { '200': { description: 'The versions.', content: json('History') }, ...reading },
  },
};

export const exportOperations = {
  get: {
    operationId: 'exportKeys',
    summary: 'Exports the keys of a range with their values and expiry times',
    parameters: [
      ...range,
      query('omitExpiring', 'Omits keys with a TTL and dependent keys.', flag),
      query('limit', 'Returns one page of at most this many keys as JSON, instead of a stream.', {
        type: 'integer',
        minimum: 1,
        maximum: 1_000,
      }),
      query('after', 'Starts after this key.', keySchema),
      requestId,
    ],
    responses: {
      '200': {
        description: 'NDJSON that ends with the trailer `{"end":true,"rows":…}`; with `limit`, one page.',
        content: { ...lines, ...json('ExportPage') },
      },
      ...reading,
      ...problems('disk-full'),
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
        headers: { 'Idempotency-Replayed': replayed },
        content: json('TransactionResult'),
      },
      ...writing,
      ...problems(
        'malformed-body',
        'hash-tag-mismatch',
        'not-an-integer',
        'out-of-bounds',
        'upgrade-not-finalized',
      ),
      ...problems('value-too-large', 'body-too-large'),
    },
  },
};

export const watchOperations = {
  get: {
    operationId: 'watch',
    summary: 'Changes as they are committed',
    parameters: [
      query('key', 'A key to watch; up to 64 keys and prefixes.', {
        type: 'array',
        maxItems: 64,
        items: keySchema,
      }),
      query('prefix', 'A prefix to watch. An empty prefix selects all keys.', {
        type: 'array',
        maxItems: 64,
        items: prefixSchema,
      }),
      query('values', 'With their values.', flag),
      query('initial', 'First the state, as events, then `synced`. Not with `wait`.', flag),
      query('since', 'The cursor from which to resume.', {
        ...text,
        pattern: '^[0-9]+[.][A-Za-z0-9_-]+$',
      }),
      query('wait', 'Instead of a stream, one answer: after the first change, or so many seconds.', {
        type: 'integer',
        minimum: 0,
        maximum: 60,
      }),
      header('Last-Event-ID', 'The newest `id` of a stream that broke: goes before `since`.'),
      requestId,
    ],
    responses: {
      '200': {
        description: 'Server-sent events `put`, `delete`, `synced`, `reset` and `gap`; or one answer.',
        content: { 'text/event-stream': { schema: text }, ...json('Changes') },
      },
      ...reading,
      ...problems('history-compacted'),
    },
  },
};

const importing = (operationId: string) => ({
  operationId,
  summary: 'Stores what an export has given',
  parameters: [
    query('partial', 'The file need not have the last line of an export.', flag),
    query(
      'onConflict',
      'Compares each row with what is there, and writes where there is no key; `replace`: also where it has another value.',
      { ...text, enum: ['skip', 'overwrite'] },
    ),
    query('dryRun', 'With `onConflict`: only tells what would be written.', flag),
    query(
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
    ...problems(
      'invalid-import',
      'import-interrupted',
      'malformed-query',
      'unknown-parameter',
      'malformed-header',
    ),
    ...problems(
      'overloaded',
      'method-not-allowed',
      'origin-not-allowed',
      'internal',
      'upgrade-not-finalized',
    ),
  },
});

export const importOperations = { put: importing('importKeys'), post: importing('importKeysByPost') };
