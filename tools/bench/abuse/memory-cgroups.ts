/** Gives each process of a four-worker cluster its own memory limit, with cgroup v1 or v2. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { times } from '../harness/indexing.js';

const mountPoint = '/sys/fs/cgroup';
/** The memory limit of the operator in the Helm chart. */
const controllerMebibytes = 512;

export class MemoryCgroups {
  /** The directory of a process's cgroup is this prefix followed by its name, such as `worker-1`. */
  readonly prefix: string;

  /** Creates the cgroups, which are removed when this process exits. Throws without the permission to do so. */
  constructor(readonly workerMebibytes: number) {
    const memberships = readFileSync('/proc/self/cgroup', 'utf8');
    const v1 = /^\d+:memory:(.*)$/m.exec(memberships)?.[1];
    // In cgroup v2, a group that contains processes cannot limit its children, so the groups become siblings.
    const parent =
      v1 === undefined ? path.dirname(/^0::(.*)$/m.exec(memberships)?.[1] ?? '/') : `memory${v1}`;
    this.prefix = path.join(mountPoint, parent, `kvorum-bench-${process.pid}-${workerMebibytes}-`);
    try {
      if (v1 === undefined) writeFileSync(path.join(mountPoint, parent, 'cgroup.subtree_control'), '+memory');
      for (const name of ['controller', ...times(4, (index) => `worker-${index + 1}`)])
        create(
          this.prefix + name,
          (name === 'controller' ? controllerMebibytes : workerMebibytes) * 2 ** 20,
          v1 !== undefined,
        );
    } catch (error) {
      throw new Error(`cannot create a memory cgroup; run as root (${String(error)})`, { cause: error });
    }
  }
}

function create(directory: string, bytes: number, isV1: boolean): void {
  mkdirSync(directory);
  if (created.push(directory) === 1) process.once('exit', () => created.forEach(remove));
  writeFileSync(path.join(directory, isV1 ? 'memory.limit_in_bytes' : 'memory.max'), String(bytes));
  const swap = path.join(directory, isV1 ? 'memory.swappiness' : 'memory.swap.max');
  if (existsSync(swap)) writeFileSync(swap, '0');
}

const created: string[] = [];

/** Kills the remaining processes of a cgroup and removes it. Synchronous, because it runs in an exit handler. */
function remove(directory: string): void {
  for (let attempt = 0; attempt < 100 && existsSync(directory); attempt += 1) {
    try {
      for (const pid of readFileSync(path.join(directory, 'cgroup.procs'), 'utf8').match(/[1-9]\d*/g) ?? [])
        process.kill(Number(pid), 'SIGKILL');
      rmdirSync(directory);
    } catch {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    }
  }
}
