/**
 * The `token new` and `whoami` commands: generate a token, and show the caller's identity and permissions.
 */
import { Argument } from 'commander';
import type { Command } from 'commander';
import { whoami } from '../../client/index.js';
import { hashOfToken, newToken } from '../../platform/access/static-token.js';
import type { Ending } from '../exit-codes.js';
import { writeData, writeJson } from '../output.js';
import { storeOf } from '../connection/connection-options.js';
import type { StoreOptions } from '../connection/connection-options.js';
import type { Run } from './definition.js';

/** Prints a new token, and its hash for the access policy file. Does not contact a cluster. */
async function makeToken({ output }: StoreOptions): Promise<Ending> {
  const token = newToken();
  const tokenSha256 = hashOfToken(token);
  if (output === 'json') await writeJson({ token, tokenSha256 });
  else await writeData(`${token}\ntokenSha256: '${tokenSha256}'\n`);
  return 'done';
}

async function whoAmI(options: StoreOptions): Promise<Ending> {
  const identity = await whoami(storeOf(options));
  if (options.output === 'json') await writeJson(identity);
  else {
    const rules = identity.rules.map(
      ({ keys, verbs }) => `  ${verbs.join(', ')}: ${keys.join(' ') || 'the store'}\n`,
    );
    await writeData(`${identity.subject}\n${rules.join('')}`);
  }
  return 'done';
}

/** Registers `whoami` and `token`. */
export function addAuthCommands(program: Command, run: Run): void {
  program
    .command('whoami')
    .description('show your authenticated identity and permissions')
    .action((_options, command: Command) =>
      run(false, () => whoAmI(command.optsWithGlobals<StoreOptions>())),
    );
  program
    .command('token')
    .description('generate a bearer token')
    .addArgument(
      new Argument('<new>', 'print a new token, and its hash for the access policy file').choices(['new']),
    )
    .action((_new, _options, command: Command) =>
      run(false, () => makeToken(command.optsWithGlobals<StoreOptions>())),
    );
}
