/**
 * Timeout policy for long-running commands. The initial connectivity and authentication check uses
 * `--timeout`. Later requests tolerate longer outages, because aborting would waste the work already done.
 */
import { whoami } from '../../client/index.js';
import { storeOf } from './connection-options.js';
import type { StoreOptions } from './connection-options.js';

const patienceMs = 50_000;

/**
 * Checks connectivity and returns the per-request timeout in milliseconds. Throws `KvorumError` if the check
 * fails.
 */
export async function longPatience(options: StoreOptions): Promise<number> {
  await whoami(storeOf(options));
  return Math.max(patienceMs, options.timeout);
}
