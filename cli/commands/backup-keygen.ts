/** The `backup-keygen` command: generates an age key pair, as an alternative to `age-keygen`. */
import type { Command } from 'commander';
import type { CommandOutcome } from '../exit-codes.js';
import { printNotice, writeData, writeJson } from '../output.js';
import type { ConnectionOptions } from '../connection/connection-options.js';
import type { CommandRunner } from './definition.js';

/** Prints a new key pair in the file format of `age-keygen`. Does not contact a cluster. */
async function printNewKeyPair({ output }: ConnectionOptions): Promise<CommandOutcome> {
  const { generateAgeKeyPair } = await import('../../platform/age-encryption.js');
  const pair = await generateAgeKeyPair();
  if (output === 'json') {
    await writeJson(pair);
    return 'done';
  }
  await writeData(`# public key: ${pair.recipient}\n${pair.identity}\n`);
  printNotice(
    `store the private key outside the cluster, and encrypt backups to this public key: ${pair.recipient}`,
  );
  return 'done';
}

/** Registers `backup-keygen`. */
export function addBackupKeygenCommand(program: Command, run: CommandRunner): void {
  program
    .command('backup-keygen')
    .description('generate an age key pair for backup encryption')
    .action((_options, command: Command) =>
      run(false, () => printNewKeyPair(command.optsWithGlobals<ConnectionOptions>())),
    );
}
