/** Starts and stops the processes of a system under test, and measures them and their descendants. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { secondsSince, sleep } from './timing.js';
import { cpuMicros, descendants, memoryMegabytes } from './procfs.js';
import { sum } from './statistics.js';

const stopTimeoutMs = 30_000;
/** Generous, because the host may be under other load. */
const readyTimeoutSeconds = 240;

const running = new Set<ChildProcess>();
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

/** Ensures that `child` does not outlive this process, and returns it. */
export function killOnExit<Child extends ChildProcess>(child: Child): Child {
  if (child.pid !== undefined) running.add(child);
  return child.once('exit', () => running.delete(child));
}

/** Resolves with the next message of a forked process. Rejects if the process exits first. */
export function nextMessage(child: ChildProcess): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const onExit = () => reject(new Error(`${path.basename(child.spawnargs[1] ?? 'a process')} has exited`));
    if (!running.has(child)) onExit();
    child.once('exit', onExit).once('message', (message) => {
      child.off('exit', onExit);
      resolve(message);
    });
  });
}

export class ProcessGroup {
  private readonly children: ChildProcess[] = [];
  private readonly logFiles: string[] = [];
  /** Last observed CPU time by PID. Exited processes are retained so that they count toward the total. */
  private readonly cpuByPid = new Map<number, number>();

  /**
   * @param stopSignal - Use SIGKILL for systems whose graceful shutdown is slow and whose data is discarded.
   */
  constructor(private readonly stopSignal: NodeJS.Signals) {}

  /** Spawns a process and sends its output to `logFile`, which is included in the error if startup fails. */
  start(program: string, args: string[], logFile: string, env: NodeJS.ProcessEnv = {}): ChildProcess {
    const log = openSync(logFile, 'a');
    const child = spawn(program, args, {
      stdio: ['ignore', log, log],
      env: { ...process.env, ...env },
      cwd: path.dirname(logFile),
    });
    closeSync(log);
    // `waitUntilReady` reports a process that could not be started.
    child.once('error', () => undefined);
    this.children.push(killOnExit(child));
    this.logFiles.push(logFile);
    return child;
  }

  /** Polls `check` and returns its first result other than null. Throws if a process exits, or on timeout. */
  async waitUntilReady<Result>(name: string, check: () => Promise<Result | null>): Promise<Result> {
    const startedAt = performance.now();
    while (secondsSince(startedAt) < readyTimeoutSeconds && this.children.every((one) => running.has(one))) {
      const result = await check().catch(() => null);
      if (result !== null) return result;
      await sleep(0.1);
    }
    const output = this.logFiles.map((file) => readFileSync(file, 'utf8').slice(-2_000)).join('\n');
    throw new Error(`${name} exited or was not ready within ${readyTimeoutSeconds} s. Output:\n${output}`);
  }

  /** Returns the PIDs of the running processes in start order, followed by their descendants. */
  pids(): number[] {
    const started = this.children.filter((child) => running.has(child)).flatMap(({ pid }) => pid ?? []);
    return [...started, ...started.flatMap(descendants)];
  }

  /** Returns the cumulative CPU time, in microseconds. Exited processes count as last observed. */
  cpuMicros(): number {
    for (const pid of this.pids())
      this.cpuByPid.set(pid, Math.max(cpuMicros(pid), this.cpuByPid.get(pid) ?? 0));
    return sum(this.cpuByPid.values());
  }

  /** Waits for `seconds` and returns the CPU usage during that time, as a percentage of one core. */
  async cpuPercent(seconds: number): Promise<number> {
    const [before, startedAt] = [this.cpuMicros(), performance.now()];
    await sleep(seconds);
    return (this.cpuMicros() - before) / secondsSince(startedAt) / 10_000;
  }

  /** Returns the total resident memory. Shared pages are counted once per process. */
  residentMegabytes(): number {
    return sum(this.pids().map((pid) => memoryMegabytes(pid, 'VmRSS')));
  }

  /** Signals the running processes and waits for them to exit. Kills them after `stopTimeoutMs`. */
  async stop(signal = this.stopSignal): Promise<void> {
    const stopChild = async (child: ChildProcess) => {
      const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs);
      child.kill(signal);
      await once(child, 'exit');
      clearTimeout(timer);
    };
    await Promise.all(this.children.filter((child) => running.has(child)).map(stopChild));
  }
}
