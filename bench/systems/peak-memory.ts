/** Reads and resets the peak resident memory of a process (`VmHWM`, see proc(5)). */
import { readFileSync, writeFileSync } from 'node:fs';

/** Returns the peak since process start or the last `forgetPeak`, or 0 if the process has exited. */
export function peakBytes(pid: number): number {
  try {
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    return Number(/^VmHWM:\s*(\d+) kB$/m.exec(status)?.[1] ?? 0) * 1_024;
  } catch {
    return 0;
  }
}

/** Resets the recorded peak. */
export function forgetPeak(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
}
