/**
 * Entry point of `kvorum restore-cluster`, which creates a new data directory from a backup. It starts a
 * regular local cluster that performs the restore, and stops it once every partition is available. An
 * interrupted restore is resumed by rerunning the command or by running `npm start` on the directory.
 */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { BackupSelectionError, CorruptBackupError, preflightRestore } from '../../backup/index.js';
import { parseTarget } from '../../core/backup/target-spec.js';
import { formatRestoreSpec } from '../../core/backup/restore-spec.js';
import { setDecryptionKeyVariable } from '../../platform/configuration/backup-decryption-key-setting.js';
import { configurationExitCode } from '../../platform/configuration/configuration.js';
import { defaultValues } from '../../platform/configuration/setting.js';
import { failureExitCode } from '../../platform/process-lifecycle.js';
import { StartupError } from '../../platform/startup-error.js';
import { exitCodes } from '../exit-codes.js';
import { launcherSettings } from './config.js';
import {
  checkRestoreAllowed,
  DataDirectory,
  isRestoreInProgress,
  recordRestoreSource,
} from './data-directory.js';
import type { StatusDisplay } from './status-display.js';
import { stopOnInterrupt } from './interrupts.js';
import { LocalCluster } from './local-cluster.js';
import { formatSharedFlags, planProcesses, type PlannedProcess } from './process-plan.js';
import { readRestoreSettings } from './restore-settings.js';
import { findFreeBasePort } from './port-check.js';

const interruptedMessage = 'Restore interrupted. Run the same command to resume.';
/** How long a failure must persist before the restore is aborted. Read errors can be transient. */
const failureTimeoutMs = 15_000;
/**
 * Number of exits of one process after which the restore is aborted. A worker exits once to install the restored
 * files, and repeatedly while a process of an interrupted restore still locks its directory.
 */
const exitsMax = 20;

const { values, given, warnings } = readRestoreSettings();
for (const warning of warnings) process.stderr.write(`kvorum: ${warning}\n`);
setDecryptionKeyVariable(values.backupIdentity);
const directory = path.resolve(values.dataDir);
const data = await openDataDirectory();
const restartOptions = { restart: true, restartDelayMs: 500 };
const noMessages = { welcome: () => '', fullyReplicated: () => '' };
const cluster = new LocalCluster(await planFreePorts(), restartOptions, createProgressDisplay(), noMessages);
let isStopping = false;
stopOnInterrupt(() => void end(exitCodes.interrupted.code, interruptedMessage));
cluster.start();

async function openDataDirectory(): Promise<DataDirectory> {
  const { from, sourceCluster: store, backup, at, workers, replicationFactor } = values;
  const target = parseTarget(from) ?? { folder: from };
  const location = 'folder' in target ? { folder: path.resolve(target.folder) } : target;
  const instant = at === '' ? {} : { at: Date.parse(at) };
  const spec = formatRestoreSpec({ target: location, store, backup, ...instant });
  try {
    checkRestoreAllowed(directory, spec);
    // A resumed restore keeps the backup that it selected originally.
    if (!isRestoreInProgress(directory)) await checkBackupExists(spec);
    mkdirSync(directory, { recursive: true });
    recordRestoreSource(directory, spec);
    const topology = { workers, partitions: null, replicationFactor };
    return DataDirectory.open(directory, topology, workers);
  } catch (error) {
    if (!(error instanceof StartupError)) throw error;
    process.stderr.write(`kvorum restore-cluster: ${error.message}\n`);
    return process.exit(configurationExitCode);
  }
}

/** Checks that the options select a backup unambiguously. If not, exits before anything has been created. */
async function checkBackupExists(spec: string): Promise<void> {
  const report = (text: string) => process.stderr.write(`kvorum restore-cluster: ${text}\n`);
  try {
    const description = await preflightRestore(spec, (warning) => report(`warning: ${warning}`));
    process.stdout.write(`restoring ${description}\n`);
  } catch (error) {
    if (error instanceof CorruptBackupError || error instanceof BackupSelectionError)
      notifyParent(error.message);
    report((error as Error).message);
    process.stderr.write('Nothing was restored, and no directory was created.\n');
    process.exit(failureExitCode);
  }
}

/** Plans the processes on spare ports, because the damaged cluster may still be using the default ones. */
async function planFreePorts(): Promise<PlannedProcess[]> {
  const defaults = { ...defaultValues(launcherSettings), workers: data.workers };
  const planned = (port: number) => planProcesses({ ...defaults, port }, given, data);
  const portsWith = (port: number) => planned(port).flatMap(({ ports }) => ports);
  return planned(await findFreeBasePort(defaults.host, portsWith));
}

function formatSuccess(): string {
  const options = ['--data-dir', values.dataDir, ...formatSharedFlags(given)].join(' ');
  return `\nRestored the cluster into ${directory}. To start it, run:\n\n  npm start -- ${options}`;
}

/**
 * Creates the progress display, which prints what the restore is waiting for. The display
 * also stops the cluster when the restore completes or fails.
 */
function createProgressDisplay(): StatusDisplay {
  const printedStates = new Set<string>();
  let failingSince = Infinity;
  return {
    print: () => undefined,
    end: () => undefined,
    show: (processes, view) => {
      for (const { plan, state, exitCount, exitDescription } of processes) {
        if (state !== 'ended' && exitCount < exitsMax) continue;
        void end(failureExitCode, `${plan.name} ${exitDescription}. See ${plan.logFile}.`);
      }
      if (view === null || isStopping) return;
      if (view.isAvailable) return void end(0, formatSuccess());
      const { waitingFor, restoreFailure: failure } = view;
      if (waitingFor === null) return;
      // Each retry clears the failure and repeats earlier states, so only a new state counts as progress.
      const isNew = !printedStates.has(waitingFor);
      if (isNew) process.stdout.write(`waiting for ${waitingFor}\n`);
      printedStates.add(waitingFor);
      if (failure === undefined) {
        if (isNew) failingSince = Infinity;
        return;
      }
      failingSince = Math.min(failingSince, performance.now());
      if (failure.permanent || performance.now() - failingSince >= failureTimeoutMs) {
        if (failure.permanent) notifyParent(failure.message);
        void end(failureExitCode, `Nothing was restored: ${failure.message}`);
      }
    },
  };
}

/**
 * Tells the parent process over IPC why the backup can never be restored. Does nothing if there is no IPC
 * channel. `test-restore.ts` blames the backup only for these failures.
 */
function notifyParent(reason: string): void {
  process.send?.({ type: 'refused', reason }, () => undefined);
}

async function end(code: number, text: string): Promise<void> {
  if (isStopping) return;
  isStopping = true;
  await cluster.stop();
  if (code === 0) data.markRestored();
  data.close();
  (code === 0 ? process.stdout : process.stderr).write(`${text}\n`);
  process.exit(code);
}
