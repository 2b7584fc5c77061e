/** The `backup-keygen` command: generates an age key pair, as an alternative to `age-keygen`. */
import type { Command } from 'commander';
import type { Ending } from '../exit-codes.js';
import { say, writeData, writeJson } from '../output.js';
import type { StoreOptions } from '../connection/connection-options.js';
import type { Run } from './definition.js';

/** Prints a new key pair in the file format of `age-keygen`. Does not contact a cluster. */
async function makeBackupKey({ output }: StoreOptions): Promise<Ending> {
  const { newPair } = await import('../../platform/age.js');
  const pair = await newPair();
  if (output === 'json') {
    await writeJson(pair);
    return 'done';
  }
  await writeData(`# public key: ${pair.recipient}\n${pair.identity}\n`);
  say(`encrypt backups to the public key, and keep the other away from the store: ${pair.recipient}`);
  return 'done';
}

/** Registers `backup-keygen`. */
export function addBackupKeygenCommand(program: Command, run: Run): void {
  program
    .command('backup-keygen')
    .description('generate an age key pair for backup encryption')
    .action((_options, command: Command) =>
      run(false, () => makeBackupKey(command.optsWithGlobals<StoreOptions>())),
    );
}
