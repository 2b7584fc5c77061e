/**
 * The `token new` and `whoami` commands: generate a token, and show the caller's identity and permissions.
 */
import { Argument, type Command } from 'commander';
import { whoami } from '../../client/src/index.js';
import { hashToken, generateToken } from '../../platform/access/static-token.js';
import type { CommandOutcome } from '../exit-codes.js';
import { writeResult } from '../output.js';
import { createClient, type ConnectionOptions } from '../connection/connection-options.js';
import type { CommandActionFactory } from './command-definition.js';

/** Prints a new token, and its hash for the access policy file. Does not contact a cluster. */
async function printNewToken(_action: 'new', options: ConnectionOptions): Promise<CommandOutcome> {
  const token = generateToken();
  const tokenSha256 = hashToken(token);
  await writeResult(options, { token, tokenSha256 }, `${token}\ntokenSha256: '${tokenSha256}'\n`);
  return 'done';
}

async function printIdentity(options: ConnectionOptions): Promise<CommandOutcome> {
  const identity = await whoami(createClient(options));
  const rules = identity.rules.map(
    ({ keys, verbs }) => `  ${verbs.join(', ')}: ${keys.join(' ') || '(cluster-wide)'}\n`,
  );
  await writeResult(options, identity, `${identity.subject}\n${rules.join('')}`);
  return 'done';
}

/** Registers `whoami` and `token`. */
export function addAuthCommands(program: Command, action: CommandActionFactory): void {
  const newHelp = 'print a new token, and its hash for the access policy file';
  program
    .command('whoami')
    .description('show your authenticated identity and permissions')
    .action(action('read', printIdentity));
  program
    .command('token')
    .description('generate a bearer token')
    .addArgument(new Argument('<new>', newHelp).choices(['new']))
    .action(action('read', printNewToken));
}
