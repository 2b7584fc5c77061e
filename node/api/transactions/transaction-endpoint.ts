/** `/v1/txn`: operations on keys of one `{tag}`, all of them or none. */
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import type { Transaction } from '../../../core/protocol/transaction.js';
import { transactionFormat } from '../../../core/protocol/transaction.js';
import { requireDataFormat } from '../../../core/ring/data-format.js';
import { errorReply } from '../../../platform/http/reply.js';
import type { Reply } from '../../../platform/http/reply.js';
import { transactionOperation } from '../../service/store-operations.js';
import type { Endpoint } from '../endpoint.js';
import type { RequestHead } from '../http/request-head.js';
import type { RangeServices } from '../keys/list-endpoint.js';
import { checkIdempotencyKey } from '../kv-call.js';
import { parseQuery } from '../key-path.js';
import type { SplitTarget } from '../key-path.js';
import { parseTransaction } from './transaction-body.js';
import { transactionReply } from './transaction-reply.js';

export interface TransactionCall {
  type: 'transaction';
  idempotencyKey: string;
  /** Names no key until the body is read. */
  transaction: Transaction;
}

const unread: Transaction = { conditions: [], operations: [], reads: [] };

export class TransactionEndpoint implements Endpoint<TransactionCall> {
  readonly bodyBytesMax: number;

  constructor(private readonly services: RangeServices & { limits: Limits }) {
    // It becomes one entry of the log, like a value.
    this.bodyBytesMax = services.limits.valueBytesMax;
  }

  bodyTooLarge(): KvorumError {
    const text = `Nothing was applied: a transaction is at most ${this.bodyBytesMax} bytes long.`;
    return new KvorumError('body-too-large', text);
  }

  accept(head: RequestHead, { query }: SplitTarget): TransactionCall {
    parseQuery(query, []);
    const idempotencyKey = checkIdempotencyKey(head.idempotencyKey);
    return { type: 'transaction', idempotencyKey, transaction: unread };
  }

  complete(call: TransactionCall, body: Uint8Array): TransactionCall {
    return { ...call, transaction: parseTransaction(body, this.services.limits) };
  }

  perform(
    method: string,
    { idempotencyKey, transaction }: TransactionCall,
    _body: Uint8Array,
    respond: (reply: Reply) => void,
  ): void {
    const { store, clock, metrics, limits } = this.services;
    const startedAt = clock.now();
    const answer = (reply: Reply) => {
      metrics.answered(method, reply.status, clock.now() - startedAt);
      respond(reply);
    };
    try {
      const operation = transactionOperation(transaction, idempotencyKey, limits);
      requireDataFormat(store.ring(), transactionFormat);
      store.write(operation, (outcome) => {
        metrics.outcome('write', outcome);
        answer(transactionReply(transaction, outcome));
      });
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      answer(errorReply(error));
    }
  }
}
