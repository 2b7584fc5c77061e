/**
 * Deletes the keys in a range, page by page. Each key is deleted only if it still has the version that was
 * listed, so a concurrent write is not lost.
 *
 * Deleting an owner key also deletes its dependent keys (the keys that were written with it as their
 * `owner`). Owner keys are therefore deleted last, because their dependent keys would otherwise be missing
 * from the count.
 */
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import type { KeyRange } from '../../../core/protocol/model/key-range.js';
import type { RangeQuery } from '../../../core/protocol/model/range-query.js';
import { maxRangeBoundBytes, type RangeRow } from '../../../core/protocol/messages/range-read.js';
import {
  allDependentRecordsRange,
  dependentsMarkerKey,
  dependentRecordRange,
} from '../../../core/protocol/model/dependent-keys.js';
import { KeyOrderedBatchExecutor } from '../../cluster/coordinator/batch.js';
import type { Caller, Operation, OperationContext } from '../operation.js';
import type { StoreFailure, WriteResult } from '../store-operations.js';
import { deleteKeyOperation, type DeleteCommand } from './delete.js';
import { buildRangeQuery } from './list.js';

export interface DeleteRangeCommand {
  type: 'deleteRange';
  range: KeyRange;
}

export type DeleteRangeResult =
  /**
   * Keys were deleted. If `complete` is false, the caller must repeat the command to delete the remaining
   * keys.
   */
  | { type: 'deleted'; deleted: number; complete: boolean }
  /** The range delete failed before any deletion was confirmed. */
  | { type: 'failed'; failure: StoreFailure };

/**
 * Time limit for one request to delete a key range, in milliseconds. When it is reached, the request finishes
 * its current page of keys and stops.
 */
const timeLimitMs = 5_000;
const pageRows = 500;
/** Maximum number of owner keys whose deletion is postponed until the rest of the range has been deleted. */
const postponedMax = 5_000;

export const deleteRangeOperation: Operation<DeleteRangeCommand, DeleteRangeResult> = {
  access: 'write',
  isLongRunning: true,

  permissions: ({ range }) => [{ verb: 'delete', keys: range }],

  run({ range }, caller, context, done) {
    new RangeDeletion(range, caller, context, done).deletePage(range.start);
  },
};

class RangeDeletion {
  private deleted = 0;
  private failure: StoreFailure | null = null;
  private readonly postponed: RangeRow[] = [];
  private readonly deadline: number;

  constructor(
    private readonly range: KeyRange,
    private readonly caller: Caller,
    private readonly context: OperationContext,
    private readonly done: (result: DeleteRangeResult) => void,
  ) {
    this.deadline = context.clock.now() + timeLimitMs;
  }

  deletePage(start: Uint8Array): void {
    const { store } = this.context;
    store.list(buildRangeQuery({ ...this.range, start }, pageRows, 'keys'), (page) => {
      if (page.type !== 'found') return this.stop(page);
      const [first, last] = [page.rows[0], page.rows.at(-1)];
      if (first === undefined || last === undefined) return this.afterPage(page.next);
      store.list(ownersQuery(first.key, last.key), (found) => {
        if (found.type !== 'found') return this.stop(found);
        const markers = new Set(found.rows.map(({ key }) => toKeyString(key)));
        const isOwner = ({ key }: RangeRow) =>
          markers.size > 0 && markers.has(toKeyString(dependentsMarkerKey(key)));
        this.postponed.push(...page.rows.filter(isOwner));
        const others = page.rows.filter((row) => !isOwner(row));
        this.deleteRows(others, () => this.afterPage(page.next));
      });
    });
  }

  private afterPage(next: Uint8Array | null): void {
    // Postponed owner keys can be left to the client's next request, unless this one has deleted nothing.
    const isStuck = this.deleted === 0 && this.context.clock.now() >= this.deadline;
    const isDue = next === null || isStuck || this.postponed.length >= postponedMax;
    if (isDue && this.failure === null)
      this.deleteRows(this.postponed.splice(0), () => this.continueAt(next));
    else this.continueAt(next);
  }

  private deleteRows(rows: readonly RangeRow[], done: () => void): void {
    new KeyOrderedBatchExecutor(rows.map(deletionOf), {
      keyOf: ({ key }) => toKeyString(key),
      weightOf: () => 1,
      run: (command, _index, onItemDone) =>
        this.context.run(deleteKeyOperation, command, this.caller, (result) => {
          this.count(result);
          onItemDone();
        }),
      done,
    }).start();
  }

  private count(result: WriteResult): void {
    if (result.type === 'applied') this.deleted += 1;
    // An unknown outcome takes precedence, because the result must not state that nothing was deleted.
    else if (result.type === 'unknown') this.failure = result;
    else if (result.type === 'notApplied') this.failure ??= result;
  }

  private continueAt(next: Uint8Array | null): void {
    if (this.failure !== null) this.stop(this.failure);
    else if (next !== null && this.context.clock.now() < this.deadline) this.deletePage(next);
    else this.done({ type: 'deleted', deleted: this.deleted, complete: next === null });
  }

  private stop(failure: StoreFailure): void {
    const { deleted } = this;
    this.done(deleted > 0 ? { type: 'deleted', deleted, complete: false } : { type: 'failed', failure });
  }
}

/**
 * Builds a query that finds the owner keys between `first` and `last`. An owner key is a key whose deletion
 * also deletes other keys. Each has an internal marker row (see `dependentsMarkerKey`), and the query lists
 * those rows.
 */
function ownersQuery(first: Uint8Array, last: Uint8Array): RangeQuery {
  // Owners are shorter than the limit, so a truncated bound selects the same ones.
  const range = {
    start: dependentsMarkerKey(first).subarray(0, maxRangeBoundBytes),
    end: dependentRecordRange(last).end.subarray(0, maxRangeBoundBytes),
  };
  // The delimiter collapses the internal rows of one owner.
  const grouping = { prefix: allDependentRecordsRange.start, delimiter: Uint8Array.of(0) };
  return { ...buildRangeQuery(range, 2 * pageRows, 'keys'), ...grouping };
}

function deletionOf({ key, version }: RangeRow): DeleteCommand {
  const versions = version === null ? [] : [version];
  return { type: 'delete', key, condition: { type: 'ifMatch', versions }, idempotencyKey: '' };
}
