/**
 * The change feed fetches newly committed log entries for watches, by long-polling the primaries of the
 * watched partitions.
 *
 * It tracks how far it has read in each partition's log, once for all of its watchers. When a partition gets
 * a new primary, the feed continues from that position, so no change is missed. A primary that was built from a
 * snapshot lacks the earlier entries, so the feed asks the followers before it reports a gap.
 */
import { parseEntry, type ChecksumFunction, type Entry } from '../../../core/protocol/wire/log-entry.js';
import {
  changeFeedResponseCodec,
  changeFeedRequestCodec,
  type PartitionChanges,
  type ChangeFeedRequest,
} from '../../../core/protocol/messages/change-feed-message.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import { encode } from '../../../core/protocol/wire/wire.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { thresholds } from '../../../core/performance-thresholds.js';
import { decodeRpcResponse, type RpcServiceOptions } from '../coordinator/peer-rpc.js';
import { reachableVoters, routeToPrimary } from '../coordinator/route.js';
import { pollChangesRpcName, type ChangeFeedServer } from './change-feed-server.js';
import { oncePerIteration } from '../event-loop-budget.js';
import type { MemoryBudget } from '../../../core/memory/memory-budget.js';

/** Long-poll timeout: how long a primary holds a request that has no new changes. */
const waitMs = 2_000;
const responseTimeoutMs = 1_500;
const retryMs = 50;

export interface ChangeFeedOptions extends RpcServiceOptions {
  checksum: ChecksumFunction;
  server: ChangeFeedServer;
  memory: MemoryBudget;
  /** Runs a function once, at the end of the current event loop iteration. */
  defer: (run: () => void) => void;
}

export interface ChangeFeedListener {
  /**
   * Receives the next committed log entries of a partition, in order. `through` is the position in the
   * partition's log up to which the change feed has now read.
   */
  changes(partition: number, entries: readonly Entry[], through: Version): void;
  /**
   * Called when the change feed cannot continue for a partition, because the next entries are no longer in
   * the log of any reachable voter.
   */
  gone(partition: number): void;
  /** Called just before the change feed sends a long-poll request to a primary. */
  sending?(): void;
}

interface PartitionFeed {
  /** Log position of the last delivered entry, or null to start at the primary's current position. */
  position: Version | null;
  /** Sequence number of the long-poll request in flight for this partition, or 0 if there is none. */
  requestNumber: number;
  /** The worker that was polled last. */
  source: WorkerId;
  /** The workers that could not provide the entries after `position`, starting with the primary. */
  tried: WorkerId[];
  /** The worker that last provided entries. Among the followers, it is queried first. */
  provider?: WorkerId;
  retryAt: number;
}

type PolledPartitions = ChangeFeedRequest['partitions'];

export class ChangeFeed {
  private readonly feeds = new Map<number, PartitionFeed>();
  private lastRequestNumber = 0;
  /**
   * Schedules the next long polls for the end of the event loop iteration, so that all partitions with the
   * same primary share one request.
   */
  private readonly schedulePoll = oncePerIteration(
    (run) => this.options.defer(run),
    () => this.poll(),
  );
  private isPaused = false;
  /** Size of the last response in bytes, which predicts the next. A failed one may have been too large to send. */
  private responseBytes = 0;

  constructor(
    private readonly options: ChangeFeedOptions,
    private readonly listener: ChangeFeedListener,
    /** The client to which reads are charged. A feed that all watches share has none. */
    private readonly client?: string,
  ) {}

  /**
   * Returns the log position up to which a partition's changes have been delivered. Returns undefined if the
   * partition has not been added, and null if its starting position is not known yet.
   */
  positionOf(partition: number): Version | null | undefined {
    return this.feeds.get(partition)?.position;
  }

  add(partition: number, position: Version | null): void {
    this.feeds.set(partition, { position, requestNumber: 0, source: '', tried: [], retryAt: 0 });
    this.schedulePoll();
  }

  remove(partition: number): void {
    this.feeds.delete(partition);
  }

  get size(): number {
    return this.feeds.size;
  }

  /** Stops sending requests until {@link resume} is called. Responses in flight are still delivered. */
  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.schedulePoll();
  }

  /**
   * Immediately sends new requests for partitions whose primary has changed or that were waiting to retry.
   */
  ringChanged(): void {
    const ring = this.options.local.ring();
    for (const [partition, feed] of this.feeds) {
      if (ring?.partitions[partition]?.primary.id !== feed.source) feed.requestNumber = 0;
      feed.tried = [];
      feed.retryAt = 0;
    }
    this.schedulePoll();
  }

  /** Sends retries that are due. Must be called periodically. */
  tick(): void {
    if (this.feeds.size > 0) this.poll();
  }

  /** Polls all partitions that have no request in flight, with one request per worker. */
  private poll(): void {
    if (this.isPaused) return;
    for (const [worker, group] of this.partitionsBySource()) this.pollWorker(worker, group);
  }

  private partitionsBySource(): Map<WorkerId, PolledPartitions> {
    const { local, id, clock } = this.options;
    const ring = local.ring();
    const groups = new Map<WorkerId, PolledPartitions>();
    const now = clock.now();
    for (const [partition, feed] of this.feeds) {
      const record = ring?.partitions[partition];
      if (feed.requestNumber !== 0 || feed.retryAt > now || record === undefined) continue;
      const route = routeToPrimary(this.options, partition, record);
      if (route.type === 'none') {
        feed.retryAt = now + retryMs;
        continue;
      }
      const worker = this.nextFollower(partition, feed) ?? (route.type === 'local' ? id : route.peer);
      const requested = { partition, epoch: record.epoch, after: feed.position };
      const group = groups.get(worker);
      if (group === undefined) groups.set(worker, [requested]);
      else group.push(requested);
    }
    return groups;
  }

  /** Returns the follower to ask for entries that the primary lacks, or undefined if there is none. */
  private nextFollower(partition: number, { tried, provider }: PartitionFeed): WorkerId | undefined {
    const record = this.options.local.ring()?.partitions[partition];
    if (record === undefined || tried.length === 0) return undefined;
    const untried = reachableVoters(this.options, record).filter((id) => !tried.includes(id));
    return untried.find((id) => id === provider) ?? untried[0];
  }

  private pollWorker(worker: WorkerId, partitions: PolledPartitions): void {
    this.listener.sending?.();
    this.lastRequestNumber += 1;
    const number = this.lastRequestNumber;
    for (const { partition } of partitions) {
      const feed = this.feeds.get(partition);
      if (feed === undefined) continue;
      feed.requestNumber = number;
      feed.source = worker;
    }
    const memory = this.client === undefined ? null : this.options.memory.open('requests', this.client);
    const onResponse = (parts: PartitionChanges[] | null) => {
      memory?.release();
      this.responseBytes = parts === null ? thresholds.watchResponseBytes : 0;
      for (const { entries } of parts ?? []) for (const { length } of entries) this.responseBytes += length;
      this.onResponse(number, partitions, parts);
    };
    if (memory === null) return this.send(worker, partitions, onResponse);
    const bytes = Math.min(
      thresholds.watchResponseBytes,
      (partitions.length + 1) * thresholds.watchReadBytes,
    );
    memory.growWhenFree(Math.max(bytes, 2 * this.responseBytes), (isGranted) => {
      if (isGranted && this.feeds.size > 0) this.send(worker, partitions, onResponse);
      else onResponse(null);
    });
  }

  private send(
    worker: WorkerId,
    partitions: PolledPartitions,
    onResponse: (parts: PartitionChanges[] | null) => void,
  ): void {
    const { id, rpc, server } = this.options;
    const request = { partitions, bytesMax: thresholds.watchReadBytes, waitMs };
    if (worker === id) return server.serve(request, onResponse);
    const body = encode(changeFeedRequestCodec, request);
    rpc.call(worker, pollChangesRpcName, body, waitMs + responseTimeoutMs, (response) =>
      onResponse(decodeRpcResponse(changeFeedResponseCodec, response)?.parts ?? null),
    );
  }

  /**
   * Handles a primary's response to a long poll. `parts` has the changes per partition, or is null if the
   * request failed.
   */
  private onResponse(number: number, requested: PolledPartitions, parts: PartitionChanges[] | null): void {
    const now = this.options.clock.now();
    const gone = new Set(parts?.filter(({ state }) => state === 'gone').map(({ partition }) => partition));
    const requestedFrom = new Map<number, Version | null>();
    for (const { partition, after } of requested) {
      const feed = this.feeds.get(partition);
      const isCurrent = feed?.requestNumber === number;
      // A superseded request may predate the feed, so its result does not show where the log ends now.
      const isUsable = isCurrent || (after !== null && feed?.position !== null);
      if (isUsable || !isRuleEnabled('feed-without-gaps')) requestedFrom.set(partition, after);
      if (!isCurrent) continue;
      feed.requestNumber = 0;
      if (parts === null) feed.retryAt = now + retryMs;
      if (parts === null ? feed.tried.length > 0 : gone.has(partition)) feed.tried.push(feed.source);
    }
    for (const part of parts ?? []) {
      const after = requestedFrom.get(part.partition);
      if (after !== undefined) this.applyChanges(part, after, now);
    }
    this.schedulePoll();
  }

  /**
   * Delivers the new log entries that a primary returned for one partition. `after` is the log position that
   * the request started from, or null if it asked for the current position.
   */
  private applyChanges(changes: PartitionChanges, after: Version | null, now: number): void {
    const { partition, state, entries, through } = changes;
    const feed = this.feeds.get(partition);
    if (feed === undefined) return;
    if (state === 'refused') {
      feed.retryAt = now + retryMs;
      return;
    }
    if (state === 'gone') {
      if (feed.tried.length > 0 && this.nextFollower(partition, feed) === undefined)
        this.listener.gone(partition);
      return;
    }
    const { position } = feed;
    // Responses can arrive out of order, or belong to a request from before the feed was restarted. Ignore
    // those that would cause a gap or duplicates.
    const isDiscontinuous =
      position !== null && (after === null || after.seq > position.seq || through.seq <= position.seq);
    if (isDiscontinuous && isRuleEnabled('feed-without-gaps')) return;
    // Drop entries that were already delivered, for example by a previous primary.
    const parsed = entries.map((bytes) => parseEntry(bytes, this.options.checksum));
    const fresh = parsed.filter(({ seq }) => position !== null && seq > position.seq);
    feed.position = through;
    feed.provider = feed.source;
    feed.tried = [];
    this.listener.changes(partition, fresh, through);
  }
}
