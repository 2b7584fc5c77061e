/** Fetches the cluster status from the controller's public HTTP API. */
import type { WorkerStatus } from '../diagnostics.js';
import { isJsonObject } from '../../core/json.js';
import type { RestoreFailure } from '../../core/backup/restore-message.js';

export interface ClusterStatus {
  message: string;
  waitingFor: string | null;
  /** Whether every partition can be read and written. */
  isAvailable: boolean;
  /** Whether every partition has at least three replicas, all in sync, so that any worker may fail. */
  isFullyReplicated: boolean;
  /**
   * Whether partitions have fewer than three replicas because the replication factor or the number of workers
   * is below three.
   */
  hasLowReplicationFactor: boolean;
  workers: WorkerStatus[];
  /** The kinds of configuration that at least one worker rejects. */
  rejected?: string[];
  restoreFailure?: RestoreFailure;
}

const timeoutMs = 1_000;

/** Returns the cluster status, or null if the controller does not return a valid one. */
export async function fetchClusterStatus(controllerUrl: string): Promise<ClusterStatus | null> {
  try {
    const response = await fetch(`${controllerUrl}/v1/status`, { signal: AbortSignal.timeout(timeoutMs) });
    if (!response.ok) return null;
    return parseStatus(await response.json());
  } catch {
    return null;
  }
}

function parseStatus(status: unknown): ClusterStatus | null {
  if (!isJsonObject(status)) return null;
  const { message, waitingFor, partitions, workers, rejectedConfiguration = [], restoreFailure } = status;
  if (!isJsonObject(partitions) || !Array.isArray(workers)) return null;
  const { total, withoutQuorum, fullyReplicated, lowReplicationFactor } = partitions;
  const exists = typeof total === 'number' && total > 0;
  return {
    message: String(message),
    waitingFor: typeof waitingFor === 'string' ? waitingFor : null,
    isAvailable: exists && withoutQuorum === 0,
    isFullyReplicated: exists && fullyReplicated === total && lowReplicationFactor === 0,
    hasLowReplicationFactor: exists && lowReplicationFactor !== 0,
    workers: workers as WorkerStatus[],
    rejected: (rejectedConfiguration as { kind: string }[]).map(({ kind }) => kind),
    restoreFailure: restoreFailure as RestoreFailure | undefined,
  };
}
