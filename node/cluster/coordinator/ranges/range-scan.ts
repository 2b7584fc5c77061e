/**
 * Executes one range query as a scatter-gather. In each round, every worker involved is queried once for its
 * first rows across its partitions. Partitions that fail or move are retried. When all partitions have
 * responded, the results are merged.
 */
import { decode, encode, WireError } from '../../../../core/protocol/wire/wire.js';
import { remainingRange } from '../../../../core/protocol/model/key-range.js';
import type { NotAppliedReason } from '../../../../core/protocol/model/operation.js';
import {
  truncateChunk,
  rangeResponseCodec,
  rangeRequestCodec,
  type RangeResponse,
  type RangeRequest,
  type RangeRow,
} from '../../../../core/protocol/messages/range-read.js';
import { hasHashTag, partitionOf } from '../../../../core/ring/hash.js';
import type { RingRecord, WorkerId } from '../../../../core/ring/ring-record.js';
import type { Clock, LocalReplicas } from '../../../ports.js';
import type { EventLoopBudget } from '../../event-loop-budget.js';
import { describeRpcFailure, type PeerRpc, type RpcFailure } from '../peer-rpc.js';
import { routeToPrimary, routeToVoter } from '../route.js';
import { mergeRangeResults } from './merge-results.js';
import { LocalPageReader } from './local-page.js';
import type { RangeQuery, RangeResult } from '../../../../core/protocol/model/range-query.js';
import { thresholds } from '../../../../core/thresholds.js';

export interface RangeScanOptions {
  id: WorkerId;
  clock: Clock;
  local: LocalReplicas;
  isConnected: (peer: WorkerId) => boolean;
  questions: PeerRpc;
  turns: EventLoopBudget;
}

export const rangeRpcKind = 'range';
const patienceMs = 1_000;
const pauseFirstMs = 25;
const pauseMaxMs = 200;
/**
 * Standard deviations added to a worker's expected share of a page. Only one page in thousands needs more.
 */
const deviationsMost = 4;

type Partitions = RangeRequest['partitions'];

interface Missing {
  reason: NotAppliedReason;
  detail: string;
}

const notAsked: Missing = { reason: 'unavailable', detail: 'not asked yet' };
const noRing: Missing = { reason: 'unavailable', detail: 'this worker has not received a ring yet' };

export class RangeScan {
  private rows: RangeRow[] = [];
  private bytes = 0;
  private count = 0;
  private range;
  /** The responses received in this round. */
  private answers: RangeResponse[] = [];
  /** Partitions without a response in this round, with the reason. Null until there is a ring. */
  private missing: Map<number, Missing> | null = null;
  private asking = 0;
  private attempts = 0;
  private round = 0;
  private pauseMs = 0;
  private retryAt = Infinity;
  private isOver = false;

  constructor(
    private readonly options: RangeScanOptions,
    private readonly query: RangeQuery,
    private readonly deadline: number,
    /** Called exactly once. */
    private readonly done: (result: RangeResult) => void,
  ) {
    this.range = query.range;
  }

  start(): void {
    this.beginRound();
  }

  tick(now: number): void {
    if (now >= this.deadline) this.expire();
    else if (this.retryAt <= now) this.ask();
  }

  /** Retries a paused listing immediately, because its partitions may be reachable now. */
  retry(): void {
    if (this.retryAt < Infinity) this.ask();
  }

  private beginRound(): void {
    const ring = this.options.local.ring();
    if (ring === null) return this.pause();
    const { prefix } = this.query;
    const partitions = hasHashTag(prefix)
      ? [partitionOf(prefix, ring.partitionCount)]
      : Array.from({ length: ring.partitionCount }, (_, partition) => partition);
    this.answers = [];
    this.round += 1;
    this.missing = new Map(partitions.map((partition) => [partition, notAsked]));
    this.ask();
  }

  private pause(): void {
    this.pauseMs = Math.min(pauseMaxMs, Math.max(pauseFirstMs, this.pauseMs * 2));
    this.retryAt = this.options.clock.now() + this.pauseMs;
  }

  private ask(): void {
    this.retryAt = Infinity;
    const ring = this.options.local.ring();
    if (ring === null || this.missing === null) return this.beginRound();
    const groups = this.partitionsByWorker(ring, this.missing);
    this.attempts += 1;
    if (groups.size === 0) return this.pause();
    this.asking = groups.size;
    const { size } = this.missing;
    for (const [worker, partitions] of groups)
      this.askWorker(worker, partitions, this.rowsWanted(partitions.length / size));
  }

  private partitionsByWorker(ring: RingRecord, missing: Map<number, Missing>): Map<WorkerId, Partitions> {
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
      const group = groups.get(worker);
      if (group === undefined) groups.set(worker, [{ partition, epoch: record.epoch }]);
      else group.push({ partition, epoch: record.epoch });
    }
    return groups;
  }

  private askWorker(worker: WorkerId, partitions: Partitions, limit: number): void {
    const { id, local, turns, questions, clock } = this.options;
    const question = this.questionFor(partitions, limit);
    if (worker === id) {
      new LocalPageReader(local, turns, question, (answer) => this.answered(partitions, answer)).start();
      return;
    }
    const leftMs = Math.min(patienceMs * (1 + this.attempts), this.deadline - clock.now());
    questions.ask(worker, rangeRpcKind, encode(rangeRequestCodec, question), leftMs, (answer) => {
      if (answer instanceof Uint8Array) this.answered(partitions, decodeAnswer(answer));
      else this.unanswered(worker, partitions, answer);
    });
  }

  /**
   * Returns how many rows to request from a worker that has `share` of the partitions. Keys are spread
   * evenly, so it has about that share of a page. The first request adds a margin that makes a second round
   * rare; later requests and hierarchical listings ask for all missing rows.
   */
  private rowsWanted(share: number): number {
    const missing = this.query.limit - this.rows.length;
    if (this.round > 1 || this.attempts > 1 || this.query.delimiter.length > 0) return missing;
    const deviation = Math.sqrt(missing * share * (1 - share));
    return Math.min(missing, Math.ceil(missing * share + deviationsMost * deviation));
  }

  private questionFor(partitions: Partitions, limit: number): RangeRequest {
    const { wanted, isReverse, bytesMax, consistency, prefix, delimiter } = this.query;
    return {
      ...{ partitions, wanted, isReverse, consistency, prefix, delimiter },
      ...this.range,
      limit,
      bytesMax: Math.min(thresholds.listingResponseBytes, bytesMax - this.bytes),
    };
  }

  private unanswered(worker: WorkerId, partitions: Partitions, why: RpcFailure): void {
    const detail = `${worker} ${describeRpcFailure[why]}`;
    const reason = why === 'overloaded' ? 'overloaded' : 'unavailable';
    for (const { partition } of partitions) this.missing?.set(partition, { reason, detail });
    this.settled();
  }

  private answered(partitions: Partitions, answer: RangeResponse | null): void {
    if (answer !== null) {
      for (const { partition } of partitions) this.missing?.delete(partition);
      for (const { partition, ...refusal } of answer.refused) this.missing?.set(partition, refusal);
      this.answers.push(answer);
    }
    this.settled();
  }

  private settled(): void {
    this.asking -= 1;
    if (this.isOver || this.asking > 0) return;
    if (this.missing === null || this.missing.size > 0) this.pause();
    else this.endRound();
  }

  private endRound(): void {
    const { limit, bytesMax, isReverse, wanted } = this.query;
    const merged = mergeRangeResults(this.answers, limit - this.rows.length, isReverse);
    const part = truncateChunk({ ...merged, count: 0 }, limit, bytesMax - this.bytes, isReverse);
    this.rows.push(...part.rows);
    for (const { value } of part.rows) this.bytes += value.length;
    for (const { count } of this.answers) this.count += count;
    this.pauseMs = 0;
    const { next } = part;
    const isFull =
      this.rows.length >= limit || this.bytes >= bytesMax || part.rows.length < merged.rows.length;
    if (next === null || isFull || wanted === 'count')
      return this.finish({ type: 'found', rows: this.rows, count: this.count, next });
    this.range = remainingRange(this.range, next, isReverse);
    this.beginRound();
  }

  private expire(): void {
    const [missing = noRing] = this.missing?.values() ?? [];
    this.finish({ type: 'notApplied', reason: missing.reason, detail: missing.detail });
  }

  private finish(result: RangeResult): void {
    if (this.isOver) return;
    this.isOver = true;
    this.done(result);
  }
}

/** Decodes a response. Returns null if it is malformed, in which case the request is retried. */
function decodeAnswer(bytes: Uint8Array): RangeResponse | null {
  try {
    return decode(rangeResponseCodec, bytes);
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
