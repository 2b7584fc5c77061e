/**
 * Runs a real cluster for a test: the launcher, a controller and workers as separate processes, with their
 * own directory and ports. Stopping it kills all processes and deletes the directory.
 */
import assert from 'node:assert';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { httpUrl } from '../../../core/address.js';
import { arePortsFree, freePorts } from './free-ports.js';
import type { SmallDisks } from '../disks/small-disks.js';
import {
  fetchClusterState,
  waitUntilSettled,
  type ClusterState,
  type WorkerStatus,
} from './cluster-state.js';
import { ProcessGroup } from './process-group.js';
import { until } from '../../support/until.js';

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

/**
 * Options that keep a slow process on a busy host from being declared dead. A killed process is still detected
 * immediately, because its port refuses connections. Tests that pause a worker need the defaults.
 */
export const longTimeouts: readonly string[] = [
  ...['--heartbeat-timeout', '30s', '--peer-idle-timeout', '30s'],
  ...['--probe-timeout', '5s', '--peer-connect-timeout', '5s', '--degraded-latency', '30s'],
];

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

function connectedPid({ id, pid }: WorkerStatus): number {
  if (pid === null) throw new Error(`${id} is not connected`);
  return pid;
}

export class ProcessCluster {
  private group: ProcessGroup | null = null;
  /** The end of the launcher's standard output and standard error. */
  output = '';
  /** The launcher's standard error. */
  errors = '';

  private constructor(
    readonly directory: string,
    readonly port: number,
    private readonly options: string[],
    private readonly disks: SmallDisks | null,
    private readonly environment: Record<string, string>,
  ) {}

  /** Starts a cluster and waits until it has settled. `fill` can populate the data directory first. */
  static async start(
    options: string[] = [],
    disks: SmallDisks | null = null,
    fill: (directory: string) => void | Promise<void> = () => undefined,
    environment: Record<string, string> = {},
  ): Promise<ProcessCluster> {
    const port = await freePorts(portsUsed);
    const directory = await mkdtemp(path.join(tmpdir(), 'kvorum-process-'));
    const cluster = new ProcessCluster(directory, port, options, disks, environment);
    try {
      await fill(directory);
      await cluster.launch();
    } catch (error) {
      await cluster.stop();
      throw error;
    }
    return cluster;
  }

  /** Starts the launcher in the given data directory, without waiting for the cluster. */
  static async spawn(
    directory: string,
    options: string[],
    environment: Record<string, string> = {},
  ): Promise<ProcessCluster> {
    const cluster = new ProcessCluster(directory, await freePorts(portsUsed), options, null, environment);
    await cluster.spawnLauncher(options);
    return cluster;
  }

  /** The process group of the launcher, which includes the controller and the workers. */
  get processes(): ProcessGroup {
    assert(this.group !== null, 'the cluster is not running');
    return this.group;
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

  /** Starts the launcher, and waits until the cluster has settled. */
  async launch(options: readonly string[] = this.options): Promise<void> {
    await this.spawnLauncher(options);
    await this.settled();
  }

  /** Starts the launcher, after killing any processes that remain from its previous run. */
  async spawnLauncher(options: readonly string[]): Promise<void> {
    await this.killAll();
    const settings = ['--port', String(this.port), '--data-dir', this.directory, ...options];
    const command = [process.execPath, launcher, ...settings];
    // Tests kill the same workers repeatedly, which would otherwise keep their primaries away for minutes.
    const env = { ...process.env, KVORUM_REJOIN_DELAY: '100ms', ...this.environment };
    this.group = new ProcessGroup(this.disks?.wrap(this.directory, command) ?? command, env);
    this.disks?.startedAs(this.group.pid);
    const { stdout, stderr } = this.group.leader;
    for (const stream of [stdout, stderr])
      stream.on('data', (chunk) => (this.output = (this.output + String(chunk)).slice(-20_000)));
    stderr.on('data', (chunk) => (this.errors += String(chunk)));
  }

  status(): Promise<ClusterState> {
    return fetchClusterState(this.controller);
  }

  /**
   * Waits until the cluster is fully replicated and no replica or primary remains to be moved.
   *
   * @param down - The workers that are expected to stay down.
   * @throws Error if the launcher exits.
   */
  settled(down: readonly string[] = []): Promise<ClusterState> {
    const check = () => assert(!this.processes.hasExited, `the launcher has exited\n${this.output}`);
    return waitUntilSettled(this.controller, { down, check, log: () => this.output });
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
    await until(`${worker} is back`, async () => (await this.pidOf(worker)) !== ended);
  }

  /** Kills a worker, and delays its restart until `action` has finished by pausing the launcher. */
  async whileKilled(worker: string, action: () => Promise<void>): Promise<void> {
    const pid = await this.pidOf(worker);
    this.processes.leader.kill('SIGSTOP');
    try {
      process.kill(pid, 'SIGKILL');
      await until(`${worker} to exit`, async () =>
        (await this.status()).workers.every((one) => one.pid !== pid),
      );
      await action();
    } finally {
      this.processes.leader.kill('SIGCONT');
    }
  }

  /** Returns a key's placement, from the first worker other than `avoid` that responds. */
  async explain(key: string, avoid = ''): Promise<Placement> {
    const { workers } = await this.status();
    for (const worker of workers.filter(({ id }) => id !== avoid)) {
      try {
        const reply = await fetch(`${worker.url}/v1/explain/${key}`, { signal: AbortSignal.timeout(10_000) });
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

  async controllerPid(): Promise<number> {
    return (await this.status()).controller.pid;
  }

  /** Returns the process IDs of the controller and all workers. @throws Error if a worker is not connected. */
  async serverPids(): Promise<number[]> {
    const { controller, workers } = await this.status();
    return [controller.pid, ...workers.map(connectedPid)];
  }

  /** Kills all processes with SIGKILL and waits until they have exited. */
  async killAll(): Promise<void> {
    const { group } = this;
    if (group === null) return;
    this.group = null;
    await group.kill();
    // In a container without an init process, killed orphans stay in the group as zombies.
    await until('all processes to exit', () => !group.signal(0) || arePortsFree(this.port, portsUsed));
  }

  async stop(): Promise<void> {
    await this.killAll();
    await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  /**
   * Signals the launcher and returns its exit code. SIGINT goes to all processes, as Ctrl-C does, and any other
   * signal to the launcher only.
   */
  interrupt(signal: NodeJS.Signals = 'SIGINT'): Promise<number | null> {
    if (signal === 'SIGINT') this.processes.signal(signal);
    else this.processes.leader.kill(signal);
    return this.processes.exited;
  }
}
