/** Reads process statistics from /proc (see proc(5)). A process that has exited reads as empty or zero. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

/** USER_HZ is 100 on every Linux that Node.js supports. */
const microsPerTick = 10_000;

export function readProcFile(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

/** Returns the cumulative user and system CPU time of a process, in microseconds. */
export function cpuMicros(pid: number): number {
  const stat = readProcFile(pid, 'stat');
  // The parenthesized command name may contain spaces, so split after it, starting at field 3.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11] ?? 0) + Number(fields[12] ?? 0)) * microsPerTick;
}

/** Returns the current (`VmRSS`), anonymous (`RssAnon`) or peak (`VmHWM`) resident memory, in MB. */
export function memoryMegabytes(pid: number, field: 'VmRSS' | 'RssAnon' | 'VmHWM'): number {
  const kibibytes = new RegExp(`^${field}:\\s*(\\d+) kB$`, 'm').exec(readProcFile(pid, 'status'))?.[1];
  return (Number(kibibytes ?? 0) * 1_024) / 1e6;
}

export function resetPeakMemory(pid: number): void {
  writeFileSync(`/proc/${pid}/clear_refs`, '5');
}

export function threadIds(pid: number): number[] {
  return readdirSync(`/proc/${pid}/task`).map(Number);
}

/** Returns the PIDs of the processes that the main thread of `pid` has started, and of their descendants. */
export function descendants(pid: number): number[] {
  const children = readProcFile(pid, `task/${pid}/children`).match(/\d+/g) ?? [];
  return children.map(Number).flatMap((child) => [child, ...descendants(child)]);
}
