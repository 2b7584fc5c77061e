/**
 * The operator's interface to the Kubernetes API server: requests and watches. The production implementation
 * uses HTTPS; tests use an in-memory API server with virtual time.
 */
import type { ApiObject } from './api-objects.js';
import type { Timers } from '../../ports.js';

export type ContentType =
  | 'application/json'
  | 'application/merge-patch+json'
  /** The content type for server-side apply. The body is sent as JSON, which is valid YAML. */
  | 'application/apply-patch+yaml';

export interface ApiRequest {
  method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  path: string;
  query?: Record<string, string>;
  body?: unknown;
  contentType?: ContentType;
  /** Requests only the metadata of the items in a list. */
  metadataOnly?: boolean;
  /** Value of the `Accept` header, for endpoints that do not use `application/json`. */
  accept?: string;
  timeoutMs?: number;
}

/** The operator's field manager name, as it appears in `managedFields`. */
export const fieldManager = 'kvorum-operator';

/** Returns a server-side apply request that takes ownership of conflicting fields. */
export function serverSideApplyRequest(path: string, body: object, manager = fieldManager): ApiRequest {
  const query = { fieldManager: manager, force: 'true' };
  return { method: 'PATCH', path, query, body, contentType: 'application/apply-patch+yaml' };
}

/** Returns a JSON merge patch request. */
export function mergePatchRequest(
  path: string,
  body: object,
  query: Record<string, string> = {},
): ApiRequest {
  const contentType = 'application/merge-patch+json';
  return { method: 'PATCH', path, query: { fieldManager, ...query }, body, contentType };
}

/**
 * The result of a request to the Kubernetes API server: `done` for a 2xx status, `refused` for any other
 * status, or `unanswered` if no response arrived. An unanswered request may still have taken effect.
 */
export type ApiResponse =
  | { type: 'done'; status: number; body: unknown }
  | { type: 'refused'; status: number; body: unknown }
  | { type: 'unanswered'; reason: string };

/** Classifies an HTTP response: 2xx is `done`, and any other status is `refused`. */
export function toApiResponse(status: number, body: unknown): ApiResponse {
  return { type: status >= 200 && status < 300 ? 'done' : 'refused', status, body };
}

export interface WatchEvent {
  type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK' | 'ERROR';
  object: ApiObject;
}

export interface WatchHandler {
  event(event: WatchEvent): void;
  /**
   * Called once when the watch closes; no events follow.
   *
   * @param status - The HTTP status: 200 if the watch closed normally, 0 if there was no response.
   */
  ended(status: number, reason: string): void;
}

export interface ApiTransport {
  /** Sends a request. Failures are reported in the response; the promise never rejects. */
  request(request: ApiRequest): Promise<ApiResponse>;
  /** Starts a watch and returns a function that cancels it. The handler is not called after cancellation. */
  watch(path: string, query: Record<string, string>, handler: WatchHandler): () => void;
}

/** Writes a structured log line. */
export type LogFunction = (message: string, fields: Record<string, string>) => void;

/** The dependencies of a component that manages objects in one namespace. */
export interface ApiContext {
  transport: ApiTransport;
  timers: Timers;
  namespace: string;
}

/** The dependencies that the components of one cluster's operator share. */
export interface ClusterContext extends ApiContext {
  /** Name of the KvorumCluster. */
  cluster: string;
  info: LogFunction;
  warn: LogFunction;
}

/** Returns whether the API server responded with one of the given HTTP error statuses. */
export function hasErrorStatus(response: ApiResponse, ...statuses: number[]): boolean {
  return response.type === 'refused' && statuses.includes(response.status);
}

/** Returns a one-line description of a failed request. */
export function describeApiFailure(response: ApiResponse): string {
  if (response.type === 'unanswered') return response.reason;
  const { message, reason } = parseStatusDetails(response.body);
  return `${response.status} ${message === '' ? reason : message}`.trim();
}

/**
 * Returns whether a request to the API server failed in a way that a retry would not fix. This is the case
 * for error statuses below 500, except 408, 409 and 429.
 */
export function isPermanentFailure(response: ApiResponse): boolean {
  return response.type === 'refused' && response.status < 500 && ![408, 409, 429].includes(response.status);
}

/**
 * Extracts the fields of a Kubernetes `Status` object; `name` is the object that it refers to. All are empty
 * if `body` is not a `Status`.
 */
export function parseStatusDetails(body: unknown): { reason: string; message: string; name: string } {
  const empty = { reason: '', message: '', name: '' };
  if (typeof body !== 'object' || body === null || !('kind' in body) || body.kind !== 'Status') return empty;
  const status = body as { reason?: unknown; message?: unknown; details?: { name?: unknown } };
  const text = (value: unknown) => (typeof value === 'string' ? value : '');
  return { reason: text(status.reason), message: text(status.message), name: text(status.details?.name) };
}

/**
 * Whether the API server itself reports that the object does not exist. A 404 from a proxy does not count.
 */
export function isNotFound(response: ApiResponse, name: string): boolean {
  if (response.type !== 'refused' || response.status !== 404) return false;
  const status = parseStatusDetails(response.body);
  return status.reason === 'NotFound' && status.name === name;
}
