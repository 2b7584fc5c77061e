/**
 * Supervises one process of a local cluster: starts it, and restarts it if it exits unexpectedly.
 *
 *   stopped ──start──▶ running ──exit──▶ waiting ──restartDelay──▶ running
 *                         │                 └──(no restart)──▶ ended
 *                         └──stop──▶ stopping ──exit──▶ stopped
 *
 * The IPC channel also prevents orphans: it closes when the launcher exits for any reason, and the child then
 * shuts down.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, copyFileSync, existsSync, openSync, renameSync, statSync, truncateSync } from 'node:fs';
import path from 'node:path';
import { backupSecretVariables } from '../../platform/configuration/backup-decryption-key-setting.js';
import { configurationExitCode } from '../../platform/configuration/configuration.js';
import { restartExitCode } from '../../platform/process-lifecycle.js';
import { environmentPrefix } from '../../platform/configuration/setting-name.js';
import type { PlannedProcess } from './process-plan.js';

export type ProcessState = 'stopped' | 'running' | 'waiting' | 'ended' | 'stopping';

export interface ManagedProcessOptions {
  restart: boolean;
  restartDelayMs: number;
  onChange: () => void;
}

/** A log file is rotated when it exceeds this size. One previous file is kept. */
const maxLogBytes = 16 * 1024 * 1024;
const logCheckMs = 60_000;
const root = path.resolve(import.meta.dirname, '../..');

export class ManagedProcess {
  state: ProcessState = 'stopped';
  /** Description of how the process last exited; '' if it has never exited. */
  exitDescription = '';
  /** Number of times that the process has exited. */
  exitCount = 0;
  private child: ChildProcess | null = null;
  private timer: NodeJS.Timeout | undefined;
  private logTimer: NodeJS.Timeout | undefined;
  private exitWaiters: (() => void)[] = [];

  constructor(
    readonly plan: PlannedProcess,
    private readonly options: ManagedProcessOptions,
  ) {}

  get pid(): number | null {
    return this.child?.pid ?? null;
  }

  start(): void {
    const log = openLog(this.plan.logFile);
    const { nodeOptions, program, arguments: given } = this.plan;
    const commandArguments = ['--enable-source-maps', ...nodeOptions, path.join(root, program), ...given];
    const env = childEnvironment(this.plan.role);
    const child = spawn(process.execPath, commandArguments, { stdio: ['ignore', log, log, 'ipc'], env });
    closeSync(log);
    this.child = child;
    this.logTimer ??= setInterval(() => rotateOpenLog(this.plan.logFile), logCheckMs).unref();
    let startupError = '';
    child.on('message', (message) => (startupError = parseStartupError(message)));
    child.on('error', (error) => this.handleExit(child, `failed to start: ${error.message}`, false));
    child.on('exit', (code, signal) => {
      const how = signal === null ? `exited with code ${code ?? 0}` : `killed by ${signal}`;
      const description = startupError === '' ? how : `refused to start: ${startupError}`;
      const delayMs = code === restartExitCode ? 0 : this.options.restartDelayMs;
      // A process that rejected its configuration is not restarted, because it would reject it again.
      this.handleExit(child, description, code !== configurationExitCode, delayMs);
    });
    this.setState('running');
  }

  /**
   * Resolves when a worker can acknowledge no further write: it has finished its requests, has exited, or has
   * been killed after `timeoutMs`. The worker is not restarted.
   */
  async closeApi(timeoutMs: number): Promise<void> {
    const child = this.beginStop();
    if (child === null) return;
    const { promise: closed, resolve } = Promise.withResolvers<boolean>();
    setTimeout(resolve, timeoutMs, false).unref();
    this.exitWaiters.push(() => resolve(true));
    child.on('message', (message) => message === 'api-closed' && resolve(true));
    child.send('close-api', () => undefined);
    if (!(await closed)) child.kill('SIGKILL');
  }

  /**
   * Tells the process that the whole cluster is stopping, and resolves when it has exited. Sends SIGKILL after
   * `timeoutMs`.
   *
   * @returns Whether the process confirmed that this call began its shutdown, and exited with code 0. Only the
   *   controller sends that confirmation.
   */
  async stop(timeoutMs: number): Promise<boolean> {
    const child = this.beginStop();
    if (child === null) return false;
    let isConfirmed = false;
    child.on('message', (message) => (isConfirmed ||= message === 'stopping'));
    const exited = new Promise<void>((resolve) => this.exitWaiters.push(resolve));
    const timer = setTimeout(() => child.kill('SIGKILL'), timeoutMs);
    // The callback ignores the send error that occurs if the process has just exited.
    child.send('stop-all', () => undefined);
    await exited;
    clearTimeout(timer);
    return child.exitCode === 0 && isConfirmed;
  }

  kill(): void {
    this.beginStop()?.kill('SIGKILL');
  }

  /** Prevents any further restart. Returns the process, or null if it is not running. */
  private beginStop(): ChildProcess | null {
    clearTimeout(this.timer);
    this.setState(this.child === null ? 'stopped' : 'stopping');
    return this.child;
  }

  private handleExit(child: ChildProcess, description: string, isRestartable: boolean, delayMs = 0): void {
    if (this.child !== child) return;
    this.child = null;
    this.exitDescription = description;
    this.exitCount += 1;
    for (const resolve of this.exitWaiters.splice(0)) resolve();
    if (this.state === 'stopping') {
      this.setState('stopped');
    } else if (this.options.restart && isRestartable) {
      this.timer = setTimeout(() => this.start(), delayMs);
      this.setState('waiting');
    } else {
      this.setState('ended');
    }
  }

  private setState(state: ProcessState): void {
    this.state = state;
    this.options.onChange();
  }
}

/**
 * Extracts the error text from the IPC message that a child process sends when it fails to start. Returns ''
 * for any other message.
 */
export function parseStartupError(message: unknown): string {
  if (typeof message !== 'object' || message === null || !('type' in message)) return '';
  const { type, reason } = message as { type: unknown; reason?: unknown };
  return type === 'refused' && typeof reason === 'string' ? reason : '';
}

/**
 * Opens a log file for appending. An oversized file is first renamed to `FILE.old`. Unlike copying, renaming
 * needs no free space, and it is safe here because no process is writing to the file yet.
 */
function openLog(file: string): number {
  if (isTooLarge(file)) renameSync(file, `${file}.old`);
  return openSync(file, 'a');
}

/**
 * Rotates a log file that is in use by copying and truncating it. The process keeps appending to the same
 * file.
 */
function rotateOpenLog(file: string): void {
  try {
    if (!isTooLarge(file)) return;
    copyFileSync(file, `${file}.old`);
    truncateSync(file);
  } catch {
    // The disk may be full, or the file may just have been removed. The next check retries.
  }
}

function isTooLarge(file: string): boolean {
  return existsSync(file) && statSync(file).size > maxLogBytes;
}

/**
 * Returns the environment for a child process. The launcher's `KVORUM_*` variables are removed, because the
 * child would misread them as its own settings. The exception is that workers inherit the backup secrets,
 * which must not be passed as arguments because all users of the host can see those.
 */
export function childEnvironment(role: PlannedProcess['role']): NodeJS.ProcessEnv {
  const isSecret = (name: string) => role === 'worker' && backupSecretVariables.includes(name);
  const isInherited = (name: string) => isSecret(name) || !name.startsWith(environmentPrefix);
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => isInherited(name)));
}
