/**
 * Collects the workers' recent write latencies and disk usage for the status page. Workers are polled
 * frequently while the page has viewers, and rarely otherwise. A worker's data is kept after it exits, until
 * it falls outside the displayed time range.
 */
import {
  bucketCount,
  mergeLatencySlots,
  timeSlotAt,
  slotMs,
  slotsMax,
  type LatencySlotCounts,
} from '../../core/status-snapshot/latency-history.js';
import type { LatencySlot } from '../../core/status-snapshot/cluster-snapshot.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import type { Clock } from '../ports.js';
import { fetchFromProcess } from '../../platform/http/internal-client.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';

/**
 * Fetches a worker's disk usage and its write statistics for each time interval from number `since` onward.
 * Rejects if there is no readable response.
 */
export type ActivityFetcher = (url: string, since: number) => Promise<unknown>;

/** Returns a fetcher that reads the workers' `/v1/activity` endpoint. */
export function createActivityFetcher(keys: ClusterKeys): ActivityFetcher {
  const limits = { timeoutMs: 1_000, maxBytes: 1024 * 1024 };
  return (url, since) => fetchFromProcess(keys, { url: `${url}/v1/activity?since=${since}`, ...limits });
}

export interface PolledWorker {
  id: WorkerId;
  url: string;
}

interface BootActivity {
  slots: Map<number, LatencySlotCounts>;
}

interface WorkerSample {
  disk: { used: number; free: number } | null;
  at: number;
  newestSlot: number;
}

/** Maximum number of concurrent requests. */
const maxConcurrentPolls = 8;
/** Age after which a worker's report is no longer shown as current. */
const staleMs = 10_000;
const maxBoots = 4_096;

export class ActivityPoller {
  /**
   * Write statistics for each start (boot) of each worker. A worker's counts restart from zero when it
   * restarts.
   */
  private readonly boots = new Map<string, BootActivity>();
  private readonly samples = new Map<WorkerId, WorkerSample>();
  private isPolling = false;

  constructor(
    private readonly fetchActivity: ActivityFetcher,
    private readonly clock: Clock,
  ) {}

  /** Polls all workers once. Does nothing if a poll is already in progress. */
  async refresh(workers: readonly PolledWorker[]): Promise<void> {
    if (this.isPolling) return;
    this.isPolling = true;
    const queue = workers.filter(({ url }) => url !== '');
    const pollQueue = async () => {
      for (let worker = queue.shift(); worker !== undefined; worker = queue.shift()) {
        await this.pollWorker(worker);
      }
    };
    try {
      await Promise.all(Array.from({ length: Math.min(maxConcurrentPolls, queue.length) }, pollQueue));
      this.prune();
    } finally {
      this.isPolling = false;
    }
  }

  /** Returns the write latencies per time interval, merged across all workers, oldest first. */
  slots(): LatencySlot[] {
    const bySlot = new Map<number, LatencySlotCounts[]>();
    for (const { slots } of this.boots.values()) {
      for (const counts of slots.values()) {
        const known = bySlot.get(counts.slot);
        if (known === undefined) bySlot.set(counts.slot, [counts]);
        else known.push(counts);
      }
    }
    const oldest = this.oldestSlot();
    return [...bySlot]
      .filter(([slot]) => slot >= oldest)
      .sort(([a], [b]) => a - b)
      .map(([slot, parts]) => mergeLatencySlots(slot, parts));
  }

  disk(worker: WorkerId): WorkerSample['disk'] {
    return this.fresh(worker)?.disk ?? null;
  }

  /**
   * Returns the worker's write rate over the last two sampling intervals, or null if it has not reported
   * recently.
   */
  writesPerSecond(worker: WorkerId): number | null {
    if (this.fresh(worker) === null) return null;
    const wall = this.clock.wall();
    const newest = timeSlotAt(wall);
    let writes = 0;
    for (const [key, { slots }] of this.boots) {
      if (!key.startsWith(`${worker} `)) continue;
      for (const slot of [newest - 1, newest]) {
        for (const [, count] of slots.get(slot)?.counts ?? []) writes += count;
      }
    }
    const seconds = (wall - (newest - 1) * slotMs) / 1_000;
    return Math.round(writes / seconds);
  }

  private async pollWorker({ id, url }: PolledWorker): Promise<void> {
    const since = Math.max(0, (this.samples.get(id)?.newestSlot ?? 0) - 1);
    try {
      const activity = parseActivity(await this.fetchActivity(url, since));
      if (activity === null) return;
      const key = `${id} ${activity.run}`;
      const run = this.boots.get(key) ?? { slots: new Map<number, LatencySlotCounts>() };
      if (this.boots.size < maxBoots) this.boots.set(key, run);
      for (const counts of activity.slots) run.slots.set(counts.slot, counts);
      const newestSlot = activity.slots.at(-1)?.slot ?? this.samples.get(id)?.newestSlot ?? 0;
      this.samples.set(id, { disk: activity.disk, at: this.clock.now(), newestSlot });
    } catch {
      // The worker is unreachable, so its last report goes stale.
    }
  }

  private fresh(worker: WorkerId): WorkerSample | null {
    const sample = this.samples.get(worker);
    return sample !== undefined && this.clock.now() - sample.at <= staleMs ? sample : null;
  }

  private oldestSlot(): number {
    return timeSlotAt(this.clock.wall()) - slotsMax + 1;
  }

  private prune(): void {
    const oldest = this.oldestSlot();
    for (const [key, { slots }] of this.boots) {
      for (const slot of slots.keys()) if (slot < oldest) slots.delete(slot);
      if (slots.size === 0) this.boots.delete(key);
    }
    for (const [id, { at }] of this.samples) {
      if (this.clock.now() - at > slotsMax * slotMs) this.samples.delete(id);
    }
  }
}

interface ParsedActivity {
  run: string;
  slots: LatencySlotCounts[];
  disk: WorkerSample['disk'];
}

/** Parses a `/v1/activity` response. Returns null if it does not have the format of this release. */
export function parseActivity(value: unknown): ParsedActivity | null {
  // Workers of release 0.2.0 send `run` instead of `bootId`.
  const { run: legacyId, bootId: run = legacyId, slotMs: length, slots, disk } = fieldsOf(value);
  if (typeof run !== 'string' || run.length > 128 || length !== slotMs) return null;
  if (!Array.isArray(slots) || slots.length > slotsMax) return null;
  const parsed = slots.map(parseSlot);
  if (parsed.includes(null)) return null;
  const { usedBytes: used, freeBytes: free } = fieldsOf(disk);
  return {
    run,
    slots: parsed.filter((slot) => slot !== null).sort((a, b) => a.slot - b.slot),
    disk: isCount(used) && isCount(free) ? { used, free } : null,
  };
}

function parseSlot(value: unknown): LatencySlotCounts | null {
  const { slot, failed, counts } = fieldsOf(value);
  if (!isCount(slot) || !isCount(failed) || !Array.isArray(counts) || counts.length > bucketCount)
    return null;
  const pairs: LatencySlotCounts['counts'] = [];
  for (const pair of counts as unknown[]) {
    if (!Array.isArray(pair)) return null;
    const [bucket, writes] = pair as unknown[];
    if (!isCount(bucket) || bucket >= bucketCount || !isCount(writes)) return null;
    pairs.push([bucket, writes]);
  }
  return { slot, failed, counts: pairs };
}

function fieldsOf(value: unknown): Record<string, unknown> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
