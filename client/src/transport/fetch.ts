/** Sends requests with `fetch`, and defines the subset of the Fetch API that the client requires. */
import { certificateError, type HttpClient, type ResponseHandler } from './http-client.js';
import type { FailedAttempt } from './retry-policy.js';

export interface FetchInit {
  method: string;
  headers: Record<string, string>;
  body?: string | Uint8Array | undefined;
  signal: AbortSignal;
  redirect: 'manual' | 'follow';
  cache: 'no-store';
  mode?: 'no-cors';
}

export interface FetchResponse {
  readonly status: number;
  readonly headers: { get(name: string): string | null };
  /** A `ReadableStream` or an async iterable of bytes. Without it, the body is read with `arrayBuffer`. */
  readonly body?: unknown;
  arrayBuffer(): Promise<ArrayBuffer>;
}

/**
 * A `fetch` implementation for {@link ConnectOptions.fetch}. The global `fetch` of any runtime is compatible,
 * as is the `undici` package's, for example with an agent for client certificates.
 */
export type Fetch = (url: string, init: FetchInit) => Promise<FetchResponse>;

/** Looks up the global `fetch` on each call, so that a later replacement takes effect. */
export const runtimeFetch: Fetch = (url, init) => fetch(url, init as RequestInit);

const connectionRefused = /ECONNREFUSED|ENOTFOUND|EAI_AGAIN|Connection ?refused/i;

/** Returns an HTTP client that sends its requests with `fetch`. */
export function createFetchClient(fetch: Fetch): HttpClient {
  return (endpoint, { method, target, headers, body, isStreamed, isOpaque }, handler) => {
    const controller = new AbortController();
    const { signal } = controller;
    const init: FetchInit = { method, headers, signal, redirect: 'manual', cache: 'no-store' };
    if (body !== undefined) init.body = body;
    // Browsers reject a cross-origin `no-cors` request that does not follow redirects.
    if (isOpaque === true) Object.assign(init, { mode: 'no-cors', redirect: 'follow' });
    const receive = async () => {
      const response = await fetch(endpoint + target, init);
      handler.onHead(response);
      if (isStreamed === true) await streamBody(response, handler);
      else handler.onData(new Uint8Array(await response.arrayBuffer()));
    };
    receive().then(
      () => handler.onEnd(),
      (cause: unknown) => handler.onFailure(classifyError(cause)),
    );
    return () => controller.abort();
  };
}

async function streamBody(response: FetchResponse, handler: ResponseHandler): Promise<void> {
  const body = Object(response.body) as ReadableStream<Uint8Array> | AsyncIterable<Uint8Array> | object;
  // Not every browser can iterate over a `ReadableStream`.
  if ('getReader' in body) {
    const reader = body.getReader();
    for (let next = await reader.read(); !next.done; next = await reader.read()) handler.onData(next.value);
  } else if (Symbol.asyncIterator in body) {
    for await (const chunk of body) handler.onData(chunk);
  } else {
    handler.onData(new Uint8Array(await response.arrayBuffer()));
  }
}

function classifyError(cause: unknown): FailedAttempt {
  const { message, code, cause: inner } = Object(cause) as Error & { code?: string };
  const { message: reason, code: innerCode } = Object(inner) as { message?: string; code?: string };
  if (reason === 'bad port') return { type: 'unsendable', cause };
  const text = `${message} ${code} ${innerCode}`;
  if (certificateError.test(text)) return { type: 'untrusted', cause };
  return { type: connectionRefused.test(text) ? 'refused' : 'broken', cause };
}
