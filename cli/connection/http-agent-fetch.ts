/** Implements `fetch` on a custom HTTP agent, for connections to pods or to a cluster with a private CA. */
import type { ClientRequest, IncomingMessage } from 'node:http';
import { Readable } from 'node:stream';
import type { Fetch } from '../../client/src/index.js';

/** A `fetch` function that resolves to a standard `Response`. */
export type AgentFetch = (...call: Parameters<Fetch>) => Promise<Response>;

/**
 * `fetch` options for a GET request that has no headers and bypasses caches. The caller must add a `signal`.
 */
export const uncachedGetInit = { method: 'GET', headers: {}, redirect: 'manual', cache: 'no-store' } as const;

const bodilessStatuses = new Set([204, 205, 304]);

/** Request options passed to the function that opens the connection. */
type ConnectionRequest = Pick<Parameters<Fetch>[1], 'method' | 'headers' | 'signal'>;

/**
 * Creates a `fetch` function.
 *
 * @param startRequest - Starts the HTTP request.
 */
export function createAgentFetch(
  startRequest: (url: URL, request: ConnectionRequest) => ClientRequest,
): AgentFetch {
  return (url, { method, headers, body, signal }) =>
    new Promise((resolve, reject) => {
      const sent = startRequest(new URL(url), { method, headers, signal });
      sent.on('response', (response) => resolve(toFetchResponse(response)));
      sent.on('error', reject);
      sent.end(body);
    });
}

function toFetchResponse(response: IncomingMessage): Response {
  const { statusCode: status = 0 } = response;
  const headers = Object.entries(response.headers).map(([name, value]): [string, string] => [
    name,
    String(value),
  ]);
  if (!bodilessStatuses.has(status)) {
    return new Response(Readable.toWeb(response) as ReadableStream, { status, headers });
  }
  response.resume();
  return new Response(null, { status, headers });
}
