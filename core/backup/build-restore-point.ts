/** Builds the next restore point of a log archive from its predecessor and the archived positions. */
import { highestRingVersionOrEpoch } from '../ring/epoch-bounds.js';
import type { RingRecord } from '../ring/ring-record.js';
import type { RestorePointDraft } from './archived-positions.js';
import type { ConsistentCut } from './consistent-cut.js';
import { restorePointFormatVersion, type RestorePoint } from './restore-point.js';

/** The fields of a restore point that its successor depends on. `fromEpoch` is 0 at the start of a new archive. */
export type RangeState = Pick<RestorePoint, 'number' | 'first' | 'sinceMs' | 'fromEpoch' | 'wallMs'>;

/** Returns the restore point that follows `previous`. It continues the same range unless the draft has a gap. */
export function buildRestorePoint(
  previous: RangeState,
  { wallMs }: ConsistentCut,
  { partitions, files, isFirst }: RestorePointDraft,
  record: RingRecord,
  { release, branch, directory }: { release: string; branch: number; directory: string },
): RestorePoint {
  const number = previous.number + 1;
  const highestEpoch = highestRingVersionOrEpoch(record);
  const { first, sinceMs } = isFirst ? { first: number, sinceMs: wallMs } : previous;
  // A new archive excludes backups from earlier epochs, which may predate an accepted data loss.
  const fromEpoch = previous.fromEpoch === 0 ? highestEpoch : previous.fromEpoch;
  return {
    ...{ format: restorePointFormatVersion, release, number, first, sinceMs, fromEpoch, branch, wallMs },
    ...{ dataFormat: record.formatVersion, highestEpoch, partitions, files },
    timeline: directory,
  };
}
