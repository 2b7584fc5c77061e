/**
 * Lists the existing keys at the start of a watch, before any changes are delivered.
 *
 * The watch starts first and is paused during the listing. A key that is written in between would be reported
 * twice: in the listing and as a change. This module tracks such keys, so that the watch can skip the
 * duplicate changes.
 */
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import {
  rangeBoundAfterKey,
  unreadKeyRange,
  rangeOfPrefix,
  type KeyRange,
} from '../../../core/protocol/model/key-range.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { thresholds } from '../../../core/performance-thresholds.js';
import type { Change } from '../../cluster/watch/change.js';
import type { PartitionLogPositions } from '../../cluster/watch/cursor.js';
import { costOf } from '../bulk-scheduler.js';
import type { WatchScope } from './watch-command.js';
import { unpackRows, type RangeRow } from '../../../core/protocol/wire/packed-rows.js';
import { listWithin, mapEntryBytes } from '../request-memory.js';
import { buildRangeQuery } from '../../../core/protocol/model/range-query.js';

const pageBytesMax = 256 * 1024;
/** Maximum memory for the keys that were written during the listing. */
const trackedBytesMax = 48 * 1024 * 1024;
const retryDelayMs = 250;
const retryTimeoutMs = 30_000;

export interface ListingSink {
  /** Receives one page of listed keys. Returning false pauses the listing until `resume` is called. */
  rows(rows: readonly RangeRow[]): boolean;
  completed(): void;
  failed(): void;
}

/** The keys of a watched key or prefix that have not been listed yet. */
interface UnlistedRange {
  range: KeyRange;
  prefix: Uint8Array;
}

type Filters = WatchScope['command']['watched'];

/**
 * Removes the watched keys and prefixes that are contained in another watched prefix, so that no key is
 * listed twice.
 */
function withoutOverlaps(filters: Filters): Filters {
  const covers = (outer: Filters[number], inner: Filters[number]) =>
    outer.isPrefix ? inner.text.startsWith(outer.text) : !inner.isPrefix && inner.text === outer.text;
  // If two filters are identical, the first is kept.
  return filters.filter(
    (filter, index) =>
      !filters.some((other, at) => covers(other, filter) && (at < index || !covers(filter, other))),
  );
}

export class WatchInitialListing {
  isFinished = false;
  /**
   * Maps a key to the log sequence number of the version that the watch's initial listing returned. Contains
   * only keys that were written after the watch started. Their changes up to that number are skipped, because
   * the client has already received the result.
   */
  private readonly listedSeqs = new Map<string, number>();
  private readonly ranges: UnlistedRange[];
  /** Cost of the last page, which predicts that of the next one. */
  private pageCost = 0;
  private withdraw: (() => void) | undefined;
  private isPaused = true;
  private isReading = false;
  private failingSince = Infinity;

  /** Creates a paused listing. Call `resume` to start it. */
  constructor(
    private readonly scope: WatchScope,
    private readonly positions: PartitionLogPositions,
    private readonly sink: ListingSink,
  ) {
    this.ranges = withoutOverlaps(scope.command.watched).map(({ bytes, isPrefix }) => ({
      range: isPrefix ? rangeOfPrefix(bytes) : { start: bytes, end: rangeBoundAfterKey(bytes) },
      prefix: bytes,
    }));
  }

  /**
   * Returns true if the watch's initial listing already returned the changed key, in the version of this
   * change or a later one. The watch must then skip the change.
   */
  includes({ key, version }: Change): boolean {
    return this.listedSeqs.size > 0 && version.seq <= (this.listedSeqs.get(toKeyString(key)) ?? -1);
  }

  resume(): void {
    this.isPaused = false;
    this.readPage();
  }

  stop(): void {
    this.withdraw?.();
    this.isFinished = true;
  }

  private readPage(): void {
    const [next] = this.ranges;
    if (this.isFinished || this.isPaused || this.isReading) return;
    if (next === undefined) {
      this.isFinished = true;
      return this.sink.completed();
    }
    this.isReading = true;
    const { bulk, caller } = this.scope;
    const start = (done: () => void) => this.list(next, done);
    const withdraw = bulk.submit({ client: caller.memory.client, cost: () => this.pageCost, start });
    // A page that was read synchronously may already have queued the next one.
    this.withdraw = withdraw ?? this.withdraw;
  }

  private list({ range, prefix }: UnlistedRange, done: () => void): void {
    const { store, command, budget, caller } = this.scope;
    const query = buildRangeQuery(range, thresholds.watchListingRows, command.hasValues ? 'values' : 'keys');
    const memory = budget.open('requests', caller.memory.client);
    listWithin(memory, store, { ...query, prefix, bytesMax: pageBytesMax }, (result) => {
      memory.release();
      done();
      this.isReading = false;
      if (this.isFinished) return;
      if (result.type !== 'found') return this.retry();
      this.failingSince = Infinity;
      this.ranges.shift();
      if (result.next !== null)
        this.ranges.unshift({ range: unreadKeyRange(range, result.next, false), prefix });
      const rows = unpackRows(result);
      this.pageCost = costOf(result.packed.length, rows.length);
      if (!rows.every((row) => this.record(row))) return this.sink.failed();
      if (rows.length > 0 && !this.sink.rows(rows)) this.isPaused = true;
      this.readPage();
    });
  }

  /** Remembers a row if it was written after the watch started. Returns false if there is no memory for that. */
  private record({ key, version }: RangeRow): boolean {
    const from = this.positions.get(partitionOf(key, this.scope.partitionCount))?.seq ?? 0;
    if (version.seq <= from) return true;
    this.listedSeqs.set(toKeyString(key), version.seq);
    const { memory } = this.scope.caller;
    return memory.bytes < trackedBytesMax && memory.grow(key.length + mapEntryBytes);
  }

  private retry(): void {
    const { clock, timers } = this.scope;
    this.failingSince = Math.min(this.failingSince, clock.now());
    if (clock.now() - this.failingSince <= retryTimeoutMs) {
      timers.after(retryDelayMs, () => this.readPage());
      return;
    }
    this.isFinished = true;
    this.sink.failed();
  }
}
