/**
 * State of the request that a connection is processing: the parsed request, its authorization and its request
 * ID.
 */
import { TLSSocket } from 'node:tls';
import { KvorumError } from '../../../core/errors.js';
import { isLoopback } from '../../../platform/http/origin-guard.js';
import { randomId } from '../../../platform/random.js';
import { errorResponse, requestIdHeader, type HttpResponse } from '../../../platform/http/response.js';
import type { TypeTaggedValue } from '../../service/operation.js';
import {
  clientNameOf,
  type AuthenticationCache,
  type AuthenticatedClient,
  type AuthContext,
} from '../auth/authorizer.js';
import { basicToBearer } from '../auth/authenticator.js';
import { isWriteRequest } from '../auth/required-permissions.js';
import type { ApiRequest } from '../request-types.js';
import type { PathAndQuery } from '../key-path.js';
import { sanitizeRequestId } from '../request-id.js';
import type { ConnectionOptions } from './connection-context.js';
import type { RequestHead } from './request-head.js';
import type { EnclosedRequest, HttpCaller, RespondCallback, Route } from '../endpoint.js';
import type { Admission } from '../../../platform/admission/admission.js';
import { overloadedError } from '../../../core/rejections.js';
import { requestOverheadBytes, type Reservation } from '../../../core/memory/memory-budget.js';
import { largeValueThresholdBytes } from '../../../core/limits.js';
import { droppedResponse } from './response-writer.js';

/** The memory for each byte of input that is parsed: the bytes, their text and the result. */
const parsedFactor = 3;

export class CurrentRequest implements AuthContext, HttpCaller {
  method = '';
  route: Route | null = null;
  /** Client-supplied request ID, or an empty string. */
  requestId = '';
  authorization: string | null = null;
  traceparent: string | null = null;
  bodyBytes = 0;
  authorized: TypeTaggedValue | null = null;
  /** Authentication cache that persists across the connection's requests. */
  readonly authCache: AuthenticationCache;
  client: AuthenticatedClient | null = null;
  /**
   * The client's remote address. It is saved when the connection opens, because a closed socket no longer
   * reports it.
   */
  readonly address: string;
  isLocal = false;
  /** Whether the connection uses a loopback address. */
  readonly isLoopback: boolean;
  private readonly isSecure: boolean;
  /** The `Origin` header of a browser request, or null. */
  private origin: string | null = null;
  /**
   * The current request as parsed by its route's handler, or null if it has not been parsed and accepted yet.
   */
  apiRequest: ApiRequest | null = null;
  /** Whether the request has already waited for admission. */
  private hasWaited = false;
  /**
   * Whether this request's route uses `KvService.execute`, which writes its own audit record. If so, {@link
   * record} does not write a second one.
   */
  private isExecuted = false;
  /**
   * Callback that makes a waiting request, such as a long poll, respond immediately. Null if the request is
   * not waiting.
   */
  endWaiting: (() => void) | null = null;
  private isInterrupted = false;
  private input: Reservation | null = null;
  private reservation: Reservation | null = null;

  /** @param enclosing - The request in whose body this request arrived, if any. */
  constructor(
    private readonly context: ConnectionOptions,
    private readonly admission: Admission,
    private readonly connection: { readonly isGone: boolean },
    enclosing?: CurrentRequest,
  ) {
    this.authCache = enclosing?.authCache ?? { authorization: null, client: null };
    this.isLoopback = enclosing?.isLoopback ?? isLoopback(admission.socket);
    this.isSecure = admission.socket instanceof TLSSocket;
    this.address = admission.address;
  }

  get isGone(): boolean {
    return this.connection.isGone;
  }

  get clientName(): string {
    return clientNameOf(this);
  }

  get memory(): Reservation {
    return (this.reservation ??= this.context.memory.open('requests', this.clientName));
  }

  /** Reserves memory for a response. Returns it, or the error to send in its place. */
  reserveResponse(response: HttpResponse): HttpResponse {
    const { body, source } = response;
    if (source === undefined) {
      const fits = body.length <= largeValueThresholdBytes || this.memory.growTo(body.length);
      return fits ? response : droppedResponse(this.mayWrite);
    }
    const rejection = this.reauthorize();
    if (rejection !== null) return errorResponse(rejection);
    if (!source.isEndless) return response;
    const { bytes, client } = this.memory;
    this.memory.release();
    this.reservation = this.context.memory.open('streams', client);
    return this.reservation.grow(bytes) ? response : errorResponse(overloadedError('streams'));
  }

  /** Keeps only the memory for the `bytes` of the response that the client has yet to read. */
  holdUnsent(bytes: number): void {
    this.memory.resize(bytes);
    if (bytes > 0) this.memory.allowReclaim(() => this.evict());
    else this.memory.preventReclaim();
  }

  /** Resets the connection, because its memory is needed and its client is slow. */
  evict(): void {
    this.context.faults.countRejection('request_memory');
    this.admission.socket.resetAndDestroy();
  }

  private reserve(total: number): void {
    if (!this.memory.growTo(requestOverheadBytes + total)) throw overloadedError('request_memory');
  }

  /**
   * Accounts for the `bytes` that the connection has received but not parsed, and returns whether they fit. The
   * connection limits cover small amounts and unauthenticated callers.
   */
  holdInput(bytes: number): boolean {
    this.input?.release();
    this.input = null;
    if (bytes <= requestOverheadBytes || this.admission.isUnauthenticated) return true;
    this.input = this.context.memory.open('requests', this.lastClientName);
    this.input.allowReclaim(() => this.evict());
    return this.input.grow(bytes);
  }

  /** The client that last authenticated on this connection. It is available before the next request is parsed. */
  get lastClientName(): string {
    return clientNameOf({ client: this.authCache.client, address: this.address });
  }

  /** Ends the wait of a blocking request before its timeout. */
  interruptWait(): void {
    this.isInterrupted = this.endWaiting !== null;
    this.endWaiting?.();
  }

  /** Returns whether `status` would wrongly report that an interrupted read, lock request or claim has timed out. */
  endedEarly(status: number): boolean {
    return this.isInterrupted && (this.method === 'POST' ? [204] : [304, 404, 412]).includes(status);
  }

  onRevoked(end: () => void): void {
    this.endWaiting = end;
    // Waiting costs a client nothing, so it must not keep memory from lighter ones.
    this.memory.allowReclaim(() => this.evict(), Infinity);
  }

  /** Whether the current request is a write. False if the request has not been parsed and accepted yet. */
  get mayWrite(): boolean {
    return this.apiRequest !== null && isWriteRequest(this.apiRequest);
  }

  /** Applies the transport checks common to all routes. Throws `tls-required` if plaintext is not allowed. */
  enter(head: RequestHead): void {
    const { loopbackBypass, tls } = this.context;
    this.method = head.method;
    this.isLocal = loopbackBypass.allows(this.admission.isLoopbackPort, head);
    this.authorization = head.authorization;
    if (this.isSecure || this.isLocal || tls.mode === 'none') return;
    if (!this.hasWaited || tls.mode === 'required') tls.admitPlaintext(this.admission.socket);
  }

  begin(head: RequestHead, route: Route): void {
    this.route = route;
    this.requestId = sanitizeRequestId(head.requestId);
    this.origin = head.origin;
    if (route.endpoint.acceptsBasicAuth === true) this.authorization = basicToBearer(head.authorization);
    this.traceparent = head.traceparent;
  }

  /**
   * Authenticates the caller before any body is read, and moves the connection to the corresponding pool.
   *
   * @returns False if the request must wait until `retry` is called.
   * @throws KvorumError `overloaded` if the client has too many connections.
   */
  admit(head: RequestHead, retry: () => void): boolean {
    const { admission, route, hasWaited } = this;
    const isAuthenticated = this.context.authorizer?.recognize(this) ?? true;
    if (isAuthenticated === true) {
      // Probes and status requests can use the allowance for unauthenticated callers.
      if (admission.markAuthenticated(this.clientName) || (route === null && head.method === 'GET'))
        return true;
      throw overloadedError('connections');
    }
    this.hasWaited = true;
    if (isAuthenticated !== false) {
      void isAuthenticated.then(retry);
      return false;
    }
    admission.markUnauthenticated();
    // The other routes are paced by their own server, and the rejection of a body closes the connection.
    if (hasWaited || route === null || head.isChunked || (head.contentLength ?? 0) > 0) return true;
    admission.takeTurn(retry);
    return false;
  }

  end(): void {
    this.reservation?.release();
    this.reservation = null;
    this.method = '';
    this.route = null;
    this.requestId = '';
    this.origin = null;
    this.authorization = null;
    this.isLocal = false;
    this.apiRequest = null;
    this.authorized = null;
    this.isExecuted = false;
    this.hasWaited = false;
    this.client = null;
    this.endWaiting = null;
    this.isInterrupted = false;
  }

  /** Parses and authorizes the request head. Throws `KvorumError` to reject it before the body is read. */
  accept(route: Route, head: RequestHead, target: PathAndQuery): void {
    const apiRequest = route.accept(head, target);
    this.context.service.authorize(this, apiRequest);
    this.reserve(parsedFactor * head.target.length);
    this.apiRequest = apiRequest;
  }

  perform(route: Route, body: Uint8Array, respond: RespondCallback): void {
    let { apiRequest } = this;
    if (apiRequest === null) throw new Error('the connection has no accepted request to execute');
    this.apiRequest = null;
    this.bodyBytes = body.length;
    const { endpoint } = route;
    try {
      this.reserve(body.length * (endpoint.complete === undefined ? 1 : parsedFactor));
      if (endpoint.complete !== undefined) apiRequest = endpoint.complete(apiRequest, body);
      if (endpoint.executesCommands !== true) this.context.service.begin(this, apiRequest);
    } catch (error) {
      return respond(this.rejectionResponse(this.containError(error)));
    }
    // Keep the request until the response ends, so that it can be reauthorized if the policy changes.
    this.apiRequest = apiRequest;
    this.isExecuted = endpoint.executesCommands === true;
    try {
      endpoint.perform(apiRequest, this, respond, body);
    } catch (error) {
      if (error instanceof KvorumError) respond(this.rejectionResponse(error));
      else this.abort(error);
    }
  }

  dispatch(route: Route, { head, target, body, isFirst }: EnclosedRequest, respond: RespondCallback): void {
    const request = new CurrentRequest(this.context, this.admission, this.connection, this);
    request.method = head.method;
    request.isLocal = this.isLocal;
    request.requestId = this.requestId;
    request.authorization = this.authorization;
    request.traceparent = this.traceparent;
    if (isFirst) request.authorized = this.authorized;
    const send: RespondCallback = (response) => {
      request.memory.release();
      request.addFields(response);
      respond(response);
    };
    try {
      request.accept(route, head, target);
    } catch (error) {
      return send(request.rejectionResponse(request.containError(error)));
    }
    request.perform(route, body, send);
  }

  /** Executes a request that may have waited in a queue, unless its permissions were revoked meanwhile. */
  performQueued(route: Route, body: Uint8Array, respond: RespondCallback): void {
    try {
      const rejection = this.reauthorize();
      if (rejection === null) return this.perform(route, body, respond);
      this.apiRequest = null;
      respond(this.rejectionResponse(rejection));
    } catch (error) {
      this.abort(error);
    }
  }

  /** Reauthorizes the request. Returns the error if it is no longer allowed, and null otherwise. */
  reauthorize(): KvorumError | null {
    const rejection = this.isSecure || this.isLocal ? null : this.context.tls.plaintextRejection;
    if (rejection !== null || this.apiRequest === null) return rejection;
    try {
      this.context.service.authorize(this, this.apiRequest);
      return null;
    } catch (error) {
      return this.containError(error);
    }
  }

  /** Returns the error to send for an exception. Unexpected exceptions are logged and counted. */
  containError(error: unknown): KvorumError {
    return this.context.faults.contain(error, { requestId: this.requestId, method: this.method });
  }

  /**
   * Handles an exception by reporting it and closing the connection. Used when an error response cannot be
   * sent safely, because another response may be partly written or may still follow.
   */
  abort(error: unknown): void {
    this.memory.release();
    this.containError(error);
    this.admission.socket.destroy();
  }

  rejectionResponse(error: KvorumError): HttpResponse {
    const response = errorResponse(error);
    if (response.status === 405) response.headers.push('Allow', this.route?.allow ?? '');
    this.context.onRejected(this.method, response.status);
    return response;
  }

  /**
   * Writes the audit log record of a request, such as a streamed response or an aborted upload. Does nothing
   * for requests that `KvService.execute` handles, because that method writes its own record.
   */
  record(response: HttpResponse): void {
    if (this.apiRequest !== null && !this.isExecuted)
      this.context.service.record(this, this.apiRequest, response);
  }

  /**
   * Completes a response that is about to be sent. Counts a rejection, and adds CORS headers, and a request ID if
   * the client sent one or the status is 5xx.
   */
  addFields(response: HttpResponse): void {
    const { status, code = '' } = response;
    if (status >= 400) this.context.faults.countRejection(response.limit);
    if (this.requestId !== '' || status >= 500) {
      const requestId = this.requestId === '' ? randomId() : this.requestId;
      response.headers.push(requestIdHeader, requestId);
      if (status >= 500) this.context.failed({ requestId, method: this.method, status, code });
    }
    if (this.origin !== null) response.headers.push(...this.context.guard.corsHeaders(this.origin));
  }
}
