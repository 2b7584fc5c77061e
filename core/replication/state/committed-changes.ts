/**
 * An index, by key, of a partition's committed but unapplied entries. It serves listings, and reads on followers.
 * Reads extend it by the entries that were committed since the previous read, so writes do not pay for it.
 */
import { lowerBound } from '../../protocol/model/key-range.js';
import type { RowMetadata } from '../../protocol/model/row-metadata.js';
import { decodeLogEntryChanges } from '../../protocol/wire/log-entry-changes.js';
import { toKeyString, type Entry } from '../../protocol/wire/log-entry.js';

/** The combined effect of the indexed entries on one key. */
interface CommittedChange {
  /** The latest entry that puts or deletes the key, or null if it was only renewed. */
  entry: Entry | null;
  metadata: RowMetadata | undefined;
  isInTable: boolean;
  exists: boolean;
}

/** Number of changed keys above which sorting all keys again is faster than inserting each one. */
const insertionsMax = 200;

export class CommittedChanges {
  readonly byKey = new Map<string, CommittedChange>();
  /** Position of the last indexed entry. */
  throughSeq: number;
  private sorted: string[] = [];
  /** The keys that must be added to `sorted` or removed from it. */
  private readonly unsorted = new Set<string>();

  /** @param afterSeq - Position of the last entry that the table contains. */
  constructor(readonly afterSeq: number) {
    this.throughSeq = afterSeq;
  }

  add(entry: Entry): void {
    this.throughSeq = entry.seq;
    for (const { key: bytes, kind, created, metadata } of decodeLogEntryChanges(entry)) {
      const key = toKeyString(bytes);
      const before = this.byKey.get(key);
      const change = {
        entry: kind === 'renew' ? (before?.entry ?? null) : entry,
        metadata,
        // Deleting a missing key creates no entry.
        isInTable: before?.isInTable ?? !created,
        exists: kind !== 'delete',
      };
      this.byKey.set(key, change);
      if (affectsListings(before) !== affectsListings(change) && !this.unsorted.delete(key))
        this.unsorted.add(key);
    }
  }

  /** Yields the keys from `start` to before `end` in order, except those that were both created and deleted. */
  *keysBetween(start: string, end: string, isReverse: boolean): Generator<string, undefined> {
    if (this.unsorted.size > 0) this.sort();
    const [from, to] = [lowerBound(this.sorted, start), lowerBound(this.sorted, end)];
    for (let at = from; at < to; at += 1) yield this.sorted[isReverse ? from + to - 1 - at : at] ?? '';
  }

  private sort(): void {
    const { sorted, unsorted } = this;
    if (unsorted.size > insertionsMax) {
      const kept = sorted.filter((key) => !unsorted.delete(key));
      this.sorted = [...kept, ...unsorted].sort();
    } else {
      for (const key of unsorted) {
        const at = lowerBound(sorted, key);
        if (sorted[at] === key) sorted.splice(at, 1);
        else sorted.splice(at, 0, key);
      }
    }
    unsorted.clear();
  }
}

function affectsListings(change: CommittedChange | undefined): boolean {
  return change !== undefined && (change.isInTable || change.exists);
}
