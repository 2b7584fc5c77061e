/** `/v1/watch`: committed changes, as server-sent events or by long polling. */
import { KvorumError } from '../../../core/errors.js';
import type { HttpResponse } from '../../../platform/http/response.js';
import type { KvService } from '../../service/kv-service.js';
import type { Caller } from '../../service/operation.js';
import type { WatchCommand } from '../../service/watch/watch-command.js';
import type { ApiMetrics } from '../api-metrics.js';
import type { Endpoint } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import type { SplitTarget } from '../key-path.js';
import { LongPoll } from './long-poll.js';
import { parseWatch } from './watch-request.js';
import { WatchStream } from './watch-stream.js';

const tickMs = 1_000;
const keepaliveTicks = 10;
const idleCursorTicks = 60;
const startTimeoutTicks = 6;

export class WatchEndpoint implements Endpoint<WatchCommand> {
  readonly bodyBytesMax = 0;
  /** The open streams, each with the tick at which it started. */
  private readonly streams = new Map<WatchStream, number>();
  private ticks = 0;
  private timer: NodeJS.Timeout | null = null;

  constructor(private readonly services: { service: KvService; metrics: Pick<ApiMetrics, 'count'> }) {}

  bodyTooLarge(): KvorumError {
    return new KvorumError('unexpected-body', 'This request must not have a body.');
  }

  accept(head: RequestHead, { query }: SplitTarget): WatchCommand {
    return parseWatch(query, head.lastEventId);
  }

  perform(
    method: string,
    command: WatchCommand,
    _body: Uint8Array,
    send: (response: HttpResponse) => void,
    caller: Caller,
  ): void {
    const { service, metrics } = this.services;
    const respond = (response: HttpResponse) => {
      metrics.count(method, response.status);
      send(response);
    };
    if (command.waitMs !== null) {
      const poll = new LongPoll({ ...service.watchScope(caller, command), respond }, command.waitMs);
      caller.onRevoked(() => poll.end());
      return poll.start();
    }
    const stream = new WatchStream({
      hasValues: command.hasValues,
      watch: (sink) => service.watch(caller, command, sink),
      respond,
      closed: (closed) => this.closed(closed),
    });
    this.streams.set(stream, this.ticks);
    this.timer ??= setInterval(() => this.tick(), tickMs);
    stream.start();
  }

  private closed(stream: WatchStream): void {
    this.streams.delete(stream);
    if (this.streams.size > 0 || this.timer === null) return;
    clearInterval(this.timer);
    this.timer = null;
  }

  private tick(): void {
    this.ticks += 1;
    for (const [stream, startedAt] of [...this.streams]) {
      const age = this.ticks - startedAt;
      if (age === startTimeoutTicks) stream.timeOutStart();
      // Each write would restart the write timeout of a client that has stopped reading.
      if (!stream.isWritable) continue;
      stream.sendCursor(age % idleCursorTicks === 0);
      if (age % keepaliveTicks === 0) stream.sendKeepalive();
    }
  }
}
