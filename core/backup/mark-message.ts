/**
 * What the controller and a worker say to each other for a mark (`mark.ts`). `hold` asks for the positions of
 * all partitions that the worker leads, and from then on it numbers no new write; `letGo` ends that, and asks
 * whether those positions stand.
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
  /** Not '': there is no mark. */
  refused: ascii(128),
  /** The same with both steps. */
  positions: list(struct({ partition: u16, epoch: position, seq: position }), partitionsMax),
});

export type MarkRequest = Decoded<typeof markRequest>;
export type MarkReport = Decoded<typeof markReport>;
