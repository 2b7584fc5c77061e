/**
 * Variants of `it` and `describe` that skip tests when a required dependency is not installed, so that the others
 * can run on any machine. `.ci/run` installs the dependencies, and fails if a test is skipped.
 */
import { describe, it } from '@jest/globals';
import { isAvailable, type Dependency } from './optional-dependencies.js';

/** Returns `it`, or a variant that reports the test as skipped if a required program is not installed. */
export function itWith(...needs: Dependency[]): typeof it.skip {
  return itIf(needs.every(isAvailable));
}

/** Returns `it`, or a variant that reports the test as skipped if its dependency is unavailable. */
export function itIf(isAvailable: boolean): typeof it.skip {
  // Skipped so that `npm test` needs only Node.js. CI treats a skipped test as a failure.
  return isAvailable ? it : it.skip;
}

/** Returns `describe`, or a variant that reports its tests as skipped if a required program is not installed. */
export function describeWith(...needs: Dependency[]): typeof describe.skip {
  // Skipped for the same reason as in `itIf`.
  return needs.every(isAvailable) ? describe : describe.skip;
}
