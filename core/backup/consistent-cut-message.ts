/**
 * Messages between the controller and a worker for taking a consistent cut (see `consistent-cut.ts`).
 *
 * `hold` pauses the sequencing of new writes and requests the positions of all partitions that the worker
 * leads. `resume` resumes writes and requests confirmation of those positions.
 */
import { partitionListCodec } from '../protocol/wire/message-fields.js';
import { ascii, safeIntegerCodec, struct, u16, stringEnum, type CodecValue } from '../protocol/wire/wire.js';

/** Codec for a list of partitions, each with the epoch and sequence number of a log position. */
export const cutPositionsCodec = partitionListCodec({ epoch: safeIntegerCodec, seq: safeIntegerCodec });

export const consistentCutRequestCodec = struct({
  requestId: safeIntegerCodec,
  step: stringEnum(['hold', 'resume']),
});

/**
 * Codec for a request that makes a worker pause writes for up to `holdMs` milliseconds, instead of the
 * default duration. Only workers that advertise the `rpo` capability understand it.
 */
export const longWritePauseRequestCodec = struct({ requestId: safeIntegerCodec, holdMs: u16 });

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
