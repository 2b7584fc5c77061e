/** Calls for one key that are transactions inside: counters, and values that end by themselves. */
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import type { WriteOutcome } from '../../../core/protocol/operation.js';
import type { Transaction, TransactionOperation } from '../../../core/protocol/transaction.js';
import { errorReply, problemReply } from '../../../platform/http/reply.js';
import type { Reply } from '../../../platform/http/reply.js';
import type { Store } from '../../ports.js';
import type { ApiMetrics } from '../api-metrics.js';
import type { AppendCall, IncrementCall, LeaseCall, ReleaseCall, TimedReadCall } from '../kv-call.js';
import { transactionOperation } from '../../service/store-operations.js';
import {
  appendReply,
  incrementReply,
  leaseReply,
  releaseReply,
  timedReadReply,
} from './transaction-reply.js';

const plain = { contentType: '', value: new Uint8Array(0), by: 0, min: null, max: null };

export interface KeyTransactionServices {
  store: Store;
  limits: Limits;
  metrics: ApiMetrics;
}

export class KeyTransactions {
  constructor(private readonly services: KeyTransactionServices) {}

  increment(call: IncrementCall, respond: (reply: Reply) => void): void {
    const { operation, ttlMs, idempotencyKey } = call;
    const { key } = operation;
    const operations = [operation];
    if (ttlMs !== null) operations.push({ ...plain, type: 'limit', key, by: ttlMs });
    this.transact({ operations }, idempotencyKey, respond, (outcome) =>
      respond(incrementReply(key, outcome)),
    );
  }

  append({ operation }: AppendCall, value: Uint8Array, respond: (reply: Reply) => void): void {
    const { key, contentType, idempotencyKey } = operation;
    const append: TransactionOperation = { ...plain, type: 'append', key, contentType, value };
    this.transact({ operations: [append] }, idempotencyKey, respond, (outcome) =>
      respond(appendReply(outcome)),
    );
  }

  release(call: ReleaseCall, respond: (reply: Reply) => void): void {
    const { key, version, delayMs, idempotencyKey } = call;
    const type = delayMs === 0 ? 'release' : 'defer';
    const operations: TransactionOperation[] = [{ ...plain, type, key, by: delayMs }];
    const conditions = [{ key, version, exists: true }];
    this.transact({ conditions, operations }, idempotencyKey, respond, (outcome) =>
      respond(releaseReply(call, outcome)),
    );
  }

  /** Reads a key and its remaining TTL in one read-only transaction. */
  timedRead({ read }: TimedReadCall, respond: (reply: Reply) => void): void {
    const { key } = read.operation;
    const operations = [{ ...plain, type: 'left', key } as const];
    this.transact({ operations, reads: [key] }, '', respond, (outcome) =>
      respond(timedReadReply(read, outcome)),
    );
  }

  /** Stores a value that ends, or gives it more time. */
  lease(call: LeaseCall, value: Uint8Array, respond: (reply: Reply) => void): void {
    const { key, ttlMs, contentType, condition, method, idempotencyKey } = call;
    const expire = expiryOf(key, ttlMs, call.owner);
    const put: TransactionOperation = { ...plain, type: 'put', key, contentType, value };
    const operations = method === 'PUT' ? [put, expire] : [expire];
    const transaction = { conditions: condition, operations, reads: [key] };
    this.transact(transaction, idempotencyKey, respond, (outcome) => {
      const isRepeat = outcome.type === 'applied' && outcome.replayed && method === 'PUT';
      if (isRepeat && ttlMs !== 'keep') this.renewRepeated(call, outcome, respond);
      else respond(leaseReply(call, outcome));
    });
  }

  /**
   * The first answer alone would tell a client that it holds what may be over by now, or for longer than it
   * does: its time counts from this request.
   */
  private renewRepeated(
    call: LeaseCall,
    first: Extract<WriteOutcome, { type: 'applied' }>,
    respond: (reply: Reply) => void,
  ): void {
    const { key, ttlMs } = call;
    const conditions = [{ key, version: first.version, exists: true }];
    const operations = [expiryOf(key, ttlMs)];
    this.transact({ conditions, operations }, '', respond, (outcome) => {
      if (outcome.type === 'applied') return respond(leaseReply(call, first));
      if (outcome.type !== 'unchanged') return respond(leaseReply(call, outcome));
      const detail = 'The value was stored by the first request, and is not there any more.';
      respond(problemReply('lease-over', detail));
    });
  }

  private transact(
    parts: Partial<Transaction>,
    idempotencyKey: string,
    refuse: (reply: Reply) => void,
    done: (outcome: WriteOutcome) => void,
  ): void {
    const { store, limits, metrics } = this.services;
    try {
      const transaction = { conditions: [], operations: [], reads: [], ...parts };
      store.write(transactionOperation(transaction, idempotencyKey, limits), (outcome) => {
        metrics.outcome('write', outcome);
        done(outcome);
      });
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      refuse(errorReply(error));
    }
  }
}

function expiryOf(key: Uint8Array, ttlMs: number | 'keep', owner?: Uint8Array): TransactionOperation {
  if (owner !== undefined) return { ...plain, type: 'tie', key, value: owner };
  return ttlMs === 'keep' ? { ...plain, type: 'keep', key } : { ...plain, type: 'expire', key, by: ttlMs };
}
