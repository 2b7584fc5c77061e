/**
 * Executes one range query as a scatter-gather. In each round, every worker involved is queried once for its
 * first rows across its partitions. Partitions that fail or move are retried. When all partitions have
 * responded, the results are merged.
 */
import { decode, encode } from '../../../../core/protocol/wire/wire.js';
import type { NotAppliedOutcome } from '../../../../core/protocol/model/operation.js';
import {
  rangeRequestCodec,
  rangeResponseCodec,
  type RangeRequest,
  type RangeResponse,
} from '../../../../core/protocol/messages/range-read.js';
import { hasHashTag, partitionOf } from '../../../../core/ring/hash.js';
import type { RingRecord, WorkerId } from '../../../../core/ring/ring-record.js';
import type { EventLoopBudget } from '../../event-loop-budget.js';
import { decodeRpcResponse, rpcFailureMessages, type RpcServiceOptions } from '../peer-rpc.js';
import { routeToPrimary, routeToVoter } from '../route.js';
import { LocalRangePageReader } from './local-range-page-reader.js';
import type { RangeQuery, RangeResult } from '../../../../core/protocol/model/range-query.js';
import { thresholds } from '../../../../core/performance-thresholds.js';
import { nextBackoffMs } from '../retry-queue.js';
import type { Limits } from '../../../../core/limits.js';
import { overloadedOutcome } from '../../../../core/rejections.js';
import { RangeMerge } from '../../../../core/protocol/model/range-merge.js';

export interface RangeScanOptions extends RpcServiceOptions {
  budget: EventLoopBudget;
}

const rangeRpcKind = 'range';
const baseTimeoutMs = 1_000;
/**
 * Number of extra rows that a key listing requests from each worker, measured in standard deviations. The
 * number of a page's keys that one worker stores varies randomly around an average. With this margin, only
 * one response in hundreds is too short for the page.
 */
const marginDeviations = 3;

type Partitions = RangeRequest['partitions'];

type Failure = Pick<NotAppliedOutcome, 'reason' | 'detail'>;

const noResponse: Failure = { reason: 'unavailable', detail: 'no replica responded in time' };
const noRing: Failure = { reason: 'unavailable', detail: 'this worker has not received a ring yet' };

class RangeScan {
  private readonly merge: RangeMerge;
  /** The workers' responses to the current round of requests. A page of results can take several rounds. */
  private responses: RangeResponse[] = [];
  /**
   * The partitions whose rows this listing is still waiting for, each mapped to the reason why they are
   * missing. Null until this worker has a ring configuration.
   */
  private missing: Map<number, Failure> | null = null;
  private pendingRequests = 0;
  private attempts = 0;
  private round = 0;
  private backoffMs = 0;
  private retryAt = Infinity;
  private isFinished = false;
  /** Time after which a page that has rows starts no further round, because that could miss the deadline. */
  private readonly lastRoundAt: number;

  constructor(
    private readonly options: RangeScanOptions,
    /** The query of the current round. */
    private query: RangeQuery,
    private readonly deadline: number,
    /** Callback that receives the result of the range query. It is called exactly once. */
    private readonly done: (result: RangeResult) => void,
  ) {
    this.merge = new RangeMerge(query);
    this.lastRoundAt = (options.clock.now() + deadline) / 2;
  }

  tick(now: number): void {
    if (now >= this.deadline) this.expire();
    else if (this.retryAt <= now) this.sendRequests();
  }

  /**
   * If this key listing is waiting to retry, retries it now. Called when its partitions may have become
   * reachable.
   */
  retry(): void {
    if (this.retryAt < Infinity) this.sendRequests();
  }

  /** Starts a round of requests for the rows that the page still lacks. */
  beginRound(): void {
    const ring = this.options.local.ring();
    if (ring === null) return this.pause();
    const { prefix } = this.query;
    const partitions = hasHashTag(prefix)
      ? [partitionOf(prefix, ring.partitionCount)]
      : Array.from({ length: ring.partitionCount }, (_, partition) => partition);
    this.responses = [];
    this.round += 1;
    this.missing = new Map(partitions.map((partition) => [partition, noResponse]));
    this.sendRequests();
  }

  private pause(): void {
    this.backoffMs = nextBackoffMs(this.backoffMs);
    this.retryAt = this.options.clock.now() + this.backoffMs;
  }

  private sendRequests(): void {
    this.retryAt = Infinity;
    const ring = this.options.local.ring();
    if (ring === null || this.missing === null) return this.beginRound();
    const groups = this.partitionsByWorker(ring, this.missing);
    this.attempts += 1;
    if (groups.size === 0) return this.pause();
    this.pendingRequests = groups.size;
    const { size } = this.missing;
    for (const [worker, partitions] of groups) this.requestFrom(worker, partitions, partitions.length / size);
  }

  private partitionsByWorker(ring: RingRecord, missing: Map<number, Failure>): Map<WorkerId, Partitions> {
    const groups = new Map<WorkerId, Partitions>();
    for (const partition of missing.keys()) {
      const record = ring.partitions[partition];
      if (record === undefined) continue;
      const route =
        this.query.consistency === 'eventual'
          ? routeToVoter(this.options, partition, record, this.attempts)
          : routeToPrimary(this.options, partition, record);
      if (route.type === 'none') {
        missing.set(partition, route);
        continue;
      }
      const worker = route.type === 'local' ? this.options.id : route.peer;
      const group = groups.get(worker) ?? [];
      group.push({ partition, epoch: record.epoch });
      groups.set(worker, group);
    }
    return groups;
  }

  private requestFrom(worker: WorkerId, partitions: Partitions, share: number): void {
    const { id, local, budget, rpc, clock } = this.options;
    // The responses of a round total about two pages at most, but each worker returns at least one row.
    const byteShare = Math.ceil(2 * share * this.merge.query.bytesMax);
    const bytesMax = Math.min(thresholds.listingResponseBytes, this.query.bytesMax, byteShare);
    const request = { partitions, query: { ...this.query, limit: this.rowsWanted(share), bytesMax } };
    if (worker === id) {
      const onPage = (response: RangeResponse) => this.onResponse(partitions, response);
      return new LocalRangePageReader(local, budget, request, onPage).start();
    }
    const remainingMs = Math.min(baseTimeoutMs * (1 + this.attempts), this.deadline - clock.now());
    rpc.call(worker, rangeRpcKind, encode(rangeRequestCodec, request), remainingMs, (response) => {
      if (response instanceof Uint8Array)
        return this.onResponse(partitions, decodeRpcResponse(rangeResponseCodec, response));
      const { reason, detail } =
        response === 'overloaded'
          ? overloadedOutcome('peer_requests')
          : { reason: 'unavailable' as const, detail: `${worker} ${rpcFailureMessages[response]}` };
      for (const { partition } of partitions) this.missing?.set(partition, { reason, detail });
      this.onRequestSettled();
    });
  }

  /**
   * Returns how many rows to request from one worker for a page of a key listing.
   *
   * Keys are spread evenly over partitions. A worker that serves a quarter of the partitions is therefore
   * first asked for a quarter of the page, plus a margin. Follow-up requests, and listings that group keys by
   * a delimiter, ask for all rows that are still missing.
   *
   * @param share - The fraction of the listed partitions that the worker serves.
   */
  private rowsWanted(share: number): number {
    const missing = this.query.limit;
    if (this.round > 1 || this.attempts > 1 || this.query.delimiter.length > 0) return missing;
    const deviation = Math.sqrt(missing * share * (1 - share));
    return Math.min(missing, Math.ceil(missing * share + marginDeviations * deviation));
  }

  private onResponse(partitions: Partitions, response: RangeResponse | null): void {
    if (response !== null && !this.isFinished) {
      for (const { partition } of partitions) this.missing?.delete(partition);
      for (const { partition, ...rejection } of response.refused) this.missing?.set(partition, rejection);
      this.responses.push(response);
      const { merge } = this;
      const heldBytes = this.responses.reduce((sum, { packed }) => sum + packed.length, merge.bytes);
      if (this.query.reserve?.(heldBytes) === false)
        this.finish(merge.bytes > 0 ? merge.page : overloadedOutcome('request_memory'));
    }
    this.onRequestSettled();
  }

  private onRequestSettled(): void {
    this.pendingRequests -= 1;
    if (this.isFinished || this.pendingRequests > 0) return;
    if (this.missing === null || this.missing.size > 0) this.pause();
    else this.endRound();
  }

  private endRound(): void {
    const { missing, bytes } = this.merge.add(this.responses);
    if (missing === null || (bytes > 0 && this.options.clock.now() > this.lastRoundAt))
      return this.finish(this.merge.page);
    // Only a failed attempt selects other replicas and extends the timeout.
    this.attempts -= 1;
    this.query = missing;
    this.backoffMs = 0;
    this.beginRound();
  }

  private expire(): void {
    const [missing = noRing] = this.missing?.values() ?? [];
    this.finish({ type: 'notApplied', reason: missing.reason, detail: missing.detail });
  }

  private finish(result: RangeResult): void {
    if (this.isFinished) return;
    this.isFinished = true;
    this.done(result);
  }
}

/** Runs the range queries of this worker's clients, and serves the range requests of other workers. */
export class RangeScanService {
  private readonly open = new Set<RangeScan>();

  constructor(
    private readonly options: RangeScanOptions,
    private readonly limits: Limits,
  ) {
    options.rpc.register(rangeRpcKind, thresholds.listingResponseBytes, (body, respond) => {
      const request = decode(rangeRequestCodec, body);
      new LocalRangePageReader(options.local, options.budget, request, (found) =>
        respond(encode(rangeResponseCodec, found)),
      ).start();
    });
  }

  /** Starts a listing. `done` is called exactly once. */
  list(query: RangeQuery, done: (result: RangeResult) => void): void {
    const deadline = this.options.clock.now() + this.limits.requestDeadlineMs;
    const listing = new RangeScan(this.options, query, deadline, (result) => {
      this.open.delete(listing);
      done(result);
    });
    this.open.add(listing);
    listing.beginRound();
  }

  /** Retries paused listings. Call this when a newer ring arrives or a peer connects. */
  retry(): void {
    for (const listing of [...this.open]) listing.retry();
  }

  tick(): void {
    if (this.open.size === 0) return;
    const now = this.options.clock.now();
    for (const listing of [...this.open]) listing.tick(now);
  }

  get isIdle(): boolean {
    return this.open.size === 0;
  }
}
