/** The OpenAPI definitions of the single-key routes, `/v1/kv` and `/v1/kv/{key}`. */
import { delaySecondsMax } from '../../../core/protocol/model/queue.js';
import { maxAllowedJobAttempts } from '../../../core/protocol/model/retry-policy.js';
import {
  idempotencyKeyParameter,
  ifMatchParameter,
  ifNoneMatchParameter,
  errorResponses,
  queryParameter,
  readParameters,
  readErrorCodes,
  requestIdParameter,
  versionParameter,
  writeErrorCodes,
  booleanQueryParameter,
  waitParameter,
  writeHeaders,
  waitedSecondsHeaders,
  idempotentReplayHeaders,
  readHeaders,
} from './components.js';
import { responseOf, safeIntegerSchema, ttlSecondsSchema, keyVersionSchema } from './schema-builders.js';

function valueResponses(content: object | null): Record<string, object> {
  return {
    '200': { description: 'The value.', headers: readHeaders, ...(content === null ? {} : { content }) },
    '304': { description: 'The version of the key matches `If-None-Match`.', headers: readHeaders },
    ...readErrorCodes,
    ...errorResponses('history-compacted'),
  };
}

const timeToLive = queryParameter(
  'ttl',
  'The TTL in seconds. `keep` preserves the expiry of an existing key, and fails if the key is absent.',
  // A positive number. The pattern cannot express the limit of 315,360,000 exactly.
  {
    type: 'string',
    pattern: '^(keep|0[.]0*[1-9][0-9]*|([1-9][0-9]{0,7}|[12][0-9]{8}|3[01][0-9]{7})([.][0-9]+)?)$',
  },
);
const pastVersion = queryParameter('version', 'Reads this earlier version of the key.', versionParameter);
const includeTtl = booleanQueryParameter('includeTtl', 'Returns the remaining TTL in `Kvorum-Expires-In`.');
const waitForLock = waitParameter(
  'With `ttl` and `If-None-Match: *`: seconds to wait for the key to be absent.',
);
const waitForChange = waitParameter(
  'Seconds to wait for a version that is not in `If-None-Match`, or without that header, for the key to exist.',
);
const raw = { schema: { type: 'string', contentMediaType: 'application/octet-stream' } };
const rawContent = { 'application/octet-stream': raw, '*/*': raw };
const writeResponse = (description: string) =>
  responseOf('WriteResult', description, { ...writeHeaders, ...waitedSecondsHeaders });
const writeParameters = [ifMatchParameter, ifNoneMatchParameter, idempotencyKeyParameter, requestIdParameter];

const deletionVersion = {
  required: true,
  description: 'The version of the deletion, for `minVersion`.',
  schema: keyVersionSchema,
};

const postOperation = (idSuffix: string) => ({
  operationId: `incrementValue${idSuffix}`,
  summary: 'Increments a counter, renews a TTL or a claim, enqueues a job, or releases a claim',
  parameters: [
    queryParameter(
      'increment',
      'The amount to add, which may be negative. An absent key counts as 0.',
      safeIntegerSchema,
    ),
    queryParameter('min', 'Rejects the increment if the result would be lower.', safeIntegerSchema),
    queryParameter('max', 'Rejects the increment if the result would be higher.', safeIntegerSchema),
    queryParameter('ttl', 'The TTL in seconds, if the increment creates the counter.', ttlSecondsSchema),
    queryParameter(
      'renew',
      'Instead of `increment`: extends an existing TTL or claim to this many seconds.',
      ttlSecondsSchema,
    ),
    booleanQueryParameter(
      'enqueue',
      'Instead of `increment`: adds the body as a job to the queue `key`, such as `{jobs}/`.',
    ),
    queryParameter('delay', 'With `enqueue`: seconds before the job can be claimed.', {
      type: 'number',
      minimum: 0,
      maximum: delaySecondsMax,
    }),
    queryParameter(
      'release',
      'Instead of `increment`: releases the claim on a job. It is retried after this many seconds, or after its exponential `backoff`; ' +
        'after its last attempt it is dead-lettered. `cancel` retries it immediately and does not count the attempt.',
      { type: 'string', pattern: '^(backoff|cancel|[0-9]+([.][0-9]+)?)?$' },
    ),
    queryParameter('minAttempt', 'With `release=backoff`: counts this delivery as at least this attempt.', {
      type: 'integer',
      minimum: 1,
      maximum: maxAllowedJobAttempts,
    }),
    ...writeParameters,
  ],
  requestBody: {
    required: false,
    description: 'With `enqueue`: the raw payload of the job.',
    content: rawContent,
  },
  responses: {
    '201': writeResponse('The job was enqueued under the returned key.'),
    '200': responseOf('IncrementResult', 'The result of the increment, renewal or release.', writeHeaders),
    ...writeErrorCodes,
    ...errorResponses('not-an-integer', 'out-of-bounds', 'precondition-required'),
    ...errorResponses('length-required', 'value-too-large', 'body-too-large', 'unsupported-media-type'),
  },
});

/**
 * Returns the OpenAPI path item of a single-key route. `idSuffix` is appended to each operation ID, from
 * which client generators derive function names.
 */
export const buildKeyPathItem = (parameter: object, idSuffix: string) => ({
  parameters: [parameter],
  get: {
    operationId: `getValue${idSuffix}`,
    summary: 'Reads a value',
    parameters: [...readParameters, waitForChange, includeTtl, pastVersion],
    responses: valueResponses(rawContent),
  },
  head: {
    operationId: `headValue${idSuffix}`,
    summary: 'Reads the headers of a value',
    parameters: [...readParameters, waitForChange, includeTtl, pastVersion],
    responses: valueResponses(null),
  },
  put: {
    operationId: `putValue${idSuffix}`,
    summary: 'Writes a value',
    parameters: [timeToLive, waitForLock, ...writeParameters],
    requestBody: { required: true, description: 'The raw value.', content: rawContent },
    responses: {
      '200': writeResponse('The value was replaced.'),
      '201': writeResponse('The key was created.'),
      ...writeErrorCodes,
      ...errorResponses('length-required', 'value-too-large', 'unsupported-media-type'),
      ...errorResponses('ttl-expired', 'body-too-large'),
    },
  },
  post: postOperation(idSuffix),
  delete: {
    operationId: `deleteValue${idSuffix}`,
    summary: 'Deletes a key',
    parameters: writeParameters,
    responses: {
      '204': {
        description: 'The key was deleted.',
        headers: { 'Kvorum-Version': deletionVersion, ...idempotentReplayHeaders },
      },
      ...writeErrorCodes,
      ...errorResponses('key-not-found'),
    },
  },
});
