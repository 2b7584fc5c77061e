/**
 * Coordinates version history reads for this worker's clients. Queries the primary first. If the primary has
 * compacted the requested version, queries the other voters, whose logs may go back further.
 */
import type { Limits } from '../../../core/limits.js';
import {
  historyResponseCodec,
  historyRequestCodec,
  type HistoryResponse,
  type HistoryQuery,
  type HistoryResult,
} from '../../../core/protocol/messages/history.js';
import { decode, encode, WireError } from '../../../core/protocol/wire/wire.js';
import { dataKeyOf } from '../../../core/protocol/model/expiry.js';
import { partitionOf } from '../../../core/ring/hash.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { PeerRpc } from '../coordinator/peer-rpc.js';
import type { Clock, LocalReplicas } from '../../ports.js';
import { scanHistory } from './history-scan.js';

export interface HistoryServiceOptions {
  id: WorkerId;
  clock: Clock;
  local: LocalReplicas;
  isConnected: (peer: WorkerId) => boolean;
  questions: PeerRpc;
}

const historyKind = 'history';
/** Maximum number of concurrent history reads from this worker's clients. */
const inWorkMax = 64;
const patienceMs = 2_000;
const pauseMs = 50;

interface Asked {
  query: HistoryQuery;
  deadline: number;
  /** Time of the next attempt, or Infinity while a request is in flight. */
  retryAt: number;
  detail: string;
  done: (result: HistoryResult) => void;
}

/** One attempt, which queries `workers` in order until one has the result. */
interface Round {
  partition: number;
  epoch: number;
  workers: readonly WorkerId[];
  /** Number of workers that reported that the version is not in their log. */
  gone: number;
}

export class HistoryService {
  private readonly open = new Set<Asked>();

  constructor(
    private readonly options: HistoryServiceOptions,
    private readonly limits: Limits,
  ) {
    const { questions, local } = options;
    questions.answer(historyKind, (body, answer) =>
      scanHistory(local, decode(historyRequestCodec, body), (found) =>
        answer(encode(historyResponseCodec, found)),
      ),
    );
  }

  get isIdle(): boolean {
    return this.open.size === 0;
  }

  /** Starts a history read. `done` is called exactly once, synchronously only if the read is rejected. */
  read(query: HistoryQuery, done: (result: HistoryResult) => void): void {
    if (this.open.size >= inWorkMax)
      return done({ type: 'notApplied', reason: 'overloaded', detail: 'too many read the history' });
    const deadline = this.options.clock.now() + this.limits.requestDeadlineMs;
    const asked = { query, deadline, retryAt: Infinity, detail: 'not asked yet', done };
    this.open.add(asked);
    this.ask(asked);
  }

  tick(): void {
    if (this.open.size === 0) return;
    const now = this.options.clock.now();
    for (const asked of [...this.open]) {
      if (asked.deadline <= now)
        this.finish(asked, { type: 'notApplied', reason: 'unavailable', detail: asked.detail });
      else if (asked.retryAt <= now) this.ask(asked);
    }
  }

  private finish(asked: Asked, result: HistoryResult): void {
    if (this.open.delete(asked)) asked.done(result);
  }

  private ask(asked: Asked): void {
    const { id, local, isConnected } = this.options;
    asked.retryAt = Infinity;
    const ring = local.ring();
    // An internal key is stored in the partition of the key that it belongs to.
    const partition = partitionOf(dataKeyOf(asked.query.key), ring?.partitionCount ?? 1);
    const record = ring?.partitions[partition];
    const primary = record?.primary.id ?? '';
    const canAsk = (worker: WorkerId) => worker === id || isConnected(worker);
    if (record === undefined || !canAsk(primary))
      return this.pause(asked, `the primary of partition ${partition} cannot be reached`);
    const others = record.voters.map((voter) => voter.id).filter((voter) => voter !== primary);
    // Only the primary can list versions authoritatively. Any voter can serve a specific version.
    const workers = [primary, ...(asked.query.version === null ? [] : others.filter(canAsk))];
    this.askNext(asked, { partition, epoch: record.epoch, workers, gone: 0 }, 0);
  }

  private pause(asked: Asked, detail: string): void {
    asked.detail = detail;
    asked.retryAt = this.options.clock.now() + pauseMs;
  }

  private askNext(asked: Asked, round: Round, at: number): void {
    if (!this.open.has(asked)) return;
    const { partition, epoch, workers, gone } = round;
    const worker = workers[at];
    if (worker === undefined) {
      if (gone === workers.length) this.finish(asked, { type: 'gone' });
      else this.pause(asked, asked.detail);
      return;
    }
    const { id, local, questions, clock } = this.options;
    const question = { ...asked.query, partition, epoch };
    const answered = (answer: HistoryResponse | null) => {
      if (answer?.state === 'found') {
        this.finish(asked, { type: 'found', ...answer });
        return;
      }
      if (answer?.state === 'gone') round.gone += 1;
      else asked.detail = answer?.detail ?? `${worker} has not answered in time`;
      this.askNext(asked, round, at + 1);
    };
    if (worker === id) {
      scanHistory(local, question, answered);
      return;
    }
    const leftMs = Math.min(patienceMs, asked.deadline - clock.now());
    questions.ask(worker, historyKind, encode(historyRequestCodec, question), leftMs, (answer) => {
      answered(answer instanceof Uint8Array ? decodeAnswer(answer) : null);
    });
  }
}

function decodeAnswer(bytes: Uint8Array): HistoryResponse | null {
  try {
    return decode(historyResponseCodec, bytes);
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
