/** `/v1/redrive`: moves a dead-lettered job back to its queue. */
import { Buffer } from 'node:buffer';
import { KvorumError } from '../../../core/errors.js';
import { keyBytesUpperBound } from '../../../core/limits.js';
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import type { KvService } from '../../service/kv-service.js';
import type { Caller } from '../../service/operation.js';
import { redrive, type RedriveCommand, type RedriveResult } from '../../service/operations/redrive.js';
import type { Endpoint } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import { validateKey, parseQuery, type SplitTarget } from '../key-path.js';
import { appliedWriteResponse } from './kv-response.js';
import { checkIdempotencyKey, rejectConditions } from '../request-fields.js';
import { rejectionResponse } from './transaction-response.js';

export class RedriveEndpoint implements Endpoint<RedriveCommand> {
  readonly executesCommands = true;
  readonly bodyBytesMax = 0;

  constructor(private readonly service: KvService) {}

  bodyTooLarge(): KvorumError {
    return new KvorumError('unexpected-body', 'This request must not have a body.');
  }

  accept(head: RequestHead, { query }: SplitTarget): RedriveCommand {
    const key = validateKey(Buffer.from(parseQuery(query, ['key']).get('key') ?? ''), keyBytesUpperBound);
    if (head.isChunked) throw this.bodyTooLarge();
    rejectConditions(head);
    const command = {
      type: 'redrive',
      key,
      idempotencyKey: checkIdempotencyKey(head.idempotencyKey),
    } as const;
    // The permissions are checked next, and are defined only for a valid key.
    redrive.validate?.(command, null);
    return command;
  }

  perform(
    _method: string,
    command: RedriveCommand,
    _body: Uint8Array,
    respond: (response: HttpResponse) => void,
    caller: Caller,
  ): void {
    this.service.execute(caller, command, redriveResponse, respond);
  }
}

function redriveResponse(_command: unknown, result: RedriveResult): HttpResponse {
  if (result.type === 'applied') return appliedWriteResponse(result.job, result);
  if (result.type === 'absent')
    return problemResponse('key-not-found', 'Nothing was applied: the dead-lettered job does not exist.');
  if (result.type !== 'blocked') return rejectionResponse(result);
  const reason = "the job's original key is in use, or the job is a dependent key or an owner";
  return problemResponse('precondition-failed', `Nothing was applied: ${reason}.`);
}
