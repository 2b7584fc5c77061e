/**
 * The launcher's status output: a table that is updated in place on a terminal, and one line per change
 * otherwise.
 */
import { formatTable } from '../output.js';
import type { ClusterStatus } from './status-client.js';
import type { ManagedProcess } from './managed-process.js';

export interface StatusDisplay {
  /** Shows the processes and the cluster status. `status` is null if the controller does not respond. */
  show(processes: readonly ManagedProcess[], status: ClusterStatus | null): void;
  /** Prints a message that remains visible above the table. */
  print(text: string): void;
  /** Stops updating the table. */
  end(): void;
}

export function createStatusDisplay(output: NodeJS.WriteStream): StatusDisplay {
  return output.isTTY ? new TableDisplay(output) : new LineDisplay(output);
}

/** Returns a short description of a process's state. */
function describeState(managed: ManagedProcess, status: ClusterStatus | null): string {
  if (managed.state === 'waiting') return `${managed.exitDescription}; restarting`;
  if (managed.state === 'ended') return managed.exitDescription;
  if (managed.state !== 'running') return managed.state;
  if (managed.plan.role === 'controller') return status === null ? 'starting' : 'running';
  return status?.workers.find(({ id }) => id === managed.plan.name)?.state ?? 'starting';
}

/** Formats the cluster's phase for display. */
class PhaseFormatter {
  private isKnown = false;

  format(status: ClusterStatus | null): string {
    if (status === null) return this.isKnown ? 'controller unreachable' : 'starting';
    this.isKnown = true;
    const { message, waitingFor } = status;
    return waitingFor === null ? message : `${message}, waiting for ${waitingFor}`;
  }
}

class LineDisplay implements StatusDisplay {
  private readonly shown = new Map<string, string>();
  private readonly phase = new PhaseFormatter();
  private shownPhase = '';

  constructor(private readonly output: NodeJS.WriteStream) {}

  show(processes: readonly ManagedProcess[], status: ClusterStatus | null): void {
    for (const managed of processes) {
      const line = `${managed.pid ?? '-'} ${describeState(managed, status)}`;
      const { name, url } = managed.plan;
      // The state of a running worker is unknown while the controller does not respond, so print nothing.
      if (status === null && managed.state === 'running' && this.shown.has(name)) continue;
      if (this.shown.get(name) === line) continue;
      this.shown.set(name, line);
      this.print(`${name.padEnd(12)} ${url}  pid ${line}`);
    }
    const message = this.phase.format(status);
    if (message === this.shownPhase) return;
    this.shownPhase = message;
    this.print(`cluster      ${message}`);
  }

  print(text: string): void {
    this.output.write(`${text}\n`);
  }

  end(): void {
    this.shownPhase = '';
  }
}

const clearLine = '\u001b[2K';

class TableDisplay implements StatusDisplay {
  private readonly phase = new PhaseFormatter();
  private lines: string[] = [];
  private ended = false;

  constructor(private readonly output: NodeJS.WriteStream) {}

  show(processes: readonly ManagedProcess[], status: ClusterStatus | null): void {
    if (this.ended) return;
    const rows = processes.map((managed) => {
      const { name, url } = managed.plan;
      const worker = status?.workers.find(({ id }) => id === name);
      const counts = worker === undefined ? ['', ''] : [String(worker.primaries), String(worker.replicas)];
      return [name, url, String(managed.pid ?? '-'), ...counts, describeState(managed, status)];
    });
    const table = [['process', 'url', 'pid', 'primaries', 'replicas', 'state'], ...rows];
    const lines = formatTable(table).trimEnd().split('\n');
    this.draw(['', ...lines, '', `cluster: ${this.phase.format(status)}`]);
  }

  print(text: string): void {
    const { lines } = this;
    this.erase();
    this.output.write(`${text}\n`);
    this.draw(lines);
  }

  end(): void {
    this.ended = true;
  }

  private draw(lines: string[]): void {
    if (this.lines.join('\n') === lines.join('\n')) return;
    this.erase();
    // Truncate long lines: wrapping would invalidate the line count that `erase` relies on.
    const width = this.output.columns;
    for (const line of lines) this.output.write(`${clearLine}${line.slice(0, width - 1)}\n`);
    this.lines = lines;
  }

  private erase(): void {
    if (this.lines.length > 0) this.output.write(`\u001b[${this.lines.length}A\u001b[0J`);
    this.lines = [];
  }
}
