/**
 * Sends the changes that a watch observes to an HTTP client, as server-sent events. The 200 status is not
 * sent until the first event is ready, so a watch that fails earlier can still return an error status.
 */
import { Buffer } from 'node:buffer';
import {
  problemResponse,
  type HttpResponse,
  type ResponseBodySink,
  type ResponseBodySource,
} from '../../../platform/http/response.js';
import type { ChangeSink, ChangeStream } from '../../service/watch/change-stream.js';
import { isNextInSameTransaction, type Change } from '../../cluster/watch/change.js';
import type { RespondCallback } from '../endpoint.js';
import type { PollResult } from '../../service/watch/long-poll-watch.js';
import { jsonResponse } from './transaction-response.js';
import type { RangeRow } from '../../../core/protocol/wire/packed-rows.js';
import { decodeKey, storedValueToJson } from '../../service/json-fields.js';
import { formatVersion } from '../../service/key-versions.js';
import { droppedResponse } from '../server/response-writer.js';

export interface WatchStreamOptions {
  hasValues: boolean;
  /**
   * Creates the stream of key changes that is sent to the client. The stream delivers its events to `sink`.
   */
  watch: (sink: ChangeSink) => ChangeStream;
  respond: RespondCallback;
  /** Called once, when the stream has closed. */
  closed: (stream: WatchStream) => void;
}

/**
 * Range of the reconnection delay that is sent to clients, in milliseconds. It is randomized so that the
 * clients of a failed worker do not all reconnect at once.
 */
const reconnectMs = { min: 500, spread: 2_500 };
const keepalive = Buffer.from(':\n\n');
const headers = [
  ...['Content-Type', 'text/event-stream', 'Cache-Control', 'no-store'],
  // Disables response buffering in nginx.
  ...['X-Accel-Buffering', 'no'],
];

const failureMessages = {
  unavailable: 'This worker cannot reach a quorum for the watched keys. Try another worker.',
  historyGone: 'The history since the cursor was compacted. Start a new watch and read the keys again.',
};

export class WatchStream implements ChangeSink, ResponseBodySource {
  readonly isEndless = true;
  /** Whether more events can be written; false while the socket's buffer is full. */
  isWritable = true;
  private readonly watch: ChangeStream;
  private output: ResponseBodySink | null = null;
  private hasResponded = false;
  private isClosed = false;
  private hasChangesSinceCursor = false;

  constructor(private readonly options: WatchStreamOptions) {
    this.watch = options.watch(this);
  }

  get isHeld(): boolean {
    return this.output?.isHeld === true;
  }

  start(): void {
    this.watch.start();
  }

  rows(rows: readonly RangeRow[], cursor: string): boolean {
    const { hasValues } = this.options;
    // As in the event for a change, the content type accompanies the value.
    const data = (row: RangeRow) => ({
      key: decodeKey(row.key),
      ...(hasValues ? storedValueToJson(row, row.version) : { version: formatVersion(row.version) }),
    });
    const events = rows.map((row) => Buffer.from(formatServerSentEvent('put', data(row))));
    return this.write([idLine(cursor), ...events]);
  }

  changes(changes: readonly Change[]): boolean {
    const { hasValues } = this.options;
    this.hasChangesSinceCursor = true;
    return this.write(
      changes.map((change, at) => changeEvent(change, hasValues, isNextInSameTransaction(changes, at))),
    );
  }

  live(cursor: string): boolean {
    return this.write([Buffer.from(formatServerSentEvent('synced', {}, cursor))]);
  }

  reset(cursor: string): void {
    this.write([Buffer.from(formatServerSentEvent('reset', {}, cursor))]);
  }

  failed(reason: 'historyGone' | 'unavailable', cursor: string | null): void {
    const { output } = this;
    this.close();
    if (!this.hasResponded) {
      this.hasResponded = true;
      return this.options.respond(watchFailureResponse(reason));
    }
    if (reason === 'historyGone') output?.write(Buffer.from(formatServerSentEvent('gap', {})));
    if (cursor !== null) output?.write(idLine(cursor));
    output?.end();
  }

  begin(output: ResponseBodySink): void {
    this.output = output;
    const retryMs = reconnectMs.min + Math.floor(Math.random() * reconnectMs.spread);
    output.write(Buffer.from(`retry: ${retryMs}\n\n`));
  }

  drained(): void {
    this.isWritable = true;
    this.watch.resume();
  }

  /**
   * Ends the watch stream when the client has disconnected or the worker is shutting down. First sends the
   * current cursor, from which the client can resume the watch.
   */
  stopped(): void {
    this.sendCursor(true);
    this.close();
  }

  /**
   * Called when a watch has taken too long to start. If no response has been sent yet, responds with an
   * `unavailable` error. Otherwise does nothing.
   */
  timeOutStart(): void {
    if (!this.hasResponded) this.failed('unavailable', null);
  }

  sendKeepalive(): void {
    this.writeUnsolicited(keepalive);
  }

  /**
   * Sends the watch's current position (its cursor) as a server-sent event ID, so that the client can resume
   * there after a reconnect.
   * @param isForced - If false, the cursor is sent only if changes were delivered since the last cursor.
   */
  sendCursor(isForced: boolean): void {
    const cursor = isForced || this.hasChangesSinceCursor ? this.watch.cursor() : null;
    if (cursor === null) return;
    this.hasChangesSinceCursor = false;
    this.writeUnsolicited(idLine(cursor));
  }

  /** Writes bytes that do not come from the watch, which therefore keeps running if the client is slow. */
  private writeUnsolicited(bytes: Buffer): void {
    if (this.output !== null) this.isWritable = this.output.write(bytes);
  }

  private write(events: readonly Buffer[]): boolean {
    if (!this.hasResponded) this.beginResponse();
    const [first] = events;
    const bytes = events.length === 1 && first !== undefined ? first : Buffer.concat(events);
    this.isWritable = this.output?.write(bytes) ?? false;
    return this.isWritable;
  }

  private beginResponse(): void {
    this.hasResponded = true;
    this.options.respond({ status: 200, headers: [...headers], body: '', source: this });
    // The client disconnected before the first event.
    if (this.output === null) this.close();
  }

  private close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.output = null;
    this.watch.stop();
    this.options.closed(this);
  }
}

/**
 * Formats a server-sent event that has only an ID. It updates the client's `Last-Event-ID` and is not
 * dispatched to the application.
 */
function idLine(cursor: string): Buffer {
  return Buffer.from(`id: ${cursor}\n\n`);
}

function changeRow(change: Change, hasValue: boolean): object {
  const key = decodeKey(change.key);
  if (change.kind !== 'delete' && hasValue) return { key, ...storedValueToJson(change, change.version) };
  const row = { key, version: formatVersion(change.version) };
  return change.kind === 'delete' && change.isExpired === true ? { ...row, expired: true } : row;
}

/**
 * Returns the error response for a failed watch: either a long poll, or a stream that has not sent any event
 * yet.
 */
function watchFailureResponse(reason: 'historyGone' | 'unavailable'): HttpResponse {
  return problemResponse(reason === 'unavailable' ? reason : 'history-compacted', failureMessages[reason]);
}

/** Formats a server-sent event. `id` is the cursor from which the client can resume. */
function formatServerSentEvent(name: string, data: object, id = ''): string {
  return `event: ${name}\n${id === '' ? '' : `id: ${id}\n`}data: ${JSON.stringify(data)}\n\n`;
}

/**
 * Formats a key change as a server-sent event. The bytes are cached in `change`, so that all clients that
 * watch the key share them.
 *
 * @param hasMore - Whether more changes of the same transaction follow.
 */
function changeEvent(change: Change, hasValue: boolean, hasMore: boolean): Buffer {
  const more = hasMore ? { more: true } : null;
  const format = () => formatServerSentEvent(change.kind, { ...changeRow(change, hasValue), ...more });
  change.serialized ??= {};
  return (change.serialized[`${hasValue}${hasMore}`] ??= Buffer.from(format()));
}

/** Formats the result of a long poll. */
export function formatLongPollResponse(result: PollResult, hasValues: boolean): HttpResponse {
  if (result.type === 'overloaded') return droppedResponse(false);
  if (result.type !== 'changes') return watchFailureResponse(result.type);
  const changes = result.changes.map((change) => ({
    ...changeRow(change, hasValues),
    ...(change.kind === 'delete' ? { deleted: true } : {}),
  }));
  return jsonResponse(200, { changes, cursor: result.cursor }, ['Cache-Control', 'no-store']);
}
