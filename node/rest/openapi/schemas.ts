/**
 * JSON Schemas (OpenAPI 3.1 dialect) of the API's message bodies. They avoid null, `anyOf` and type lists,
 * which client generators interpret inconsistently.
 */
import { errorKinds } from '../../../core/errors.js';
import { configurationKinds } from '../../../core/protocol/model/configuration-kind.js';
import { requestSchemas } from './request-schemas.js';
import {
  count,
  integer,
  nextAfterSchema,
  object,
  oneOf,
  text,
  valueFieldSchemas,
  version,
} from './schema-builders.js';
import { exportImportSchemas } from './export-import-schemas.js';

const claimExpiresIn = { type: 'number', description: 'Seconds until the job claim expires.' } as const;
const attempt = {
  type: 'integer',
  minimum: 1,
  description: 'The number of this delivery of the job.',
} as const;
const seconds = {
  type: 'number',
  description: 'Seconds until the key expires, unless it is renewed.',
} as const;
const valueFields = ['value', 'valueBase64', 'contentType'];
const identity = { id: text, storeId: text };

const transactionRow = object(
  { key: text, ...valueFieldSchemas, contentType: text, version, absent: { type: 'boolean' } },
  [...valueFields, 'version', 'absent'],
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
      description: 'One result per operation, in request order.',
      items: object(
        {
          status: { type: 'integer', description: 'The HTTP status of the equivalent single-key request.' },
          version: { ...version, description: 'For status 412, the current version.' },
          ...valueFieldSchemas,
          contentType: text,
          expiresIn: seconds,
          claimExpiresIn,
          replayed: { type: 'boolean' },
          code: text,
          detail: text,
        },
        ['version', ...valueFields, 'expiresIn', 'claimExpiresIn', 'replayed', 'code', 'detail'],
      ),
    },
  }),
  KeyList: object(
    {
      keys: {
        type: 'array',
        description: 'The keys, in byte order.',
        items: object(
          {
            key: text,
            prefix: {
              ...text,
              description: 'Instead of `key`: a common prefix of keys grouped by `delimiter`.',
            },
            ...valueFieldSchemas,
            contentType: text,
            version,
            expiresIn: seconds,
          },
          ['key', 'prefix', ...valueFields, 'version', 'expiresIn'],
        ),
      },
      nextAfter: nextAfterSchema,
      count: { ...count, description: 'With `count=true`: the number of keys, and the only field.' },
    },
    ['keys', 'nextAfter', 'count'],
  ),
  History: object(
    {
      key: text,
      versions: {
        type: 'array',
        description: 'The versions, latest first.',
        items: object(
          {
            version,
            deleted: { type: 'boolean', description: 'This version deleted the key.' },
            created: { type: 'boolean', description: 'This version created the key.' },
            expiring: { type: 'boolean', description: 'With `includeTtl=true`: it had a TTL or an owner.' },
            bytes: { ...count, description: 'The size of the value.' },
            contentType: text,
            ...valueFieldSchemas,
          },
          ['deleted', 'created', 'expiring', 'bytes', 'contentType', 'value', 'valueBase64'],
        ),
      },
      nextAfter: nextAfterSchema,
    },
    ['nextAfter'],
  ),
  DeleteRangeResult: object(
    {
      deleted: count,
      complete: {
        type: 'boolean',
        description: 'If false, repeat the request to delete the remaining keys.',
      },
      count: { ...count, description: 'With `dryRun=true`: the number of keys, and the only field.' },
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
  ClaimResult: object(
    { key: text, ...valueFieldSchemas, contentType: text, version, claimExpiresIn, attempt },
    [...valueFields, 'attempt'],
  ),
  TransactionResult: object(
    {
      version: { ...version, description: 'The new version of all written keys.' },
      incrementResults: {
        type: 'array',
        items: integer,
        description: 'The value after each increment, in order.',
      },
      enqueued: { type: 'array', items: text, description: 'The keys of the enqueued jobs, in order.' },
      rows: { type: 'array', items: transactionRow, description: 'The keys requested in `read`.' },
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
      items: object(
        { key: text, ...valueFieldSchemas, contentType: text, version, deleted: { type: 'boolean' } },
        [...valueFields, 'deleted'],
      ),
    },
    cursor: { ...text, description: 'Pass it as `since` to continue.' },
  }),
  ...exportImportSchemas,
  Problem: {
    description:
      'Problem details (RFC 9457). Switch on `type` or `code`, which are stable. The texts may change.',
    ...object(
      {
        type: { type: 'string', pattern: '^urn:kvorum:error:[a-z-]+$' },
        title: text,
        status: { type: 'integer', minimum: 400, maximum: 599 },
        detail: text,
        code: {
          type: 'string',
          description: 'The error code. Later releases may add codes.',
          'x-extensible-enum': Object.keys(errorKinds),
        },
        retryable: { type: 'boolean', description: 'The same request may succeed later.' },
        applied: {
          ...oneOf('nothing', 'unknown'),
          description: 'Whether the request may have been applied.',
        },
        rows: {
          type: 'array',
          items: transactionRow,
          description: 'For a rejected transaction, the current state of its keys.',
        },
      },
      ['rows'],
    ),
  },
  Identity: object({
    subject: { ...text, description: 'The authenticated identity.' },
    access: { type: 'array', items: text, description: 'The names of the access policies that apply.' },
    rules: {
      type: 'array',
      description: 'The rules that apply. Their permissions are combined.',
      items: object({
        keys: { type: 'array', items: text, description: 'Key patterns. A trailing `*` matches any suffix.' },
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
    browse: { ...text, description: 'The path of the data browser.' },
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
            pid: {
              ...count,
              description: 'The process ID. Known only for this worker and its connected peers.',
            },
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
          description: 'Partitions with fewer than three voters, regardless of the replication factor.',
        },
        moving: count,
      }),
      quarantine: {
        description: 'The quarantined local stores of the responding worker.',
        ...object({
          count: count,
          bytes: count,
          retainedCount: {
            ...count,
            description:
              'Stores that may hold the only copy of some data. They are never deleted automatically.',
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
      slotMs: { type: 'integer', description: 'The length of a time slot in milliseconds.' },
      slots: {
        type: 'array',
        items: object({
          slot: { ...integer, description: 'The wall clock in milliseconds divided by `slotMs`.' },
          failed: { type: 'integer', description: 'The number of requests that failed with a 5xx status.' },
          counts: {
            type: 'array',
            description:
              'Pairs of a bucket b and the number of writes that took more than 2^((b-1)/4)/16 and at most 2^(b/4)/16 milliseconds.',
            items: { type: 'array', items: count, minItems: 2, maxItems: 2 },
          },
        }),
      },
      disk: {
        ...object({ usedBytes: count, freeBytes: count }),
        description: 'Disk usage of the data directory. Omitted if it cannot be read.',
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
          lag: { ...count, description: 'The number of entries that the voter lacks. Omitted if unknown.' },
        },
        ['url', 'lag'],
      ),
    },
    learners: { type: 'array', items: text },
    quorum: count,
    toleratesReplicaLoss: {
      type: 'boolean',
      description: 'Whether the key remains writable after the loss of one more replica.',
    },
    reportedBy: text,
  }),
  Ring: object({
    formatVersion: {
      ...count,
      description: 'The data format that workers may write. It increases after an upgrade.',
    },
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
