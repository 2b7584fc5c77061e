/** Decides which reconfigurations may start while others are in progress. */
import type { ReconfigurationTask } from '../reconfiguration-task.js';

interface Batch {
  kind: ReconfigurationTask['kind'] | null;
  startedAt: number;
}

/**
 * How long a failover takes priority. Syncing large logs can take longer, and must not block the
 * rest of the cluster.
 */
const firstMs = 3_000;
const waitMsMax = 10_000;

export function isReconfigurationActive(
  batches: readonly Batch[],
  kind: ReconfigurationTask['kind'],
): boolean {
  return batches.some((batch) => batch.kind === kind);
}

/**
 * Returns whether planned changes must yield to a recent failover. They would compete with it for the next
 * ring update and for CPU time on the workers being fenced. Continuous failovers delay them by at most
 * `waitMsMax` after `plannedAt`, the time of the last search for planned changes.
 */
export function hasFailoverPriority(batches: readonly Batch[], plannedAt: number, now: number): boolean {
  if (now - plannedAt >= waitMsMax) return false;
  return batches.some(({ kind, startedAt }) => kind === 'failover' && now - startedAt < firstMs);
}
