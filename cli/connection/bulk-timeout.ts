/**
 * Timeout policy for long-running commands. The initial connectivity and authentication check uses
 * `--timeout`. Later requests tolerate longer outages, because aborting would waste the work already done.
 */
import { whoami } from '../../client/src/index.js';
import { createClient, type ConnectionOptions } from './connection-options.js';

const minBulkTimeoutMs = 50_000;

/**
 * Checks connectivity and returns the per-request timeout in milliseconds. Throws `KvorumError` if the check
 * fails.
 */
export async function bulkRequestTimeoutMs(options: ConnectionOptions): Promise<number> {
  await whoami(createClient(options));
  return Math.max(minBulkTimeoutMs, options.timeout);
}
