/** `/v1/txn`: atomic operations on keys of one `{tag}`. */
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import type { HttpResponse } from '../../../platform/http/response.js';
import type { KvService } from '../../service/kv-service.js';
import type { Caller } from '../../service/operation.js';
import type { TransactionCommand } from '../../service/operations/transaction.js';
import type { Endpoint } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import { parseQuery, type SplitTarget } from '../key-path.js';
import { checkIdempotencyKey, rejectConditions } from '../request-fields.js';
import { parseTransaction } from './transaction-body.js';
import { transactionResponse } from './transaction-response.js';

export class TransactionEndpoint implements Endpoint<TransactionCommand> {
  readonly executesCommands = true;
  readonly bodyBytesMax: number;

  constructor(
    private readonly service: KvService,
    private readonly limits: Limits,
  ) {
    // A transaction becomes one log entry, like a value.
    this.bodyBytesMax = limits.maxValueBytes;
  }

  bodyTooLarge(): KvorumError {
    const text = `Nothing was applied: a transaction is at most ${this.bodyBytesMax} bytes long.`;
    return new KvorumError('body-too-large', text);
  }

  /** Returns an empty transaction, so that the client is authenticated before the body is read. */
  accept(head: RequestHead, { query }: SplitTarget): TransactionCommand {
    parseQuery(query, []);
    rejectConditions(head);
    const idempotencyKey = checkIdempotencyKey(head.idempotencyKey);
    return { type: 'transaction', conditions: [], writes: [], reads: [], idempotencyKey };
  }

  complete({ idempotencyKey }: TransactionCommand, body: Uint8Array): TransactionCommand {
    return parseTransaction(body, idempotencyKey, this.limits);
  }

  perform(
    _method: string,
    command: TransactionCommand,
    _body: Uint8Array,
    respond: (response: HttpResponse) => void,
    caller: Caller,
  ): void {
    this.service.execute(caller, command, transactionResponse, respond);
  }
}
