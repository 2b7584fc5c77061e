/**
 * Startup and termination logic shared by all processes: reading settings, reporting fatal errors and
 * handling signals. The exit codes are:
 *
 *   0  graceful shutdown on request
 *   1  fatal error, such as a violated invariant or a disk failure; restart the process
 *   2  invalid configuration
 *   3  immediate restart requested
 */
import { readFileSync } from 'node:fs';
import { AssertionError } from '../core/assert.js';
import { configurationExitCode, readConfiguration } from './configuration/configuration.js';
import type { ProgramDescription } from './configuration/command-line.js';
import type { Settings, SettingValues } from './configuration/setting.js';
import type { Logger } from './logger.js';
import { enforceTlsVerification } from './tls/enforce-verification.js';

export const failureExitCode = 1;
/**
 * Exit code with which a worker asks to be restarted immediately, so that it can switch to restored database
 * files. It does not indicate an error.
 */
export const restartExitCode = 3;

export interface StartupSettings<S extends Settings> {
  values: SettingValues<S>;
  /**
   * The raw string value of each setting that was set explicitly (not left at its default), by setting name.
   */
  given: ReadonlyMap<string, string>;
  warnings: string[];
}

/**
 * Reads this process's settings. Exits after printing --help, and exits with code 2 after printing all errors
 * if the settings are invalid. Also calls {@link enforceTlsVerification}, and includes its warning.
 */
export function readSettings<S extends Settings>(
  program: ProgramDescription,
  settings: S,
  /** Cross-field validation. Returns one message per problem. */
  check: (values: SettingValues<S>) => string[],
): StartupSettings<S> {
  const configuration = readConfiguration(program, settings, {
    commandArguments: process.argv.slice(2),
    environment: process.env,
    readFile: (path) => readFileSync(path, 'utf8'),
  });
  if (configuration.type === 'help') {
    process.stdout.write(configuration.text);
    process.exit(0);
  }
  if (configuration.type === 'wrong') exitWithConfigErrors(program.name, configuration.problems);
  const problems = check(configuration.values);
  if (problems.length > 0) exitWithConfigErrors(program.name, problems);
  return { ...configuration, warnings: [...configuration.warnings, ...enforceTlsVerification()] };
}

/** Prints the configuration errors and exits with code 2. */
export function exitWithConfigErrors(programName: string, problems: readonly string[]): never {
  for (const problem of problems) process.stderr.write(`${programName}: ${problem}\n`);
  process.stderr.write(`${programName}: --help-all lists all settings\n`);
  process.exit(configurationExitCode);
}

/**
 * Logs why the process cannot start, and exits with code 2 (invalid configuration). If the process was
 * started by the launcher, which supervises a local cluster, the reason is also sent to the launcher.
 *
 * @param isTransient - Whether a retry may succeed. If so, a process that has a launcher exits with code 1
 *   instead, so that the launcher restarts it.
 */
export async function exitWithStartupError(
  logger: Logger,
  reason: string,
  isTransient = false,
): Promise<never> {
  logger.error('startup failed', { reason });
  await new Promise<void>((resolve) => {
    if (process.send === undefined) resolve();
    else process.send({ type: 'refused', reason }, () => resolve());
  });
  process.exit(isTransient && process.send !== undefined ? failureExitCode : configurationExitCode);
}

/** Terminates the process on any uncaught exception or rejection, since its state cannot be trusted. */
export function exitOnUncaughtError(logger: Logger): void {
  const end = (error: unknown) => exitWithError(logger, error);
  process.on('uncaughtException', end);
  process.on('unhandledRejection', end);
  // A failure to write diagnostics is no reason to exit.
  process.stderr.on('error', () => undefined);
}

/** Logs the error and exits with {@link failureExitCode}. */
export function exitWithError(logger: Logger, error: unknown): never {
  logger.error('fatal error; exiting', errorLogFields(error));
  process.exit(failureExitCode);
}

/** Returns the log fields for a thrown value. */
export function errorLogFields(error: unknown): Record<string, unknown> {
  if (!(error instanceof Error)) return { reason: String(error) };
  const details = error instanceof AssertionError ? { details: error.details } : {};
  return { reason: error.message, kind: error.name, stack: error.stack, ...details };
}

/**
 * Installs a SIGHUP handler that calls `stop` if the process is attached to a terminal, and otherwise ignores
 * the signal. The handler is needed even under `nohup`, because Node.js resets SIGHUP to its default action,
 * which terminates the process.
 */
export function stopOnSighup(stop: () => void): void {
  const isAtTerminal = process.stdin.isTTY || process.stdout.isTTY || process.stderr.isTTY;
  process.on('SIGHUP', () => {
    if (isAtTerminal) stop();
  });
}

/** Calls `stop` on a termination signal, or when the launcher that started this process has exited. */
export function stopOnSignals(stop: (reason: string, launcherGone: boolean) => void): void {
  process.on('SIGTERM', () => stop('SIGTERM', false));
  // A terminal sends SIGINT to both the launcher and its children. Children ignore it, so that the launcher
  // can stop them in order.
  process.on('SIGINT', () => {
    if (!process.connected) stop('SIGINT', false);
  });
  stopOnSighup(() => {
    if (!process.connected) stop('SIGHUP', false);
  });
  // `connected` is undefined without a launcher, and false if the launcher exited during this process's
  // startup.
  const { connected } = process as { connected?: boolean };
  const launcherGone = () => stop('the launcher exited', true);
  if (connected === true) process.on('disconnect', launcherGone);
  else if (connected === false) setImmediate(launcherGone);
}
