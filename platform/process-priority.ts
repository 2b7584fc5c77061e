/** Lowers the CPU priority of background processes that share a host with latency-sensitive ones. */
import { constants, setPriority } from 'node:os';

/**
 * Sets a process to below-normal priority. Call it right after spawning the process, so that all of its
 * threads inherit the priority when they start.
 */
export function lowerProcessPriority(pid: number | undefined): void {
  try {
    if (pid !== undefined) setPriority(pid, constants.priority.PRIORITY_BELOW_NORMAL);
  } catch {
    // The process has already exited, or the change is not permitted. The lower priority is optional.
  }
}
