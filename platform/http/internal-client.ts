/**
 * HTTP client for calling the API of another process in the same cluster. It connects with TLS and uses the
 * cluster's shared secret as a pre-shared key. It therefore needs no certificate, and works whether or not
 * TLS is enabled for ordinary clients.
 */
import { request, type IncomingMessage, type RequestOptions } from 'node:http';
import { internalAuthorizationHeader } from '../access/internal-token.js';
import { dial } from '../stream/transport.js';
import type { ClusterKeys } from '../stream/cluster-keys.js';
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
  const { hostname, port, host, pathname, search } = new URL(options.url);
  const address = { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) };
  const sent = {
    path: pathname + search,
    headers: { ...credentials, ...options.headers, Host: host },
    signal,
  };
  const response = await requestWithClusterKey(keys, address, sent).catch((cause: unknown) => {
    throw new Error(`the process at ${options.url} did not respond`, { cause });
  });
  return read(response, options.maxBytes);
}

/**
 * Sends a request and resolves when the response starts. Each cluster key is tried in turn, because the server may
 * have only one of them during a key rotation. If all attempts fail, rejects with the last error.
 */
export async function requestWithClusterKey(
  keys: ClusterKeys,
  address: { host: string; port: number },
  { body, idleTimeoutMs = 0, ...options }: RequestOptions & { body?: Uint8Array; idleTimeoutMs?: number },
): Promise<IncomingMessage> {
  let failure: unknown;
  for (const key of keys.all) {
    try {
      return await new Promise((resolve, reject) => {
        // The request sets the socket's timeout only after it has connected.
        const createConnection = () => dial(address, key).setTimeout(idleTimeoutMs);
        const sent = request({ ...options, createConnection }, resolve);
        sent.setTimeout(idleTimeoutMs, () => sent.destroy(new Error('the request timed out')));
        // Later errors are reported to the reader of the response stream.
        sent.on('error', reject).end(body);
      });
    } catch (error) {
      failure = error;
    }
  }
  throw failure;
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
