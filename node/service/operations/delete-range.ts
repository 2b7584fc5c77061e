/**
 * Deletes the keys in a range, page by page. Each key is deleted only in the version that was listed, so a
 * concurrent write is not lost.
 */
import { keyText } from '../../../core/protocol/entry.js';
import type { KeyRange } from '../../../core/protocol/key-range.js';
import type { RangeRow } from '../../../core/protocol/range-read.js';
import { KeyOrderedRun } from '../../coordinator/batch.js';
import type { Caller, Operation, OperationContext } from '../operation.js';
import type { StoreFailure, WriteResult } from '../store-operations.js';
import { deleteKey } from './delete.js';
import type { DeleteCommand } from './delete.js';
import { rangeQuery } from './list.js';

export interface DeleteRangeCommand {
  type: 'deleteRange';
  range: KeyRange;
}

export type DeleteRangeResult =
  /** Unless `complete`, the caller repeats the command to delete the remaining keys. */
  | { type: 'deleted'; deleted: number; complete: boolean }
  /** No key is known to have been deleted. */
  | { type: 'failed'; failure: StoreFailure };

/** No further page is started after this time. */
const timeLimitMs = 5_000;
const pageRows = 500;

export const deleteRange: Operation<DeleteRangeCommand, DeleteRangeResult> = {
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
  private readonly endsAt: number;

  constructor(
    private readonly range: KeyRange,
    private readonly caller: Caller,
    private readonly context: OperationContext,
    private readonly done: (result: DeleteRangeResult) => void,
  ) {
    this.endsAt = context.clock.now() + timeLimitMs;
  }

  deletePage(start: Uint8Array): void {
    const { context, caller } = this;
    context.store.list(rangeQuery({ ...this.range, start }, pageRows, 'keys'), (page) => {
      if (page.type !== 'found') return this.stop(page);
      new KeyOrderedRun(page.rows.map(deletionOf), {
        keyOf: ({ key }) => keyText(key),
        weightOf: () => 1,
        perform: (command, _index, performed) =>
          context.run(deleteKey, command, caller, (result) => {
            this.count(result);
            performed();
          }),
        done: () => this.continueAt(page.next),
      }).start();
    });
  }

  private count(result: WriteResult): void {
    if (result.type === 'applied') this.deleted += 1;
    // An unknown outcome takes precedence, because the result must not state that nothing was deleted.
    else if (result.type === 'unknown') this.failure = result;
    else if (result.type === 'notApplied') this.failure ??= result;
  }

  private continueAt(next: Uint8Array | null): void {
    if (this.failure !== null) this.stop(this.failure);
    else if (next !== null && this.context.clock.now() < this.endsAt) this.deletePage(next);
    else this.done({ type: 'deleted', deleted: this.deleted, complete: next === null });
  }

  private stop(failure: StoreFailure): void {
    const { deleted } = this;
    this.done(deleted > 0 ? { type: 'deleted', deleted, complete: false } : { type: 'failed', failure });
  }
}

function deletionOf({ key, version }: RangeRow): DeleteCommand {
  const versions = version === null ? [] : [version];
  return { type: 'delete', key, condition: { type: 'ifMatch', versions }, idempotencyKey: '' };
}
