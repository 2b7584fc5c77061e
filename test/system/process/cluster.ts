/**
 * Runs a real cluster for a test: the launcher, a controller and workers as separate processes, with their
 * own directory and ports. Stopping it kills all processes and deletes the directory.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { httpUrl } from '../../../core/address.js';
import { freePorts } from './free-ports.js';
import type { SmallDisks } from './small-disks.js';

export interface WorkerStatus {
  id: string;
  url: string;
  storeId: string;
  bootCount: number;
  /** Process ID of the worker, or null if the controller is not connected to it. */
  pid: number | null;
  state: string;
  primaries: number;
  diskFull: boolean;
}

export interface ClusterState {
  ringVersion: number;
  message: string;
  workers: WorkerStatus[];
  partitions: {
    total: number;
    fullyReplicated: number;
    underReplicated: number;
    withoutQuorum: number;
    lowReplicationFactor: number;
    moving: number;
  };
  rejectedConfiguration?: { worker: string; kind: string }[];
}

export interface Placement {
  partition: number;
  primary: string;
  voters: { id: string }[];
}

/**
 * Size of the port range: the controller's port, then the workers' ports, and their peer ports from offset
 * 100.
 */
const portsUsed = 120;
const launcher = path.resolve(import.meta.dirname, '../../../cli/local/main.js');

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

export function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

/**
 * Polls until `attempt` returns a defined value. On timeout, throws with the last error as the cause.
 * A failed assertion in `attempt` only causes a retry, so assert invariants outside of it.
 */
export async function eventually<T>(
  what: string | (() => string),
  attempt: () => Promise<T | undefined>,
  withinMs = 60_000,
): Promise<T> {
  const deadline = Date.now() + withinMs;
  let last: unknown;
  while (Date.now() < deadline) {
    try {
      const found = await attempt();
      if (found !== undefined) return found;
    } catch (error) {
      last = error;
    }
    await sleep(100);
  }
  const text = typeof what === 'string' ? what : what();
  throw new Error(`${text}: not within ${withinMs} ms`, { cause: last });
}

function connectedPid({ id, pid }: WorkerStatus): number {
  if (pid === null) throw new Error(`${id} is not connected`);
  return pid;
}

export class ProcessCluster {
  private launcherProcess: ChildProcess | null = null;
  output = '';

  private constructor(
    readonly directory: string,
    readonly port: number,
    private readonly options: string[],
    private readonly disks: SmallDisks | null,
    private readonly environment: Record<string, string>,
  ) {}

  /** Starts a cluster. `fill` can populate the data directory first, for example from an earlier run. */
  static async start(
    options: string[] = [],
    disks: SmallDisks | null = null,
    fill: (directory: string) => void | Promise<void> = () => undefined,
    environment: Record<string, string> = {},
  ): Promise<ProcessCluster> {
    const port = await freePorts(portsUsed);
    const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-process-'));
    await fill(directory);
    const cluster = new ProcessCluster(directory, port, options, disks, environment);
    await cluster.launch();
    return cluster;
  }

  get controller(): string {
    return httpUrl(this.host, this.port);
  }

  workerUrl(index: number): string {
    return httpUrl(this.host, this.port + 1 + index);
  }

  private get host(): string {
    const at = this.options.indexOf('--host');
    return at < 0 ? '127.0.0.1' : (this.options[at + 1] ?? '');
  }

  /** Starts the launcher. Resolves when `isReady` does, and rejects if the launcher exits first. */
  async launch(
    options: readonly string[] = this.options,
    isReady: () => Promise<unknown> = () => this.fullyReplicated(),
  ): Promise<void> {
    const settings = ['--port', String(this.port), '--data-dir', this.directory, ...options];
    const command = [process.execPath, launcher, ...settings];
    const [program = '', ...args] = this.disks?.wrap(this.directory, command) ?? command;
    const env = { ...process.env, ...this.environment };
    const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'pipe'], env });
    this.disks?.startedAs(child.pid ?? 0);
    const note = (chunk: Buffer) => {
      this.output = (this.output + chunk.toString()).slice(-20_000);
    };
    child.stdout.on('data', note);
    child.stderr.on('data', note);
    this.launcherProcess = child;
    const ended = new Promise<never>((_, reject) => {
      child.once('exit', (code) => reject(new Error(`the launcher ended with code ${code}\n${this.output}`)));
    });
    await Promise.race([isReady(), ended]);
  }

  async status(): Promise<ClusterState> {
    const reply = await fetch(`${this.controller}/v1/status`, { signal: AbortSignal.timeout(2_000) });
    if (!reply.ok) throw new Error(`status ${reply.status}`);
    return (await reply.json()) as ClusterState;
  }

  fullyReplicated(withinMs = 240_000): Promise<ClusterState> {
    return eventually(
      () => `fully replicated\n${this.output}`,
      async () => {
        const status = await this.status();
        const { total, fullyReplicated } = status.partitions;
        return total > 0 && fullyReplicated === total ? status : undefined;
      },
      withinMs,
    );
  }

  /** Returns the worker's process ID. @throws Error if the controller is not connected to it. */
  async pidOf(worker: string): Promise<number> {
    const found = (await this.status()).workers.find(({ id }) => id === worker);
    if (found === undefined) throw new Error(`no worker ${worker}`);
    return connectedPid(found);
  }

  /** Returns the process IDs of all workers. @throws Error if any of them is not connected. */
  async pids(): Promise<number[]> {
    return (await this.status()).workers.map(connectedPid);
  }

  /** Waits until the worker is connected with a process ID other than `ended`. */
  async waitForRestart(worker: string, ended: number): Promise<void> {
    await eventually(`${worker} is back`, async () =>
      (await this.pidOf(worker)) !== ended ? true : undefined,
    );
  }

  /** Returns a key's placement, from the first worker other than `avoid` that responds. */
  async explain(key: string, avoid = ''): Promise<Placement> {
    const { workers } = await this.status();
    for (const worker of workers.filter(({ id }) => id !== avoid)) {
      try {
        const reply = await fetch(`${worker.url}/v1/explain/${key}`, { signal: AbortSignal.timeout(2_000) });
        if (!reply.ok) continue;
        const response = (await reply.json()) as Omit<Placement, 'primary'> & {
          primary: string | { id: string };
        };
        const { primary } = response;
        return { ...response, primary: typeof primary === 'string' ? primary : primary.id };
      } catch {
        // Tries the next worker.
      }
    }
    throw new Error('no worker explains the key');
  }

  /** Returns the process IDs of the launcher and all of its descendants. */
  async processes(): Promise<number[]> {
    const launched = this.launcherProcess?.pid ?? 0;
    return [launched, ...(await childrenOf(launched))];
  }

  /** Kills all processes with SIGKILL and waits until they are gone. */
  async killAll(): Promise<void> {
    const pids = await this.processes();
    for (const pid of pids) if (pid > 0 && isAlive(pid)) process.kill(pid, 'SIGKILL');
    await eventually('all processes gone', () => Promise.resolve(pids.some(isRunning) ? undefined : true));
  }

  async controllerPid(): Promise<number> {
    for (const pid of await childrenOf(this.launcherProcess?.pid ?? 0)) {
      if ((await commandLine(pid)).includes('operator/main.js')) return pid;
    }
    throw new Error('no controller process');
  }

  async stop(): Promise<void> {
    await this.killAll().catch(() => undefined);
    await rm(this.directory, { recursive: true, force: true });
  }

  /** Sends SIGINT to the launcher, as Ctrl-C does, and returns its exit code. */
  async interrupt(): Promise<number | null> {
    const child = this.launcherProcess;
    if (child === null) throw new Error('not started');
    const ended = new Promise<number | null>((resolve) => child.once('exit', resolve));
    child.kill('SIGINT');
    return ended;
  }
}

async function commandLine(pid: number): Promise<string> {
  return (await readFile(`/proc/${pid}/cmdline`, 'utf8')).replaceAll('\0', ' ');
}

function isRunning(pid: number): boolean {
  return pid > 0 && isAlive(pid);
}

async function childrenOf(pid: number): Promise<number[]> {
  const children: number[] = [];
  for (const name of await readdir('/proc')) {
    if (!/^\d+$/.test(name)) continue;
    try {
      const text = await readFile(`/proc/${name}/stat`, 'utf8');
      const parent = Number(text.slice(text.lastIndexOf(')') + 2).split(' ')[1]);
      if (parent === pid) children.push(Number(name), ...(await childrenOf(Number(name))));
    } catch {
      // The process has exited in the meantime.
    }
  }
  return children;
}
