/**
 * JSON Schemas (OpenAPI 3.1 dialect) of the API's message bodies. They avoid null, `anyOf` and type lists,
 * which client generators interpret inconsistently.
 */
import { errorKinds } from '../../../core/errors.js';
import { configurationKinds } from '../../../core/protocol/model/configuration-kind.js';
import { requestSchemas } from './request-schemas.js';
import { count, integer, object, oneOf, text, valueForms, version } from './schema-builders.js';
import { transferSchemas } from './transfer-schemas.js';

const claimExpiresIn = { type: 'number', description: 'Seconds until the job claim expires.' } as const;
const attempt = {
  type: 'integer',
  minimum: 1,
  description: 'The number of this delivery of the job.',
} as const;
const seconds = { type: 'number', description: 'Seconds until the key ends, unless it is renewed.' } as const;
const identity = { id: text, storeId: text };

const transactionRow = object(
  { key: text, ...valueForms, contentType: text, version, absent: { type: 'boolean' } },
  ['value', 'valueBase64', 'contentType', 'version', 'absent'],
);

export const schemas = {
  WriteResult: object(
    {
      key: text,
      version: { ...version, description: 'The value of the ETag, without its quotes.' },
      partition: count,
      epoch: { ...integer, minimum: 1 },
      acks: { type: 'integer', minimum: 1, description: 'Replicas known to hold the write durably.' },
      expiresIn: seconds,
    },
    ['expiresIn'],
  ),
  ...requestSchemas,
  BatchResults: object({
    results: {
      type: 'array',
      description: 'One for each operation, in their order.',
      items: object(
        {
          status: { type: 'integer', description: 'What a request of its own would be answered with.' },
          version: { ...version, description: 'Of a 412: the current one.' },
          ...valueForms,
          contentType: text,
          expiresIn: seconds,
          claimExpiresIn,
          replayed: { type: 'boolean' },
          code: text,
          detail: text,
        },
        [
          'version',
          'value',
          'valueBase64',
          'contentType',
          'expiresIn',
          'claimExpiresIn',
          'replayed',
          'code',
          'detail',
        ],
      ),
    },
  }),
  KeyList: object(
    {
      keys: {
        type: 'array',
        description: 'In the order of their bytes.',
        items: object(
          {
            key: text,
            prefix: { ...text, description: 'Instead of `key`: there are keys that begin so, a level down.' },
            ...valueForms,
            contentType: text,
            version,
            expiresIn: seconds,
          },
          ['key', 'prefix', 'value', 'valueBase64', 'contentType', 'version', 'expiresIn'],
        ),
      },
      nextAfter: {
        ...text,
        description: 'Present if more may follow. Pass it as `after` to get the next page.',
      },
      count: { ...count, description: 'Instead of all else, where it was asked for.' },
    },
    ['keys', 'nextAfter', 'count'],
  ),
  History: object(
    {
      key: text,
      versions: {
        type: 'array',
        description: 'The newest first.',
        items: object(
          {
            version,
            deleted: { type: 'boolean', description: 'It is the deletion of the key.' },
            created: { type: 'boolean', description: 'The key was absent before.' },
            expiring: { type: 'boolean', description: 'With `includeTtl=true`: it had a TTL or an owner.' },
            bytes: { ...count, description: 'Of the value.' },
            contentType: text,
            ...valueForms,
          },
          ['deleted', 'created', 'expiring', 'bytes', 'contentType', 'value', 'valueBase64'],
        ),
      },
      nextAfter: {
        ...text,
        description: 'Present if more may follow. Pass it as `after` to get the next page.',
      },
    },
    ['nextAfter'],
  ),
  DeleteRangeResult: object(
    {
      deleted: count,
      complete: { type: 'boolean', description: 'False: there are more, ask again.' },
      count: { ...count, description: 'Instead of all else, of a dry run.' },
    },
    ['deleted', 'complete', 'count'],
  ),
  IncrementResult: object(
    {
      ...{ key: text, value: integer, version, partition: count, epoch: count, acks: count },
      ...{ expiresIn: seconds, claimExpiresIn },
      deadLettered: {
        type: 'boolean',
        description: 'A release moved the job to `key`, in the dead-letter queue.',
      },
    },
    ['value', 'partition', 'epoch', 'acks', 'expiresIn', 'claimExpiresIn', 'deadLettered'],
  ),
  ClaimResult: object({ key: text, ...valueForms, contentType: text, version, claimExpiresIn, attempt }, [
    'value',
    'valueBase64',
    'contentType',
    'attempt',
  ]),
  TransactionResult: object(
    {
      version: { ...version, description: 'Of all keys that it changed.' },
      incrementResults: {
        type: 'array',
        items: integer,
        description: 'The value after each increment, in order.',
      },
      enqueued: { type: 'array', items: text, description: 'The keys of the enqueued jobs, in order.' },
      rows: { type: 'array', items: transactionRow, description: 'Of `read`.' },
      truncated: {
        type: 'boolean',
        description: 'This is a retry, and the rows were too large to be stored.',
      },
    },
    ['version', 'incrementResults', 'enqueued', 'truncated'],
  ),
  Changes: object({
    changes: {
      type: 'array',
      items: object({ key: text, ...valueForms, contentType: text, version, deleted: { type: 'boolean' } }, [
        ...['value', 'valueBase64', 'contentType', 'deleted'],
      ]),
    },
    cursor: { ...text, description: 'For `since`.' },
  }),
  ...transferSchemas,
  Problem: {
    description: 'RFC 9457. Switch on `type` or `code`, which never change; texts may.',
    ...object(
      {
        type: { type: 'string', pattern: '^urn:kvorum:error:[a-z-]+$' },
        title: text,
        status: { type: 'integer', minimum: 400, maximum: 599 },
        detail: text,
        code: {
          type: 'string',
          description: 'Later releases may have more of them.',
          'x-extensible-enum': Object.keys(errorKinds),
        },
        retryable: { type: 'boolean', description: 'The same request may succeed later.' },
        applied: { ...oneOf('nothing', 'unknown'), description: 'What of the request was applied.' },
        rows: {
          type: 'array',
          items: transactionRow,
          description: 'Of a transaction: its keys as they are.',
        },
      },
      ['rows'],
    ),
  },
  Identity: object({
    subject: { ...text, description: 'Whom the store takes you for.' },
    access: { type: 'array', items: text, description: 'Names of the documents that allow you something.' },
    rules: {
      type: 'array',
      description: 'What you may do: all of them together.',
      items: object({
        keys: { type: 'array', items: text, description: 'Keys; with `*` at the end, all that begin so.' },
        verbs: { type: 'array', items: oneOf('read', 'write', 'delete', 'view') },
      }),
    },
  }),
  OpenApiDocument: { type: 'object', required: ['openapi', 'paths'] },
  Probe: object({ status: oneOf('ok') }),
  Index: object({
    name: text,
    worker: text,
    keys: text,
    explain: text,
    browse: { ...text, description: 'A page for people.' },
    links: { type: 'array', items: text },
  }),
  Status: object(
    {
      ringVersion: count,
      phase: oneOf('starting', 'ready', 'degraded', 'unavailable'),
      workers: {
        type: 'array',
        items: object(
          {
            id: text,
            url: text,
            pid: { ...count, description: 'Of this worker and of those that are connected to it.' },
            state: oneOf('ready', 'unreachable', 'draining'),
            zone: text,
            primaries: count,
            replicas: count,
          },
          ['pid'],
        ),
      },
      partitions: object({
        total: count,
        fullyReplicated: count,
        underReplicated: count,
        withoutQuorum: count,
        lowReplicationFactor: {
          ...count,
          description: 'Kept by fewer than three workers, whatever was asked for.',
        },
        moving: count,
      }),
      quarantine: {
        description:
          'Stores that lie beside the one in use on the disk of the worker that was asked, because they could not be believed.',
        ...object({
          count: count,
          bytes: count,
          retainedCount: {
            ...count,
            description:
              'Those among them that may hold what no other store has. Only a person deletes them.',
          },
          retainedBytes: count,
        }),
      },
      rejectedConfiguration: {
        type: 'array',
        description: 'The configuration that the responding worker rejects. Omitted if there is none.',
        items: object({ worker: text, kind: oneOf(...configurationKinds), reason: text }),
      },
      reportedBy: text,
    },
    ['rejectedConfiguration'],
  ),
  Activity: object(
    {
      worker: text,
      bootId: { type: 'string', description: 'Changes each time the worker starts.' },
      slotMs: { type: 'integer', description: 'The length of a slot of time.' },
      slots: {
        type: 'array',
        items: object({
          slot: { ...integer, description: 'The wall clock in milliseconds divided by `slotMs`.' },
          failed: {
            type: 'integer',
            description: 'Requests of all kinds that were answered with 500 or more.',
          },
          counts: {
            type: 'array',
            description:
              'Pairs: a bucket b, and how many writes took more than 2^((b-1)/4)/16 and at most 2^(b/4)/16 milliseconds.',
            items: { type: 'array', items: count, minItems: 2, maxItems: 2 },
          },
        }),
      },
      disk: {
        ...object({ usedBytes: count, freeBytes: count }),
        description: 'Of the worker’s folder; left out if it cannot be told now.',
      },
    },
    ['disk'],
  ),
  Explanation: object({
    key: text,
    partition: count,
    epoch: count,
    primary: text,
    voters: {
      type: 'array',
      items: object(
        {
          id: text,
          url: text,
          reachable: { type: 'boolean' },
          lag: { ...count, description: 'Entries that it lacks; left out if that is not known here.' },
        },
        ['url', 'lag'],
      ),
    },
    learners: { type: 'array', items: text },
    quorum: count,
    toleratesReplicaLoss: {
      type: 'boolean',
      description: 'One more replica may be lost and the key can still be written.',
    },
    reportedBy: text,
  }),
  Ring: object({
    formatVersion: { ...count, description: 'What workers may write; it rises after an upgrade.' },
    clusterId: text,
    version: count,
    epochCounter: count,
    partitionCount: count,
    replicationFactor: count,
    members: {
      type: 'object',
      additionalProperties: object({
        host: text,
        peerPort: count,
        clientPort: count,
        zone: text,
        state: oneOf('active', 'draining'),
      }),
    },
    partitions: {
      type: 'array',
      items: object({
        epoch: count,
        attempt: count,
        primary: object({ ...identity, bootCount: count }),
        voters: { type: 'array', items: object(identity) },
        learners: { type: 'array', items: object(identity) },
      }),
    },
  }),
} as const;
