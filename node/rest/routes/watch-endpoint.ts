/** `/v1/watch`: committed changes, as server-sent events or by long polling. */
import type { HttpResponse } from '../../../platform/http/response.js';
import type { KvService } from '../../service/kv-service.js';
import type { Caller } from '../../service/operation.js';
import { invalidWatchError, type WatchCommand } from '../../service/watch/watch-command.js';
import type { ApiMetrics } from '../api-metrics.js';
import type { Endpoint, RespondCallback } from '../endpoint.js';
import type { RequestHead } from '../server/request-head.js';
import { parseQueryLists, type PathAndQuery } from '../key-path.js';
import { formatLongPollResponse, WatchStream } from './watch-stream.js';
import { LongPollWatch } from '../../service/watch/long-poll-watch.js';
import { Buffer } from 'node:buffer';
import { keyBytesUpperBound } from '../../../core/limits.js';
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import { parseWaitMs } from '../request-fields.js';

const tickMs = 1_000;
const keepaliveTicks = 10;
const idleCursorTicks = 60;
const startTimeoutTicks = 6;
/** Number of streams that are sent cursors and keepalives before other work may run. */
const streamsPerSlice = 32;
const slicePauseMs = 4;

export class WatchEndpoint implements Endpoint<WatchCommand> {
  readonly bodyBytesMax = 0;
  /**
   * The open watch streams, each mapped to the value of the `ticks` counter when it was opened. The age of a
   * stream determines when it is sent keepalives and cursors.
   */
  private readonly streams = new Map<WatchStream, number>();
  private ticks = 0;
  private timer: NodeJS.Timeout | null = null;

  constructor(private readonly services: { service: KvService; metrics: Pick<ApiMetrics, 'count'> }) {}

  accept(head: RequestHead, { query }: PathAndQuery): WatchCommand {
    return parseWatch(query, head.lastEventId);
  }

  perform(command: WatchCommand, caller: Caller, send: RespondCallback): void {
    const { service, metrics } = this.services;
    const respond = (response: HttpResponse) => {
      metrics.count(caller.method, response.status);
      send(response);
    };
    if (command.waitMs !== null) {
      const poll = new LongPollWatch(service.watchScope(caller, command), command.waitMs, (result) =>
        respond(formatLongPollResponse(result, command.hasValues)),
      );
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
    this.tickStreams(this.streams.entries(), this.ticks);
  }

  /** Visits the streams in slices, because writing to thousands of them at once would block other requests. */
  private tickStreams(streams: Iterator<[WatchStream, number]>, tick: number): void {
    for (let visited = 0; visited < streamsPerSlice; visited += 1) {
      const next = streams.next();
      if (next.done === true) return;
      const [stream, startedAt] = next.value;
      const age = tick - startedAt;
      // The remaining streams were opened after the tick.
      if (age <= 0) return;
      if (age === startTimeoutTicks) stream.timeOutStart();
      // Each write would restart the write timeout of a client that has stopped reading.
      if (!stream.isWritable) continue;
      stream.sendCursor(age % idleCursorTicks === 0);
      if (age % keepaliveTicks === 0) stream.sendKeepalive();
    }
    setTimeout(() => this.tickStreams(streams, tick), slicePauseMs);
  }
}

const parameters = ['key', 'prefix', 'values', 'initial', 'since', 'wait'];
/**
 * Maximum total number of keys and prefixes that one watch stream can cover. A browser opens at most six
 * connections per host, so a web page must be able to watch many keys over one stream.
 */
const watchedMax = 64;

/**
 * Parses the query of a watch request.
 *
 * @param lastEventId - The `Last-Event-ID` header. It takes precedence over `since`, because an `EventSource`
 *   reconnects with its original URL.
 * @throws KvorumError if the query is malformed.
 */
function parseWatch(query: string, lastEventId: string | null): WatchCommand {
  const given = parseQueryLists(query, parameters);
  const watched = [
    ...(given.get('key') ?? []).map((text) => parseTarget(text, false)),
    ...(given.get('prefix') ?? []).map((text) => parseTarget(text, true)),
  ];
  if (watched.length === 0)
    throw invalidWatchError('specify key or prefix; use an empty prefix to watch all keys');
  if (watched.length > watchedMax)
    throw invalidWatchError(`specify at most ${watchedMax} keys and prefixes in total`);
  const hasLastId = lastEventId !== null && lastEventId !== '';
  const since = hasLastId ? lastEventId : singleValue(given, 'since');
  return {
    type: 'watch',
    watched,
    hasValues: parseFlag(given, 'values'),
    isInitial: parseFlag(given, 'initial'),
    since,
    waitMs: given.has('wait') ? parseWaitMs(singleValue(given, 'wait')) : null,
  };
}

function parseTarget(text: string, isPrefix: boolean): WatchCommand['watched'][number] {
  const bytes = Buffer.from(text);
  const isMalformed =
    bytes.length > keyBytesUpperBound || bytes.includes(0) || (bytes.length === 0 && !isPrefix);
  if (isMalformed)
    throw invalidWatchError(`a key must be 1 to ${keyBytesUpperBound} bytes long, without zero bytes`);
  return { text: toKeyString(bytes), isPrefix, bytes };
}

function singleValue(given: ReadonlyMap<string, readonly string[]>, name: string): string {
  const [value = '', ...others] = given.get(name) ?? [];
  if (others.length > 0) throw invalidWatchError(`${name} is given more than once`);
  return value;
}

function parseFlag(given: ReadonlyMap<string, readonly string[]>, name: string): boolean {
  const text = singleValue(given, name);
  if (text !== '' && text !== 'true' && text !== 'false')
    throw invalidWatchError(`${name} must be true or false`);
  return text === 'true';
}
