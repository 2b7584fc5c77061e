/**
 * Entry point of `kvorum unquarantine DIR [N]`, which returns a quarantined local store to its worker.
 */
import { DataDirectoryLockedError } from './storage/storage-error.js';
import { UnquarantineError, requestUnquarantine, unquarantine } from './storage/unquarantine.js';
import { configurationExitCode } from '../platform/configuration/configuration.js';

const usage =
  'Usage: kvorum unquarantine DIR [N]\n' +
  "  DIR  the worker's data directory, such as kvorum-data/worker-2, or /data in a pod\n" +
  '  N    number in the names of the quarantined files (default: the highest)\n';
const nextSteps =
  'When the worker starts, the controller compares the store with what is known of it: if it fits, it takes ' +
  'part again; if not, it has no vote, and is put aside again once the others hold everything.\n';

const [directory, number, ...rest] = process.argv.slice(2);
const isNumber = number === undefined || /^[1-9]\d{0,8}$/.test(number);
if (directory === undefined || directory.startsWith('-') || !isNumber || rest.length > 0)
  exitWithError(usage);
try {
  process.stdout.write(run(directory, number === undefined ? null : Number(number)));
} catch (error) {
  if (error instanceof UnquarantineError) exitWithError(`${error.message}. Nothing was changed.\n`);
  throw error;
}

function run(dataDir: string, wanted: number | null): string {
  try {
    const restored = unquarantine(dataDir, wanted);
    const [first] = restored.quarantinedFiles;
    const before = first === undefined ? '' : `, and the one that was in use was put aside (${first})`;
    return `The store that was put aside under the number ${restored.number} is back in ${dataDir}${before}.\n${nextSteps}`;
  } catch (error) {
    if (!(error instanceof DataDirectoryLockedError)) throw error;
    const requested = requestUnquarantine(dataDir, wanted);
    return (
      `The worker is running, so nothing has changed yet: its next start takes the store back that was put ` +
      `aside under the number ${requested}.\nRestart it now: kubectl delete pod NAME, or Ctrl-C and npm start. ` +
      `${nextSteps}To call it off, delete ${dataDir}/take-back-${requested}.\n`
    );
  }
}

function exitWithError(text: string): never {
  process.stderr.write(text);
  process.exit(configurationExitCode);
}
