/** The subset of the Fetch API that the client requires. */

export interface FetchInit {
  method: string;
  headers: Record<string, string>;
  body?: string | Uint8Array | undefined;
  signal: AbortSignal;
  redirect: 'manual';
  cache: 'no-store';
  mode?: 'no-cors';
}

export interface FetchResponse {
  readonly status: number;
  readonly headers: { get(name: string): string | null };
  arrayBuffer(): Promise<ArrayBuffer>;
}

/**
 * A `fetch` implementation for {@link ConnectOptions.fetch}. The global `fetch` of any runtime is compatible,
 * as is the `undici` package's, for example with an agent for client certificates.
 */
export type Fetch = (url: string, init: FetchInit) => Promise<FetchResponse>;

/** Looks up the global `fetch` on each call, so that a later replacement takes effect. */
export const runtimeFetch: Fetch = (url, init) => fetch(url, init as RequestInit);
