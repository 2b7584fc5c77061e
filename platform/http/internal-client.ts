/**
 * HTTP client for calling the API of another process in the same cluster. It connects with TLS and uses the
 * cluster's shared secret as a pre-shared key. It therefore needs no certificate, and works whether or not
 * TLS is enabled for ordinary clients.
 */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { internalAuthorizationHeader } from '../access/internal-token.js';
import { dial } from '../stream/transport.js';
import type { ClusterKey, ClusterKeys } from '../stream/cluster-keys.js';
import { readStreamWithLimit } from '../read-stream-with-limit.js';

export interface InternalRequest {
  url: string;
  headers?: Record<string, string>;
  /**
   * The `Authorization` header to send when the request is made on behalf of a client. Null sends no header.
   * If omitted, the cluster's internal token is sent.
   */
  onBehalfOf?: string | null;
  timeoutMs: number;
  /** Maximum size of the response body. */
  maxBytes: number;
}

/** The process responded with a status other than 200. */
export class HttpStatusError extends Error {
  constructor(readonly status: number) {
    super(`the process responded with status ${status}`);
  }
}

/** Sends a GET request and returns its JSON response. Rejects with {@link HttpStatusError} unless it is a 200. */
export async function fetchInternalJson(keys: ClusterKeys, options: InternalRequest): Promise<unknown> {
  const signal = AbortSignal.timeout(options.timeoutMs);
  const { onBehalfOf } = options;
  const client: Record<string, string> = typeof onBehalfOf === 'string' ? { Authorization: onBehalfOf } : {};
  const credentials = onBehalfOf === undefined ? internalAuthorizationHeader(keys) : client;
  const headers = { ...credentials, ...options.headers };
  let cause: unknown;
  for (const key of keys.all) {
    let response: IncomingMessage;
    try {
      response = await send(new URL(options.url), key, headers, signal);
    } catch (error) {
      cause = error;
      continue;
    }
    return read(response, options.maxBytes);
  }
  throw new Error(`the process at ${options.url} did not respond`, { cause });
}

async function send(
  { hostname, port, host, pathname, search }: URL,
  key: ClusterKey,
  headers: Record<string, string>,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const address = { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) };
  const sent = request({
    path: pathname + search,
    headers: { ...headers, Host: host },
    signal,
    createConnection: () => dial(address, key),
  });
  const responded = once(sent, 'response') as Promise<[IncomingMessage]>;
  sent.end();
  const [response] = await responded;
  // Later errors are reported to the reader of the response stream.
  sent.on('error', () => undefined);
  return response;
}

async function read(response: IncomingMessage, maxBytes: number): Promise<unknown> {
  if (response.statusCode !== 200) {
    response.destroy();
    throw new HttpStatusError(response.statusCode ?? 0);
  }
  const body = await readStreamWithLimit(response, maxBytes);
  if (body === null) throw new Error(`the response is larger than ${maxBytes} bytes`);
  return JSON.parse(body.toString('utf8')) as unknown;
}
