/**
 * State of the request that a connection is processing: the parsed request, its authorization and its request
 * ID.
 */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { KvorumError } from '../../../core/errors.js';
import { isLoopback } from '../../../platform/http/origin-guard.js';
import { randomId } from '../../../platform/random.js';
import { errorResponse, requestIdHeader, type HttpResponse } from '../../../platform/http/response.js';
import type { Caller, Tagged } from '../../service/operation.js';
import {
  VerificationPendingError,
  type AuthenticationCache,
  type AuthenticatedClient,
  type AuthContext,
} from '../auth/authorizer.js';
import { isWriteRequest } from '../auth/required-permissions.js';
import type { ApiRequest } from '../request-types.js';
import type { ServedRoute } from '../data-routes.js';
import type { SplitTarget } from '../key-path.js';
import { sanitizeRequestId } from '../request-id.js';
import type { ConnectionContext } from './connection-context.js';
import type { RequestHead } from './request-head.js';

type Context = Pick<
  ConnectionContext<never>,
  'service' | 'guard' | 'tls' | 'door' | 'faults' | 'failed' | 'refused'
>;

export class CurrentRequest implements AuthContext, Caller {
  method = '';
  served: ServedRoute | null = null;
  /** Client-supplied request ID, or an empty string. */
  requestId = '';
  authorization: string | null = null;
  traceparent: string | null = null;
  bodyBytes = 0;
  authorized: Tagged | null = null;
  /** Authentication cache that persists across the connection's requests. */
  readonly memory: AuthenticationCache = { authorization: null, client: null };
  client: AuthenticatedClient | null = null;
  /** Read when the connection opens, because a closed socket has no remote address. */
  readonly address: string;
  isLocal = false;
  /** Whether the connection uses a loopback address. */
  readonly isLoopback: boolean;
  private readonly isSecure: boolean;
  /** The `Origin` header of a browser request, or null. */
  private origin: string | null = null;
  /** The request as parsed by the route's endpoint. */
  private call: ApiRequest | null = null;
  /** Pending verification of a new token, which must finish before the request is executed. */
  private proof: Promise<void> | null = null;
  /** The request was passed to `KvService.execute`, which audits it. */
  private isExecuted = false;
  /** Completes a pending long poll immediately. Null if the request is not waiting. */
  endWaiting: (() => void) | null = null;

  constructor(
    private readonly context: Context,
    private readonly socket: Socket,
    private readonly connection: { readonly isGone: boolean },
  ) {
    this.isLoopback = isLoopback(socket);
    this.isSecure = socket instanceof TLSSocket;
    this.address = socket.remoteAddress ?? '';
  }

  get isGone(): boolean {
    return this.connection.isGone;
  }

  whenBarred(end: () => void): void {
    this.endWaiting = end;
  }

  /** Whether the request was accepted and can change data. */
  get mayWrite(): boolean {
    return this.call !== null && isWriteRequest(this.call);
  }

  /** Applies the transport checks common to all routes. Throws `tls-required` if plaintext is not allowed. */
  enter(head: RequestHead): void {
    const { door, tls } = this.context;
    this.method = head.method;
    this.isLocal = door.admits(this.isLoopback, head);
    if (!this.isSecure && !this.isLocal && tls.mode !== 'none') tls.admitPlain(this.socket);
  }

  begin(head: RequestHead, served: ServedRoute): void {
    this.served = served;
    this.requestId = sanitizeRequestId(head.requestId);
    this.origin = head.origin;
    this.authorization = head.authorization;
    this.traceparent = head.traceparent;
  }

  end(): void {
    this.method = '';
    this.served = null;
    this.requestId = '';
    this.origin = null;
    this.authorization = null;
    this.isLocal = false;
    this.call = null;
    this.authorized = null;
    this.isExecuted = false;
    this.proof = null;
    this.client = null;
    this.endWaiting = null;
  }

  /** Parses and authorizes the request head. Throws `KvorumError` to reject it before the body is read. */
  accept(served: ServedRoute, head: RequestHead, target: SplitTarget): void {
    const call = served.accept(head, target);
    this.proof = this.proofFor(call);
    this.call = call;
  }

  /**
   * Authorizes and admits a request.
   *
   * @returns Null if it is admitted, or a promise if the token's signature must be verified first.
   * @throws KvorumError if it is rejected.
   */
  private proofFor(call: ApiRequest): Promise<void> | null {
    try {
      this.context.service.authorize(this, call);
      return null;
    } catch (error) {
      if (error instanceof VerificationPendingError) return error.proof;
      throw error;
    }
  }

  perform(served: ServedRoute, body: Uint8Array, respond: (reply: HttpResponse) => void): void {
    let { call } = this;
    if (call === null) throw new Error('no request was accepted');
    if (this.proof !== null) {
      const asked = call;
      this.proof
        .then(() => this.performProved(served, asked, body, respond))
        .catch((error: unknown) => this.abort(error));
      return;
    }
    this.call = null;
    this.bodyBytes = body.length;
    const { endpoint } = served;
    try {
      if (endpoint.complete !== undefined) call = endpoint.complete(call, body);
      if (endpoint.executesCommands !== true) this.context.service.begin(this, call);
    } catch (error) {
      return respond(this.refusal(this.errorOf(error)));
    }
    // Keep the request until the response ends, so that it can be reauthorized if the policy changes.
    this.call = call;
    this.isExecuted = endpoint.executesCommands === true;
    try {
      endpoint.perform(this.method, call, body, respond, this);
    } catch (error) {
      if (error instanceof KvorumError) respond(this.refusal(error));
      else this.abort(error);
    }
  }

  /** Resumes a request after its token verification has finished. */
  private performProved(
    served: ServedRoute,
    call: ApiRequest,
    body: Uint8Array,
    respond: (reply: HttpResponse) => void,
  ): void {
    try {
      this.proof = this.proofFor(call);
    } catch (error) {
      this.call = null;
      return respond(this.refusal(this.errorOf(error)));
    }
    this.perform(served, body, respond);
  }

  /** Reauthorizes the request. Returns the error if it is no longer allowed, and null otherwise. */
  lostRight(): KvorumError | null {
    const refusal = this.isSecure || this.isLocal ? null : this.context.tls.plainRefusal;
    if (refusal !== null || this.call === null || this.proof !== null) return refusal;
    try {
      this.context.service.authorize(this, this.call);
      return null;
    } catch (error) {
      return this.errorOf(error);
    }
  }

  /** Returns the error to send for an exception. Unexpected exceptions are logged and counted. */
  errorOf(error: unknown): KvorumError {
    return this.context.faults.contain(error, { requestId: this.requestId, method: this.method });
  }

  /**
   * Reports an exception and closes the connection without a response. Used once a response may already be
   * partly written or may still arrive from the store.
   */
  abort(error: unknown): void {
    this.errorOf(error);
    this.socket.destroy();
  }

  refusal(error: KvorumError): HttpResponse {
    const reply = errorResponse(error);
    if (reply.status === 405) reply.headers.push('Allow', this.served?.allow ?? '');
    this.context.refused(this.method, reply.status);
    return reply;
  }

  /** Audits a request that was authorized but not executed as a command: a stream, or an aborted upload. */
  record(reply: HttpResponse): void {
    if (this.call !== null && !this.isExecuted) this.context.service.record(this, this.call, reply);
  }

  /** Adds CORS headers, and a request ID if the client sent one or the status is 5xx. */
  addFields(reply: HttpResponse): void {
    const { status, code = '' } = reply;
    if (this.requestId !== '' || status >= 500) {
      const requestId = this.requestId === '' ? randomId() : this.requestId;
      reply.headers.push(requestIdHeader, requestId);
      if (status >= 500) this.context.failed({ requestId, method: this.method, status, code });
    }
    if (this.origin !== null) reply.headers.push(...this.context.guard.sharedFields(this.origin));
  }
}
