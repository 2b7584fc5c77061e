/** Multi-key operations in the OpenAPI specification. */
import { maxDelimiterBytes } from '../../../core/protocol/messages/range-read.js';
import { batchKeyLengthMax } from '../routes/batch-endpoint.js';
import { multiplexMediaType } from '../routes/multiplex-stream.js';
import {
  headerParameter,
  idempotencyKeyParameter,
  errorResponses,
  queryParameter,
  keyQueryParameter,
  readErrorCodes,
  requestIdParameter,
  writeErrorCodes,
  booleanQueryParameter,
  waitParameter,
  idempotentReplayHeaders,
  consistencySchema,
} from './components.js';
import {
  json,
  responseOf,
  keySchema,
  prefixSchema,
  stringSchema,
  arraySchema,
  oneOfSchema,
} from './schema-builders.js';

const pageLimit = { type: 'integer', minimum: 1, maximum: 1_000 };
const lines = { 'application/x-ndjson': { schema: { type: 'string' } } };

const range = [
  queryParameter('prefix', 'Selects the keys with this prefix.', prefixSchema),
  queryParameter('start', 'Instead of `prefix`: the inclusive start of the range.', prefixSchema),
  queryParameter('end', 'The exclusive end of the range.', keySchema),
];
/**
 * Returns the OpenAPI definition of a batch response, which has either one result per operation or an error
 * for the entire request.
 */
const results = (description: string) => ({
  description,
  content: { ...json('BatchResults'), 'application/problem+json': json('Problem')['application/json'] },
});

const batchKeySchema = { ...idempotencyKeyParameter.schema, maxLength: batchKeyLengthMax };

export const batchOperations = {
  post: {
    operationId: 'batch',
    summary: 'Executes up to 1,000 independent operations',
    parameters: [{ ...idempotencyKeyParameter, schema: batchKeySchema }, requestIdParameter],
    requestBody: { required: true, content: json('Batch') },
    responses: {
      ...errorResponses(
        ...(['malformed-body', 'malformed-query', 'unknown-parameter', 'malformed-header'] as const),
        ...(['malformed-request', 'origin-not-allowed', 'method-not-allowed', 'request-timeout'] as const),
        ...(['value-too-large', 'body-too-large', 'uri-too-long', 'headers-too-large'] as const),
      ),
      '200': responseOf('BatchResults', 'All operations completed. Each has its own status.'),
      '429': results('Some operations were rejected. Retry the same batch.'),
      '503': results('Some operations could not be executed. Retry the same batch.'),
      '504': results('The outcome of some operations is unknown.'),
      '507': results('A disk is full.'),
    },
  },
};

export const multiplexOperations = {
  post: {
    operationId: 'multiplex',
    summary: 'Executes up to 256 single-key requests, and streams each response when it is ready',
    parameters: [requestIdParameter],
    requestBody: { required: true, content: json('Multiplex') },
    responses: {
      ...errorResponses(
        ...(['malformed-body', 'malformed-query', 'unknown-parameter', 'malformed-header'] as const),
        ...(['malformed-request', 'origin-not-allowed', 'method-not-allowed', 'request-timeout'] as const),
        ...(['body-too-large', 'uri-too-long', 'headers-too-large', 'overloaded'] as const),
      ),
      '200': {
        description:
          'One response per request, in order of completion: a line of JSON with `index`, `status`, ' +
          '`headers` and `length`, followed by `length` bytes of body and a line break.',
        content: { [multiplexMediaType]: { schema: { type: 'string' } } },
      },
    },
  },
};

export const listOperations = {
  get: {
    operationId: 'listKeys',
    summary: 'Lists the keys in a range, with pagination',
    parameters: [
      ...range,
      queryParameter('after', 'The `nextAfter` of the previous page.', keySchema),
      queryParameter('limit', 'The maximum number of keys per page.', { ...pageLimit, default: 1_000 }),
      booleanQueryParameter('reverse', 'Lists in descending order.'),
      queryParameter(
        'delimiter',
        'Groups keys that contain the delimiter after the prefix into one `prefix` row.',
        { ...keySchema, maxLength: maxDelimiterBytes },
      ),
      booleanQueryParameter('values', 'Includes the values, up to 8 MiB per page.'),
      booleanQueryParameter('includeTtl', 'Includes the remaining TTL of each key that has one.'),
      booleanQueryParameter('count', 'Returns only the number of keys.'),
      queryParameter('consistency', 'With `eventual`, any replica may respond.', consistencySchema),
      requestIdParameter,
    ],
    responses: { '200': responseOf('KeyList', 'The page.'), ...readErrorCodes },
  },
  delete: {
    operationId: 'deleteKeys',
    summary: 'Deletes the keys in a range, for up to about five seconds per request',
    parameters: [
      ...range,
      booleanQueryParameter('all', 'Required to delete all keys.'),
      booleanQueryParameter('dryRun', 'Returns the number of keys as `count`, without deleting them.'),
      requestIdParameter,
    ],
    responses: {
      '200': responseOf(
        'DeleteRangeResult',
        'The number of deleted keys, and whether the deletion is complete.',
      ),
      ...readErrorCodes,
      ...errorResponses('outcome-unknown', 'disk-full'),
    },
  },
};

const historyCursor = { ...stringSchema, pattern: '^[1-9][0-9]{0,14}$' };

export const historyOperations = {
  get: {
    operationId: 'getHistory',
    summary: 'Lists the retained versions of a key, latest first',
    parameters: [
      keyQueryParameter,
      queryParameter('limit', 'The maximum number of versions per page.', { ...pageLimit, default: 100 }),
      queryParameter('after', 'Continues after the previous page.', historyCursor),
      booleanQueryParameter('values', 'Includes the values.'),
      booleanQueryParameter('includeTtl', 'Marks the versions that had a TTL as `expiring`.'),
      requestIdParameter,
    ],
    responses: { '200': responseOf('History', 'The versions.'), ...readErrorCodes },
  },
};

export const exportOperations = {
  get: {
    operationId: 'exportKeys',
    summary: 'Exports the keys of a range with their values and expiry times',
    parameters: [
      ...range,
      booleanQueryParameter('omitExpiring', 'Omits keys with a TTL.'),
      queryParameter(
        'limit',
        'Returns one page of at most this many keys as JSON, instead of a stream.',
        pageLimit,
      ),
      queryParameter('after', 'Starts after this key.', keySchema),
      requestIdParameter,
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
    summary: 'Executes a strictly serializable transaction on any keys',
    parameters: [idempotencyKeyParameter, requestIdParameter],
    requestBody: { required: true, content: json('Transaction') },
    responses: {
      '200': responseOf('TransactionResult', 'The transaction was committed.', idempotentReplayHeaders),
      ...writeErrorCodes,
      ...errorResponses('malformed-body', 'too-many-partitions', 'not-an-integer', 'out-of-bounds'),
      ...errorResponses('value-too-large', 'body-too-large'),
    },
  },
};

const watchedKeys = { ...arraySchema(keySchema), maxItems: 64 };
const watchedPrefixes = { ...arraySchema(prefixSchema), maxItems: 64 };
const cursor = { ...stringSchema, pattern: '^[0-9]+[.][A-Za-z0-9_-]+$' };

export const watchOperations = {
  get: {
    operationId: 'watch',
    summary: 'Watches keys for committed changes',
    parameters: [
      queryParameter('key', 'A key to watch; up to 64 keys and prefixes.', watchedKeys),
      queryParameter('prefix', 'A prefix to watch. An empty prefix selects all keys.', watchedPrefixes),
      booleanQueryParameter('values', 'Includes the values.'),
      booleanQueryParameter(
        'initial',
        'Sends the existing keys first, followed by `synced`. Cannot be combined with `wait`.',
      ),
      queryParameter('since', 'The cursor from which to resume.', cursor),
      waitParameter('Long-polls instead of streaming: the maximum seconds to wait for a change.'),
      headerParameter(
        'Last-Event-ID',
        'The last `id` of an interrupted stream. Takes precedence over `since`.',
      ),
      requestIdParameter,
    ],
    responses: {
      '200': {
        description:
          'Server-sent events `put`, `delete`, `synced`, `reset` and `gap`. With `wait`, a JSON response.',
        content: { 'text/event-stream': { schema: stringSchema }, ...json('Changes') },
      },
      ...readErrorCodes,
      ...errorResponses('history-compacted'),
    },
  },
};

const importOperation = (operationId: string) => ({
  operationId,
  summary: 'Imports keys from an export file',
  parameters: [
    booleanQueryParameter('partial', 'Accepts a file without a trailer.'),
    queryParameter(
      'onConflict',
      'Compares each row with the current value. `skip` writes only absent keys; `overwrite` also replaces different values.',
      oneOfSchema('skip', 'overwrite'),
    ),
    booleanQueryParameter('dryRun', 'With `onConflict`: reports the outcomes without writing.'),
    idempotencyKeyParameter,
  ],
  requestBody: { required: true, content: lines },
  responses: {
    '200': responseOf('ImportResult', 'The import completed.'),
    ...errorResponses(
      'invalid-import',
      'import-interrupted',
      'malformed-query',
      'unknown-parameter',
      'malformed-header',
    ),
    ...errorResponses('overloaded', 'method-not-allowed', 'origin-not-allowed', 'internal'),
  },
});

export const importOperations = {
  put: importOperation('importKeys'),
  post: importOperation('importKeysByPost'),
};
