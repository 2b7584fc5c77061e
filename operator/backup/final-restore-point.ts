/** Writes a final restore point during a graceful controller shutdown. */
import type { Timers } from '../ports.js';
import type { LogArchiveRunner } from './log-archive-runner.js';

/**
 * The longest time that a shutdown waits for the final restore point, in milliseconds. On Kubernetes, the wait delays
 * the standby operator. A local cluster has no successor, so it also allows for a small base backup on a busy host.
 */
export const finalRestorePointTimeoutMs = { kubernetes: 8_000, local: 20_000 };
const pollMs = 50;

/**
 * Writes a last restore point to the log archive before shutdown. Resolves when it is written, cannot be
 * written, or has timed out. The controller must keep running until the promise resolves.
 *
 * @param report - Receives the outcome. Not called if log archiving is disabled.
 * @returns False if the log archive may lack acknowledged writes.
 */
export async function writeFinalRestorePoint(
  log: Pick<LogArchiveRunner, 'finish' | 'isIdle'>,
  timers: Timers,
  timeoutMs: number,
  report: (message: string) => void,
): Promise<boolean> {
  if (log.isIdle) return true;
  const deadline = timers.now() + timeoutMs;
  while (log.finish() === 'pending' && timers.now() < deadline)
    await new Promise<void>((resolve) => timers.after(pollMs, resolve));
  const isWritten = log.finish() === 'written';
  report(
    `final restore point ${isWritten ? 'written' : 'not written; the backup may lack the latest writes'}`,
  );
  return isWritten;
}
