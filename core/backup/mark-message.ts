/**
 * Messages between the controller and a worker for taking a consistent cut (see `mark.ts`).
 *
 * `hold` pauses the sequencing of new writes and requests the positions of all partitions that the worker
 * leads. `letGo` resumes writes and requests confirmation of those positions.
 */
import { ascii, list, position, struct, u16, word } from '../protocol/wire.js';
import type { Decoded } from '../protocol/wire.js';

const partitionsMax = 65_536;

export const markRequest = struct({ requestId: position, step: word(['hold', 'letGo']) });

/** Like `hold`, with a longer time limit for the pause. Requires the `rpo` capability. */
export const longHoldRequest = struct({ requestId: position, holdMs: u16 });

export const markReport = struct({
  requestId: position,
  step: word(['held', 'vouched']),
  /** Reason why the cut failed, or '' on success. */
  refused: ascii(128),
  /** Positions of the partitions that the worker leads. They must be identical in both steps. */
  positions: list(struct({ partition: u16, epoch: position, seq: position }), partitionsMax),
});

export type MarkRequest = Decoded<typeof markRequest>;
export type MarkReport = Decoded<typeof markReport>;
