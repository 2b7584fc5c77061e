/** `/v1/keys`: lists, counts or deletes the keys in a range. */
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import type { KvService } from '../../service/kv-service.js';
import type { Caller } from '../../service/operation.js';
import type { DeleteRangeResult } from '../../service/operations/delete-range.js';
import type { Endpoint, RespondCallback } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import { parseQuery, type PathAndQuery } from '../key-path.js';
import { errorCodeByReason } from './kv-response.js';
import { rejectConditionalHeaders } from '../request-fields.js';
import {
  parseRangeDelete,
  rangeDeleteParameters,
  parseListCommand,
  listParameters,
  type RangeCommand,
} from './range-request.js';
import { rangeJsonResponse, formatListResponse } from './range-response.js';

export class ListEndpoint implements Endpoint<RangeCommand> {
  readonly executesCommands = true;
  readonly bodyBytesMax = 0;

  constructor(private readonly service: KvService) {}

  accept(head: RequestHead, { query }: PathAndQuery): RangeCommand {
    if (head.method !== 'DELETE') return parseListCommand(parseQuery(query, listParameters));
    rejectConditionalHeaders(head);
    return parseRangeDelete(parseQuery(query, rangeDeleteParameters));
  }

  perform(command: RangeCommand, caller: Caller, respond: RespondCallback): void {
    if (command.type === 'list') this.service.execute(caller, command, formatListResponse, respond);
    else this.service.execute(caller, command, deleteRangeResponse, respond);
  }
}

function deleteRangeResponse(_command: unknown, result: DeleteRangeResult): HttpResponse {
  if (result.type === 'deleted')
    return rangeJsonResponse({ deleted: result.deleted, complete: result.complete }, result.deleted);
  const { failure } = result;
  if (failure.type === 'notApplied')
    return problemResponse(errorCodeByReason[failure.reason], `Nothing was deleted: ${failure.detail}.`);
  const detail = `Some keys may have been deleted: ${failure.reason}. Retry the request.`;
  return problemResponse('outcome-unknown', detail);
}
