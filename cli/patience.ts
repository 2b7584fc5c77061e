/**
 * How long a command tries that has a long way to go. Whether there is a store shows within `--timeout`, and
 * whether it lets the command in; later it may be out of reach for longer, since much is done by then.
 */
import { whoami } from '../client/index.js';
import { storeOf } from './store-options.js';
import type { StoreOptions } from './store-options.js';

const patienceMs = 50_000;

/** Resolves to the limit of each request. Throws a `KvorumError` where no store answers. */
export async function longPatience(options: StoreOptions): Promise<number> {
  await whoami(storeOf(options));
  return Math.max(patienceMs, options.timeout);
}
