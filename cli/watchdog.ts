/**
 * Starts and instructs the watchdog, a separate process that stops the user's command when the CLI cannot.
 * That happens if the CLI is killed (SIGKILL, a crash), or if it is suspended (SIGSTOP, Ctrl-Z) while its
 * lock expires.
 */
import { spawn } from 'node:child_process';
import path from 'node:path';
import type { Writable } from 'node:stream';
import type { ProcessTreeIdentity } from './command-process-tree.js';
import { printNotice } from './output.js';

/**
 * An instruction to the watchdog: which command to stop, and when. It is sent as one line of JSON, and
 * replaces the previous instruction. The line `null` means that no command is running.
 */
export interface WatchdogCommand {
  command: ProcessTreeIdentity;
  /**
   * Time at which the watchdog sends SIGTERM to the command, in {@link monotonicMs} milliseconds. Null if
   * there is no deadline.
   */
  terminateAt: number | null;
  killAt: number | null;
  /** Whether the CLI has already sent SIGTERM. */
  isTerminated: boolean;
}

/** Maximum time between SIGTERM and SIGKILL when a lock or claim is lost or no longer renewed. */
export const maxSigtermGraceMs = 2_000;

let input: Writable | undefined;

/** Returns the monotonic time in milliseconds. Unlike `performance.now()`, it is the same in all processes. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint() / 1_000_000n);
}

/** Sends an instruction to the watchdog. The first call starts it, and it exits when this process does. */
export function sendToWatchdog(instruction: WatchdogCommand | null): void {
  input ??= startWatchdog();
  input.write(`${JSON.stringify(instruction)}\n`);
}

function startWatchdog(): Writable {
  const program = path.join(import.meta.dirname, 'watchdog-program.js');
  // In its own session, it does not receive the signals that are sent to the CLI's process group.
  const child = spawn(process.execPath, [program], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
    windowsHide: true,
  });
  const restartOnNextSend = () => {
    if (input === child.stdin) input = undefined;
  };
  child.once('error', (error) => printNotice(`cannot start the watchdog process: ${error.message}`));
  child.once('exit', restartOnNextSend);
  child.stdin.on('error', restartOnNextSend);
  child.unref();
  return child.stdin;
}
