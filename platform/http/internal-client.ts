/**
 * Sends an HTTP request to the client port of another process in the cluster. The connection uses TLS with the
 * cluster key, so it needs no certificate and works in every client TLS mode.
 */
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { internalAuthorizationHeader } from '../access/internal-token.js';
import { dial } from '../stream/transport.js';
import type { ClusterKey, ClusterKeys } from '../stream/cluster-keys.js';

export interface InternalRequest {
  url: string;
  headers?: Record<string, string>;
  /** A client's `Authorization` header to send instead of the cluster's own; null to send none. */
  onBehalfOf?: string | null;
  timeoutMs: number;
  /** Maximum size of the response body. */
  bytesMax: number;
}

/** The process responded with a status other than 200. */
export class StatusError extends Error {
  constructor(readonly status: number) {
    super(`the process responded with status ${status}`);
  }
}

/** Sends a GET request and returns its JSON response. Rejects with {@link StatusError} unless it is a 200. */
export async function fetchFromProcess(keys: ClusterKeys, question: InternalRequest): Promise<unknown> {
  const signal = AbortSignal.timeout(question.timeoutMs);
  const { onBehalfOf } = question;
  const client: Record<string, string> = typeof onBehalfOf === 'string' ? { Authorization: onBehalfOf } : {};
  const credentials = onBehalfOf === undefined ? internalAuthorizationHeader(keys) : client;
  const headers = { ...credentials, ...question.headers };
  let cause: unknown;
  for (const key of keys.all) {
    let answer: IncomingMessage;
    try {
      answer = await send(new URL(question.url), key, headers, signal);
    } catch (error) {
      cause = error;
      continue;
    }
    return read(answer, question.bytesMax);
  }
  throw new Error('the process does not answer', { cause });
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
  const answered = once(sent, 'response') as Promise<[IncomingMessage]>;
  sent.end();
  const [answer] = await answered;
  // Later errors are reported to the reader of the response stream.
  sent.on('error', () => undefined);
  return answer;
}

async function read(answer: IncomingMessage, bytesMax: number): Promise<unknown> {
  if (answer.statusCode !== 200) {
    answer.destroy();
    throw new StatusError(answer.statusCode ?? 0);
  }
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of answer as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > bytesMax) throw new Error('the process answers too much');
    chunks.push(chunk);
  }
  return JSON.parse(Buffer.concat(chunks).toString('utf8')) as unknown;
}
