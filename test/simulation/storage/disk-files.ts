/**
 * Models the space that the log and table files use on a small disk. Files only grow, and free space inside a
 * file is reused only by that file. (A real table reclaims large amounts of free space, but these disks are
 * too small for that.) Table writes go to the WAL first.
 */
import type { LogWriterCommand } from '../../../core/protocol/messages/log-writer-command.js';
import type { DiskSpace } from '../../../core/replication/state/disk-pressure.js';
import type { FileContent, StorageEngine } from './storage-engine.js';

/** Estimated size of a log command without its entries, in bytes. */
const commandBytes = 100;

export class DiskFiles {
  private readonly files: FileContent = { log: 0, table: 0 };
  private storeId = '';

  constructor(
    private readonly totalBytes: number,
    private readonly engine: StorageEngine,
  ) {}

  takeCommands(commands: readonly LogWriterCommand[]): boolean {
    let bytes = 0;
    for (const command of commands) {
      bytes += commandBytes;
      for (const entry of 'entries' in command ? command.entries : []) bytes += entry.bytes.length;
    }
    return this.take('log', bytes, 0);
  }

  takeRows(bytes: number): boolean {
    return this.take('table', bytes, bytes);
  }

  space(): DiskSpace {
    const content = this.measure();
    const { log, table } = this.files;
    return {
      freeBytes: this.freeBytes,
      totalBytes: this.totalBytes,
      emptyInLogBytes: log - content.log,
      emptyInTableBytes: table - content.table,
      keptInLogBytes: content.log,
      quarantined: [],
    };
  }

  private get freeBytes(): number {
    return Math.max(0, this.totalBytes - this.files.log - this.files.table);
  }

  /** Returns whether a transaction fits, and grows the file if so. */
  private take(file: keyof FileContent, bytes: number, aheadBytes: number): boolean {
    const more = Math.max(0, this.measure()[file] + bytes - this.files[file]);
    if (Math.max(more, aheadBytes) > this.freeBytes) return false;
    this.files[file] += more;
    return true;
  }

  /** Returns the content sizes and grows the files to match. A new local store starts with empty files. */
  private measure(): FileContent {
    const { files, engine } = this;
    if (engine.storeId !== this.storeId) Object.assign(files, { log: 0, table: 0 });
    this.storeId = engine.storeId;
    const content = engine.contentBytes();
    files.log = Math.max(files.log, content.log);
    files.table = Math.max(files.table, content.table);
    return content;
  }
}
