/**
 * Small disks for worker processes. Each worker's data directory is a separate file system, mounted in a mount
 * namespace that only the cluster's processes use. The mounts are invisible outside and disappear with the
 * last process, however it exits. The test accesses them through /proc.
 */
import { execFileSync, spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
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
import { until } from '../../support/until.js';

const mountCommands = {
  tmpfs: 'mount -t tmpfs -o "size=$size" tmpfs "$1"',
  // The image outlives the mount, so a cluster can be restarted.
  ext4:
    '{ [ -e "$1.img" ] || mkfs.ext4 -q -m0 -Tdefault -b4096 "$1.img" $((size / 4096)); } && ' +
    'mount -o loop "$1.img" "$1"',
};

export class SmallDisks {
  private pid = 0;
  private directory = '';

  constructor(
    readonly workers: string[],
    readonly bytesEach: number,
    private readonly fileSystem: keyof typeof mountCommands = 'tmpfs',
  ) {}

  /** Returns a command line that mounts the disks and then execs `command`. */
  wrap(directory: string, command: string[]): string[] {
    this.directory = directory;
    const places = this.workers.map((worker) => path.join(directory, worker));
    for (const place of places) mkdirSync(place, { recursive: true });
    const script =
      'n=$1; size=$2; shift 2; while [ "$n" -gt 0 ]; do ' +
      `${mountCommands[this.fileSystem]} || exit 1; shift; n=$((n - 1)); done; exec "$@"`;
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

  freeBytes(worker: string): number {
    const { bavail, bsize } = statfsSync(this.place(worker));
    return bavail * bsize;
  }

  /** Returns the size of each file on the worker's disk, by name. */
  files(worker: string): Map<string, number> {
    const place = this.place(worker);
    return new Map(readdirSync(place).map((name) => [name, statSync(path.join(place, name)).size]));
  }

  /** Doubles the size of a worker's ext4 disk. The cluster must be stopped. */
  async expand(worker: string): Promise<void> {
    const image = path.join(this.directory, `${worker}.img`);
    await until(
      'the disk to be unmounted',
      () => execFileSync('losetup', ['--associated', image]).length === 0,
    );
    execFileSync('resize2fs', ['-f', image, `${(2 * this.bytesEach) / 1_024}K`], { stdio: 'pipe' });
  }

  /** Starts a process that blocks the checkpoints of a worker's table until its input is closed. */
  holdReadTransaction(worker: string): ChildProcessWithoutNullStreams {
    const table = path.join(this.directory, worker, 'table.db');
    const reader = spawn('nsenter', ['--mount', '--target', String(this.pid), 'sqlite3', '-readonly', table]);
    reader.stdin.write('BEGIN; SELECT count(*) FROM store;\n');
    return reader;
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
