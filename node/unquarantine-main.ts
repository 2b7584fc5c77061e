/**
 * Entry point of `kvorum unquarantine DIR [N]`, which puts a worker's quarantined database files back into
 * use.
 */
import { DataDirectoryLockedError } from './storage/storage-error.js';
import { UnquarantineError, requestUnquarantine, unquarantine } from './storage/unquarantine.js';
import { configurationExitCode } from '../platform/configuration/configuration.js';

const usage =
  'Usage: kvorum unquarantine DIR [N]\n' +
  "  DIR  the worker's data directory, such as kvorum-data/worker-2, or /data in a pod\n" +
  '  N    number in the names of the quarantined files (default: the highest)\n';
const nextSteps =
  'When the worker starts, the controller checks the local store. If it is current, it rejoins the cluster. ' +
  'Otherwise it cannot vote, and is quarantined again once other replicas have all of its data.\n';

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
    const before = first === undefined ? '' : ` and quarantined the store that was in use (${first})`;
    return `Restored quarantined store ${restored.number} in ${dataDir}${before}.\n${nextSteps}`;
  } catch (error) {
    if (!(error instanceof DataDirectoryLockedError)) throw error;
    const requested = requestUnquarantine(dataDir, wanted);
    return (
      `The worker is running, so nothing has changed yet. Its next start restores quarantined ` +
      `store ${requested}.\nRestart it now: kubectl delete pod NAME, or Ctrl-C and npm start. ` +
      `${nextSteps}To cancel, delete ${dataDir}/take-back-${requested}.\n`
    );
  }
}

function exitWithError(text: string): never {
  process.stderr.write(text);
  process.exit(configurationExitCode);
}
