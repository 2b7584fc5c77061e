/** Variants of `it` and `describe` that skip tests when a required dependency is not installed. */
import { describe, it } from '@jest/globals';
import { isHere } from './machine.js';
import type { Need } from './machine.js';

export function itWith(...needs: Need[]): typeof it.skip {
  return needs.every(isHere) ? it : it.skip;
}

export function describeWith(...needs: Need[]): typeof describe.skip {
  return needs.every(isHere) ? describe : describe.skip;
}
