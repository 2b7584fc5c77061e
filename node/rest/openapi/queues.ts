/** The OpenAPI definitions of the job queue routes, `/v1/queue`, `/v1/claim` and `/v1/redrive`. */
import { claimSecondsMax, maxQueueNameBytes } from '../../../core/protocol/model/queue.js';
import { defaultRetryPolicy, maxAllowedJobAttempts } from '../../../core/protocol/model/retry-policy.js';
import { hashTagKeyPattern } from '../../service/write-field-schemas.js';
import {
  idempotencyKeyParameter,
  errorResponses,
  queryParameter,
  readErrorCodes,
  requestIdParameter,
  writeErrorCodes,
  waitParameter,
  writeHeaders,
  waitedSecondsHeaders,
} from './components.js';
import { keySchema, responseOf } from './schema-builders.js';

const seconds = { type: 'number', minimum: 0, maximum: claimSecondsMax };

const queueName = { type: 'string', maxLength: maxQueueNameBytes, pattern: hashTagKeyPattern };
const queueParameter = {
  ...queryParameter('prefix', 'The queue, such as `{jobs}/`.', queueName),
  required: true,
};

export const queueOperations = {
  get: {
    operationId: 'getQueueStats',
    summary: 'Counts the jobs of a queue by state',
    parameters: [queueParameter, requestIdParameter],
    responses: {
      '200': responseOf('QueueStats', 'The counts. All are 0 for an unused queue.'),
      ...readErrorCodes,
    },
  },
};

export const claimOperations = {
  post: {
    operationId: 'claimJob',
    summary: 'Claims the first available job of a queue',
    parameters: [
      queueParameter,
      queryParameter('ttl', 'Seconds until the claim expires, unless it is renewed.', {
        type: 'number',
        exclusiveMinimum: 0,
        maximum: claimSecondsMax,
        default: 30,
      }),
      waitParameter('Seconds to wait if no job is available.'),
      queryParameter('maxAttempts', 'Failed attempts after which the job is dead-lettered; 0 for no limit.', {
        type: 'integer',
        minimum: 0,
        maximum: maxAllowedJobAttempts,
        default: defaultRetryPolicy.maxAttempts,
      }),
      queryParameter(
        'retryAfter',
        'Seconds of backoff after the first attempt. It doubles with each further attempt.',
        { ...seconds, default: defaultRetryPolicy.retryAfterMs / 1_000 },
      ),
      queryParameter(
        'maxRetryAfter',
        'Maximum backoff in seconds. Defaults to 900, or to `retryAfter` if that is larger.',
        seconds,
      ),
      idempotencyKeyParameter,
      requestIdParameter,
    ],
    responses: {
      '200': responseOf('ClaimResult', 'The job. `DELETE` with its version in `If-Match` completes it.', {
        ...writeHeaders,
        ...waitedSecondsHeaders,
      }),
      '204': { description: 'No job is available.', headers: waitedSecondsHeaders },
      ...writeErrorCodes,
      ...errorResponses('ttl-expired'),
    },
  },
};

export const redriveOperations = {
  post: {
    operationId: 'redriveJob',
    summary: 'Moves a dead-lettered job back to its original key, and resets its attempt count',
    parameters: [
      {
        ...queryParameter('key', 'A key in the dead-letter queue, which is the prefix `QUEUE~dead/`.', {
          ...keySchema,
          pattern: `${hashTagKeyPattern.slice(0, -1)}~dead/[^\\x00]*~[0-9a-z]+-[0-9a-z]+$`,
        }),
        required: true,
      },
      idempotencyKeyParameter,
      requestIdParameter,
    ],
    responses: {
      '200': responseOf(
        'WriteResult',
        'The job is in its queue again, under the returned key.',
        writeHeaders,
      ),
      ...writeErrorCodes,
      ...errorResponses('key-not-found'),
    },
  },
};
