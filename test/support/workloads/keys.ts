/** The key prefixes of the workloads. */

export const prefixes = {
  all: 'app/',
  /** Permanent keys that only single-key puts and deletes change. */
  registers: 'app/registers/',
  /** Keys that are overwritten with TTLs and removed by range deletes. */
  cache: 'app/cache/',
  sessions: 'app/sessions/',
  counters: 'app/counters/',
  rateLimits: 'app/limits/',
  accounts: 'app/accounts/',
  /** Keys that transactions without a common tag and plain calls both use. */
  shared: 'app/shared/',
  locks: 'app/locks/',
  queues: 'app/queues/',
  /** The destination of imports. */
  copies: 'app/copies/',
} as const;

/** Groups of registers. A group with a `{tag}` is in one partition; the last group spans all partitions. */
export const registerGroups = ['{a}/', '{b}/', '{c}/', 'any/'].map((group) => prefixes.registers + group);

/** Counters between which transactions transfer amounts. Their sum is zero. */
export const sharedAccounts = ['a', 'b', 'c', 'd'].map((name) => prefixes.accounts + name);

/** Prefixes that applications may use only at times, or never, if an access policy is enforced. */
export const guardedPrefixes = { revocable: 'revocable/', forbidden: 'forbidden/' } as const;
