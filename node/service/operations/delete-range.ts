/**
 * Deletes the keys in a range, page by page. Each key is deleted only if it still has the version that was
 * listed, so a concurrent write is not lost.
 */
import type { KeyRange } from '../../../core/protocol/model/key-range.js';
import { runInKeyOrder } from '../../cluster/coordinator/batch.js';
import type { Operation } from '../operation.js';
import type { StoreFailure } from '../store-operations.js';
import { deleteKeyOperation, type DeleteCommand } from './delete.js';
import { unpackRows, type RangeRow } from '../../../core/protocol/wire/packed-rows.js';
import { inFlightBytes, whenReserved } from '../request-memory.js';
import { buildRangeQuery } from '../../../core/protocol/model/range-query.js';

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
    const { store, clock } = context;
    let deleted = 0;
    let failure: StoreFailure | null = null;

    const stop = (cause: StoreFailure) =>
      done(deleted > 0 ? { type: 'deleted', deleted, complete: false } : { type: 'failed', failure: cause });

    const deleteRow = (row: RangeRow, _index: number, onRowDone: () => void) =>
      context.run(deleteKeyOperation, deletionOf(row), caller, (result) => {
        if (result.type === 'applied') deleted += 1;
        // An unknown outcome takes precedence, because the result must not state that nothing was deleted.
        else if (result.type === 'unknown') failure = result;
        else if (result.type === 'notApplied') failure ??= result;
        onRowDone();
      });

    const deletePage = (start: Uint8Array, deadline: number): void =>
      store.list(buildRangeQuery({ ...range, start }, pageRows, 'keys'), (page) => {
        if (page.type !== 'found') return stop(page);
        runInKeyOrder(unpackRows(page), {
          keyOf: ({ key }) => key,
          weightOf: () => 1,
          run: deleteRow,
          done() {
            if (failure !== null) stop(failure);
            else if (page.next !== null && clock.now() < deadline) deletePage(page.next, deadline);
            else done({ type: 'deleted', deleted, complete: page.next === null });
          },
        });
      });

    whenReserved(caller.memory, inFlightBytes(pageRows), stop, () =>
      deletePage(range.start, clock.now() + timeLimitMs),
    );
  },
};

function deletionOf({ key, version }: RangeRow): DeleteCommand {
  return { type: 'delete', key, condition: { type: 'ifMatch', versions: [version] }, idempotencyKey: '' };
}
