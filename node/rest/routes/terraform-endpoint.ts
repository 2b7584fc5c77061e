/** `/v1/terraform/{name}`: the HTTP state backend of Terraform and OpenTofu. */
import { Buffer } from 'node:buffer';
import { createHash } from 'node:crypto';
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';
import { notAppliedError } from '../../service/json-fields.js';
import type { CommandResultOf } from '../../service/operation-registry.js';
import {
  maxLockBytes,
  maxStateBytes,
  parseLockId,
  type GetStateCommand,
  type UpdateStateCommand,
  type UpdateStateResult,
} from '../../service/operations/terraform-state.js';
import type { Endpoint, EndpointDependencies } from '../endpoint.js';
import { parseKey, parseQuery, validateKey, type PathAndQuery } from '../key-path.js';
import type { RequestHead } from '../server/request-head.js';
import { formatRangeFailure } from './range-response.js';
import { formatTransactionFailure } from './transaction-response.js';

type UpdateRequest = UpdateStateCommand & Pick<RequestHead, 'contentMd5'>;
type StateCommand = GetStateCommand | UpdateRequest;

const lockedStatus = 423;
const actions: Record<string, UpdateStateCommand['action']> = {
  POST: 'put',
  DELETE: 'delete',
  LOCK: 'lock',
  UNLOCK: 'unlock',
};

export function terraformEndpoint({ service, limits }: EndpointDependencies): Endpoint<StateCommand> {
  return {
    executesCommands: true,
    acceptsBasicAuth: true,
    bodyBytesMax: maxStateBytes,
    bodyTooLarge: () =>
      notAppliedError('value-too-large', `a state is at most ${maxStateBytes} bytes before compression`),
    accept: (head, target) => parseCommand(head, target, limits.maxKeyBytes),
    perform(command, caller, respond, body) {
      if (command.type === 'getTerraformState') {
        service.execute(caller, command, formatState, respond);
      } else {
        addBody(command, body);
        service.execute(caller, command, formatUpdate, respond);
      }
    },
  };
}

function parseCommand(head: RequestHead, { path, query }: PathAndQuery, maxKeyBytes: number): StateCommand {
  const action = actions[head.method];
  // `strict` has no effect here. Without this route, an unknown parameter turns the 404 into a 400.
  const parameters = action === 'put' || action === 'delete' ? ['strict', 'ID'] : ['strict'];
  const lockId = parseQuery(query, parameters).get('ID') ?? null;
  const name = parseKey(path, maxKeyBytes, '/v1/terraform/').toString();
  if (/[{}]/.test(name)) throw notAppliedError('malformed-key', 'the name of a state cannot contain { or }');
  // A stray slash or an unset variable would otherwise select another state, which is empty.
  if (name.split('/').includes(''))
    throw notAppliedError('malformed-key', 'the name of a state cannot start or end with /, or contain //');
  // Other backends lock at `NAME/lock`. Here that would lock another state, and fail the run only when it saves.
  if (/\/(un)?lock$/.test(name))
    throw notAppliedError('malformed-key', 'use the same address for a state and its lock');
  if (head.contentEncoding !== null)
    throw notAppliedError('unsupported-media-type', 'Content-Encoding is not supported');
  const stateKey = validateKey(Buffer.from(`terraform/{${name}}/state`), maxKeyBytes);
  if (action === undefined) return { type: 'getTerraformState', stateKey };
  const lockKey = Buffer.from(`terraform/{${name}}/lock`);
  return {
    type: 'updateTerraformState',
    action,
    stateKey,
    lockKey,
    lockId,
    contentMd5: head.contentMd5,
    body: new Uint8Array(0),
  };
}

/** Validates the request body and adds it to the command. */
function addBody(command: UpdateRequest, body: Uint8Array): void {
  const { action, contentMd5 } = command;
  if (contentMd5 !== null && contentMd5 !== createHash('md5').update(body).digest('base64'))
    throw notAppliedError('malformed-body', 'the body does not match its Content-MD5 header');
  command.body = body;
  if (action === 'put' && body.length === 0) throw notAppliedError('malformed-body', 'the state is empty');
  const bodyLockId = parseLockId(body);
  const changesState = action === 'put' || action === 'delete';
  // With `lock_method = "POST"` or `unlock_method = "DELETE"`, locking would destroy the state.
  if (changesState && bodyLockId !== null)
    throw notAppliedError('malformed-body', 'a lock requires the methods LOCK and UNLOCK');
  // `terraform force-unlock` sends no body.
  if (changesState || (action === 'unlock' && body.length === 0)) return;
  command.lockId = bodyLockId;
  if (command.lockId === null)
    throw notAppliedError(
      'malformed-body',
      `a lock is a JSON object with an ID, up to ${maxLockBytes} bytes`,
    );
}

/** Returns a response with stored JSON, which is untrusted and may contain secrets. */
function storedJsonResponse(status: number, body: Uint8Array): HttpResponse {
  const headers = ['Content-Type', 'application/json', 'X-Content-Type-Options', 'nosniff'];
  return { status, headers: [...headers, 'Cache-Control', 'no-store'], body };
}

function formatState(_command: GetStateCommand, result: CommandResultOf<GetStateCommand>): HttpResponse {
  if (result.type === 'found') return storedJsonResponse(200, result.state);
  if (result.type === 'notApplied') return formatRangeFailure(result);
  if (result.type === 'missing') return problemResponse('key-not-found', 'The state does not exist.');
  return problemResponse('invalid-state', `The value is not gzip data of 1 to ${maxStateBytes} bytes.`);
}

function formatUpdate(_command: UpdateStateCommand, result: UpdateStateResult): HttpResponse {
  switch (result.type) {
    case 'applied':
    case 'unchanged':
    case 'alreadyDone':
      // OpenTofu treats any other status as a failure of LOCK, UNLOCK and DELETE.
      return { status: 200, headers: [], body: '' };
    case 'locked':
      return storedJsonResponse(lockedStatus, Buffer.from(result.holder));
    case 'lockLost':
      return problemResponse('precondition-failed', 'Nothing was applied: the lock has been released.');
    case 'superseded':
      return problemResponse('precondition-failed', 'Nothing was applied: a later state has been written.');
    case 'tooLarge': {
      const sizes = `${result.bytes} bytes as stored, and the limit is ${result.limit} (--max-value-bytes)`;
      return problemResponse('value-too-large', `Nothing was applied: the value is ${sizes}.`);
    }
    default:
      return formatTransactionFailure(result);
  }
}
