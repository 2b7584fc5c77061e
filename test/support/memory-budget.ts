/** Memory budgets for tests. */
import { MemoryBudget, smallReservationBytes, type PoolName } from '../../core/memory/memory-budget.js';
import { defaultMemoryLimit, planMemory, type MemoryPlan } from '../../core/memory/memory-plan.js';

/** Returns a budget with the default pools, except for `sizes`. By default, its clock does not advance. */
export function createBudget(sizes: Partial<MemoryPlan> = {}, clock = { now: () => 0 }): MemoryBudget {
  return new MemoryBudget({ ...planMemory(defaultMemoryLimit), ...sizes }, { clock, defer: queueMicrotask });
}

/** Makes reservations of `bytes` until one is rejected. Returns a function that releases them. */
export function exhaust(
  budget: MemoryBudget,
  client: string,
  bytes = smallReservationBytes,
  pool: PoolName = 'requests',
): () => void {
  const held = [budget.open(pool, client)];
  while (held.at(-1)?.grow(bytes) === true) held.push(budget.open(pool, client));
  return () => held.forEach((reservation) => reservation.release());
}
