/**
 * A helper process that runs many CLI commands, avoiding half a second of startup CPU time for each. It
 * receives the commands in an IPC message and replies with their exit codes. Its stdout contains only their
 * output.
 */
import { toCommandOutcome, exitCodes } from '../../../cli/exit-codes.js';
import { createProgram } from '../../../cli/root-command.js';

export type Commands = readonly (readonly string[])[];

const concurrent = 8;

function codeOf(args: readonly string[]): Promise<number> {
  return new Promise((resolve, reject) => {
    const program = createProgram(async (isWrite, work) => {
      const ending = await work().catch((error: unknown) => toCommandOutcome(error, isWrite));
      resolve(typeof ending === 'number' ? ending : exitCodes[ending].code);
    });
    program.parseAsync(args, { from: 'user' }).catch(reject);
  });
}

process.setMaxListeners(0);
process.once('message', (commands: Commands) => {
  const codes: number[] = [];
  const left = [...commands.entries()];
  const work = async () => {
    for (let next = left.shift(); next !== undefined; next = left.shift())
      codes[next[0]] = await codeOf(next[1]);
  };
  void Promise.all(Array.from({ length: concurrent }, work)).then(() =>
    process.send?.(codes, () => process.exit()),
  );
});
