/** A cluster of real processes that archives to a backup target, and into which a soak test injects faults. */
import path from 'node:path';
import { launcherSettings } from '../../../cli/local/config.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import type { Random } from '../../simulation/random.js';
import { sleep } from './cluster.js';
import { ManualCluster } from './manual-cluster.js';
import { until } from '../../support/until.js';

const controller = 'controller';
const nameOf = (worker: number) => `worker-${worker}`;
const upTo = (count: number) => Array.from({ length: count }, (_, index) => index + 1);

/** Pauses last from less than a read lease to more than twice the heartbeat timeout. */
const pauseMs = [500, 3_500] as const;
const downMs = [0, 1_500] as const;

export const faultKinds = [
  'worker killed',
  'several workers killed',
  'worker paused',
  'controller and worker killed',
  'controller and worker paused',
] as const;
type FaultKind = (typeof faultKinds)[number];

/** The response of the controller to `GET /v1/backups`. */
interface Backups {
  recent: { phase: string; startedAtMs: number }[];
  recoveryWindow: { toMs: number } | null;
}

export class SoakCluster {
  /** The number of times that each fault was injected and each scaling was completed. */
  readonly counts = new Map<FaultKind | 'scaled up' | 'scaled down', number>();
  readonly backupTarget: string;
  /** The number of running workers, including one that is being drained. */
  private running: number;

  private constructor(
    private readonly processes: ManualCluster,
    private readonly random: Random,
  ) {
    this.backupTarget = processes.of('backups');
    this.running = processes.workers;
  }

  /**
   * Starts the processes with default settings, except that the log is archived every second and all backups are
   * retained. The caller must call `stop`.
   */
  static async start(
    random: Random,
    partitions = Number(launcherSettings.partitions.defaultText),
  ): Promise<SoakCluster> {
    const processes = await ManualCluster.create(Number(launcherSettings.workers.defaultText));
    processes.partitions = partitions;
    const cluster = new SoakCluster(processes, random);
    cluster.startController();
    for (const worker of upTo(processes.workers)) processes.startWorker(worker);
    return cluster;
  }

  get controller(): string {
    return this.urlOf(0);
  }

  get workerUrls(): string[] {
    return upTo(this.running).map((worker) => this.urlOf(worker));
  }

  get tableFiles(): string[] {
    return upTo(this.running).map((worker) => path.join(this.processes.of(nameOf(worker)), 'table.db'));
  }

  /** Injects a fault, and resolves when the affected processes have been resumed or started again. */
  async inject(kind: FaultKind): Promise<void> {
    const { processes, random } = this;
    // A drained worker keeps running after it has left the ring, but a fault in it would have no effect.
    const members = upTo(await this.countMembers());
    const count = kind === 'several workers killed' ? random.integer(2, members.length) : 1;
    const workers = random.shuffled(members).slice(0, count);
    const names = [...workers.map(nameOf), ...(kind.startsWith(controller) ? [controller] : [])];
    if (kind.endsWith('paused')) {
      for (const name of names) processes.signal(name, 'SIGSTOP');
      await sleep(random.between(...pauseMs));
      for (const name of names) processes.signal(name, 'SIGCONT');
    } else {
      await Promise.all(names.map((name) => this.kill(name)));
      await sleep(random.between(...downMs));
      for (const worker of workers) processes.startWorker(worker);
      if (names.includes(controller)) this.startController();
    }
    this.count(kind);
  }

  /** Adds a worker, runs `meanwhile` while partitions move to it, and waits until they have moved. */
  async scaleUp(meanwhile: () => Promise<void>): Promise<void> {
    this.running += 1;
    const added = nameOf(this.running);
    this.processes.startWorker(this.running);
    await this.expectWorkers(this.running);
    await meanwhile();
    await this.processes.until(
      `${added} is a primary and no partition is moving`,
      ({ workers, partitions }) =>
        workers.some(({ id, primaries }) => id === added && primaries > 0) && partitions.moving === 0,
    );
    this.count('scaled up');
  }

  /** Drains the last worker, runs `meanwhile` while its partitions move, and then removes it. */
  async scaleDown(meanwhile: () => Promise<void>): Promise<void> {
    const removed = nameOf(this.running);
    await this.expectWorkers(this.running - 1);
    await meanwhile();
    const hasLeft = async () => (await this.countMembers()) < this.running;
    await until(`${removed} has left the ring`, hasLeft, 240_000);
    await this.kill(removed);
    this.running -= 1;
    this.count('scaled down');
  }

  /** Waits until all workers are ready and all partitions are fully replicated. */
  async recovered(): Promise<void> {
    await this.processes
      .until(
        'full replication',
        ({ workers, partitions }) =>
          workers.length >= this.processes.workers &&
          workers.every(({ pid }) => pid !== null) &&
          partitions.total > 0 &&
          partitions.fullyReplicated === partitions.total,
      )
      .finally(() => this.checkRunning());
  }

  /** Starts a backup unless one is running. A fault may interrupt it. */
  async startBackup(): Promise<void> {
    const init = { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{}' };
    await this.request('/v1/backups', init).catch(() => undefined);
  }

  /** Waits until a backup has completed that started after `afterMs`, in Unix time. Starts one if necessary. */
  async backUp(afterMs: number): Promise<void> {
    await until(
      'a completed backup',
      async () => {
        const { recent } = await this.request<Backups>('/v1/backups');
        if (recent.some(({ phase, startedAtMs }) => phase === 'Completed' && startedAtMs > afterMs))
          return true;
        await this.startBackup();
        return undefined;
      },
      240_000,
    );
  }

  /** Waits until the recovery window extends past the current time. */
  async archived(): Promise<void> {
    const now = Date.now();
    await until(
      'a new restore point',
      async () => {
        const { recoveryWindow } = await this.request<Backups>('/v1/backups');
        return (recoveryWindow?.toMs ?? 0) > now;
      },
      240_000,
    );
  }

  /** Throws if a process has exited by itself. */
  private checkRunning(): void {
    for (const name of [controller, ...upTo(this.running).map(nameOf)]) this.processes.signal(name, 0);
  }

  /** Kills all processes, and keeps their files. */
  async killAll(): Promise<void> {
    for (const name of [controller, ...upTo(this.running).map(nameOf)]) await this.kill(name);
  }

  /** Kills all processes, and deletes their files and the backup target. */
  stop(): Promise<void> {
    return this.processes.stop();
  }

  private countMembers(): Promise<number> {
    return until(
      'the ring',
      async () => Object.keys((await this.request<RingRecord>('/v1/ring')).members).length,
    );
  }

  /** A local controller reads the list of workers only at startup. */
  private async expectWorkers(workers: number): Promise<void> {
    await this.kill(controller);
    this.processes.workers = workers;
    this.startController();
  }

  private startController(): void {
    this.processes.startController(
      ...['--backup-target', this.backupTarget, '--backup-retention', 'last=9999'],
      ...['--log-archive-interval', '1s'],
    );
  }

  /** Kills a process. Throws if it has already exited, because a restart would hide its crash. */
  private kill(name: string): Promise<void> {
    this.processes.signal(name, 'SIGKILL');
    return this.processes.ended(name);
  }

  private async request<Body>(target: string, init: RequestInit = {}): Promise<Body> {
    const response = await fetch(this.controller + target, { ...init, signal: AbortSignal.timeout(5_000) });
    if (!response.ok) throw new Error(`${target} returned ${response.status}: ${await response.text()}`);
    return (await response.json()) as Body;
  }

  private count(kind: FaultKind | 'scaled up' | 'scaled down'): void {
    this.counts.set(kind, (this.counts.get(kind) ?? 0) + 1);
  }

  private urlOf(worker: number): string {
    return `http://127.0.0.1:${this.processes.portOf(worker)}`;
  }
}
