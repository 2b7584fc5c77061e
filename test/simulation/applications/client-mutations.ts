/**
 * Mutations of `@kvorum/client`. The published package has no mutation switches, so each is applied from
 * outside: by replacing a method, or by changing what the clocks of the application show.
 */
import { RetryBudget } from '../../../client/src/transport/retry-budget.js';

export const clientMutations = [
  /** The retry budget no longer refills over time. */
  'retry-budget-refills',
  /** The time between a request and its response is not counted against the TTL of a lock. */
  'lock-counts-from-request',
  /** The wall clock follows the monotonic clock, so a lock holder does not notice a suspended machine. */
  'lock-checks-wall-clock',
] as const;

export type ClientMutation = (typeof clientMutations)[number];

const original = Object.getOwnPropertyDescriptors(RetryBudget.prototype);
let active: ClientMutation | null = null;

/** Applies one mutation, or none. */
export function mutateClient(mutation: ClientMutation | null): void {
  active = mutation;
  Object.defineProperties(RetryBudget.prototype, original);
  if (mutation === 'retry-budget-refills') RetryBudget.prototype.refill = () => undefined;
}

export function isMutated(mutation: ClientMutation): boolean {
  return active === mutation;
}

export function isClientMutation(name: string): name is ClientMutation {
  return (clientMutations as readonly string[]).includes(name);
}
