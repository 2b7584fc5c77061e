/**
 * Reads the first keys of a range in one partition. Recently deleted rows remain in the table, so a single
 * range read can return few or no rows even though more follow.
 */
import type { RangeOutcome, RangeRead, RangeRow } from '../../../core/protocol/messages/range-read.js';
import type { LocalReplicas } from '../../ports.js';

/** Reads until it has `read.limit` rows or the range is exhausted. Returns at most twice the limit. */
export function scanFirstRows(
  local: LocalReplicas,
  partition: number,
  epoch: number,
  read: Pick<RangeRead, 'range' | 'consistency' | 'limit'>,
  done: (outcome: RangeOutcome) => void,
  before: readonly RangeRow[] = [],
): void {
  const keysOnly = { wanted: 'keys', isReverse: false, bytesMax: 1 } as const;
  local.readRange(partition, epoch, { ...read, ...keysOnly }, (outcome) => {
    if (outcome.type === 'notApplied') return done(outcome);
    const { next } = outcome;
    const rows = [...before, ...outcome.rows];
    if (next === null || rows.length >= read.limit) return done({ ...outcome, rows });
    const range = { ...read.range, start: next };
    scanFirstRows(local, partition, epoch, { ...read, range }, done, rows);
  });
}
