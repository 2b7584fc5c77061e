/**
 * Test cluster without a launcher, for tests that remove, copy and restore individual disks. Each process is
 * started explicitly and is never restarted automatically.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { cpSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fetchClusterState, waitUntilSettled, type ClusterState } from './cluster-state.js';
import { freePorts } from './free-ports.js';
import { testKeyText } from '../../support/cluster-keys.js';
import { until } from '../../support/until.js';

export const currentBuild = path.resolve(import.meta.dirname, '../../..');
const peerDistance = 10;

export class ManualCluster {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'kvorum-lone-'));
  /** The compiled release from which the next process is started. */
  build = currentBuild;
  /** The number of partitions with which the controller creates the cluster. */
  partitions = 8;
  private readonly keyFile = path.join(this.directory, 'cluster.key');
  private readonly running = new Map<string, ChildProcess>();

  private constructor(
    private readonly port: number,
    /** The number of workers that the next controller expects. */
    public workers: number,
    private readonly clusterId: string,
  ) {
    writeFileSync(this.keyFile, testKeyText, { mode: 0o600 });
  }

  static async create(workers: number, clusterId = 'lone'): Promise<ManualCluster> {
    return new ManualCluster(await freePorts(2 * peerDistance), workers, clusterId);
  }

  /** Returns the worker's client port. */
  portOf(worker: number): number {
    return this.port + worker;
  }

  peerPortOf(worker: number): number {
    return this.portOf(worker) + peerDistance;
  }

  startController(...further: string[]): void {
    const list = Array.from({ length: this.workers }, (_, index) => {
      const client = this.port + 1 + index;
      return `worker-${index + 1}@127.0.0.1:${client + peerDistance}:${client}`;
    });
    const settings = ['--port', String(this.port), '--workers', list.join(',')];
    this.start('controller', 'operator/main.js', [
      ...settings,
      '--partitions',
      String(this.partitions),
      ...further,
    ]);
  }

  startWorker(number: number, ...further: string[]): void {
    const port = this.portOf(number);
    const settings = ['--id', `worker-${number}`, '--port', String(port)];
    this.start(`worker-${number}`, 'node/main.js', [
      ...settings,
      ...['--peer-port', String(this.peerPortOf(number)), ...further],
    ]);
  }

  private start(name: string, program: string, settings: string[]): void {
    const log = openSync(path.join(this.directory, `${name}.log`), 'a');
    const shared = ['--data-dir', this.of(name), '--cluster-id', this.clusterId, '--deployment-id', 'here'];
    const command = [
      path.join(this.build, program),
      ...settings,
      ...shared,
      '--cluster-key-file',
      this.keyFile,
    ];
    this.running.set(name, spawn(process.execPath, command, { stdio: ['ignore', log, log] }));
  }

  of(name: string): string {
    return path.join(this.directory, name);
  }

  logOf(name: string): string {
    return readFileSync(path.join(this.directory, `${name}.log`), 'utf8');
  }

  /** Sends a signal to a process. @throws Error with the end of its log if the process is not running. */
  signal(name: string, signal: NodeJS.Signals | 0): void {
    if (this.running.get(name)?.kill(signal) !== true)
      throw new Error(`${name} has exited:\n${this.logOf(name).slice(-4_000)}`);
  }

  async kill(name: string): Promise<void> {
    this.running.get(name)?.kill('SIGKILL');
    await this.ended(name);
  }

  /** Stops a process gracefully. */
  async terminate(name: string): Promise<void> {
    this.running.get(name)?.kill('SIGTERM');
    await this.ended(name);
  }

  async ended(name: string): Promise<void> {
    const child = this.running.get(name);
    if (child === undefined) return;
    await until(`${name} has ended`, () => child.exitCode ?? child.signalCode);
  }

  /** Copies the data directory of a running process, which is paused during the copy. */
  snapshot(name: string, as: string): void {
    const child = this.running.get(name);
    child?.kill('SIGSTOP');
    cpSync(this.of(name), this.of(as), { recursive: true });
    child?.kill('SIGCONT');
  }

  restore(from: string, name: string): void {
    rmSync(this.of(name), { recursive: true, force: true });
    cpSync(this.of(from), this.of(name), { recursive: true });
  }

  status(): Promise<ClusterState> {
    return fetchClusterState(`http://127.0.0.1:${this.port}`);
  }

  /** Waits until the cluster is fully replicated and no replica or primary remains to be moved. */
  settled(): Promise<ClusterState> {
    const log = () => this.logOf('controller').slice(-4_000);
    return waitUntilSettled(`http://127.0.0.1:${this.port}`, { log });
  }

  async until(what: string, isTrue: (state: ClusterState) => boolean): Promise<void> {
    await until(
      () => `${what}\n${this.logOf('controller').slice(-4_000)}`,
      async (observe) => isTrue(observe(await this.status())),
      120_000,
    );
  }

  /**
   * Reads the key, or writes `value`, and returns the response status and body. Waits for a starting worker.
   */
  async request(worker: number, key: string, value?: string): Promise<[number, string]> {
    const url = `http://127.0.0.1:${this.port + worker}/v1/kv/${key}`;
    return until(`an answer from worker-${worker}`, async (): Promise<[number, string]> => {
      const reply = await fetch(url, value === undefined ? {} : { method: 'PUT', body: value });
      return [reply.status, await reply.text()];
    });
  }

  async stop(): Promise<void> {
    for (const name of this.running.keys()) await this.kill(name);
    rmSync(this.directory, { recursive: true, force: true });
  }
}
