/** `/v1/kv`: requests for one key. */
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import { operationForCommand } from '../../service/operation-registry.js';
import type { KvService } from '../../service/kv-service.js';
import type { Caller } from '../../service/operation.js';
import type { Endpoint, RespondCallback } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import type { PathAndQuery } from '../key-path.js';
import { parseKeyCommand, type KeyCommand } from './kv-request.js';
import { formatGetResponse, formatGetVersionResponse, formatWriteResponse } from './kv-response.js';
import {
  formatEnqueueResponse,
  formatIncrementResponse,
  formatReleaseResponse,
} from './transaction-response.js';

export class KvEndpoint implements Endpoint<KeyCommand> {
  readonly executesCommands = true;
  readonly bodyBytesMax: number;

  constructor(
    private readonly service: KvService,
    private readonly limits: Limits,
  ) {
    this.bodyBytesMax = limits.maxValueBytes;
  }

  bodyTooLarge(): KvorumError {
    const detail = `A value is at most ${this.bodyBytesMax} bytes (--max-value-bytes).`;
    return new KvorumError('value-too-large', detail);
  }

  accept(head: RequestHead, target: PathAndQuery): KeyCommand {
    const command = parseKeyCommand(head, target, this.limits);
    // Rejects an invalid request before its value is uploaded.
    operationForCommand(command).validate?.(command, null);
    return command;
  }

  perform(command: KeyCommand, caller: Caller, respond: RespondCallback, body: Uint8Array): void {
    const { service } = this;
    switch (command.type) {
      case 'get':
        return service.execute(caller, command, formatGetResponse, respond);
      case 'put':
        command.value = body;
        return service.execute(caller, command, formatWriteResponse, respond);
      case 'delete':
      case 'renew':
        return service.execute(caller, command, formatWriteResponse, respond);
      case 'getVersion':
        return service.execute(caller, command, formatGetVersionResponse, respond);
      case 'increment':
        return service.execute(caller, command, formatIncrementResponse, respond);
      case 'enqueue':
        command.value = body;
        return service.execute(caller, command, formatEnqueueResponse, respond);
      case 'release':
        return service.execute(caller, command, formatReleaseResponse, respond);
    }
  }
}
