/** Caches the bearer token, and shares one refresh among concurrent calls. */

import type { FailedAttempt } from './retry-policy.js';

/**
 * A bearer token, or a function that returns one. A function's result is cached for 30 seconds, or until the
 * server rejects it.
 */
export type Token = string | (() => string | Promise<string>);

const tokenCacheMs = 30_000;

export class TokenSource {
  private cached: Promise<string | FailedAttempt> | undefined;
  private fetchedAt = 0;

  constructor(private readonly token: Token = '') {}

  current(): Promise<string | FailedAttempt> {
    const now = performance.now();
    if (this.cached === undefined || now - this.fetchedAt > tokenCacheMs) {
      this.fetchedAt = now;
      this.cached = this.fetchToken();
    }
    return this.cached;
  }

  /**
   * Removes a rejected bearer token from the cache, so that the next request fetches a new one. Does nothing
   * if the token has already been replaced. Several requests that fail with the same token therefore cause
   * only one refresh.
   */
  invalidate(token: Promise<string | FailedAttempt>): void {
    if (token === this.cached) this.cached = undefined;
  }

  private async fetchToken(): Promise<string | FailedAttempt> {
    try {
      return typeof this.token === 'function' ? await this.token() : this.token;
    } catch (cause) {
      return { type: 'refused', cause };
    }
  }
}
