/** Caches the bearer token, and shares one refresh among concurrent calls. */
import { KvorumError } from '../errors.js';
import type { ParsedResponse } from './response.js';
import type { FailedAttempt } from './retry-policy.js';

/**
 * A bearer token, or a function that returns one. A function's result is cached for 30 seconds, or until the
 * server rejects it.
 */
export type Token = string | (() => string | Promise<string>);

/** The result of loading the token once. */
interface CachedToken {
  /** The token or the failure to load it. Undefined until `loaded` has resolved. */
  value?: string | FailedAttempt;
  loaded: Promise<string | FailedAttempt>;
}

const noToken: CachedToken = { value: '', loaded: Promise.resolve('') };

export class TokenSource {
  /** Whether loading the token again can give a different one. */
  readonly isRenewable: boolean;
  private cached: CachedToken | undefined;
  private loadedAt = 0;

  /**
   * @param cacheMs - How long the result of a token function is used.
   * @param insecureEndpoints - The endpoints that must not receive the token.
   */
  constructor(
    private readonly token: Token,
    private readonly cacheMs = 30_000,
    private readonly insecureEndpoints: readonly string[] = [],
  ) {
    this.isRenewable = typeof token === 'function';
  }

  /** Returns the token for a request to `endpoint`. An empty token means that none is sent. */
  current(endpoint: string): CachedToken {
    if (this.insecureEndpoints.includes(endpoint)) return noToken;
    const now = this.isRenewable ? performance.now() : 0;
    if (this.cached === undefined || now - this.loadedAt > this.cacheMs) {
      this.loadedAt = now;
      this.cached = this.load();
    }
    return this.cached;
  }

  /**
   * Removes a rejected bearer token from the cache, so that the next request loads a new one. Does nothing if
   * the token has already been replaced. Several requests that fail with the same token therefore cause only
   * one refresh.
   */
  invalidate(token: CachedToken): void {
    if (token === this.cached) this.cached = undefined;
  }

  /** Adds the reason to a 401 response from an endpoint that must not receive the token. */
  explain(endpoint: string, response: ParsedResponse): ParsedResponse {
    if (response.status !== 401 || !this.insecureEndpoints.includes(endpoint)) return response;
    const hint =
      'A token from the environment is not sent over plain HTTP: use HTTPS, or pass `token` or `tokenFile`.';
    return { ...response, detail: `${response.detail} ${hint}` };
  }

  private load(): CachedToken {
    const settled = (value: string | FailedAttempt) => ({ value, loaded: Promise.resolve(value) });
    try {
      const result = typeof this.token === 'function' ? this.token() : this.token;
      // Token files usually end with a line break.
      if (typeof result === 'string') return settled(result.trim());
      const loaded = Promise.resolve(result)
        .then((token) => token.trim())
        .catch(credentialFailure);
      const pending: CachedToken = { loaded: loaded.then((value) => (pending.value = value)) };
      return pending;
    } catch (cause) {
      return settled(credentialFailure(cause));
    }
  }
}

/** Describes an attempt that was not sent because a credential could not be loaded. It is retried. */
export function credentialFailure(cause: unknown): FailedAttempt {
  return { type: 'refused', cause, ...(cause instanceof KvorumError ? { detail: cause.message } : {}) };
}
