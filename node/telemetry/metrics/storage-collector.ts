/**
 * Registers the metrics of the local store: the stats of its storage threads, and file system usage, which is
 * read at scrape time.
 */
import { stat, statfs } from 'node:fs/promises';
import path from 'node:path';
import type { StatsFs } from 'node:fs';
import type { Metrics } from '../../../platform/metrics/metrics.js';
import type { StorageStats } from '../../storage/storage-stats.js';
import { storageMetrics } from './worker-metrics.js';

export interface StorageMetricsSource {
  stats: StorageStats;
  paths: { log: string; table: string };
  log: { readonly queuedBytes: number; readonly inlineCommits: number };
  table: { readonly emptyBytes: number };
}

export function registerStorageMetrics(
  metrics: Metrics,
  { stats, paths, log, table }: StorageMetricsSource,
): void {
  metrics.histogram(storageMetrics.batch, () => stats.commitEntries);
  metrics.histogram(storageMetrics.fsync, () => stats.commitSeconds);
  metrics.histogram(storageMetrics.apply, () => stats.applySeconds);
  metrics.total(storageMetrics.inlineCommits, () => log.inlineCommits);
  metrics.gauge(storageMetrics.queue, () => log.queuedBytes);
  metrics.total(storageMetrics.locked, () => stats.get('locked'));
  metrics.total(storageMetrics.scrubRows, () => stats.get('scrubRows'));
  metrics.total(storageMetrics.scrubRounds, () => stats.get('scrubRounds'));
  metrics.gauge(storageMetrics.scrubLast, () => stats.get('scrubLastWallMs') / 1_000);
  metrics.total(storageMetrics.scrubCorruption, () => stats.get('scrubCorruption'));
  const files = {
    log: paths.log,
    log_wal: `${paths.log}-wal`,
    table: paths.table,
    table_wal: `${paths.table}-wal`,
  };
  metrics.gauge(storageMetrics.files, async () =>
    Promise.all(Object.entries(files).map(async ([file, name]) => [{ file }, await sizeOf(name)] as const)),
  );
  const directory = path.dirname(paths.log);
  metrics.gauge(
    storageMetrics.diskFree,
    async () => (await diskBytes(directory, ({ bavail }) => bavail)) + table.emptyBytes,
  );
  metrics.gauge(storageMetrics.diskSize, () => diskBytes(directory, ({ blocks }) => blocks));
}

async function diskBytes(directory: string, blocksOf: (found: StatsFs) => number): Promise<number> {
  try {
    const found = await statfs(directory);
    return blocksOf(found) * found.bsize;
  } catch {
    // Report the value as unknown rather than fail the whole scrape.
    return NaN;
  }
}

/** Returns the size of a file, or 0 if it cannot be read. A WAL file does not always exist. */
async function sizeOf(file: string): Promise<number> {
  try {
    return (await stat(file)).size;
  } catch {
    return 0;
  }
}
