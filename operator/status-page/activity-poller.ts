/**
 * Polls the workers for their recent write latencies and disk usage, for display on the status page. Polling
 * is frequent while a browser shows the page, and infrequent otherwise. The statistics of a worker that has
 * exited are kept until they are too old to be displayed.
 */
import { z } from 'zod';
import {
  latencyBucketCount,
  mergeLatencySlots,
  latencySlotIndexAt,
  latencySlotMs,
  maxLatencySlots,
  type LatencySlotCounts,
} from '../../core/status-snapshot/latency-history.js';
import type { LatencyTimeSlot } from '../../core/status-snapshot/cluster-snapshot.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import type { Clock } from '../ports.js';
import { fetchInternalJson } from '../../platform/http/internal-client.js';
import type { ClusterKeys } from '../../platform/stream/cluster-keys.js';

/**
 * Fetches the disk usage and write latency statistics of the worker at `url`. The worker aggregates latencies
 * per time interval and numbers the intervals. Only the intervals from number `since` onward are returned.
 * The promise rejects if there is no readable response.
 */
export type ActivityFetcher = (url: string, since: number) => Promise<unknown>;

/** Returns a fetcher that reads the workers' `/v1/activity` endpoint. */
export function createActivityFetcher(keys: ClusterKeys): ActivityFetcher {
  const limits = { timeoutMs: 1_000, maxBytes: 1024 * 1024 };
  return (url, since) => fetchInternalJson(keys, { url: `${url}/v1/activity?since=${since}`, ...limits });
}

export interface PolledWorker {
  id: WorkerId;
  url: string;
}

interface WorkerSample {
  disk: { used: number; free: number } | null;
  at: number;
  newestSlot: number;
}

/** Maximum number of concurrent requests. */
const maxConcurrentPolls = 8;
/**
 * Age, in milliseconds, after which the statistics polled from a worker are considered stale and no longer
 * shown as current.
 */
const staleMs = 10_000;
const maxBoots = 4_096;

export class ActivityPoller {
  /**
   * Write latency counts, by worker process and then by time interval. A restarted worker counts from zero
   * again, so each of its processes has a separate entry.
   */
  private readonly boots = new Map<string, Map<number, LatencySlotCounts>>();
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
  slots(): LatencyTimeSlot[] {
    const bySlot = new Map<number, LatencySlotCounts[]>();
    for (const slots of this.boots.values()) {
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
    const newest = latencySlotIndexAt(wall);
    let writes = 0;
    for (const [key, slots] of this.boots) {
      if (!key.startsWith(`${worker} `)) continue;
      for (const slot of [newest - 1, newest]) {
        for (const [, bucketWrites] of slots.get(slot)?.counts ?? []) writes += bucketWrites;
      }
    }
    const seconds = (wall - (newest - 1) * latencySlotMs) / 1_000;
    return Math.round(writes / seconds);
  }

  private async pollWorker({ id, url }: PolledWorker): Promise<void> {
    const since = Math.max(0, (this.samples.get(id)?.newestSlot ?? 0) - 1);
    try {
      const activity = parseWorkerActivity(await this.fetchActivity(url, since));
      if (activity === null) return;
      const key = `${id} ${activity.run}`;
      const slots = this.boots.get(key) ?? new Map<number, LatencySlotCounts>();
      if (this.boots.size < maxBoots) this.boots.set(key, slots);
      for (const counts of activity.slots) slots.set(counts.slot, counts);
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
    return latencySlotIndexAt(this.clock.wall()) - maxLatencySlots + 1;
  }

  private prune(): void {
    const oldest = this.oldestSlot();
    for (const [key, slots] of this.boots) {
      for (const slot of slots.keys()) if (slot < oldest) slots.delete(slot);
      if (slots.size === 0) this.boots.delete(key);
    }
    for (const [id, { at }] of this.samples) {
      if (this.clock.now() - at > maxLatencySlots * latencySlotMs) this.samples.delete(id);
    }
  }
}

const count = z.int().min(0);
const bucketCounts = z.array(z.tuple([count.lt(latencyBucketCount), count])).max(latencyBucketCount);
const activitySchema = z.object({
  bootId: z.string().max(128),
  slotMs: z.literal(latencySlotMs),
  slots: z.array(z.object({ slot: count, failed: count, counts: bucketCounts })).max(maxLatencySlots),
  disk: z.object({ usedBytes: count, freeBytes: count }).nullable().catch(null),
});

/** Parses a `/v1/activity` response. Returns null if it does not have the format of this release. */
export function parseWorkerActivity(value: unknown) {
  const { data } = activitySchema.safeParse(value);
  if (data === undefined) return null;
  const disk = data.disk && { used: data.disk.usedBytes, free: data.disk.freeBytes };
  return { run: data.bootId, slots: data.slots.sort((a, b) => a.slot - b.slot), disk };
}
