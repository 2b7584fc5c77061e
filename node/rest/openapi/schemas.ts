/**
 * JSON Schemas (OpenAPI 3.1 dialect) of the API's message bodies. They avoid null, `anyOf` and type lists,
 * which client generators interpret inconsistently.
 */
import { suspects } from '../../../core/protocol/model/degradation.js';
import { errorKinds } from '../../../core/errors.js';
import { configurationKinds } from '../../../core/protocol/model/configuration-kind.js';
import { requestSchemas } from './request-schemas.js';
import {
  arraySchema,
  booleanSchema,
  countSchema,
  nonNegativeIntSchema,
  describeSchema,
  int64Schema,
  objectSchema,
  oneOfSchema,
  stringSchema,
  textSchema,
  keyVersionSchema,
} from './schema-builders.js';

const claimExpiresIn = { type: 'number', description: 'Seconds until the job claim expires.' };
const attempt = { type: 'integer', minimum: 1, description: 'The number of this delivery of the job.' };
const seconds = { type: 'number', description: 'Seconds until the key expires, unless it is renewed.' };
const nextAfter = textSchema('Present if more may follow. Pass it as `after` to get the next page.');
const dateTime = { ...stringSchema, format: 'date-time' };
const stringList = arraySchema(stringSchema);
const replica = { id: stringSchema, storeId: stringSchema };

/** The optional properties that hold a value. A row has at most one of them. */
const valueFieldSchemas = {
  'value?': textSchema('The value, if it is UTF-8 text.'),
  'valueBase64?': textSchema('The value, if it is binary.'),
};
/** The optional properties that hold a value and its content type. */
const contentSchemas = { ...valueFieldSchemas, 'contentType?': stringSchema };

const transactionRow = objectSchema({
  key: stringSchema,
  ...contentSchemas,
  'version?': keyVersionSchema,
  'absent?': booleanSchema(),
});

const batchResult = objectSchema({
  status: { type: 'integer', description: 'The HTTP status of the equivalent single-key request.' },
  'version?': describeSchema(keyVersionSchema, 'For status 412, the current version.'),
  ...contentSchemas,
  'expiresIn?': seconds,
  'claimExpiresIn?': claimExpiresIn,
  'replayed?': booleanSchema(),
  'code?': stringSchema,
  'detail?': stringSchema,
});

const listRow = objectSchema({
  'key?': stringSchema,
  'prefix?': textSchema('Instead of `key`: a common prefix of keys grouped by `delimiter`.'),
  ...contentSchemas,
  'version?': keyVersionSchema,
  'expiresIn?': seconds,
});

const historyRow = objectSchema({
  version: keyVersionSchema,
  'deleted?': booleanSchema('This version deleted the key.'),
  'created?': booleanSchema('This version created the key.'),
  'expiring?': booleanSchema('With `includeTtl=true`: it had a TTL.'),
  'bytes?': countSchema('The size of the value.'),
  'contentType?': stringSchema,
  ...valueFieldSchemas,
});

const changeRow = objectSchema({
  key: stringSchema,
  ...contentSchemas,
  version: keyVersionSchema,
  'deleted?': booleanSchema(),
  'expired?': booleanSchema(),
});

const exportRow = objectSchema({
  key: stringSchema,
  ...contentSchemas,
  version: keyVersionSchema,
  'ttl?': { type: 'number', description: 'The remaining TTL in seconds.' },
  'expiresAt?': describeSchema(dateTime, 'The expiry time of the key.'),
  'notBefore?': describeSchema(dateTime, 'The end of the delay of a job.'),
});

const accessRule = objectSchema({
  keys: arraySchema(stringSchema, 'Key patterns. A trailing `*` matches any suffix.'),
  verbs: arraySchema(oneOfSchema('read', 'write', 'delete', 'view')),
});

const workerStatus = objectSchema({
  id: stringSchema,
  url: stringSchema,
  'pid?': countSchema('The process ID. Known only for this worker and its connected peers.'),
  state: oneOfSchema('ready', 'degraded', 'unreachable', 'draining'),
  'suspect?': describeSchema(
    oneOfSchema(...suspects),
    'The likely cause. Present only if the state is `degraded`.',
  ),
  diskFull: booleanSchema('Whether the worker rejects new values because it cannot store them.'),
  zone: stringSchema,
  primaries: nonNegativeIntSchema,
  replicas: nonNegativeIntSchema,
});

const retainedCount = countSchema(
  'Stores that may hold the only copy of some data. They are never deleted automatically.',
);

const activitySlot = objectSchema({
  slot: describeSchema(int64Schema, 'The wall clock in milliseconds divided by `slotMs`.'),
  failed: { type: 'integer', description: 'The number of requests that failed with a 5xx status.' },
  counts: arraySchema(
    { ...arraySchema(nonNegativeIntSchema), minItems: 2, maxItems: 2 },
    'Pairs of a bucket b and the number of writes that took more than 2^((b-1)/4)/16 and at most 2^(b/4)/16 milliseconds.',
  ),
});

const voter = objectSchema({
  id: stringSchema,
  'url?': stringSchema,
  reachable: booleanSchema(),
  'lag?': countSchema('The number of entries that the voter lacks. Omitted if unknown.'),
});

const ringMember = objectSchema({
  host: stringSchema,
  peerPort: nonNegativeIntSchema,
  clientPort: nonNegativeIntSchema,
  zone: stringSchema,
  node: stringSchema,
  state: oneOfSchema('active', 'draining'),
});
const ringPartition = objectSchema({
  epoch: nonNegativeIntSchema,
  attempt: nonNegativeIntSchema,
  primary: objectSchema({ ...replica, bootCount: nonNegativeIntSchema }),
  voters: arraySchema(objectSchema(replica)),
  learners: arraySchema(objectSchema(replica)),
});

export const componentSchemas = {
  WriteResult: objectSchema({
    key: stringSchema,
    version: describeSchema(keyVersionSchema, 'The value of the ETag, without its quotes.'),
    partition: nonNegativeIntSchema,
    epoch: { ...int64Schema, minimum: 1 },
    acks: { type: 'integer', minimum: 1, description: 'Replicas known to hold the write durably.' },
    'expiresIn?': seconds,
  }),
  ...requestSchemas,
  BatchResults: objectSchema({
    results: arraySchema(batchResult, 'One result per operation, in request order.'),
  }),
  KeyList: objectSchema({
    'keys?': arraySchema(listRow, 'The keys, in byte order.'),
    'nextAfter?': nextAfter,
    'count?': countSchema('With `count=true`: the number of keys, and the only field.'),
  }),
  History: objectSchema({
    key: stringSchema,
    versions: arraySchema(historyRow, 'The versions, latest first.'),
    'nextAfter?': nextAfter,
  }),
  DeleteRangeResult: objectSchema({
    'deleted?': nonNegativeIntSchema,
    'complete?': booleanSchema('If false, repeat the request to delete the remaining keys.'),
    'count?': countSchema('With `dryRun=true`: the number of keys, and the only field.'),
  }),
  IncrementResult: objectSchema({
    key: stringSchema,
    'value?': int64Schema,
    version: keyVersionSchema,
    'partition?': nonNegativeIntSchema,
    'epoch?': nonNegativeIntSchema,
    'acks?': nonNegativeIntSchema,
    'expiresIn?': seconds,
    'claimExpiresIn?': claimExpiresIn,
    'deadLettered?': booleanSchema('A release moved the job to `key`, in the dead-letter queue.'),
  }),
  ClaimResult: objectSchema({
    key: stringSchema,
    ...contentSchemas,
    version: keyVersionSchema,
    claimExpiresIn,
    'attempt?': attempt,
  }),
  QueueStats: objectSchema({
    ready: countSchema('Jobs that can be claimed.'),
    delayed: countSchema('Jobs that are waiting for a delay or a retry backoff to end.'),
    claimed: countSchema('Jobs that consumers are processing.'),
    dead: countSchema('Jobs in the dead-letter queue.'),
    oldestReadyAge: describeSchema(
      { type: 'number', minimum: 0 },
      'Seconds for which the oldest ready job has been ready, or 0 if there is none.',
    ),
  }),
  TransactionResult: objectSchema({
    'version?': describeSchema(
      keyVersionSchema,
      'The new version of all written keys. Present only if there is one key or all keys share a {tag}.',
    ),
    'versions?': arraySchema(
      // Has no `type`, because client generators do not support a union with null.
      { pattern: keyVersionSchema.pattern },
      'For each item of `do`, the new version of its key, or null for a delete.',
    ),
    'incrementResults?': arraySchema(int64Schema, 'The value after each increment, in order.'),
    'enqueued?': arraySchema(stringSchema, 'The keys of the enqueued jobs, in order.'),
    rows: arraySchema(transactionRow, 'The keys requested in `read`.'),
    'unchanged?': booleanSchema('`do` only deletes absent keys, so the response is not stored for retries.'),
    'truncated?': booleanSchema(
      'This is a retry, and the rows were too large to be stored or `versions` is no longer known.',
    ),
  }),
  Changes: objectSchema({
    changes: arraySchema(changeRow),
    cursor: textSchema('Pass it as `since` to continue.'),
  }),
  ExportPage: objectSchema({
    keys: arraySchema(exportRow),
    omitted: countSchema('The number of keys on this page that have no row.'),
    'nextAfter?': nextAfter,
  }),
  ImportResult: objectSchema({
    rows: countSchema('Rows that were stored.'),
    'expired?': countSchema('Rows that were skipped because they have expired.'),
    'conflicts?': countSchema('Rows that were skipped because their condition did not hold.'),
    'created?': countSchema('With `onConflict`: keys that were absent.'),
    'replaced?': countSchema('With `onConflict`: keys whose value was replaced.'),
    'unchanged?': countSchema('With `onConflict`: keys that already had the value.'),
    'skipped?': countSchema('With `onConflict`: keys whose different value was kept.'),
    'sampleKeys?': objectSchema(
      { created: stringList, replaced: stringList, skipped: stringList },
      'With `onConflict`: the first ten keys of each outcome.',
    ),
  }),
  Problem: objectSchema(
    {
      type: { type: 'string', pattern: '^urn:kvorum:error:[a-z-]+$' },
      title: stringSchema,
      status: { type: 'integer', minimum: 400, maximum: 599 },
      detail: stringSchema,
      code: {
        type: 'string',
        description: 'The error code. Later releases may add codes.',
        'x-extensible-enum': Object.keys(errorKinds),
      },
      retryable: booleanSchema('The same request may succeed later.'),
      applied: describeSchema(
        oneOfSchema('nothing', 'unknown'),
        'Whether the request may have been applied.',
      ),
      'reason?': textSchema('For a failed import, the cause without the line and the number of stored rows.'),
      'line?': describeSchema(nonNegativeIntSchema, 'For a failed import, the line that caused the failure.'),
      'rows?': arraySchema(transactionRow, 'For a rejected transaction, the current state of its keys.'),
    },
    'Problem details (RFC 9457). Switch on `type` or `code`, which are stable. The texts may change.',
  ),
  Identity: objectSchema({
    subject: textSchema('The authenticated identity.'),
    access: arraySchema(stringSchema, 'The names of the access policies that apply.'),
    rules: arraySchema(accessRule, 'The rules that apply. Their permissions are combined.'),
  }),
  OpenApiDocument: { type: 'object', required: ['openapi', 'paths'] },
  Probe: objectSchema({ status: oneOfSchema('ok') }),
  Index: objectSchema({
    name: stringSchema,
    worker: stringSchema,
    keys: stringSchema,
    explain: stringSchema,
    browse: textSchema('The path of the data browser.'),
    links: stringList,
  }),
  Status: objectSchema({
    ringVersion: nonNegativeIntSchema,
    phase: oneOfSchema('starting', 'ready', 'degraded', 'unavailable'),
    workers: arraySchema(workerStatus),
    partitions: objectSchema({
      total: nonNegativeIntSchema,
      fullyReplicated: nonNegativeIntSchema,
      underReplicated: nonNegativeIntSchema,
      withoutQuorum: nonNegativeIntSchema,
      lowReplicationFactor: countSchema(
        'Partitions with fewer than three voters, regardless of the replication factor.',
      ),
      moving: nonNegativeIntSchema,
    }),
    quarantine: objectSchema(
      {
        count: nonNegativeIntSchema,
        bytes: nonNegativeIntSchema,
        retainedCount,
        retainedBytes: nonNegativeIntSchema,
      },
      'The quarantined local stores of the responding worker.',
    ),
    'rejectedConfiguration?': arraySchema(
      objectSchema({ worker: stringSchema, kind: oneOfSchema(...configurationKinds), reason: stringSchema }),
      'The configuration that the responding worker rejects. Omitted if there is none.',
    ),
    reportedBy: stringSchema,
  }),
  Activity: objectSchema({
    worker: stringSchema,
    bootId: textSchema('Changes each time the worker starts.'),
    slotMs: { type: 'integer', description: 'The length of a time slot in milliseconds.' },
    slots: arraySchema(activitySlot),
    'disk?': objectSchema(
      { usedBytes: nonNegativeIntSchema, freeBytes: nonNegativeIntSchema },
      'Disk usage of the data directory. Omitted if it cannot be read.',
    ),
  }),
  Explanation: objectSchema({
    key: stringSchema,
    partition: nonNegativeIntSchema,
    epoch: nonNegativeIntSchema,
    primary: stringSchema,
    voters: arraySchema(voter),
    learners: stringList,
    quorum: nonNegativeIntSchema,
    available: booleanSchema('False if the partition has no quorum or no working primary.'),
    toleratesReplicaLoss: booleanSchema(
      'Whether the key remains writable after the loss of one more replica.',
    ),
    reportedBy: stringSchema,
  }),
  Ring: objectSchema({
    formatVersion: countSchema('The data format that workers may write. It increases after an upgrade.'),
    clusterId: stringSchema,
    version: nonNegativeIntSchema,
    epochCounter: nonNegativeIntSchema,
    partitionCount: nonNegativeIntSchema,
    replicationFactor: nonNegativeIntSchema,
    members: { type: 'object', additionalProperties: ringMember },
    partitions: arraySchema(ringPartition),
  }),
};
