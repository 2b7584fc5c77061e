/** Commit strategies for tests that must cover both inline commits and commits on the log thread. */
import type { OpenLocalStoreOptions } from '../../../node/storage/open-local-store.js';

export type Strategy = NonNullable<OpenLocalStoreOptions['commitStrategy']>;

/** Returns a strategy that switches between inline commits and the log thread every three commits. */
export function alternateStrategies(): Strategy {
  let calls = 0;
  let here = false;
  return {
    shouldCommitInline: () => here,
    recordCommit: () => {
      calls += 1;
      if (calls % 3 === 0) here = !here;
    },
  };
}

/** Returns a strategy that always commits inline if `here` is true, and otherwise on the log thread. */
export function fixedStrategy(here: boolean): Strategy {
  return { shouldCommitInline: () => here, recordCommit: () => undefined };
}

export const commitStrategies: [string, () => Strategy][] = [
  ['on the thread that asks', () => fixedStrategy(true)],
  ['on a thread of its own', () => fixedStrategy(false)],
  ['now here, now there', alternateStrategies],
];
