/** Field codecs and size limits that several messages share. */
import { notAppliedReasons } from './operation.js';
import { ascii, bytes, list, optional, position, struct, u16, word } from './wire.js';

/**
 * Maximum size of an entry, a snapshot chunk or a whole message. It exceeds the largest value plus its key
 * and header.
 */
export const messageBytesMax = 24 * 1024 * 1024;
/** Maximum number of log entries in one message. */
export const entriesMax = 65_536;
export const identifier = ascii(128);
/** Codec for the most recent boots of a local store, ending with the current one. */
export const storeRuns = list(struct({ bootCount: position, runId: identifier, begunAt: position }), 64);
export const partition = u16;
export const entryBytes = bytes(messageBytesMax);
export const key = bytes(1_024);
/** Codec for a content type or an idempotency key. */
export const shortText = ascii(255);
export const detailText = ascii(512);
export const version = struct({ epoch: position, seq: position });
export const optionalVersion = optional(version);
/** `headTransaction` is a transaction with `headOnly`. It requires the `tx` capability. */
export const operationKind = word(['put', 'delete', 'transaction', 'headTransaction']);
export const consistency = word(['linearizable', 'eventual']);
export const precondition = struct({
  type: word(['none', 'ifMatch', 'ifNoneMatch']),
  versions: optional(list(version, 256)),
});
export const writeResult = word([
  'applied',
  'preconditionFailed',
  'absent',
  'notApplied',
  'unknown',
  'unchanged',
]);
export const readResult = word(['found', 'missing', 'notApplied']);
export const notAppliedReason = word(notAppliedReasons);
