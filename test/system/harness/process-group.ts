/** Runs a command in its own process group, so that one signal reaches it and all of its descendants. */
import { spawn, type ChildProcess, type ChildProcessWithoutNullStreams } from 'node:child_process';

export class ProcessGroup {
  readonly leader: ChildProcessWithoutNullStreams;
  readonly pid: number;
  /** Resolves with the leader's exit code once its output has been read. */
  readonly exited: Promise<number | null>;
  hasExited = false;
  /**
   * Kills the group when its standard input closes. Ctrl-C does not reach a separate group, so an interrupted
   * or crashed test run would otherwise leave the processes running.
   */
  private readonly watchdog: ChildProcess;

  constructor([program = '', ...args]: readonly string[], env: NodeJS.ProcessEnv) {
    this.leader = spawn(program, args, { env, detached: true });
    if (this.leader.pid === undefined) throw new Error(`failed to start ${program}`);
    this.pid = this.leader.pid;
    this.exited = new Promise((resolve) => this.leader.once('close', resolve));
    this.leader.once('close', () => (this.hasExited = true));
    this.watchdog = spawn('sh', ['-c', `read line; kill -s KILL -- -${this.pid}`], {
      stdio: ['pipe', 'ignore', 'ignore'],
      detached: true,
    });
  }

  /** Sends a signal to every process of the group. Returns false if none is left. */
  signal(signal: NodeJS.Signals | 0): boolean {
    try {
      return process.kill(-this.pid, signal);
    } catch (error) {
      // macOS reports EPERM for a group that has only zombies.
      if (['ESRCH', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) return false;
      throw error;
    }
  }

  /** Sends SIGKILL to the group, and waits for the leader to exit. */
  async kill(): Promise<void> {
    this.signal('SIGKILL');
    this.watchdog.kill('SIGKILL');
    await this.exited;
  }
}
