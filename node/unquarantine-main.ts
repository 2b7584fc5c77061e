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
const whatFollows =
  'When the worker starts, the controller compares the store with what is known of it: if it fits, it takes ' +
  'part again; if not, it has no vote, and is put aside again once the others hold everything.\n';

const [folder, number, ...rest] = process.argv.slice(2);
const isNumber = number === undefined || /^[1-9]\d{0,8}$/.test(number);
if (folder === undefined || folder.startsWith('-') || !isNumber || rest.length > 0) refuse(usage);
try {
  process.stdout.write(run(folder, number === undefined ? null : Number(number)));
} catch (error) {
  if (error instanceof UnquarantineError) refuse(`${error.message}. Nothing was changed.\n`);
  throw error;
}

function run(of: string, wanted: number | null): string {
  try {
    const taken = unquarantine(of, wanted);
    const [first] = taken.putAside;
    const before = first === undefined ? '' : `, and the one that was in use was put aside (${first})`;
    return `The store that was put aside under the number ${taken.number} is back in ${of}${before}.\n${whatFollows}`;
  } catch (error) {
    if (!(error instanceof DataDirectoryLockedError)) throw error;
    const asked = requestUnquarantine(of, wanted);
    return (
      `The worker is running, so nothing has changed yet: its next start takes the store back that was put ` +
      `aside under the number ${asked}.\nRestart it now: kubectl delete pod NAME, or Ctrl-C and npm start. ` +
      `${whatFollows}To call it off, delete ${of}/take-back-${asked}.\n`
    );
  }
}

function refuse(text: string): never {
  process.stderr.write(text);
  process.exit(configurationExitCode);
}
