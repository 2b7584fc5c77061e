/** How often and how soon a failed job is retried. A consumer specifies the policy with each claim. */
import { struct, u32 } from '../wire/wire.js';

export interface RetryPolicy {
  /** Number of failed deliveries after which a job is dead-lettered; 0 for no limit. */
  maxAttempts: number;
  /** Backoff after the first attempt. It doubles with each further attempt. */
  retryAfterMs: number;
  /** Upper limit of the backoff. */
  maxRetryAfterMs: number;
}

export const defaultRetryPolicy: RetryPolicy = {
  maxAttempts: 5,
  retryAfterMs: 1_000,
  maxRetryAfterMs: 900_000,
};

/** The highest `maxAttempts` that a claim may specify. */
export const maxAllowedJobAttempts = 1_000_000;

export const retryPolicyCodec = struct({ maxAttempts: u32, retryAfterMs: u32, maxRetryAfterMs: u32 });

/** Returns the delay after failed attempt number `attempt`, counted from 1. */
export function backoffMs({ retryAfterMs, maxRetryAfterMs }: RetryPolicy, attempt: number): number {
  const doublings = Math.min(Math.max(attempt - 1, 0), 32);
  return Math.min(maxRetryAfterMs, retryAfterMs * 2 ** doublings);
}
