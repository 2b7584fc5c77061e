/** `/v1/keys`: lists, counts or deletes the keys in a range. */
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import type { DeleteRangeResult } from '../../service/operations/delete-range.js';
import type { EndpointDependencies, Endpoint } from '../endpoint.js';
import { parseQuery } from '../key-path.js';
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

export const listEndpoint = ({ service }: EndpointDependencies): Endpoint<RangeCommand> => ({
  executesCommands: true,
  bodyBytesMax: 0,

  accept(head, { query }) {
    if (head.method !== 'DELETE') return parseListCommand(parseQuery(query, listParameters));
    rejectConditionalHeaders(head);
    return parseRangeDelete(parseQuery(query, rangeDeleteParameters));
  },

  perform(command, caller, respond) {
    if (command.type === 'list') service.execute(caller, command, formatListResponse, respond);
    else service.execute(caller, command, deleteRangeResponse, respond);
  },
});

function deleteRangeResponse(_command: unknown, result: DeleteRangeResult): HttpResponse {
  if (result.type === 'deleted')
    return rangeJsonResponse({ deleted: result.deleted, complete: result.complete }, result.deleted);
  const { failure } = result;
  if (failure.type === 'notApplied')
    return problemResponse(errorCodeByReason[failure.reason], `Nothing was deleted: ${failure.detail}.`);
  const detail = `Some keys may have been deleted: ${failure.reason}. Retry the request.`;
  return problemResponse('outcome-unknown', detail);
}
