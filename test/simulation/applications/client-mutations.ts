/**
 * Mutations of `@kvorum/client`. The published package has no mutation switches, so each is applied from
 * outside: by replacing a method, or by changing what the clocks of the application show.
 */
import { BatchExchange } from '../../../client/src/transport/batch-exchange.js';
import { BatchedCall } from '../../../client/src/transport/batched-call.js';
import { RetryBudget } from '../../../client/src/transport/retry-budget.js';

export const clientMutations = [
  /** The retry budget no longer refills over time. */
  'retry-budget-refills',
  /** The time between a request and its response is not counted against the TTL of a lock. */
  'lock-counts-from-request',
  /** The wall clock follows the monotonic clock, so a lock holder does not notice a suspended machine. */
  'lock-checks-wall-clock',
  /** A call that times out after its batch was sent reports that nothing was applied. */
  'batched-timeout-is-unknown',
  /** The responses of a batch are given to its calls in the order of their arrival. */
  'batched-results-match-calls',
] as const;

export type ClientMutation = (typeof clientMutations)[number];

const originals = [RetryBudget, BatchedCall, BatchExchange].map(
  ({ prototype }) =>
    [prototype, Object.getOwnPropertyDescriptors(prototype) as PropertyDescriptorMap] as const,
);
let active: ClientMutation | null = null;

/** Applies one mutation, or none. */
export function mutateClient(mutation: ClientMutation | null): void {
  active = mutation;
  for (const [prototype, original] of originals) Object.defineProperties(prototype, original);
  if (mutation === 'retry-budget-refills') RetryBudget.prototype.refill = () => undefined;
  if (mutation === 'batched-timeout-is-unknown')
    BatchedCall.prototype.timeoutFailure = () => ({ type: 'refused' });
  if (mutation === 'batched-results-match-calls') matchByArrival();
}

function matchByArrival(): void {
  const onResponse = Reflect.get(BatchExchange.prototype, 'onResponse');
  const arrivals = new WeakMap<BatchExchange, number>();
  BatchExchange.prototype.onResponse = function (_index, response) {
    const index = arrivals.get(this) ?? 0;
    arrivals.set(this, index + 1);
    onResponse.call(this, index, response);
  };
}

export function isMutated(mutation: ClientMutation): boolean {
  return active === mutation;
}

export function isClientMutation(name: string): name is ClientMutation {
  return (clientMutations as readonly string[]).includes(name);
}
