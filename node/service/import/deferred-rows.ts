/** Holds the dependent rows of an import whose owner has not been stored yet. */
import { toKeyString } from '../../../core/protocol/wire/entry.js';
import { ownerOfRow, type ImportRow } from './import-row.js';

const bytesMax = 32 * 1024 * 1024;
/** The approximate memory of a row, in addition to its key and value. */
const rowOverheadBytes = 500;

export class DeferredRows {
  /** The rows that did not fit. */
  overflow: { count: number; firstLine: number } | null = null;
  /** By key text. */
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
    this.rows.set(toKeyString(write.key), { row, owner: toKeyString(ownerOfRow(row) ?? write.key), bytes });
    this.bytes += bytes;
  }

  /**
   * Removes the rows that are affected by a write of some keys.
   *
   * @returns The rows whose owner is among the keys, and the number of rows that are superseded.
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

  /** The rows that are still held, in file order. */
  get remaining(): ImportRow[] {
    return [...this.rows.values()].map(({ row }) => row).sort((one, other) => one.line - other.line);
  }
}
