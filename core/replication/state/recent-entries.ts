/**
 * A follower's index, by key, of its committed but unapplied entries. A primary maintains such an index on
 * every write (`Leader.unapplied`). A follower builds this one lazily on reads, so that writes incur no cost,
 * and discards it when entries are applied to the table.
 */
import { assert } from '../../assert.js';
import { changedKeys } from '../../protocol/wire/entry-changes.js';
import type { Entry } from '../../protocol/wire/entry.js';

/** The in-memory tail of a replica's log. */
interface LogTail {
  readonly tail: readonly Entry[];
  /** The position that precedes the first entry. */
  readonly tailBase: number;
}

export class RecentEntries {
  private readonly seqs = new Map<string, number>();
  /** Entries up to this position are indexed. */
  private through = 0;

  /**
   * Returns the position of the latest in-memory entry for `key` up to `throughSeq`, or null if the table has
   * its current state. `throughSeq` must not decrease between calls.
   */
  newestSeq(log: LogTail, key: string, throughSeq: number): number | null {
    for (let seq = Math.max(this.through, log.tailBase) + 1; seq <= throughSeq; seq += 1) {
      const entry = log.tail[seq - log.tailBase - 1];
      assert(entry !== undefined, 'an unapplied entry must be in memory');
      for (const changed of changedKeys(entry)) this.seqs.set(changed, seq);
    }
    this.through = Math.max(this.through, throughSeq);
    const seq = this.seqs.get(key) ?? 0;
    return seq > log.tailBase ? seq : null;
  }
}
