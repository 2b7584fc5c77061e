/** Signal handling for the programs that supervise a local cluster. */
import { stopOnSighup } from '../../platform/process-lifecycle.js';

/**
 * Calls `stop` on SIGINT and SIGTERM, and on SIGHUP at a terminal. Also ignores failures to write to stdout and
 * stderr, which would abort the shutdown: Ctrl-C ends the reader of a pipe too, and SIGHUP follows the loss of
 * the terminal.
 */
export function stopOnInterrupt(stop: (signal: NodeJS.Signals) => void): void {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => stop(signal));
  stopOnSighup(() => stop('SIGHUP'));
  for (const output of [process.stdout, process.stderr]) output.on('error', () => undefined);
}
