/** Caches the bearer token, and shares one refresh among concurrent calls. */

import type { FailedAttempt } from './retry-policy.js';

/**
 * A bearer token, or a function that returns one. A function's result is cached for 30 seconds, or until the
 * server rejects it.
 */
export type Token = string | (() => string | Promise<string>);

const tokenMsMax = 30_000;

export class TokenSource {
  private newest: Promise<string | FailedAttempt> | undefined;
  private askedAt = 0;

  constructor(private readonly token: Token = '') {}

  current(): Promise<string | FailedAttempt> {
    const now = performance.now();
    if (this.newest === undefined || now - this.askedAt > tokenMsMax) {
      this.askedAt = now;
      this.newest = this.ask();
    }
    return this.newest;
  }

  /** Invalidates `token` if it is still cached, so that concurrent failures cause only one refresh. */
  drop(token: Promise<string | FailedAttempt>): void {
    if (token === this.newest) this.newest = undefined;
  }

  private async ask(): Promise<string | FailedAttempt> {
    try {
      return typeof this.token === 'function' ? await this.token() : this.token;
    } catch (cause) {
      return { type: 'refused', cause };
    }
  }
}
