/** Owns the resources of one scenario run: a temporary directory, a port range and the server processes. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { formatRow, type Row, type Table } from '../report/table.js';
import { ProcessGroup } from './process-group.js';

export class Harness {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'kvorum-bench-'));
  /** One function per Kvorum cluster, which returns the evictions that the scenario did not cause on purpose. */
  readonly evictionReaders: (() => Row[])[] = [];
  private readonly groups: ProcessGroup[] = [];

  /**
   * @param port - The first of 40 free ports.
   * @param log - Receives progress messages.
   */
  constructor(
    readonly port: number,
    readonly log: (line: string) => void,
  ) {}

  /** Logs a row as a progress message and returns it. */
  logRow<Logged extends Row>(row: Logged): Logged {
    this.log(`  ${formatRow(row)}`);
    return row;
  }

  /** Returns the path of `name` in the temporary directory. */
  path(name: string): string {
    return path.join(this.directory, name);
  }

  /** Creates a process group that `close` stops. */
  createProcessGroup(stopSignal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): ProcessGroup {
    const group = new ProcessGroup(stopSignal);
    this.groups.push(group);
    return group;
  }

  /** Reports each eviction as a missed target, because load alone must never degrade a worker. */
  evictionTable(): Table {
    const rows = this.evictionReaders.flatMap((read) => read()).map((row) => ({ ...row, result: 'MISSED' }));
    return { title: 'Workers that were degraded without a fault', rows };
  }

  /** Stops all processes and removes their data. */
  async close(): Promise<void> {
    await Promise.all(this.groups.map((group) => group.stop()));
    this.removeDirectory();
  }

  removeDirectory(): void {
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
