/**
 * Range reads on one partition. They follow the same rules as single-key reads: the primary serves committed
 * state under a read lease or after a quorum confirmation, and any replica can serve an eventually consistent
 * read.
 */
import { assert } from '../../assert.js';
import { changedKeys } from '../../protocol/wire/entry-changes.js';
import type { RangeOutcome, RangeRead, TableRange } from '../../protocol/messages/range-read.js';
import type { KeyRange } from '../../protocol/model/key-range.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Leader, UnappliedEntry } from '../state/leader.js';
import type { Replica } from '../state/replica.js';
import { mergeRange, rangePredicate, type UnappliedByKey, type UnappliedKeyEntries } from './range-merge.js';
import { isServing } from './read-lease.js';
import { readableSeq, type ReadHandler } from './reads.js';

export type RangeCallback = (outcome: RangeOutcome) => void;

const nothingRecent: UnappliedByKey = new Map();

export class RangeReader {
  constructor(
    private readonly context: ReplicaContext,
    private readonly reads: ReadHandler,
  ) {}

  read(replica: Replica, read: RangeRead, table: TableRange, done: RangeCallback): void {
    const { leader } = replica;
    assert(leader !== null && isServing(replica), 'a linearizable read requires a serving primary');
    const recent = isRuleEnabled('list-includes-unapplied')
      ? unappliedIn(replica, leader, read.range, table.appliedSeq)
      : nothingRecent;
    const part = mergeRange(table, recent, read);
    this.reads.confirm<RangeOutcome>(replica, leader, { type: 'found', ...part }, done);
  }

  /** Serves an eventually consistent range read. Returns false if this replica cannot serve the read. */
  readAsReplica(replica: Replica, read: RangeRead, table: TableRange, done: RangeCallback): boolean {
    if (read.consistency !== 'eventual' || !this.reads.answersAsReplica(replica)) return false;
    const part = mergeRange(table, committedIn(replica, read.range, table.appliedSeq), read);
    this.context.answer(() => done({ type: 'found', ...part }));
    return true;
  }
}

/** Returns the committed but unapplied entries in a range, using the primary's index by key. */
function unappliedIn(replica: Replica, leader: Leader, range: KeyRange, appliedSeq: number): UnappliedByKey {
  const recent = new Map<string, UnappliedKeyEntries>();
  if (leader.unapplied.size === 0) return recent;
  const isInRange = rangePredicate(range);
  const throughSeq = readableSeq(replica);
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
function committedIn(replica: Replica, range: KeyRange, appliedSeq: number): UnappliedByKey {
  const recent = new Map<string, UnappliedKeyEntries>();
  const isInRange = rangePredicate(range);
  for (let seq = appliedSeq + 1; seq <= replica.log.durableCommitSeq; seq += 1) {
    const entry = replica.log.unappliedAt(seq);
    for (const key of changedKeys(entry))
      if (isInRange(key)) recent.set(key, { newest: entry, oldest: recent.get(key)?.oldest ?? entry });
  }
  return recent;
}
