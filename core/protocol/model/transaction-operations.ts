/**
 * The operations of a transaction and their results. Their behavior is defined in `core/operations/`.
 *
 * Every operation has a `key`, which determines its partition. Durations are in milliseconds. `expiresAt` is a
 * log time of the partition, also in milliseconds.
 */
import { entryBytesCodec, keyCodec, shortTextCodec, versionCodec } from '../wire/message-fields.js';
import {
  boolean,
  optional,
  struct,
  u32,
  safeIntegerCodec,
  stringEnum,
  taggedUnion,
  timeCodec,
  type Codec,
  type CodecValue,
} from '../wire/wire.js';
import { retryPolicyCodec } from './retry-policy.js';

const key = keyCodec;
const content = { contentType: shortTextCodec, value: entryBytesCodec };
const duration = safeIntegerCodec;
const expiresAt = safeIntegerCodec;

/** Returns a codec for a duration or one of `keywords`. */
function durationOr<const Keyword extends string>(...keywords: Keyword[]): Codec<number | Keyword> {
  const keyword = optional(stringEnum(keywords));
  return {
    write(writer, value) {
      keyword.write(writer, typeof value === 'number' ? null : value);
      if (typeof value === 'number') duration.write(writer, value);
    },
    read: (reader) => keyword.read(reader) ?? duration.read(reader),
  };
}

export const operationCodec = taggedUnion({
  put: struct({
    key,
    ...content,
    /** Null for no expiry. `keep` preserves the current expiry, and requires the key to exist. */
    ttlMs: optional(durationOr('keep')),
    /** The time until the key can be claimed as a job. Imports and restores use it for delayed jobs. */
    delayMs: duration,
  }),
  delete: struct({ key }),
  increment: struct({
    key,
    by: timeCodec,
    /** Inclusive bounds for the sum; null for none. */
    min: optional(timeCodec),
    max: optional(timeCodec),
    /** The TTL of a new counter. An existing counter keeps its expiry. */
    ttlMs: optional(duration),
  }),
  renew: struct({ key, ttlMs: duration }),
  readTtl: struct({ key }),
  deleteExpired: struct({ key, expiresAt }),
  checkpointClock: struct({ key }),
  /** The key of `enqueue`, `claim` and `queueStats` is the name of the queue. */
  enqueue: struct({ key, ...content, delayMs: duration }),
  claim: struct({ key, durationMs: duration, policy: retryPolicyCodec }),
  release: struct({
    key,
    /** The delay of the next delivery. `cancel` has none, and does not count this delivery as an attempt. */
    retry: durationOr('backoff', 'cancel'),
    /** A lower bound for the attempt count of a job that is delayed. */
    minAttempt: u32,
  }),
  releaseExpired: struct({ key, expiresAt }),
  redrive: struct({ key }),
  queueStats: struct({ key }),
});

export type TransactionOperation = CodecValue<typeof operationCodec>;
export type OperationType = TransactionOperation['type'];
export type OperationOf<Type extends OperationType> = Extract<TransactionOperation, { type: Type }>;

const count = safeIntegerCodec;
const noFields = struct({});
/** The remaining TTL of the key, or null if it has none. */
const expiresInMs = optional(duration);
/** The job's new key if it was moved to the dead-letter queue. */
const deadLetter = optional(keyCodec);

export const operationResultCodec = taggedUnion({
  put: struct({ created: boolean, expiresInMs }),
  delete: noFields,
  increment: struct({ value: timeCodec }),
  renew: struct({ target: stringEnum(['ttl', 'claim']), expiresInMs: duration }),
  readTtl: struct({ expiresInMs }),
  deleteExpired: noFields,
  checkpointClock: noFields,
  enqueue: struct({ job: keyCodec }),
  /** `job` is null if none is available. `attempt` counts its deliveries, including this one. */
  claim: struct({
    job: optional(struct({ key, version: versionCodec, ...content, attempt: safeIntegerCodec })),
  }),
  release: struct({ deadLetter }),
  releaseExpired: struct({ deadLetter }),
  redrive: noFields,
  queueStats: struct({
    ready: count,
    delayed: count,
    claimed: count,
    dead: count,
    oldestReadyAgeMs: timeCodec,
  }),
} satisfies Record<OperationType, unknown>);

export type OperationResult = CodecValue<typeof operationResultCodec>;
export type ResultOf<Type extends OperationType> = Extract<OperationResult, { type: Type }>;

/** The reasons why an operation rejects its transaction. */
export const operationRejections = ['condition', 'notNumber', 'outOfBounds'] as const;
export type Rejection = (typeof operationRejections)[number];

/** Returns the results of the operations of one type, in their order. */
export function resultsOfType<Type extends OperationType>(
  type: Type,
  results: readonly (OperationResult | null)[] = [],
): ResultOf<Type>[] {
  return results.filter((result): result is ResultOf<Type> => result?.type === type);
}
