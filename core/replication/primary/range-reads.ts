/**
 * Range reads on one partition. They follow the same rules as single-key reads: the primary serves committed
 * state under a read lease or after a quorum confirmation, and any replica can serve an eventually consistent
 * read.
 */
import { assert } from '../../assert.js';
import { keysChangedByEntry } from '../../protocol/wire/log-entry-changes.js';
import type {
  RangeReadOutcome,
  PartitionRangeRead,
  TableRangeResult,
} from '../../protocol/messages/range-read.js';
import type { KeyRange } from '../../protocol/model/key-range.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { LeaderState, UnappliedEntry } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import {
  mergeRowsWithUnapplied,
  createKeyRangePredicate,
  type UnappliedEntriesByKey,
  type UnappliedKeyEntries,
} from './merge-unapplied-entries.js';
import { isServingPrimary } from './read-lease.js';
import { highestReadableSeq, type ReadHandler } from './reads.js';

export type RangeReadCallback = (outcome: RangeReadOutcome) => void;

const nothingRecent: UnappliedEntriesByKey = new Map();

export class RangeReader {
  constructor(
    private readonly context: ReplicaContext,
    private readonly reads: ReadHandler,
  ) {}

  read(replica: Replica, read: PartitionRangeRead, table: TableRangeResult, done: RangeReadCallback): void {
    const { leader } = replica;
    assert(leader !== null && isServingPrimary(replica), 'a linearizable read requires a serving primary');
    const recent = isRuleEnabled('list-includes-unapplied')
      ? unappliedIn(replica, leader, read.range, table.appliedSeq)
      : nothingRecent;
    const part = mergeRowsWithUnapplied(table, recent, read);
    this.reads.confirm<RangeReadOutcome>(replica, leader, { type: 'found', ...part }, done);
  }

  /** Serves an eventually consistent range read. Returns false if this replica cannot serve the read. */
  readAsReplica(
    replica: Replica,
    read: PartitionRangeRead,
    table: TableRangeResult,
    done: RangeReadCallback,
  ): boolean {
    if (read.consistency !== 'eventual' || !this.reads.answersAsReplica(replica)) return false;
    const part = mergeRowsWithUnapplied(table, committedIn(replica, read.range, table.appliedSeq), read);
    this.context.answer(() => done({ type: 'found', ...part }));
    return true;
  }
}

/**
 * Returns the committed log entries for keys in `range` that have not been applied to the table yet, grouped
 * by key. Works only on the primary, which indexes such entries by key.
 */
function unappliedIn(
  replica: Replica,
  leader: LeaderState,
  range: KeyRange,
  appliedSeq: number,
): UnappliedEntriesByKey {
  const recent = new Map<string, UnappliedKeyEntries>();
  if (leader.unapplied.size === 0) return recent;
  const isInRange = createKeyRangePredicate(range);
  const throughSeq = highestReadableSeq(replica);
  for (const [key, first] of leader.unapplied) {
    if (!isInRange(key)) continue;
    let newest: UnappliedEntry | null = first;
    while (newest !== null && newest.seq > throughSeq) newest = newest.previous;
    // The table may have applied entries that the index still lists.
    if (newest === null || newest.seq <= appliedSeq) continue;
    let oldest = newest;
    while (oldest.previous !== null && oldest.previous.seq > appliedSeq) oldest = oldest.previous;
    const { log } = replica;
    recent.set(key, { newest: log.unappliedAt(newest.seq), oldest: log.unappliedAt(oldest.seq) });
  }
  return recent;
}

/**
 * Returns the committed but unapplied entries in a range by scanning the log tail, which works on any
 * replica.
 */
function committedIn(replica: Replica, range: KeyRange, appliedSeq: number): UnappliedEntriesByKey {
  const recent = new Map<string, UnappliedKeyEntries>();
  const isInRange = createKeyRangePredicate(range);
  for (let seq = appliedSeq + 1; seq <= replica.log.durableCommitSeq; seq += 1) {
    const entry = replica.log.unappliedAt(seq);
    for (const key of keysChangedByEntry(entry))
      if (isInRange(key)) recent.set(key, { newest: entry, oldest: recent.get(key)?.oldest ?? entry });
  }
  return recent;
}
