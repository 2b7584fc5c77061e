/** Random IDs and jitter for retries. */
import { Buffer } from 'node:buffer';

const idBytes = 16;

/** Returns 128 random bits in hexadecimal. Used for the IDs of clusters, local stores and process boots. */
export function randomId(): string {
  return crypto.getRandomValues(Buffer.alloc(idBytes)).toString('hex');
}

/**
 * Returns `base` varied randomly by up to the fraction `spread` (0 to 1), so that retries are not
 * synchronized.
 */
export function withJitter(base: number, spread: number): number {
  return base * (1 + (Math.random() * 2 - 1) * spread);
}
