/** The `lock` command: runs a command while holding a distributed lock. */
import { hostname } from 'node:os';
import { Option, type Command } from 'commander';
import { withLock } from '../../client/src/index.js';
import { runCommand } from '../subprocess.js';
import { createClient, type ConnectionOptions } from '../connection/connection-options.js';
import { validateArgumentText } from '../value-input.js';
import { parseDuration, type CommandRunner } from './definition.js';

interface LockOptions extends ConnectionOptions {
  /** TTL of the lock, in milliseconds. */
  ttl: number;
}

/** Runs `command` under the lock and resolves to its exit code. */
async function lock(key: string, command: readonly string[], options: LockOptions): Promise<number> {
  const settings = {
    ttl: options.ttl / 1_000,
    waitMs: options.timeout,
    holder: `${hostname()} ${process.pid}`,
  };
  const { code } = await withLock(
    createClient(options),
    validateArgumentText(key),
    ({ signal, token, remainingMs }) =>
      runCommand(command, {
        environment: { KVORUM_LOCK_TOKEN: token },
        lease: { signal, remainingMs, ttlMs: options.ttl },
      }),
    settings,
  );
  return code;
}

/** Registers `lock`. */
export function addLockCommand(program: Command, run: CommandRunner): void {
  program
    .command('lock')
    .description('run a command while holding a distributed lock, and exit with its exit code')
    .argument('<KEY>', 'key of the lock; --timeout limits the wait for it')
    .argument('<COMMAND...>', 'command to run, after --; receives a fencing token in KVORUM_LOCK_TOKEN')
    .addOption(
      new Option('--ttl <TIME>', 'time until the lock expires if this host dies')
        .argParser(parseDuration)
        .default(15_000, '15s'),
    )
    .action((key: string, words: string[], _options, command: Command) =>
      run(true, () => lock(key, words, command.optsWithGlobals<LockOptions>())),
    );
}
