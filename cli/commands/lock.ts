/** The `lock` command: runs a command while holding a distributed lock. */
import { hostname } from 'node:os';
import type { Command } from 'commander';
import { withLock, type Lock } from '../../client/src/index.js';
import { runSubprocess } from '../subprocess.js';
import { createClient, type ConnectionOptions } from '../connection/connection-options.js';
import { validateArgumentText } from '../value-input.js';
import { createDurationOption, type CommandActionFactory } from './command-definition.js';

interface LockOptions extends ConnectionOptions {
  /** TTL of the lock, in milliseconds. */
  ttl: number;
}

/** Runs `command` under the lock and resolves to its exit code. */
async function lock(key: string, command: readonly string[], options: LockOptions): Promise<number> {
  const { ttl: ttlMs, timeout: waitMs } = options;
  const settings = { ttl: ttlMs / 1_000, waitMs, holder: `${hostname()} ${process.pid}` };
  const work = ({ signal, token, remainingMs }: Lock) =>
    runSubprocess(command, {
      environment: { KVORUM_LOCK_TOKEN: token },
      lease: { signal, remainingMs, ttlMs },
    });
  return (await withLock(createClient(options), validateArgumentText(key), work, settings)).code;
}

/** Registers `lock`. */
export function addLockCommand(program: Command, action: CommandActionFactory): void {
  program
    .command('lock')
    .description('run a command while holding a distributed lock, and exit with its exit code')
    .argument('<KEY>', 'key of the lock; --timeout limits the wait for it')
    .argument('<COMMAND...>', 'command to run, after --; receives a fencing token in KVORUM_LOCK_TOKEN')
    .addOption(createDurationOption('--ttl <TIME>', 'time until the lock expires if this host dies', '15s'))
    .action(action('write', lock));
}
