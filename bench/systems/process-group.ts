/**
 * Starts and stops the processes of a system under test, and measures them and their descendants via /proc.
 */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { closeSync, openSync, readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';

const stopTimeoutMs = 30_000;
/** Generous, because the host may be under other load. */
const readyTimeoutMs = 240_000;
/** Duration of a CPU time tick in proc(5). USER_HZ is 100 on every Linux that Node.js supports. */
const microsPerTick = 10_000;

/** Running child processes, which are killed when this process exits. */
const alive = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of alive) child.kill('SIGKILL');
});

interface ProcessFacts {
  pid: number;
  parent: number;
  ticks: number;
}

export class ProcessGroup {
  private readonly children: ChildProcess[] = [];
  private readonly logFiles: string[] = [];
  /** Last observed CPU ticks by PID. Exited processes are retained so that they count toward the total. */
  private readonly ticks = new Map<number, number>();

  /**
   * @param stopSignal - Use SIGKILL for systems whose graceful shutdown is slow and whose data is discarded.
   */
  constructor(private readonly stopSignal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM') {}

  /** Spawns a process and sends its output to `logFile`, which is included in the error if startup fails. */
  start(program: string, programArguments: string[], logFile: string, env: NodeJS.ProcessEnv = {}): void {
    const log = openSync(logFile, 'a');
    const child = spawn(program, programArguments, {
      stdio: ['ignore', log, log],
      env: { ...process.env, ...env },
      cwd: path.dirname(logFile),
    });
    closeSync(log);
    child.once('error', () => undefined);
    alive.add(child);
    child.once('exit', () => alive.delete(child));
    this.children.push(child);
    this.logFiles.push(logFile);
  }

  /** Polls until `isReady` returns true. Throws if a process exits or the timeout expires. */
  async whenReady(what: string, isReady: () => Promise<boolean>): Promise<void> {
    const giveUpAt = Date.now() + readyTimeoutMs;
    while (
      Date.now() < giveUpAt &&
      this.children.every(({ pid, exitCode }) => pid !== undefined && exitCode === null)
    ) {
      const ready = await isReady().catch(() => false);
      if (ready) return;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
    const said = this.logFiles.map((file) => readFileSync(file, 'utf8').slice(-2_000)).join('\n');
    await this.stop();
    throw new Error(`${what} did not become ready in time; it said:\n${said}`);
  }

  /** Returns the PIDs of running processes in start order, followed by their descendants. */
  pids(): number[] {
    return this.facts().map(({ pid }) => pid);
  }

  /**
   * Returns cumulative user and system CPU time, in microseconds. Exited processes count as last observed.
   */
  cpuMicros(): number {
    for (const { pid, ticks } of this.facts()) this.ticks.set(pid, ticks);
    let sum = 0;
    for (const ticks of this.ticks.values()) sum += ticks;
    return sum * microsPerTick;
  }

  /** Returns the total resident memory. Shared pages are counted once per process. */
  residentBytes(): number {
    return this.pids().reduce((sum, pid) => sum + readResidentBytes(pid), 0);
  }

  async stop(): Promise<void> {
    const ends = this.children.map((child) => {
      if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null)
        return Promise.resolve();
      return new Promise<void>((resolve) => {
        const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
        child.once('exit', () => {
          clearTimeout(timer);
          resolve();
        });
        child.kill(this.stopSignal);
      });
    });
    await Promise.all(ends);
  }

  private facts(): ProcessFacts[] {
    const all = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
    const known = new Map(
      all.map(readFacts).flatMap((facts) => (facts === null ? [] : [[facts.pid, facts]])),
    );
    const wanted = new Set(this.children.map(({ pid }) => pid ?? -1));
    // Iterate to a fixed point, because a parent can have a higher PID than its child.
    for (let before = -1; before !== wanted.size;) {
      before = wanted.size;
      for (const { pid, parent } of known.values()) if (wanted.has(parent)) wanted.add(pid);
    }
    return [...wanted].flatMap((pid) => known.get(pid) ?? []);
  }
}

/** Reads a /proc file of a process. Returns an empty string if the process has exited. */
function readAbout(pid: string, file: 'stat' | 'status'): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

/** Parses /proc/pid/stat (see proc(5)). Returns null if the process has exited. */
function readFacts(name: string): ProcessFacts | null {
  const text = readAbout(name, 'stat');
  if (text === '') return null;
  // The parenthesized command name may contain spaces, so split after it, starting at field 3.
  const fields = text
    .slice(text.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number);
  const field = (number: number) => fields[number - 3] ?? 0;
  return {
    pid: Number(name),
    parent: field(4),
    ticks: field(14) + field(15),
  };
}

function readResidentBytes(pid: number): number {
  const status = readAbout(String(pid), 'status');
  return Number(/^VmRSS:\s*(\d+) kB$/m.exec(status)?.[1] ?? 0) * 1_024;
}
