/**
 * HTTP/1.1 connection for data routes. Reads requests sequentially and responds in order. On the first
 * request for any other route, hands the socket and its unread bytes to the Node.js HTTP server.
 *
 *   head --> body --> performing --> writing --> head ...
 *     \________\___________\______________\____> closing --> closed
 *
 * A streamed response uses the state `streaming` between `performing` and the next `head`. A request that has
 * not been authenticated may be `waiting` for admission before its body is read.
 *
 * A request is executed only after it has been fully received, and only one at a time. Pipelined requests
 * wait in a bounded buffer. When it is full, backpressure is applied to the client.
 */
import { Buffer } from 'node:buffer';
import type { Socket } from 'node:net';
import { KvorumError } from '../../../core/errors.js';
import { subscribeToSocketData, type SocketSubscription } from '../../../platform/socket-read-buffer.js';
import { SocketWriter } from '../../../platform/socket-write.js';
import { preflightHeaders } from '../../../platform/http/origin-guard.js';
import type { Route } from '../endpoint.js';
import { splitRequestTarget } from '../key-path.js';
import {
  errorResponse,
  type HttpResponse,
  type ResponseBodySource,
} from '../../../platform/http/response.js';
import { BodyReader } from './body.js';
import { costOf, isBulkCost } from '../../service/bulk-scheduler.js';
import type { ConnectionContext } from './connection-context.js';
import { ConnectionTraffic } from './connection-traffic.js';
import { CurrentRequest } from './current-request.js';
import {
  headTooLargeError,
  isMalformedRequestPrefix,
  notHttpError,
  parseRequestHead,
} from './parse-request-head.js';
import { ResponseStream } from './response-stream.js';
import type { RequestHead } from './request-head.js';
import { notAppliedError } from '../../service/json-fields.js';
import type { Admission } from '../../../platform/admission/admission.js';
import { overloadedError } from '../../../core/rejections.js';

type State = 'head' | 'waiting' | 'body' | 'performing' | 'writing' | 'streaming' | 'closing' | 'closed';

const nothing = Buffer.alloc(0);
const emptyValue = new Uint8Array(0);
const headEnd = Buffer.from('\r\n\r\n');
const continueLine = 'HTTP/1.1 100 Continue\r\n\r\n';
/**
 * Maximum number of bytes of pipelined HTTP requests to buffer while an earlier request is being handled.
 * Above it, the connection stops reading from the socket.
 */
const pipelinedBytesMax = 64 * 1024;
/** Maximum number of empty lines before a request. RFC 9112 asks servers to accept one. */
const emptyLinesMax = 8;
const discardedBytesMax = 8 * 1024 * 1024;

export class Connection {
  private state: State = 'head';
  private unread: Buffer = nothing;
  private deadline: number;
  private emptyLines = 0;
  private readonly socket: Socket;
  private readonly request: CurrentRequest;
  private keepAlive = true;
  /** Whether to close the connection when the current streamed response ends. */
  private closesAfterStream = false;
  private isVersion11 = true;
  private stream: ResponseStream | null = null;
  private readonly body = new BodyReader();
  private readonly traffic: ConnectionTraffic;
  private discarded = 0;
  /** Whether the client has closed its sending side. */
  private isHalfClosed = false;
  private isAdvancing = false;
  /** Whether the parser is waiting for its client's time slice. */
  private awaitsSlice = false;
  private readonly bytes: SocketSubscription;
  private readonly output: SocketWriter;

  constructor(
    private readonly admission: Admission,
    private readonly context: ConnectionContext<Connection>,
  ) {
    const socket = (this.socket = admission.socket);
    admission.idleSince = () => (this.isIdle ? this.deadline - context.httpLimits.idleMs : Infinity);
    this.deadline = context.now() + context.httpLimits.idleMs;
    this.request = new CurrentRequest(context, admission, this);
    this.traffic = new ConnectionTraffic(context, this.request);
    this.bytes = subscribeToSocketData(socket, this.onData);
    this.output = new SocketWriter(socket);
    socket.on('end', this.onEnd);
    socket.on('close', this.onClose);
    socket.on('drain', this.onDrain);
    socket.on('timeout', this.onWriteTimeout);
  }

  /** Whether no request bytes are buffered and no response is outstanding. */
  get isIdle(): boolean {
    return this.state === 'head' && this.unread.length === 0;
  }

  /** Whether the client has half-closed the connection or the connection is closed. */
  get isGone(): boolean {
    return this.isHalfClosed || this.state === 'closed';
  }

  /**
   * Disables keep-alive, so that the connection closes after the next response that can announce it. A watch
   * stream in progress is ended.
   * @param closeIdle - Whether to close the connection as soon as it has no request in progress.
   */
  finish({ closeIdle }: { closeIdle: boolean }): void {
    this.keepAlive = false;
    this.closesAfterStream ||= closeIdle;
    if (this.isIdle && closeIdle) this.close();
    else if (this.stream?.isEndless === true) this.stream.stop();
  }

  /**
   * Makes the client reconnect soon, and ends a watch or a long poll. An idle connection is closed only by a second
   * call, because a request may be in transit.
   */
  dismiss(): void {
    this.finish({ closeIdle: !this.keepAlive });
    this.request.interruptWait();
  }

  destroy(): void {
    if (this.stream === null) this.socket.destroy();
    else this.stream.abort();
  }

  /**
   * Reauthorizes the current request after a permission change, and terminates it if it is no longer allowed.
   */
  recheck(): void {
    const continues = this.state === 'body' || this.state === 'performing' || this.state === 'streaming';
    const rejection = continues ? this.request.reauthorize() : null;
    if (rejection === null) return;
    if (this.state === 'body') return this.rejectAndClose(rejection);
    this.keepAlive = false;
    this.request.endWaiting?.();
    this.stream?.stop();
  }

  /**
   * Closes the connection if its deadline has passed. A client whose request is still incomplete first
   * receives a `request-timeout` error. The server calls this periodically, so a timeout can take effect up
   * to one interval late.
   */
  sweep(now: number): void {
    if (now < this.deadline) return;
    if (this.isIdle) this.close();
    else if (this.isReading)
      this.rejectAndClose(notAppliedError('request-timeout', 'the request did not arrive in time'));
    else this.socket.destroy();
  }

  readonly onData = (chunk: Buffer): void => {
    if (this.state === 'closing') {
      this.discarded += chunk.length;
      if (this.discarded > discardedBytesMax) this.socket.destroy();
      return;
    }
    this.unread = this.unread.length === 0 ? chunk : Buffer.concat([this.unread, chunk]);
    if (this.state === 'waiting') this.socket.pause();
    this.advance();
    if (this.unread.length >= pipelinedBytesMax) this.socket.pause();
    // Copy the remainder, because the receive buffer is reused across all connections.
    if (this.unread.length > 0 && this.unread.buffer === chunk.buffer) this.unread = Buffer.from(this.unread);
    if (this.request.holdInput(this.unread.length)) return;
    if (this.isReading) this.rejectAndClose(overloadedError('request_memory'));
    else this.request.evict();
  };

  private get isReading(): boolean {
    return this.state === 'head' || this.state === 'body';
  }

  private readonly onEnd = (): void => {
    // The unread bytes may contain a complete request.
    if (this.awaitsSlice) return;
    this.isHalfClosed = true;
    this.keepAlive = false;
    if (this.isIdle) this.close();
    else if (this.isReading)
      this.rejectAndClose(
        notAppliedError('malformed-request', 'the connection closed before the request was complete'),
      );
  };

  private readonly onClose = (): void => {
    // A request that is executing keeps its memory until it responds.
    if (this.state !== 'performing') this.request.memory.release();
    this.state = 'closed';
    this.request.endWaiting?.();
    this.stream?.abandon();
    this.body.release();
    this.unread = nothing;
    this.request.holdInput(0);
    this.context.closed(this);
  };

  /**
   * Resets the connection when the client has stopped reading. Unlike a normal close, a TCP reset also frees
   * the unsent data in the kernel.
   */
  private readonly onWriteTimeout = (): void => {
    this.socket.resetAndDestroy();
  };

  private readonly onDrain = (): void => {
    if (this.state === 'streaming') this.stream?.drained();
    if (this.state !== 'writing') return;
    this.socket.setTimeout(0);
    this.nextRequest();
    this.advance();
  };

  /** Runs the parser until it needs more input, or must wait for a response or a time slice. */
  private advance(): void {
    if (this.isAdvancing || this.awaitsSlice) return;
    this.isAdvancing = true;
    const { slices } = this.context;
    try {
      while (this.unread.length > 0 && this.isReading) {
        this.awaitsSlice = slices.isSpent;
        if (this.awaitsSlice) return slices.wait(this.request.lastClientName, this.onTurn);
        if (!slices.measure(this.readNext)) break;
      }
      if (this.unread.length === 0) this.request.holdInput(0);
      const hasCapacity = this.state !== 'waiting' && this.unread.length < pipelinedBytesMax;
      if (hasCapacity && this.socket.isPaused()) this.socket.resume();
    } catch (error) {
      this.request.abort(error);
    } finally {
      this.isAdvancing = false;
    }
  }

  private readonly onTurn = (): void => {
    this.awaitsSlice = false;
    this.advance();
    if (this.socket.readableEnded) this.onEnd();
  };

  private readonly readNext = (): boolean => (this.state === 'head' ? this.readHead() : this.readBody());

  private readHead(): boolean {
    while (this.unread.length >= 2 && this.unread[0] === 0x0d && this.unread[1] === 0x0a) {
      this.unread = this.unread.subarray(2);
      this.emptyLines += 1;
      if (this.emptyLines > emptyLinesMax) this.rejectAndClose(notHttpError());
    }
    if (this.unread.length === 0) return false;
    const { httpLimits } = this.context;
    const end = this.unread.indexOf(headEnd);
    if (end > httpLimits.headBytesMax || (end < 0 && this.unread.length > httpLimits.headBytesMax)) {
      this.rejectAndClose(headTooLargeError(this.unread, httpLimits.headBytesMax));
      return false;
    }
    if (end < 0) {
      if (isMalformedRequestPrefix(this.unread)) this.rejectAndClose(notHttpError());
      else this.deadline = Math.min(this.deadline, this.context.now() + httpLimits.headMs);
      return false;
    }
    try {
      const parsed = parseRequestHead(this.unread.toString('latin1', 0, end), httpLimits.fieldsMax);
      this.isVersion11 = parsed.isVersion11;
      return this.route(parsed.head, parsed.keepAlive, end + headEnd.length);
    } catch (error) {
      this.rejectAndClose(this.request.containError(error));
      return false;
    }
  }

  private route(head: RequestHead, keepAlive: boolean, headLength: number): boolean {
    if (head.method === 'CONNECT') throw new KvorumError('method-not-allowed', 'CONNECT is not supported.');
    this.request.enter(head);
    const target = splitRequestTarget(head.target);
    const route = this.context.routes.find(target.path);
    if (route !== null) this.request.begin(head, route);
    if (!this.request.admit(head, this.onAdmitted)) {
      this.state = 'waiting';
      return false;
    }
    if (route === null) {
      this.handOver();
      return false;
    }
    const rejection = this.context.guard.rejectionReason(head, this.request.isLoopback);
    if (rejection !== '') throw new KvorumError('origin-not-allowed', `Nothing was applied: ${rejection}`);
    this.unread = this.unread.subarray(headLength);
    this.keepAlive = keepAlive && !this.isHalfClosed;
    const hasBody = head.isChunked || (head.contentLength ?? 0) > 0;
    if (!hasBody && this.context.guard.isPreflight(head)) {
      this.send({ status: 204, headers: preflightHeaders(route.allow), body: '' });
      return true;
    }
    let value: Uint8Array | null = emptyValue;
    try {
      this.request.accept(route, head, target);
      if (hasBody) {
        value = this.body.takeIfBuffered(head, this.unread);
        if (value === null) this.beginBody(head, route);
        else this.unread = value.length === this.unread.length ? nothing : this.unread.subarray(value.length);
      }
    } catch (error) {
      // The body is left unread, so the connection cannot be reused.
      if (hasBody) this.rejectAndClose(this.request.containError(error));
      else this.send(this.request.rejectionResponse(this.request.containError(error)));
      return true;
    }
    if (value !== null) this.perform(route, value);
    return true;
  }

  /** Processes the head of a waiting request again, because the access policy may have changed. */
  private readonly onAdmitted = (): void => {
    if (this.state !== 'waiting') return;
    this.state = 'head';
    this.onTurn();
  };

  private beginBody(head: RequestHead, { endpoint }: Route): void {
    if (head.expect !== null) {
      if (head.expect.toLowerCase() !== '100-continue')
        throw new KvorumError('expectation-failed', 'Only Expect: 100-continue is supported.');
      if (this.unread.length === 0) this.socket.write(continueLine);
    }
    this.body.begin(head, endpoint, this.request.memory);
    this.request.memory.allowReclaim(() => this.request.evict());
    this.state = 'body';
    this.deadline = this.context.now() + this.context.httpLimits.bodyMs;
  }

  private readBody(): boolean {
    const { body } = this;
    const { route } = this.request;
    if (route === null || this.unread.length === 0) return false;
    try {
      const taken = body.push(this.unread);
      this.unread = taken === this.unread.length ? nothing : this.unread.subarray(taken);
      const { bodyMs, bodyBytesPerSecondMin } = this.context.httpLimits;
      const gainedMs = (taken * 1_000) / bodyBytesPerSecondMin;
      this.deadline = Math.min(this.context.now() + bodyMs, this.deadline + gainedMs);
    } catch (error) {
      this.rejectAndClose(this.request.containError(error));
      return false;
    }
    const value = body.take();
    if (value === null) return false;
    this.request.memory.preventReclaim();
    this.perform(route, value);
    return true;
  }

  private perform(route: Route, body: Uint8Array): void {
    this.state = 'performing';
    // The service enforces its own deadline and always responds.
    this.deadline = Infinity;
    const { request, traffic } = this;
    if (!traffic.isBulk(body.length)) return request.perform(route, body, this.respond);
    const start = (): void => {
      if (this.state === 'closed') return this.release();
      request.performQueued(route, body, this.respond);
      // A blocking request must not hold up others, unless it writes a large value.
      if (request.endWaiting !== null && !isBulkCost(body.length)) traffic.release();
    };
    traffic.schedule(start, () => this.send(request.rejectionResponse(overloadedError('bulk_queue'))));
  }

  private readonly respond = (response: HttpResponse): void => {
    const { status, source, bodyBytes = response.body.length } = response;
    const { traffic } = this;
    if (source?.producedBytes !== undefined)
      void source.producedBytes.then((bytes) => traffic.complete(bytes));
    // A request that was not executed predicts nothing.
    else if (status === 400 || status === 429 || status >= 500) traffic.release();
    else traffic.complete(costOf(bodyBytes, response.keyCount));
    this.send(response);
  };

  private release(): void {
    this.request.memory.release();
    this.traffic.release();
  }

  /**
   * Sends an error response and closes the connection. Used when no further request can be read from it, for
   * example after malformed input or a request timeout.
   */
  private rejectAndClose(error: KvorumError): void {
    this.keepAlive = false;
    this.send(this.request.rejectionResponse(error));
  }

  private send(response: HttpResponse): void {
    if (this.request.endedEarly(response.status))
      response = errorResponse(
        new KvorumError(
          'unavailable',
          'This worker is out of service, so the wait has ended early. Nothing was changed. Retry on another worker.',
        ),
      );
    this.request.record(response);
    if (this.state === 'closed' || this.state === 'closing') return this.release();
    response = this.request.reserveResponse(response);
    this.body.release();
    this.request.addFields(response);
    if (response.source !== undefined) return this.beginStream(response, response.source);
    const close = !this.keepAlive || this.context.isLeaving();
    const withBody = this.request.method !== 'HEAD';
    const isFlushed = this.context.writer.write(this.output, response, withBody, close);
    this.afterResponse(close, isFlushed);
  }

  /**
   * Continues with the next request after a response has been written, or closes the connection if `close` is
   * true.
   * @param isFlushed - False if the socket's write buffer is full. The next request then waits until it has
   *   drained.
   */
  private afterResponse(close: boolean, isFlushed: boolean): void {
    if (close || !isFlushed) this.request.holdUnsent(this.socket.writableLength);
    if (close) {
      this.close();
    } else if (isFlushed) {
      this.nextRequest();
      this.advance();
    } else {
      this.state = 'writing';
      this.awaitProgress();
    }
  }

  private beginStream(response: HttpResponse, source: ResponseBodySource): void {
    const { socket, isVersion11: isChunked } = this;
    // The client may reuse the connection unless the head says otherwise. An endless stream usually ends because
    // the client should reconnect.
    this.keepAlive &&= isChunked && !source.isEndless && !this.context.isLeaving();
    this.closesAfterStream = !this.keepAlive;
    this.state = 'streaming';
    this.admission.release();
    socket.write(this.context.writer.streamHead(response, isChunked, !this.keepAlive), 'latin1');
    const request = { isChunked, memory: this.request.memory, evict: () => this.request.evict() };
    this.stream = new ResponseStream(socket, source, request, this.context, () => {
      this.stream = null;
      this.admission.markAuthenticated();
      this.afterResponse(this.closesAfterStream || this.isHalfClosed, !socket.writableNeedDrain);
    });
    source.begin(this.stream);
  }

  private awaitProgress(): void {
    this.deadline = Infinity;
    this.socket.setTimeout(this.context.httpLimits.writeMs);
  }

  private nextRequest(): void {
    this.state = 'head';
    this.request.end();
    this.traffic.release();
    this.emptyLines = 0;
    this.deadline = this.context.now() + this.context.httpLimits.idleMs;
  }

  /**
   * Performs a lingering close: flushes the last response, and discards input for `lingerMs` afterwards.
   * Closing with unread input would reset the connection, and the client might lose the response.
   */
  private close(): void {
    this.state = 'closing';
    this.unread = nothing;
    this.body.release();
    this.awaitProgress();
    this.socket.end(() => {
      this.socket.setTimeout(0);
      this.deadline = this.context.now() + this.context.httpLimits.lingerMs;
    });
    if (this.socket.isPaused()) this.socket.resume();
  }

  /** Passes the socket and its unprocessed bytes to the Node.js HTTP server. */
  private handOver(): void {
    const { socket, unread } = this;
    this.bytes.release();
    socket.off('end', this.onEnd);
    socket.off('close', this.onClose);
    socket.off('drain', this.onDrain);
    socket.off('timeout', this.onWriteTimeout);
    this.state = 'closed';
    this.unread = nothing;
    this.request.holdInput(0);
    this.context.closed(this);
    this.context.handOver(this.admission, Buffer.from(unread));
  }
}
