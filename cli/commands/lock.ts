/** The `lock` command: runs a command while holding a distributed lock. */
import { hostname } from 'node:os';
import { withLock } from '../../client/index.js';
import { runCommand } from '../subprocess.js';
import { storeOf } from '../connection/connection-options.js';
import type { StoreOptions } from '../connection/connection-options.js';
import { argumentText } from '../value-input.js';

export interface LockOptions extends StoreOptions {
  /** TTL of the lock, in milliseconds. */
  ttl: number;
}

/** Runs `command` under the lock and resolves to its exit code. */
export async function lock(key: string, command: readonly string[], options: LockOptions): Promise<number> {
  const settings = {
    ttl: options.ttl / 1_000,
    waitMs: options.timeout,
    holder: `${hostname()} ${process.pid}`,
  };
  const { code } = await withLock(
    storeOf(options),
    argumentText(key),
    ({ signal, token, remainingMs }) =>
      runCommand(command, {
        environment: { KVORUM_LOCK_TOKEN: token },
        lease: { signal, remainingMs, ttlMs: options.ttl },
      }),
    settings,
  );
  return code;
}
