/**
 * Runs the user's command as a child process, for example for `kvorum lock`. If the CLI loses the lock or
 * queue job that it holds for the command, all of the command's processes are stopped.
 */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { constants } from 'node:os';
import { isatty } from 'node:tty';
import { expiryCheckIntervalMs, expirySafetyMarginMs } from '../client/src/recipes/keepalive-timing.js';
import { handleSignals } from '../platform/signal-handlers.js';
import { CommandProcessTree } from './command-process-tree.js';
import { UsageError } from './exit-codes.js';
import { printNotice } from './output.js';
import { sendToWatchdog, maxSigtermGraceMs, monotonicMs } from './watchdog.js';

/** The lock or job claim under which a command runs. */
interface Lease {
  /** Aborts when the lease is lost or about to expire. */
  signal: AbortSignal;
  /** Returns the milliseconds until `signal` aborts, unless the lease is renewed. */
  remainingMs: () => number;
  ttlMs: number;
}

interface CommandOptions {
  /** Variables to add to the command's environment. */
  environment: Record<string, string>;
  lease?: Lease;
  /** The command's standard input. By default it inherits the CLI's. */
  input?: Uint8Array;
}

export interface SubprocessExit {
  /** The exit code, or 128 plus the signal number if a signal terminated the command. */
  code: number;
  /** The signal that the CLI received while the command was running, if any. */
  receivedSignal: NodeJS.Signals | undefined;
}

/**
 * The signals that the CLI forwards to the user's command. If another signal terminates the CLI, a separate
 * watchdog process stops the command.
 */
const forwardedSignals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR2', 'SIGALRM'] as const;
/** Time between SIGTERM and SIGKILL for processes that are left after the command has exited. */
const leftoverGraceMs = 5_000;
/**
 * Name of the environment variable that tags the processes of an interactive command, so that the CLI can
 * find and stop them. The value is a comma-separated list of IDs. Each nested `kvorum lock` appends its own
 * ID.
 */
const markerVariable = '_KVORUM_COMMAND_IDS';

/**
 * Runs a command, and resolves when it and all processes that it started have exited.
 *
 * @throws {@link UsageError} if the command cannot be started.
 */
export async function runSubprocess(
  [program = '', ...words]: readonly string[],
  { environment, lease, input }: CommandOptions,
): Promise<SubprocessExit> {
  lease?.signal.throwIfAborted();
  const marker = isInteractive() ? randomUUID() : null;
  const markers =
    marker === null ? {} : { [markerVariable]: `${process.env[markerVariable] ?? ''}${marker},` };
  // Start the watchdog first, so that the command is never unsupervised while a process is being created.
  sendToWatchdog(null);
  let supervisor: Supervisor | undefined;
  let receivedSignal: NodeJS.Signals | undefined;
  const forward = (name: NodeJS.Signals) => {
    receivedSignal = name;
    // The terminal has already sent Ctrl-C to the whole foreground process group.
    if (name !== 'SIGINT' || marker === null || !isatty(0)) supervisor?.processes.signal(name);
  };
  const stopForwarding = handleSignals(forwardedSignals, forward);
  try {
    const child = spawn(program, words, {
      stdio: [input === undefined ? 'inherit' : 'pipe', 'inherit', 'inherit'],
      env: { ...process.env, ...environment, ...markers },
      detached: marker === null,
    });
    if (child.pid === undefined) {
      const [error] = (await once(child, 'error')) as [Error];
      throw new UsageError(`cannot run ${program}: ${error.message}`);
    }
    const processes = new CommandProcessTree({ pid: child.pid, marker, parentPid: process.pid });
    supervisor = new Supervisor(processes, lease);
    // The command may exit without reading its input.
    child.stdin?.on('error', () => undefined).end(input);
    const [code, name] = (await once(child, 'exit')) as [number | null, NodeJS.Signals | null];
    child.stdin?.destroy();
    await supervisor.finish();
    return { code: code ?? 128 + constants.signals[name ?? 'SIGKILL'], receivedSignal };
  } finally {
    stopForwarding();
  }
}

/** Returns whether the command may need the controlling terminal, for example to prompt for a password. */
function isInteractive(): boolean {
  if (process.platform === 'win32') return true;
  if (![0, 1, 2].some((descriptor) => isatty(descriptor))) return false;
  try {
    closeSync(openSync('/dev/tty', 'r'));
    return true;
  } catch {
    return false;
  }
}

/**
 * Stops the processes of the user's command when the CLI loses the lock or queue job that it holds for them.
 * It also sends the deadline for stopping them to a separate watchdog process, which takes over if the CLI is
 * killed or suspended.
 */
class Supervisor {
  private readonly graceMs: number;
  private killAt = Infinity;
  private stopping: Promise<number[]> | undefined;
  private timer: NodeJS.Timeout | undefined;

  constructor(
    readonly processes: CommandProcessTree,
    private readonly lease: Lease | undefined,
  ) {
    // The other half of the safety margin remains for clock drift and late timers.
    this.graceMs = Math.min(maxSigtermGraceMs, expirySafetyMarginMs(lease?.ttlMs ?? Infinity) / 2);
    lease?.signal.addEventListener('abort', this.onLeaseLost);
    this.updateWatchdog();
  }

  /** Stops the processes that are left after the command has exited, and waits for them. */
  async finish(): Promise<void> {
    if (this.processes.isRunning()) this.stop(leftoverGraceMs);
    const survivors = (await this.stopping) ?? [];
    if (survivors.length > 0)
      printNotice(`cannot stop these processes of the command: ${survivors.join(', ')}`);
    clearTimeout(this.timer);
    this.lease?.signal.removeEventListener('abort', this.onLeaseLost);
    sendToWatchdog(null);
  }

  private readonly onLeaseLost = (): void => {
    this.stop(this.graceMs);
    printNotice(`${(this.lease?.signal.reason as Error).message}: stopping the command`);
  };

  /** Sends SIGTERM now and SIGKILL after `graceMs`. A later call can only shorten the grace period. */
  private stop(graceMs: number): void {
    this.killAt = Math.min(this.killAt, monotonicMs() + graceMs);
    if (this.stopping === undefined) {
      this.processes.signal('SIGTERM');
      this.stopping = this.processes.reap(() => monotonicMs() >= this.killAt);
    }
    this.updateWatchdog();
  }

  private updateWatchdog(): void {
    const { lease, graceMs } = this;
    const remainingMs = lease === undefined || lease.signal.aborted ? Infinity : lease.remainingMs();
    const lostAt = monotonicMs() + remainingMs;
    // The watchdog's SIGTERM is slightly late, so that a responsive CLI acts first and only one is sent.
    const terminateAt = finiteOrNull(lostAt + graceMs / 4);
    const killAt = finiteOrNull(Math.min(this.killAt, lostAt + graceMs));
    const isTerminated = this.stopping !== undefined;
    sendToWatchdog({ command: this.processes.identity, terminateAt, killAt, isTerminated });
    clearTimeout(this.timer);
    if (lease === undefined || remainingMs === Infinity) return;
    this.timer = setTimeout(
      () => this.updateWatchdog(),
      Math.min(expiryCheckIntervalMs(lease.ttlMs), remainingMs),
    );
  }
}

function finiteOrNull(time: number): number | null {
  return Number.isFinite(time) ? time : null;
}
