/** `/v1/claim`: hands out the oldest job of a queue that nobody holds. */
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import type { WriteOutcome } from '../../../core/protocol/operation.js';
import type { Transaction, TransactionRow } from '../../../core/protocol/transaction.js';
import { problemReply } from '../../../platform/http/reply.js';
import type { Reply } from '../../../platform/http/reply.js';
import type { Client, Endpoint } from '../endpoint.js';
import { formatVersion } from '../../service/versions.js';
import type { RequestHead } from '../http/request-head.js';
import type { SplitTarget } from '../key-path.js';
import type { RangeServices } from '../streaming-services.js';
import { resultOf, transactionOperation } from '../../service/store-operations.js';
import { failureReply, json, replayedField, rowJson } from '../transactions/transaction-reply.js';
import { parseClaim } from './claim-call.js';
import type { ClaimCall } from './claim-call.js';
import { ClaimLines } from './claim-lines.js';

const plain = { contentType: '', value: new Uint8Array(0), by: 0, min: null, max: null };

export class ClaimEndpoint implements Endpoint<ClaimCall> {
  readonly bodyBytesMax = 0;
  private readonly lines: ClaimLines;

  constructor(private readonly services: RangeServices & { limits: Limits }) {
    this.lines = new ClaimLines(services);
  }

  bodyTooLarge(): KvorumError {
    return new KvorumError('unexpected-body', 'A claim takes no body.');
  }

  accept(head: RequestHead, { query }: SplitTarget): ClaimCall {
    return parseClaim(head, query);
  }

  perform(
    method: string,
    call: ClaimCall,
    _body: Uint8Array,
    respond: (reply: Reply) => void,
    client: Client,
  ): void {
    const { clock, metrics } = this.services;
    if (call.waitMs === 0) {
      const startedAt = clock.now();
      return this.claim(call, client, (found) => {
        const reply = found ?? nothingFree;
        metrics.answered(method, reply.status, clock.now() - startedAt);
        respond(reply);
      });
    }
    this.lines.join({
      call,
      client,
      ask: (done) => this.claim(call, client, done),
      respond: (found, waitedMs) => {
        const reply = found ?? nothingFree;
        metrics.counted(method, reply.status);
        const waited = ['Kvorum-Waited', (Math.floor(waitedMs) / 1_000).toFixed(3)];
        respond({ ...reply, headers: [...reply.headers, ...waited] });
      },
    });
  }

  /** Null: there is no job that nobody holds. */
  private claim(call: ClaimCall, client: Client, done: (reply: Reply | null) => void): void {
    const { queue, ttlMs, idempotencyKey } = call;
    const operations = [{ ...plain, type: 'claim', key: queue, by: ttlMs } as const];
    this.transact({ operations }, idempotencyKey, (outcome) => {
      const result = resultOf(outcome);
      const [job] = result?.rows ?? [];
      if (outcome.type !== 'applied' || job === undefined) return done(failureReply(outcome));
      // An unscoped idempotency record has a checksum that can be forged, so it may name another queue.
      if (!beginsWith(job.key, queue)) return done(problemReply('idempotency-key-reused', usedBefore));
      if (outcome.replayed) return this.renewRepeated(call, job, done);
      if (client.isGone && idempotencyKey === '') this.giveBack(job);
      done(claimReply(job, ttlMs, outcome));
    });
  }

  /** As of a lock: the first answer alone would tell a client that it holds what another may have by now. */
  private renewRepeated(
    { ttlMs }: ClaimCall,
    { key, version }: TransactionRow,
    done: (reply: Reply) => void,
  ): void {
    const operations = [{ ...plain, type: 'expire', key, by: ttlMs } as const];
    const conditions = [{ key, version, exists: true }];
    this.transact({ conditions, operations, reads: [key] }, '', (outcome) => {
      const result = resultOf(outcome);
      const [job] = result?.rows ?? [];
      if (outcome.type === 'applied' && job !== undefined)
        return done(claimReply(job, ttlMs, { ...outcome, replayed: true }));
      const detail = 'The job was handed out by the first request, and is not held for it any more.';
      const isOver = result?.outcome === 'condition';
      done((isOver ? null : failureReply(outcome)) ?? problemReply('lease-over', detail));
    });
  }

  /** Nobody would do it, and nobody else get it. */
  private giveBack({ key, version }: TransactionRow): void {
    const conditions = [{ key, version, exists: true }];
    const operations = [{ ...plain, type: 'release', key } as const];
    this.transact({ conditions, operations }, '', () => undefined);
  }

  private transact(
    parts: Partial<Transaction>,
    idempotencyKey: string,
    done: (outcome: WriteOutcome) => void,
  ): void {
    const { store, limits, metrics } = this.services;
    const transaction = { conditions: [], operations: [], reads: [], ...parts };
    store.write(transactionOperation(transaction, idempotencyKey, limits), (outcome) => {
      metrics.outcome('write', outcome);
      done(outcome);
    });
  }
}

const usedBefore = 'Nothing was applied: it was used before.';

function beginsWith(key: Uint8Array, queue: Uint8Array): boolean {
  return Buffer.compare(key.subarray(0, queue.length), queue) === 0;
}

const nothingFree: Reply = { status: 204, headers: [], body: Buffer.alloc(0) };

function claimReply(
  job: TransactionRow,
  ttlMs: number,
  outcome: Extract<WriteOutcome, { type: 'applied' }>,
): Reply {
  const tag = job.version === null ? [] : ['ETag', `"${formatVersion(job.version)}"`];
  return json(200, { ...rowJson(job), heldFor: ttlMs / 1_000 }, [...tag, ...replayedField(outcome)]);
}
