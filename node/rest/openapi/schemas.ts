/**
 * JSON Schemas (OpenAPI 3.1 dialect) of the API's message bodies. They avoid null, `anyOf` and type lists,
 * which client generators interpret inconsistently.
 */
import { errorKinds } from '../../../core/errors.js';
import { configurationKinds } from '../../../core/protocol/model/configuration-kind.js';
import { requestSchemas } from './request-schemas.js';
import {
  array,
  boolean,
  count,
  described,
  integer,
  object,
  oneOf,
  text,
  version,
} from './schema-builders.js';

const claimExpiresIn = { type: 'number', description: 'Seconds until the job claim expires.' };
const attempt = { type: 'integer', minimum: 1, description: 'The number of this delivery of the job.' };
const seconds = { type: 'number', description: 'Seconds until the key expires, unless it is renewed.' };
const nextAfter = described(text, 'Present if more may follow. Pass it as `after` to get the next page.');
const replica = { id: text, storeId: text };

/** The optional properties that hold a value. A row has at most one of them. */
const valueFieldSchemas = {
  'value?': { ...text, description: 'The value, if it is valid UTF-8.' },
  'valueBase64?': { ...text, description: 'The value, if it is binary.' },
};
/** The optional properties that hold a value and its content type. */
const contentSchemas = { ...valueFieldSchemas, 'contentType?': text };

const transactionRow = object({ key: text, ...contentSchemas, 'version?': version, 'absent?': boolean() });

const batchResult = object({
  status: { type: 'integer', description: 'The HTTP status of the equivalent single-key request.' },
  'version?': described(version, 'For status 412, the current version.'),
  ...contentSchemas,
  'expiresIn?': seconds,
  'claimExpiresIn?': claimExpiresIn,
  'replayed?': boolean(),
  'code?': text,
  'detail?': text,
});

const listRow = object({
  'key?': text,
  'prefix?': described(text, 'Instead of `key`: a common prefix of keys grouped by `delimiter`.'),
  ...contentSchemas,
  'version?': version,
  'expiresIn?': seconds,
});

const historyRow = object({
  version,
  'deleted?': boolean('This version deleted the key.'),
  'created?': boolean('This version created the key.'),
  'expiring?': boolean('With `includeTtl=true`: it had a TTL or an owner.'),
  'bytes?': described(count, 'The size of the value.'),
  'contentType?': text,
  ...valueFieldSchemas,
});

const exportRow = object({
  key: text,
  ...contentSchemas,
  version,
  'ttl?': { type: 'number', description: 'The remaining TTL in seconds.' },
  'expiresAt?': { ...text, format: 'date-time', description: 'The expiry time of the key or of its owner.' },
  'notBefore?': { ...text, format: 'date-time', description: 'The end of the delay of a job.' },
  'owner?': described(text, 'The owner of a dependent key.'),
});

const accessRule = object({
  keys: array(text, 'Key patterns. A trailing `*` matches any suffix.'),
  verbs: array(oneOf('read', 'write', 'delete', 'view')),
});

const workerStatus = object({
  id: text,
  url: text,
  'pid?': described(count, 'The process ID. Known only for this worker and its connected peers.'),
  state: oneOf('ready', 'unreachable', 'draining'),
  zone: text,
  primaries: count,
  replicas: count,
});

const retainedCount = described(
  count,
  'Stores that may hold the only copy of some data. They are never deleted automatically.',
);

const activitySlot = object({
  slot: described(integer, 'The wall clock in milliseconds divided by `slotMs`.'),
  failed: { type: 'integer', description: 'The number of requests that failed with a 5xx status.' },
  counts: array(
    { ...array(count), minItems: 2, maxItems: 2 },
    'Pairs of a bucket b and the number of writes that took more than 2^((b-1)/4)/16 and at most 2^(b/4)/16 milliseconds.',
  ),
});

const voter = object({
  id: text,
  'url?': text,
  reachable: boolean(),
  'lag?': described(count, 'The number of entries that the voter lacks. Omitted if unknown.'),
});

const memberState = oneOf('active', 'draining');
const ringMember = object({ host: text, peerPort: count, clientPort: count, zone: text, state: memberState });
const ringPartition = object({
  epoch: count,
  attempt: count,
  primary: object({ ...replica, bootCount: count }),
  voters: array(object(replica)),
  learners: array(object(replica)),
});

export const schemas = {
  WriteResult: object({
    key: text,
    version: described(version, 'The value of the ETag, without its quotes.'),
    partition: count,
    epoch: { ...integer, minimum: 1 },
    acks: { type: 'integer', minimum: 1, description: 'Replicas known to hold the write durably.' },
    'expiresIn?': seconds,
  }),
  ...requestSchemas,
  BatchResults: object({ results: array(batchResult, 'One result per operation, in request order.') }),
  KeyList: object({
    'keys?': array(listRow, 'The keys, in byte order.'),
    'nextAfter?': nextAfter,
    'count?': described(count, 'With `count=true`: the number of keys, and the only field.'),
  }),
  History: object({
    key: text,
    versions: array(historyRow, 'The versions, latest first.'),
    'nextAfter?': nextAfter,
  }),
  DeleteRangeResult: object({
    'deleted?': count,
    'complete?': boolean('If false, repeat the request to delete the remaining keys.'),
    'count?': described(count, 'With `dryRun=true`: the number of keys, and the only field.'),
  }),
  IncrementResult: object({
    ...{ key: text, 'value?': integer, version, 'partition?': count, 'epoch?': count, 'acks?': count },
    ...{ 'expiresIn?': seconds, 'claimExpiresIn?': claimExpiresIn },
    'deadLettered?': boolean('A release moved the job to `key`, in the dead-letter queue.'),
  }),
  ClaimResult: object({ key: text, ...contentSchemas, version, claimExpiresIn, 'attempt?': attempt }),
  TransactionResult: object({
    'version?': described(version, 'The new version of all written keys.'),
    'incrementResults?': array(integer, 'The value after each increment, in order.'),
    'enqueued?': array(text, 'The keys of the enqueued jobs, in order.'),
    rows: array(transactionRow, 'The keys requested in `read`.'),
    'truncated?': boolean('This is a retry, and the rows were too large to be stored.'),
  }),
  Changes: object({
    changes: array(object({ key: text, ...contentSchemas, version, 'deleted?': boolean() })),
    cursor: described(text, 'Pass it as `since` to continue.'),
  }),
  ExportPage: object({
    keys: array(exportRow),
    omitted: described(count, 'The number of keys on this page that have no row.'),
    'nextAfter?': nextAfter,
  }),
  ImportResult: object({
    rows: described(count, 'Rows that were stored.'),
    'expired?': described(count, 'Rows that were skipped because they have expired.'),
    'conflicts?': described(count, 'Rows that were skipped because their condition did not hold.'),
    'ownerMissing?': described(count, 'Dependent rows that were skipped because their owner does not exist.'),
    'ownerMissingLines?': array(count, 'With `missingOwner=report`: their line numbers.'),
    'created?': described(count, 'With `onConflict`: keys that were absent.'),
    'replaced?': described(count, 'With `onConflict`: keys whose value was replaced.'),
    'unchanged?': described(count, 'With `onConflict`: keys that already had the value.'),
    'skipped?': described(count, 'With `onConflict`: keys whose different value was kept.'),
    'sampleKeys?': object(
      { created: array(text), replaced: array(text), skipped: array(text) },
      'With `onConflict`: the first ten keys of each outcome.',
    ),
  }),
  Problem: object(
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
      retryable: boolean('The same request may succeed later.'),
      applied: described(oneOf('nothing', 'unknown'), 'Whether the request may have been applied.'),
      'rows?': array(transactionRow, 'For a rejected transaction, the current state of its keys.'),
    },
    'Problem details (RFC 9457). Switch on `type` or `code`, which are stable. The texts may change.',
  ),
  Identity: object({
    subject: described(text, 'The authenticated identity.'),
    access: array(text, 'The names of the access policies that apply.'),
    rules: array(accessRule, 'The rules that apply. Their permissions are combined.'),
  }),
  OpenApiDocument: { type: 'object', required: ['openapi', 'paths'] },
  Probe: object({ status: oneOf('ok') }),
  Index: object({
    name: text,
    worker: text,
    keys: text,
    explain: text,
    browse: described(text, 'The path of the data browser.'),
    links: array(text),
  }),
  Status: object({
    ringVersion: count,
    phase: oneOf('starting', 'ready', 'degraded', 'unavailable'),
    workers: array(workerStatus),
    partitions: object({
      total: count,
      fullyReplicated: count,
      underReplicated: count,
      withoutQuorum: count,
      lowReplicationFactor: described(
        count,
        'Partitions with fewer than three voters, regardless of the replication factor.',
      ),
      moving: count,
    }),
    quarantine: object(
      { count, bytes: count, retainedCount, retainedBytes: count },
      'The quarantined local stores of the responding worker.',
    ),
    'rejectedConfiguration?': array(
      object({ worker: text, kind: oneOf(...configurationKinds), reason: text }),
      'The configuration that the responding worker rejects. Omitted if there is none.',
    ),
    reportedBy: text,
  }),
  Activity: object({
    worker: text,
    bootId: { type: 'string', description: 'Changes each time the worker starts.' },
    slotMs: { type: 'integer', description: 'The length of a time slot in milliseconds.' },
    slots: array(activitySlot),
    'disk?': object(
      { usedBytes: count, freeBytes: count },
      'Disk usage of the data directory. Omitted if it cannot be read.',
    ),
  }),
  Explanation: object({
    key: text,
    partition: count,
    epoch: count,
    primary: text,
    voters: array(voter),
    learners: array(text),
    quorum: count,
    toleratesReplicaLoss: boolean('Whether the key remains writable after the loss of one more replica.'),
    reportedBy: text,
  }),
  Ring: object({
    formatVersion: described(count, 'The data format that workers may write. It increases after an upgrade.'),
    clusterId: text,
    version: count,
    epochCounter: count,
    partitionCount: count,
    replicationFactor: count,
    members: { type: 'object', additionalProperties: ringMember },
    partitions: array(ringPartition),
  }),
};
