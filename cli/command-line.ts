/** Runs the CLI command and maps every outcome to an exit code. */
import { CommanderError } from 'commander';
import { KvorumError } from '../client/src/index.js';
import { enforceTlsVerification } from '../platform/tls/enforce-verification.js';
import { toCommandOutcome, exitCodes, type CommandOutcome } from './exit-codes.js';
import { printNotice } from './output.js';
import { createProgram } from './root-command.js';
import { isDefaultCluster } from './connection/connection-options.js';

const hint = 'run `kvorum start` to start a local cluster, or set --endpoint or KVORUM_URL';

export async function runCommandLine(): Promise<never> {
  // Node.js would exit with code 1, which this CLI reserves for a negative result.
  process.on('uncaughtException', (error) => fail(error, true));
  // Ignore output errors such as a closed pipe or a full disk. The exit code still reports the result.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
  for (const warning of enforceTlsVerification()) printNotice(`warning: ${warning}`);
  const program = createProgram(async (isWrite, work) => {
    try {
      exit(await work());
    } catch (error) {
      const isUnreachable = error instanceof KvorumError && error.code === 'no-response';
      fail(error, isWrite, isUnreachable && isDefaultCluster(program.opts()) ? hint : '');
    }
  });
  try {
    await program.parseAsync();
    return exit('usage');
  } catch (error) {
    // Commander has already printed the message.
    if (error instanceof CommanderError) return exit(error.exitCode === 0 ? 'done' : 'usage');
    return fail(error, true);
  }
}

function fail(error: unknown, isWrite: boolean, advice = ''): never {
  printNotice(error instanceof Error ? error.message : String(error));
  if (advice !== '') printNotice(advice);
  return exit(toCommandOutcome(error, isWrite));
}

function exit(outcome: CommandOutcome | number): never {
  process.exit(typeof outcome === 'number' ? outcome : exitCodes[outcome].code);
}
