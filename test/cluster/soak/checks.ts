/** The checks of the soak scenario that do not concern the history of the applications. */
import { defaultLimits } from '../../../core/limits.js';
import type { Interval } from '../../support/workloads/history.js';

/** Requests may fail for this many milliseconds before the status must report a problem. */
export const unreportedMsMax = 10_000;

export interface StatusSample {
  at: number;
  /** False also if the status could not be read, or if no operator could update it. */
  isHealthy: boolean;
}

/** Returns the first outage during which the status stayed healthy for longer than `unreportedMsMax`. */
export function findUnreportedOutage(
  outages: readonly Interval[],
  samples: readonly StatusSample[],
): Interval | undefined {
  return outages.find(({ start, end }) => {
    let reportedAt = start;
    for (const { at, isHealthy } of samples) {
      if (at < start || at > end) continue;
      if (!isHealthy) reportedAt = at;
      else if (at - reportedAt > unreportedMsMax) return true;
    }
    return false;
  });
}

const mebibyte = 2 ** 20;
const file = (name: string) => `kvorum_store_file_bytes{file="${name}"`;

/**
 * The documented limits of an installation with the default values. A worker keeps more log for a replica that lags,
 * so the usage is sampled when the cluster has settled.
 */
export const usageLimits = [
  // The memory limits in charts/kvorum/values.yaml.
  {
    name: 'worker memory',
    component: 'worker',
    metric: 'process_resident_memory_bytes',
    bytes: 1_024 * mebibyte,
  },
  {
    name: 'operator memory',
    component: 'operator',
    metric: 'process_resident_memory_bytes',
    bytes: 512 * mebibyte,
  },
  // "Disk limits" in docs/internals/storage.md. The log holds the history, and the entries that the archive has not read.
  {
    name: 'log',
    component: 'worker',
    metric: file('log'),
    bytes: 3 * defaultLimits.historyBytes + 256 * mebibyte,
  },
  // The idempotency records may take a quarter of the 10 GiB volume. The keys of the soak are negligible.
  { name: 'table', component: 'worker', metric: file('table'), bytes: 2_560 * mebibyte },
  // The threshold of the metric's description: twice the size at which a checkpoint truncates the file.
  { name: 'log WAL', component: 'worker', metric: file('log_wal'), bytes: 128 * mebibyte },
  { name: 'table WAL', component: 'worker', metric: file('table_wal'), bytes: 128 * mebibyte },
] as const;

/** Returns a message for each limit that the peak usage exceeds, or that was not measured. */
export function findExceededLimits(peaks: ReadonlyMap<string, number>): string[] {
  return usageLimits.flatMap(({ name, bytes }) => {
    const peak = peaks.get(name) ?? 0;
    if (!(peak > 0)) return [`the ${name} was not measured`];
    return peak > bytes ? [`the ${name} reached ${peak} bytes, but its limit is ${bytes}`] : [];
  });
}
