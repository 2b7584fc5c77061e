/**
 * Requests and responses for reading the log entries of partitions after a given position. The caller resumes
 * from the position at which the response ends, so no entry is skipped even if the primary changes.
 */
import { detailText, entryBytes, optionalVersion, partition, version } from './message-fields.js';
import type { Entry } from './entry.js';
import type { NotApplied, Version } from './operation.js';
import { list, position, struct, u32, word } from './wire.js';
import type { Decoded } from './wire.js';

/** The position of an empty log. */
export const logStart: Version = { epoch: 0, seq: 0 };

/** A request for the committed entries of one partition. */
export interface ChangesRead {
  /** Read the entries after this position. Null requests only the current end of the log. */
  after: Version | null;
  bytesMax: number;
}

export type ChangesOutcome =
  /** `through` is the position up to which all committed entries have now been returned. */
  | { type: 'found'; entries: readonly Entry[]; through: Version }
  /** The position has been compacted, or has been overwritten by another epoch. */
  | { type: 'gone' }
  | NotApplied;

const partitionsMax = 65_536;

/** Codec for a request to read changes from several partitions on one worker. */
export const changesQuestionCodec = struct({
  partitions: list(struct({ partition, epoch: position, after: optionalVersion }), partitionsMax),
  bytesMax: u32,
  /** Maximum time to wait for a new entry, in milliseconds. */
  waitMs: u32,
});
export type ChangesQuestion = Decoded<typeof changesQuestionCodec>;

/** Codec for the response to a changes request. Partitions without changes are omitted. */
export const changesAnswerCodec = struct({
  parts: list(
    struct({
      partition,
      state: word(['found', 'gone', 'refused']),
      entries: list(entryBytes, 65_536),
      through: version,
      detail: detailText,
    }),
    partitionsMax,
  ),
  ringVersion: position,
});
export type ChangesAnswer = Decoded<typeof changesAnswerCodec>;
export type ChangesPart = ChangesAnswer['parts'][number];
