/**
 * Finds and stops a child command that the CLI started, together with all of its descendant processes.
 *
 * A non-interactive command runs in its own Unix session and process group, which identify its processes.
 *
 * An interactive command needs the terminal, which it would lose in a new session. Node.js cannot create a
 * process group without a new session, so the command stays in the CLI's group. Its processes are instead
 * found through their parent process IDs and, on Linux, through an environment variable that they inherit.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** Identifies the processes of a running command. It is sent to the watchdog as JSON. */
export interface ProcessTreeIdentity {
  pid: number;
  /**
   * A random ID that the CLI sets as an environment variable when it starts an interactive command. The
   * command's descendants inherit the variable and can be found by it. Null for a non-interactive command,
   * whose processes are found by their Unix session ID.
   */
  marker: string | null;
  /** The CLI's process ID. An interactive command runs in the same session as the CLI. */
  parentPid: number;
}

interface ProcessEntry {
  pid: number;
  parent: number;
  group: number;
  /** The session ID. Available on Linux only. */
  session?: number;
}

const pollMs = 20;
/**
 * How long to wait for processes to exit after SIGKILL. One can survive it if it belongs to another user or
 * is blocked in I/O.
 */
const killTimeoutMs = 5_000;

export class CommandProcessTree {
  /**
   * The command's processes as of the last scan. They are kept so that a process is still found after its
   * parent has exited.
   */
  private members: ProcessEntry[] = [];
  private session: number | undefined;

  constructor(readonly identity: ProcessTreeIdentity) {}

  /** Sends a signal to every process of the command, once. */
  signal(name: NodeJS.Signals): void {
    const { pid, marker } = this.identity;
    const members = this.scan();
    // Signaling the group also reaches a process that was forked after the scan.
    send(marker === null ? -pid : pid, name);
    for (const member of members)
      if (marker === null ? member.group !== pid : member.pid !== pid) send(member.pid, name);
  }

  /**
   * Waits for all processes to exit, and sends SIGKILL to those that are still running at the deadline.
   *
   * @param isOverdue - Returns whether the deadline has passed.
   * @returns The IDs of the processes that could not be killed.
   */
  async reap(isOverdue: () => boolean): Promise<number[]> {
    let giveUpAt = Infinity;
    while (this.isRunning() && performance.now() < giveUpAt) {
      if (isOverdue()) {
        giveUpAt = Math.min(giveUpAt, performance.now() + killTimeoutMs);
        this.signal('SIGKILL');
      }
      await sleep(pollMs);
    }
    return this.members.map(({ pid }) => pid);
  }

  /** Returns whether any process of the command is running. */
  isRunning(): boolean {
    return this.scan().length > 0;
  }

  private scan(): ProcessEntry[] {
    const { pid: root, marker, parentPid } = this.identity;
    const table = existsSync('/proc/self/stat') ? readProcFs() : readPs(this.identity);
    this.session ??= table.find(({ pid }) => pid === root || pid === parentPid)?.session;
    const isMember = ({ pid, group, session }: ProcessEntry) => {
      if (pid === root || this.members.some((known) => known.pid === pid)) return true;
      if (marker === null) return group === root || session === root;
      return session !== undefined && session === this.session && readProc(pid, 'environ').includes(marker);
    };
    const found = new Set(table.filter(isMember));
    // Iteration also visits the entries that it adds, so this collects all descendants.
    for (const { pid } of found) for (const entry of table) if (entry.parent === pid) found.add(entry);
    this.members = [...found];
    return this.members;
  }
}

function send(target: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(target, signal);
  } catch {
    // The target has exited, or belongs to another user.
    return false;
  }
}

function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1');
  } catch {
    return '';
  }
}

/** Lists running processes. Zombies are omitted: in a container without an init process they stay forever. */
function readProcFs(): ProcessEntry[] {
  const pids = readdirSync('/proc').map(Number).filter(Number.isInteger);
  return pids.flatMap((pid) => {
    const stat = readProc(pid, 'stat');
    // The second field is the program name in parentheses, which can contain any character.
    const [state, parent, group, session] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    if (stat === '' || state === 'Z') return [];
    return [{ pid, parent: Number(parent), group: Number(group), session: Number(session) }];
  });
}

/** Lists running processes with `ps`. Without `ps`, reports only whether the command's process exists. */
function readPs({ pid: root, parentPid }: ProcessTreeIdentity): ProcessEntry[] {
  const columns = ['pid=', 'ppid=', 'pgid=', 'stat='].flatMap((column) => ['-o', column]);
  const { status, stdout } = spawnSync('ps', ['-A', ...columns], { encoding: 'latin1' });
  if (status !== 0) return send(root, 0) ? [{ pid: root, parent: parentPid, group: root }] : [];
  return stdout.split('\n').flatMap((line) => {
    const [pid, parent, group, state] = line.trim().split(/\s+/);
    if (state === undefined || state.startsWith('Z')) return [];
    return [{ pid: Number(pid), parent: Number(parent), group: Number(group) }];
  });
}
