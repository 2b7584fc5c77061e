/**
 * Small disks for worker processes. Each worker's data directory is a separate tmpfs, mounted in a mount
 * namespace that only the cluster's processes use. The mounts are invisible outside and disappear with the
 * last process, however it exits. The test accesses them through /proc.
 */
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  rmSync,
  statSync,
  statfsSync,
  writeSync,
} from 'node:fs';
import path from 'node:path';
import { unshareOptions } from '../../support/optional-dependencies.js';

export class SmallDisks {
  private pid = 0;
  private directory = '';

  constructor(
    readonly workers: string[],
    readonly bytesEach: number,
  ) {}

  /** Returns a command line that mounts the disks and then execs `command`. */
  wrap(directory: string, command: string[]): string[] {
    this.directory = directory;
    const places = this.workers.map((worker) => path.join(directory, worker));
    for (const place of places) mkdirSync(place, { recursive: true });
    const script =
      'n=$1; size=$2; shift 2; while [ "$n" -gt 0 ]; do ' +
      'mount -t tmpfs -o "size=$size" tmpfs "$1" || exit 1; shift; n=$((n - 1)); done; exec "$@"';
    const mounting = ['sh', '-c', script, 'sh', String(places.length), String(this.bytesEach), ...places];
    const options = unshareOptions();
    if (options === null) throw new Error('no mounts of its own for a program on this machine');
    return ['unshare', ...options, '--', ...mounting, ...command];
  }

  /** Records the ID of a process in the mount namespace. */
  startedAs(pid: number): void {
    this.pid = pid;
  }

  private place(worker: string): string {
    return path.join(`/proc/${this.pid}/root`, this.directory, worker);
  }

  /** Fills the worker's disk until only `leaveBytes` are free. The worker may be writing concurrently. */
  fill(worker: string, leaveBytes = 0): void {
    const place = this.place(worker);
    const { bsize, blocks } = statfsSync(place);
    if (blocks * bsize > this.bytesEach) throw new Error(`${worker} has no small disk`);
    const ballast = openSync(path.join(place, 'ballast'), 'a');
    const block = Buffer.alloc(64 * 1024);
    try {
      while (leaveBytes === 0 || this.freeBytes(worker) > leaveBytes) writeSync(ballast, block);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
    } finally {
      closeSync(ballast);
    }
  }

  private freeBytes(worker: string): number {
    const { bavail, bsize } = statfsSync(this.place(worker));
    return bavail * bsize;
  }

  /** Returns the size of each file on the worker's disk, by name. */
  files(worker: string): Map<string, number> {
    const place = this.place(worker);
    return new Map(readdirSync(place).map((name) => [name, statSync(path.join(place, name)).size]));
  }

  lose(worker: string, file: string): void {
    rmSync(path.join(this.place(worker), file));
  }

  freeSpace(worker: string): void {
    const ballast = path.join(this.place(worker), 'ballast');
    if (!existsSync(ballast)) throw new Error(`${worker} was not filled`);
    rmSync(ballast);
  }
}
