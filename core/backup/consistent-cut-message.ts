/**
 * Messages with which the controller obtains a consistent cut for a backup: one log position per partition,
 * all from the same moment.
 *
 * `hold` makes a worker pause new writes and report the log positions of the partitions for which it is the
 * primary. `resume` makes the worker resume writes and confirm those positions.
 */
import { partitionListCodec } from '../protocol/wire/message-fields.js';
import { ascii, safeIntegerCodec, struct, u16, stringEnum, type CodecValue } from '../protocol/wire/wire.js';

/** Codec for a list of partitions, each with the epoch and sequence number of a log position. */
export const cutPositionsCodec = partitionListCodec({ epoch: safeIntegerCodec, seq: safeIntegerCodec });

export const consistentCutRequestCodec = struct({
  requestId: safeIntegerCodec,
  step: stringEnum(['hold', 'resume']),
  /** Maximum duration of the write pause, in milliseconds. Only `hold` uses it. */
  holdMs: u16,
});

export const consistentCutReportCodec = struct({
  requestId: safeIntegerCodec,
  step: stringEnum(['held', 'confirmed']),
  /** Reason why the cut failed, or '' on success. */
  refused: ascii(128),
  /**
   * Log positions of the partitions that the worker leads. The responses to the pause request and to the
   * resume request must contain the same positions.
   */
  positions: cutPositionsCodec,
});

export type ConsistentCutRequest = CodecValue<typeof consistentCutRequestCodec>;
export type ConsistentCutReport = CodecValue<typeof consistentCutReportCodec>;
