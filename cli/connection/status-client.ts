/** Reads status endpoints of workers or the controller. Unlike key requests, each URL is tried only once. */
import { tryParseJson } from '../../core/json.js';
import {
  AccessError,
  InvalidRequestError,
  UnavailableError,
  UnsupportedError,
  type KvorumError,
} from '../../client/src/index.js';
import { uncachedGetInit, type AgentFetch } from './http-agent-fetch.js';
import { readToken, createFetch, resolveEndpoints, type ConnectionOptions } from './connection-options.js';
import { createWorkerOrder } from './worker-order.js';

/** Timeout per URL, so that one unresponsive server does not use up the overall timeout. */
const maxRequestMs = 3_000;

/**
 * Reads a status endpoint of the controller without sending the token: these endpoints are public, and
 * the controller's port does not support TLS.
 */
export function fetchControllerStatus<View>(
  options: ConnectionOptions,
  urls: readonly string[],
  target: string,
): Promise<View> {
  const fetch = createFetch(options);
  const withoutToken: AgentFetch = (url, init) => fetch(url, { ...init, headers: {} });
  return fetchFirst(urls, target, performance.now() + options.timeout, withoutToken);
}

/** Reads a status endpoint of a worker. Prefers a ready one, because a faulty worker may have a stale view. */
export async function fetchWorkerStatus<View>(options: ConnectionOptions, target: string): Promise<View> {
  const deadline = performance.now() + options.timeout;
  const [workers, fetch] = [resolveEndpoints(options), createFetch(options)];
  return fetchFirst(await createWorkerOrder(workers, fetch, options.timeout)(), target, deadline, fetch);
}

/** Tries `urls` in order and returns the first successful response. Throws the last error if all fail. */
async function fetchFirst<View>(
  urls: readonly string[],
  target: string,
  deadline: number,
  fetch: AgentFetch,
): Promise<View> {
  let failure: KvorumError | undefined;
  for (const url of urls) {
    const limitMs = Math.ceil(Math.min(maxRequestMs, deadline - performance.now()));
    if (limitMs <= 0) break;
    const result = await requestStatus<View>(fetch, url + target, limitMs);
    if (!(result instanceof Error)) return result;
    failure = result;
  }
  throw failure ?? new UnavailableError('The request timed out', noResponse);
}

const noResponse = { code: 'no-response', applied: 'nothing' } as const;

async function requestStatus<View>(
  fetch: AgentFetch,
  url: string,
  limitMs: number,
): Promise<View | KvorumError> {
  const token = readToken(url);
  const headers: Record<string, string> = token === undefined ? {} : { Authorization: `Bearer ${token}` };
  let status: number;
  let view: unknown;
  try {
    const signal = AbortSignal.timeout(limitMs);
    const response = await fetch(url, { ...uncachedGetInit, headers, signal });
    status = response.status;
    view = tryParseJson(await response.text());
  } catch (cause) {
    return new UnavailableError(`No response from ${url}`, { ...noResponse, cause });
  }
  const problem = (view ?? {}) as { code?: string; detail?: string };
  const { code = 'unexpected-response', detail = 'The response is not from Kvorum.' } = problem;
  // Status responses contain `reportedBy`, and `/v1/whoami` responses contain `subject`.
  const isStatus = typeof view === 'object' && view !== null && ('reportedBy' in view || 'subject' in view);
  if (status === 200 && isStatus) return view as View;
  const errorOptions = { code, applied: 'nothing' } as const;
  return new (errorClassFor(status, code))(`${detail} (${status} ${code}, at ${url})`, errorOptions);
}

function errorClassFor(status: number, code: string): typeof KvorumError {
  if (status === 401 || status === 403) return AccessError;
  if (code === 'unknown-path') return UnsupportedError;
  return status === 400 ? InvalidRequestError : UnavailableError;
}
