/** The interface between the client and the HTTP implementation of the runtime. */
import type { FailedAttempt } from './retry-policy.js';

export interface HttpRequest {
  method: string;
  /** Path and query. */
  target: string;
  headers: Record<string, string>;
  body?: string | Uint8Array | undefined;
  /** Whether the body of the response is needed as it arrives. Otherwise it may be delivered in one piece. */
  isStreamed?: boolean;
  /** Whether a browser may hide the status and the content of the response instead of requiring CORS headers. */
  isOpaque?: boolean;
}

export interface ResponseHead {
  readonly status: number;
  /** Looks up a header by its lowercase name. */
  readonly headers: { get(name: string): string | null };
}

/** Receives a response. The last call is to `onEnd` or `onFailure`. */
export interface ResponseHandler {
  onHead(head: ResponseHead): void;
  onData(chunk: Uint8Array): void;
  onEnd(): void;
  onFailure(failure: FailedAttempt): void;
}

/**
 * Sends one request, and returns a function that cancels it. The handler is never called synchronously. It
 * may still be called after the cancellation.
 */
export interface HttpClient {
  (endpoint: string, request: HttpRequest, handler: ResponseHandler): () => void;
  /** Closes the pooled connections to an endpoint that are not in use. `fetch` cannot do this. */
  closeIdleConnections?: (endpoint: string) => void;
}

/** Matches the messages and codes of certificate validation errors, which occur before the request is sent. */
export const certificateError = /CERT|certificate|LEAF_SIGNATURE/;

/** Reports a request that failed before it was started. Returns what an {@link HttpClient} returns. */
export function failUnsent(handler: ResponseHandler, failure: FailedAttempt): () => void {
  void Promise.resolve().then(() => handler.onFailure(failure));
  return () => undefined;
}

/** Copies chunks into one array that has its own buffer. */
export function concatenate(chunks: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(chunks.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, at);
    at += chunk.length;
  }
  return bytes;
}
