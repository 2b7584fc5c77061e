/**
 * Holds back imported rows that depend on an owner key (a key with which they are deleted) until that owner
 * key has been stored.
 */
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import { ownerKeyOfRow, type ImportRow } from './import-row.js';

const bytesMax = 32 * 1024 * 1024;
/** Approximate number of bytes that a row occupies in memory, in addition to its key and value. */
const rowOverheadBytes = 500;

export class RowsAwaitingOwnerKey {
  /**
   * The rows that had to be dropped because the waiting rows reached the memory limit: their count, and the
   * line number of the first. Null if no row was dropped.
   */
  overflow: { count: number; firstLine: number } | null = null;
  /** The rows that are waiting for their owner key, indexed by their own key as a string. */
  private readonly rows = new Map<string, { row: ImportRow; owner: string; bytes: number }>();
  private bytes = 0;

  add(row: ImportRow): void {
    const { write, line } = row;
    const bytes = write.key.length + (write.type === 'put' ? write.value.length : 0) + rowOverheadBytes;
    if (this.bytes + bytes > bytesMax) {
      this.overflow ??= { count: 0, firstLine: line };
      this.overflow.count += 1;
      return;
    }
    this.rows.set(toKeyString(write.key), {
      row,
      owner: toKeyString(ownerKeyOfRow(row) ?? write.key),
      bytes,
    });
    this.bytes += bytes;
  }

  /**
   * Removes the import rows that no longer need to wait for their owner key (the key whose deletion also
   * deletes them).
   * @param written - The keys that the import is about to store.
   * @returns `released` contains the rows whose owner key is in `written`; they can now be stored.
   *   `superseded` counts the rows that were dropped because `written` contains a later row with the same
   *   key.
   */
  release(written: ReadonlySet<string>): { released: ImportRow[]; superseded: number } {
    const released: ImportRow[] = [];
    const before = this.rows.size;
    for (const [key, { row, owner, bytes }] of this.rows) {
      if (!written.has(key) && !written.has(owner)) continue;
      this.rows.delete(key);
      this.bytes -= bytes;
      if (!written.has(key)) released.push(row);
    }
    return { released, superseded: before - this.rows.size - released.length };
  }

  /** The rows that are still waiting for their owner key, in file order. */
  get remaining(): ImportRow[] {
    return [...this.rows.values()].map(({ row }) => row).sort((one, other) => one.line - other.line);
  }
}
