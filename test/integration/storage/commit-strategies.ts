/** Commit strategies for tests that must cover both inline commits and commits on the log thread. */
import type { OpenLocalStoreOptions } from '../../../node/storage/open-local-store.js';

export type Strategy = NonNullable<OpenLocalStoreOptions['commitStrategy']>;

/** Returns a strategy that switches between inline commits and the log thread every three commits. */
export function alternateStrategies(): Strategy {
  let asked = 0;
  let here = false;
  return {
    shouldCommitInline: () => here,
    recordCommit: () => {
      asked += 1;
      if (asked % 3 === 0) here = !here;
    },
  };
}

/** Returns a strategy that always commits inline if `here` is true, and otherwise on the log thread. */
export function always(here: boolean): Strategy {
  return { shouldCommitInline: () => here, recordCommit: () => undefined };
}

export const commitStrategies: [string, () => Strategy][] = [
  ['on the thread that asks', () => always(true)],
  ['on a thread of its own', () => always(false)],
  ['now here, now there', alternateStrategies],
];
