/**
 * Starts and monitors the worker's child processes. They access the backup target, so that its client library,
 * its credentials and the memory for backup files stay out of the worker. `child.ts` is their entry point.
 */
import { writeFileSync } from 'node:fs';
import { constants, setPriority } from 'node:os';
import { fork, type ChildProcess } from 'node:child_process';
import path from 'node:path';
import { sanitizeFailureReason } from '../../core/backup/backup-message.js';

/** A running child process. */
export interface BackupChildProcess<ToChild> {
  /** Sends a message, or drops it if the child has exited. */
  send(message: ToChild): void;
  /** Terminates the child. No callback is called afterwards. */
  end(): void;
}

/**
 * Starts a child process with typed messages.
 *
 * @param onMessage - Receives the child's messages.
 * @param onExit - Called once, with the reason, if the child fails to start, exits unexpectedly or hangs.
 */
export type ChildProcessStarter<ToChild, FromChild> = (
  onMessage: (message: FromChild) => void,
  onExit: (reason: string) => void,
) => BackupChildProcess<ToChild>;

export type ChildProcessRole = 'backup' | 'log-archive' | 'key-reader' | 'loader';

interface RoleSettings {
  execArgv: string[];
  isLowPriority: boolean;
  stopSignal: NodeJS.Signals;
  /** Whether the child is killed if it ignores pings. A restore can block its event loop for a long time. */
  isPinged: boolean;
}

const pingIntervalMs = 10_000;
/** Pings are counted instead of time, so that a pause of the whole pod kills no child. */
const unansweredPingsMax = 12;

const smallHeap = ['--max-semi-space-size=4', '--max-old-space-size=128'];

const roleSettings: Record<ChildProcessRole, RoleSettings> = {
  backup: { execArgv: smallHeap, isLowPriority: true, stopSignal: 'SIGKILL', isPinged: true },
  // Restore points wait for this process, so it must not starve on a busy host.
  'log-archive': { execArgv: smallHeap, isLowPriority: false, stopSignal: 'SIGKILL', isPinged: true },
  // SIGTERM lets it delete its decrypted files.
  'key-reader': {
    execArgv: ['--max-semi-space-size=4'],
    isLowPriority: true,
    stopSignal: 'SIGTERM',
    isPinged: false,
  },
  loader: {
    execArgv: ['--enable-source-maps'],
    isLowPriority: false,
    stopSignal: 'SIGKILL',
    isPinged: false,
  },
};

/**
 * Returns a function that forks a child process with an IPC channel. The child runs until it is terminated or
 * the worker exits.
 */
export function createChildProcessStarter<FromChild>(
  role: ChildProcessRole,
): ChildProcessStarter<object, FromChild> {
  const { execArgv, isLowPriority, stopSignal, isPinged } = roleSettings[role];
  return (onMessage, onExit) => {
    let isActive = true;
    const reportExit = (reason: string) => {
      if (!isActive) return;
      isActive = false;
      onExit(sanitizeFailureReason(reason));
    };
    let child: ChildProcess;
    try {
      child = fork(path.join(import.meta.dirname, 'child.js'), [`--role=${role}`], {
        execArgv,
        serialization: 'advanced',
        // A terminal signals its whole process group, but the shutdown that follows needs these processes.
        detached: true,
        // Inheriting a descriptor would make it blocking for the worker too.
        stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      });
    } catch (error) {
      // Node.js emits only some errors as events, and throws the others, such as ENOMEM.
      setImmediate(() => reportExit((error as Error).message));
      return { send: () => undefined, end: () => void (isActive = false) };
    }
    child.stderr?.pipe(process.stderr);
    if (isLowPriority) lowerProcessPriority(child.pid);
    if (isPinged) killWhenUnresponsive(child, reportExit);
    child.on('message', (message) => {
      if (isActive && message !== 'pong') onMessage(message as FromChild);
    });
    child.on('error', (error) => reportExit(error.message));
    child.on('exit', (code, signal) => reportExit(signal ?? `code ${code ?? 0}`));
    return {
      send(message) {
        if (child.connected) child.send(message, () => undefined);
      },
      end() {
        isActive = false;
        child.kill(stopSignal);
      },
    };
  };
}

/** Kills a child that hangs. It would block later backups, and its read transaction would make the WAL grow. */
function killWhenUnresponsive(child: ChildProcess, onKilled: (reason: string) => void): void {
  let unanswered = 0;
  const timer = setInterval(() => {
    if (!child.connected) return clearInterval(timer);
    unanswered += 1;
    if (unanswered <= unansweredPingsMax) return void child.send('ping', () => undefined);
    child.kill('SIGKILL');
    // A process that is blocked in the kernel may never exit.
    onKilled(`no response for ${(unansweredPingsMax * pingIntervalMs) / 1_000} s`);
  }, pingIntervalMs).unref();
  child.on('message', () => (unanswered = 0));
}

/**
 * Sets a detached process to below-normal priority. Call it right after spawning the process, so that all of its
 * threads inherit the priority when they start.
 */
function lowerProcessPriority(pid: number | undefined): void {
  if (pid === undefined) return;
  const { PRIORITY_BELOW_NORMAL } = constants.priority;
  try {
    setPriority(pid, PRIORITY_BELOW_NORMAL);
    // A detached process has its own session, which Linux may schedule as a separate group: see sched(7).
    writeFileSync(`/proc/${pid}/autogroup`, String(PRIORITY_BELOW_NORMAL));
  } catch {
    // The process has already exited, or the change is not possible. The lower priority is optional.
  }
}
