/**
 * The `token new` and `whoami` commands: generate a token, and show the caller's identity and permissions.
 */
import { Argument, type Command } from 'commander';
import { whoami } from '../../client/src/index.js';
import { hashToken, generateToken } from '../../platform/access/static-token.js';
import type { CommandOutcome } from '../exit-codes.js';
import { writeData, writeJson } from '../output.js';
import { createClient, type ConnectionOptions } from '../connection/connection-options.js';
import type { CommandRunner } from './definition.js';

/** Prints a new token, and its hash for the access policy file. Does not contact a cluster. */
async function printNewToken({ output }: ConnectionOptions): Promise<CommandOutcome> {
  const token = generateToken();
  const tokenSha256 = hashToken(token);
  if (output === 'json') await writeJson({ token, tokenSha256 });
  else await writeData(`${token}\ntokenSha256: '${tokenSha256}'\n`);
  return 'done';
}

async function printIdentity(options: ConnectionOptions): Promise<CommandOutcome> {
  const identity = await whoami(createClient(options));
  if (options.output === 'json') await writeJson(identity);
  else {
    const rules = identity.rules.map(
      ({ keys, verbs }) => `  ${verbs.join(', ')}: ${keys.join(' ') || '(cluster-wide)'}\n`,
    );
    await writeData(`${identity.subject}\n${rules.join('')}`);
  }
  return 'done';
}

/** Registers `whoami` and `token`. */
export function addAuthCommands(program: Command, run: CommandRunner): void {
  program
    .command('whoami')
    .description('show your authenticated identity and permissions')
    .action((_options, command: Command) =>
      run(false, () => printIdentity(command.optsWithGlobals<ConnectionOptions>())),
    );
  program
    .command('token')
    .description('generate a bearer token')
    .addArgument(
      new Argument('<new>', 'print a new token, and its hash for the access policy file').choices(['new']),
    )
    .action((_new, _options, command: Command) =>
      run(false, () => printNewToken(command.optsWithGlobals<ConnectionOptions>())),
    );
}
