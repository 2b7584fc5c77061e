/** Field codecs and size limits that several messages share. */
import { notAppliedReasons } from '../model/operation.js';
import {
  ascii,
  bytes,
  list,
  optional,
  safeIntegerCodec,
  struct,
  u16,
  stringEnum,
  type Codec,
} from './wire.js';

/**
 * Maximum size of an entry, a snapshot chunk or a whole message. It exceeds the largest value plus its key
 * and header.
 */
export const messageBytesMax = 24 * 1024 * 1024;
/** Maximum number of log entries in one message. */
export const maxEntriesPerMessage = 65_536;
export const identifierCodec = ascii(128);
/** Codec for the most recent boots of a local store, ending with the current one. */
export const bootHistoryCodec = list(
  struct({ bootCount: safeIntegerCodec, bootId: identifierCodec, startPosition: safeIntegerCodec }),
  64,
);
export const partitionNumberCodec = u16;
/** Maximum number of partitions that one message can list. */
export const maxPartitionsPerMessage = 65_536;

/** Returns a codec for a list of per-partition items. Each consists of a partition number and `fields`. */
export function partitionListCodec<F extends Record<string, Codec<unknown>>>(fields: F) {
  return list(struct({ partition: partitionNumberCodec, ...fields }), maxPartitionsPerMessage);
}

/** The fields that identify one boot (process start) of a worker's local store. */
export const bootIdentityFields = {
  storeId: identifierCodec,
  bootCount: safeIntegerCodec,
  bootId: identifierCodec,
};
export const entryBytesCodec = bytes(messageBytesMax);
export const keyCodec = bytes(1_024);
/** Codec for a content type or an idempotency key. */
export const shortTextCodec = ascii(255);
export const detailTextCodec = ascii(512);
export const versionCodec = struct({ epoch: safeIntegerCodec, seq: safeIntegerCodec });
export const optionalVersionCodec = optional(versionCodec);
export const operationKindCodec = stringEnum(['put', 'delete', 'transaction']);
export const consistencyCodec = stringEnum(['linearizable', 'eventual']);
export const preconditionCodec = struct({
  type: stringEnum(['none', 'ifMatch', 'ifNoneMatch']),
  versions: optional(list(versionCodec, 256)),
});
export const writeResultCodec = stringEnum([
  'applied',
  'preconditionFailed',
  'absent',
  'notApplied',
  'unknown',
  'unchanged',
]);
export const readResultCodec = stringEnum(['found', 'missing', 'notApplied']);
export const notAppliedReasonCodec = stringEnum(notAppliedReasons);
