/**
 * Deletes the keys in a range, page by page. Each key is deleted only if it still has the version that was
 * listed, so a concurrent write is not lost.
 */
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import type { KeyRange } from '../../../core/protocol/model/key-range.js';
import { KeyOrderedBatchExecutor } from '../../cluster/coordinator/batch.js';
import type { Caller, Operation, OperationContext } from '../operation.js';
import type { StoreFailure, WriteResult } from '../store-operations.js';
import { deleteKeyOperation, type DeleteCommand } from './delete.js';
import { buildRangeQuery } from './list.js';
import { unpackRows, type RangeRow } from '../../../core/protocol/wire/packed-rows.js';
import { inFlightBytes, whenReserved } from '../request-memory.js';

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

export const deleteRangeOperation: Operation<DeleteRangeCommand, DeleteRangeResult> = {
  access: 'write',
  isLongRunning: true,

  permissions: ({ range }) => [{ verb: 'delete', keys: range }],

  run({ range }, caller, context, done) {
    const rejected = (failure: StoreFailure) => done({ type: 'failed', failure });
    whenReserved(caller.memory, inFlightBytes(pageRows), rejected, () =>
      new RangeDeletion(range, caller, context, done).deletePage(range.start),
    );
  },
};

class RangeDeletion {
  private deleted = 0;
  private failure: StoreFailure | null = null;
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
      this.deleteRows(unpackRows(page), () => this.continueAt(page.next));
    });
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

function deletionOf({ key, version }: RangeRow): DeleteCommand {
  return { type: 'delete', key, condition: { type: 'ifMatch', versions: [version] }, idempotencyKey: '' };
}
