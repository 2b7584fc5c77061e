/**
 * Measures batching efficiency from worker metrics. Each event loop iteration and log commit has a fixed cost
 * that is amortized over the operations in it.
 */
import type { WorkerUnderLoad } from '../cluster-under-load.js';

/** Counters summed over all workers. */
export interface SharedWork {
  turns: number;
  commits: number;
  entries: number;
}

const seriesOf: Record<keyof SharedWork, string> = {
  turns: 'kvorum_event_loop_flushes_total',
  commits: 'kvorum_log_commit_entries_count',
  entries: 'kvorum_log_commit_entries_sum',
};

export async function sharedWork(workers: readonly Pick<WorkerUnderLoad, 'url'>[]): Promise<SharedWork> {
  const sums: SharedWork = { turns: 0, commits: 0, entries: 0 };
  for (const { url } of workers) {
    const text = await (await fetch(new URL('/metrics', url))).text();
    for (const name of ['turns', 'commits', 'entries'] as const) sums[name] += valueOf(text, seriesOf[name]);
  }
  return sums;
}

function valueOf(text: string, series: string): number {
  const line = text.split('\n').find((candidate) => candidate.startsWith(`${series} `));
  if (line === undefined) throw new Error(`a worker has no series ${series}`);
  return Number(line.slice(series.length));
}

/** Formats the difference between two samples as per-operation averages. */
export function sharedWorkText(before: SharedWork, after: SharedWork, operations: number): string {
  const grown = (name: keyof SharedWork) => after[name] - before[name];
  const each = (count: number) => (count / Math.max(1, operations)).toFixed(2);
  const entries = (grown('entries') / Math.max(1, grown('commits'))).toFixed(1);
  return `${each(grown('turns'))} turns of the event loop and ${each(grown('commits'))} commits, of ${entries} entries`;
}
