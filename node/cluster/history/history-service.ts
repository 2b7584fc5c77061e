/**
 * Coordinates version history reads for this worker's clients. Queries the primary first. If the primary has
 * compacted the requested versions, queries the other voters, whose logs may go back further.
 */
import type { Limits } from '../../../core/limits.js';
import {
  historyResponseCodec,
  historyRequestCodec,
  type HistoricalVersion,
  type HistoryRequest,
  type HistoryResponse,
  type HistoryQuery,
  type HistoryResult,
  historyValueBytesMax,
} from '../../../core/protocol/messages/history-message.js';
import { notAppliedOutcome } from '../../../core/protocol/model/operation.js';
import { decode, encode } from '../../../core/protocol/wire/wire.js';
import { partitionOf } from '../../../core/ring/hash.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { decodeRpcResponse, type RpcServiceOptions } from '../coordinator/peer-rpc.js';
import { scanHistory } from './history-scan.js';

const historyKind = 'history';
const timeoutMs = 2_000;
const retryDelayMs = 50;

interface PendingRead {
  query: HistoryQuery;
  deadline: number;
  /** Time of the next attempt, or Infinity while a request is in flight. */
  retryAt: number;
  detail: string;
  done: (result: HistoryResult) => void;
}

/**
 * State of one attempt to read a key's history. The `workers` are queried in order until one has the result.
 */
interface Round {
  request: HistoryRequest;
  /** The versions that earlier workers listed before their logs ended. */
  changes: HistoricalVersion[];
  workers: readonly WorkerId[];
  /** Number of workers that reported that the version is not in their log. */
  gone: number;
}

export class HistoryService {
  private readonly open = new Set<PendingRead>();

  constructor(
    private readonly options: RpcServiceOptions,
    private readonly limits: Limits,
  ) {
    const { rpc, local } = options;
    rpc.register(historyKind, historyValueBytesMax, (body, respond) =>
      scanHistory(local, decode(historyRequestCodec, body), (found) =>
        respond(encode(historyResponseCodec, found)),
      ),
    );
  }

  get isIdle(): boolean {
    return this.open.size === 0;
  }

  /** Starts a history read. `done` is called exactly once. */
  read(query: HistoryQuery, done: (result: HistoryResult) => void): void {
    const deadline = this.options.clock.now() + this.limits.requestDeadlineMs;
    const pending = { query, deadline, retryAt: Infinity, detail: 'no replica responded in time', done };
    this.open.add(pending);
    this.attempt(pending);
  }

  tick(): void {
    if (this.open.size === 0) return;
    const now = this.options.clock.now();
    for (const pending of [...this.open]) {
      if (pending.deadline <= now) this.finish(pending, notAppliedOutcome('unavailable', pending.detail));
      else if (pending.retryAt <= now) this.attempt(pending);
    }
  }

  private finish(pending: PendingRead, result: HistoryResult): void {
    if (this.open.delete(pending)) pending.done(result);
  }

  private attempt(pending: PendingRead): void {
    const { id, local, isConnected } = this.options;
    pending.retryAt = Infinity;
    const ring = local.ring();
    // An internal key is stored in the partition of the key that it belongs to.
    const partition = partitionOf(pending.query.key, ring?.partitionCount ?? 1);
    const record = ring?.partitions[partition];
    const primary = record?.primary.id ?? '';
    const isReachable = (worker: WorkerId) => worker === id || isConnected(worker);
    if (record === undefined || !isReachable(primary))
      return this.pause(pending, `the primary of partition ${partition} cannot be reached`);
    const others = record.voters.map((voter) => voter.id).filter((voter) => voter !== primary);
    const workers = [primary, ...others.filter(isReachable)];
    const request = {
      ...pending.query,
      partition,
      epoch: record.epoch,
      isContinuation: false,
      bytesMax: historyValueBytesMax,
    };
    this.queryNext(pending, { request, changes: [], workers, gone: 0 }, 0);
  }

  private pause(pending: PendingRead, detail: string): void {
    pending.detail = detail;
    pending.retryAt = this.options.clock.now() + retryDelayMs;
  }

  private queryNext(pending: PendingRead, round: Round, at: number): void {
    if (!this.open.has(pending)) return;
    const { request, changes, workers, gone } = round;
    const worker = workers[at];
    const isListing = request.version === null;
    // Only the primary can list the latest versions.
    if (isListing && at > 0 && gone === 0) return this.pause(pending, pending.detail);
    if (worker === undefined && gone === workers.length)
      return this.finish(pending, isListing ? { type: 'found', changes, nextSeq: 0 } : { type: 'gone' });
    // A worker that did not respond may have older versions, so the listing continues on the next page.
    if (worker === undefined && changes.length > 0)
      return this.finish(pending, { type: 'found', changes, nextSeq: request.throughSeq });
    if (worker === undefined) return this.pause(pending, pending.detail);
    const { id, local, rpc, clock } = this.options;
    const onResponse = (response: HistoryResponse | null): void => {
      changes.push(...(response?.changes ?? []));
      if (response?.state === 'found')
        return this.finish(pending, { type: 'found', changes, nextSeq: response.nextSeq });
      if (response?.state === 'gone') {
        round.gone += 1;
        const limit = pending.query.limit - changes.length;
        const bytesMax = changes.reduce((left, { value }) => left - value.length, historyValueBytesMax);
        round.request = { ...request, throughSeq: response.nextSeq, limit, bytesMax, isContinuation: true };
      } else pending.detail = response?.detail ?? `${worker} did not respond in time`;
      this.queryNext(pending, round, at + 1);
    };
    if (worker === id) return scanHistory(local, request, onResponse);
    const remainingMs = Math.min(timeoutMs, pending.deadline - clock.now());
    rpc.call(worker, historyKind, encode(historyRequestCodec, request), remainingMs, (response) => {
      onResponse(decodeRpcResponse(historyResponseCodec, response));
    });
  }
}
