/** `/v1/kv`: requests for one key. */
import { KvorumError } from '../../core/errors.js';
import type { Limits } from '../../core/limits.js';
import type { Reply } from '../../platform/http/reply.js';
import { operationFor } from '../service/commands.js';
import type { KvService } from '../service/kv-service.js';
import type { Caller } from '../service/operation.js';
import type { Endpoint } from './endpoint.js';
import type { RequestHead } from './http/request-head.js';
import type { SplitTarget } from './key-path.js';
import { parseCall } from './kv-call.js';
import type { KeyCommand } from './kv-call.js';
import { getReply, getVersionReply, writeReply } from './kv-reply.js';
import { appendReply, incrementReply, releaseReply } from './transactions/transaction-reply.js';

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
    return new KvorumError(
      'value-too-large',
      `A value is at most ${this.bodyBytesMax} bytes (--max-value-bytes).`,
    );
  }

  accept(head: RequestHead, target: SplitTarget): KeyCommand {
    const command = parseCall(head, target, this.limits);
    // Rejects an invalid request before its value is uploaded.
    operationFor(command).validate?.(command, null);
    return command;
  }

  perform(
    _method: string,
    command: KeyCommand,
    body: Uint8Array,
    respond: (reply: Reply) => void,
    caller: Caller,
  ): void {
    const { service } = this;
    switch (command.type) {
      case 'get':
        return service.execute(caller, command, getReply, respond);
      case 'put':
        command.value = body;
        return service.execute(caller, command, writeReply, respond);
      case 'delete':
      case 'renew':
        return service.execute(caller, command, writeReply, respond);
      case 'getVersion':
        return service.execute(caller, command, getVersionReply, respond);
      case 'increment':
        return service.execute(caller, command, incrementReply, respond);
      case 'append':
        command.value = body;
        return service.execute(caller, command, appendReply, respond);
      case 'release':
        return service.execute(caller, command, releaseReply, respond);
    }
  }
}
