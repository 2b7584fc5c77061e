/**
 * Samples the CPU time and memory of short-lived descendant processes. Their /proc entries disappear on exit,
 * so they are polled while running, and usage after the last poll is not counted.
 */
import { readFileSync } from 'node:fs';
import { peakBytes } from '../systems/peak-memory.js';

const lookMs = 50;
/** USER_HZ is 100 on every Linux that Node runs on, see proc(5). */
const microsPerTick = 10_000;

export class ProgramWatch {
  private readonly micros = new Map<number, number>();
  /** Peak memory of the largest matching process. */
  peakBytes = 0;
  private readonly timer = setInterval(() => this.look(), lookMs);

  /** @param program - Substring of the command line that selects the descendants of `roots` to measure. */
  constructor(
    private readonly roots: readonly number[],
    private readonly program: string,
  ) {}

  stop(): { cpuMicros: number; peakBytes: number } {
    this.look();
    clearInterval(this.timer);
    const cpuMicros = [...this.micros.values()].reduce((sum, micros) => sum + micros, 0);
    return { cpuMicros, peakBytes: this.peakBytes };
  }

  private look(): void {
    for (const pid of this.roots.flatMap(descendantsOf)) {
      if (!read(`/proc/${pid}/cmdline`).includes(this.program)) continue;
      const stat = read(`/proc/${pid}/stat`);
      const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      const ticks = Number(fields[11] ?? 0) + Number(fields[12] ?? 0);
      this.micros.set(pid, Math.max(ticks * microsPerTick, this.micros.get(pid) ?? 0));
      this.peakBytes = Math.max(this.peakBytes, peakBytes(pid));
    }
  }
}

function descendantsOf(pid: number): number[] {
  const text = read(`/proc/${pid}/task/${pid}/children`);
  const children = text.split(' ').filter((word) => word !== '');
  return children.flatMap((child) => [Number(child), ...descendantsOf(Number(child))]);
}

/** Reads a /proc file. Returns an empty string if the process has exited. */
function read(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return '';
  }
}
