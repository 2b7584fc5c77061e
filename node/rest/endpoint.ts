/** The interface between HTTP connections and the routes of the data API. */
import { KvorumError } from '../../core/errors.js';
import type { HttpResponse } from '../../platform/http/response.js';
import type { Caller } from '../service/operation.js';
import type { ApiRequest } from './request-types.js';
import type { BulkScheduler } from '../service/bulk-scheduler.js';
import type { RequestHead } from './server/request-head.js';
import type { PathAndQuery } from './key-path.js';
import type { Limits } from '../../core/limits.js';
import type { Clock } from '../../platform/time/clock.js';
import type { Command, CommandResultOf } from '../service/operation-registry.js';
import type { KvService } from '../service/kv-service.js';
import type { ApiMetrics } from './api-metrics.js';

/**
 * The dependencies that are passed to each REST endpoint. Endpoints can read and write keys only through
 * `service`.
 */
export interface EndpointDependencies {
  service: KvService;
  limits: Limits;
  clock: Clock;
  metrics: ApiMetrics;
  bulk: BulkScheduler;
}

export type RespondCallback = (response: HttpResponse) => void;

/** An endpoint together with the methods that it allows. */
export interface Route {
  readonly endpoint: Endpoint;
  /** Value of the `Allow` header. */
  readonly allow: string;
  /** Parses the request head. Throws `KvorumError` if the request can be rejected before its body is read. */
  accept(head: RequestHead, target: PathAndQuery): ApiRequest;
}

/** A request that arrived in the body of another request. */
export interface EnclosedRequest {
  head: RequestHead;
  target: PathAndQuery;
  body: Uint8Array;
  /** The charge for the enclosing request against the rate limit covers the first enclosed request. */
  isFirst: boolean;
}

/** The client of an HTTP request. */
export interface HttpCaller extends Caller {
  /** Identity to which the client's work is charged, such as a token subject or an IP address. */
  readonly clientName: string;
  /** Serves a request as if this client had sent it separately. Calls `respond` once, and does not throw. */
  dispatch(route: Route, request: EnclosedRequest, respond: RespondCallback): void;
}

/** Parses the requests of one route and formats their responses. */
export interface Endpoint<Request extends ApiRequest = ApiRequest> {
  /**
   * True if this endpoint runs its requests through `KvService.execute`, which checks permissions and writes
   * the audit log. Otherwise the HTTP connection handler must do both for this endpoint.
   */
  readonly executesCommands?: boolean;
  /** True if clients may send their token as the password of Basic authentication. */
  readonly acceptsBasicAuth?: boolean;
  /**
   * Maximum size of a request body, in bytes. Larger bodies are rejected, if possible before they are read.
   */
  readonly bodyBytesMax: number;
  /**
   * Returns the error for a body that exceeds `bodyBytesMax`. Endpoints that accept no body omit this method.
   */
  bodyTooLarge?(): KvorumError;
  /** Parses the request head. Throws `KvorumError` if the request can be rejected before its body is read. */
  accept(head: RequestHead, target: PathAndQuery): Request;
  /**
   * Parses the request body and returns `request` with the body's contents filled in. Implemented by
   * endpoints whose keys are in the body, such as batches. Permissions are checked again afterwards, because
   * the keys are only now known.
   *
   * @throws KvorumError if the body is invalid.
   */
  complete?(request: Request, body: Uint8Array): Request;
  /**
   * Executes the request and calls `respond` exactly once. The caller must not modify or reuse the `body`
   * buffer after this call.
   */
  perform(request: Request, caller: HttpCaller, respond: RespondCallback, body: Uint8Array): void;
}

/**
 * Returns the factory of an endpoint that accepts no request body and executes one command per request.
 *
 * @param accept - Parses the request into a command.
 * @param format - Converts the command's result into a response.
 */
export function defineCommandEndpoint<C extends Command>(
  accept: Endpoint<C>['accept'],
  format: (
    command: C,
    result: CommandResultOf<C>,
    services: EndpointDependencies,
    caller: HttpCaller,
  ) => HttpResponse,
) {
  return (services: EndpointDependencies): Endpoint<C> => ({
    executesCommands: true,
    bodyBytesMax: 0,
    accept,
    perform: (command, caller, respond) =>
      services.service.execute(
        caller,
        command,
        (_, result) => format(command, result, services, caller),
        respond,
      ),
  });
}

/**
 * Returns the error for a body that exceeds the `bodyBytesMax` of `endpoint`, or that is not allowed at all.
 */
export function bodyTooLargeError(endpoint?: Endpoint): KvorumError {
  return (
    endpoint?.bodyTooLarge?.() ?? new KvorumError('unexpected-body', 'This request must not have a body.')
  );
}
