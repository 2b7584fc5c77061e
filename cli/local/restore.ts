/**
 * Entry point of `kvorum restore`, which creates a new data directory from a backup. It starts a regular
 * local cluster that performs the restore, and stops it once every partition is available. An interrupted
 * restore is resumed by rerunning the command or by running `npm start` on the directory.
 */
import { mkdirSync } from 'node:fs';
import path from 'node:path';
import { preflightRestore } from '../../backup/index.js';
import { parseTarget } from '../../core/backup/target-spec.js';
import { formatRestoreSpec } from '../../core/backup/restore-spec.js';
import { exportDecryptionKey } from '../../platform/configuration/backup-identity-setting.js';
import { configurationExitCode } from '../../platform/configuration/configuration.js';
import { defaultValues } from '../../platform/configuration/setting.js';
import { failureExitCode, stopOnHangUp } from '../../platform/process-lifecycle.js';
import { StartupError } from '../../platform/startup-error.js';
import { launcherSettings } from './config.js';
import { checkRestore, DataDirectory, isRestoreInProgress, recordRestoreSource } from './data-directory.js';
import type { Display } from './display.js';
import { LocalCluster } from './local-cluster.js';
import { sharedArguments, planProcesses, type PlannedProcess } from './process-plan.js';
import { readRestoreSettings } from './restore-settings.js';
import { findFreeBasePort } from './free-ports.js';

const interruptedExitCode = 130;
/** How long a failure must persist before the restore is aborted. Read errors can be transient. */
const patienceMs = 15_000;

const { values, given } = readRestoreSettings();
exportDecryptionKey(values.backupIdentity);
const folder = path.resolve(values.dataDir);
const data = await openFolder();
const cluster = new LocalCluster(await planFreePorts(), { restart: true, restartDelayMs: 500 }, progress(), {
  welcome: () => '',
  safe: () => '',
});
let isEnding = false;
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, () => void end(interruptedExitCode, 'Not finished: the same command goes on with it.'));
}
stopOnHangUp(() => void end(interruptedExitCode, ''));
cluster.start();

async function openFolder(): Promise<DataDirectory> {
  const { from, sourceCluster: store, backup, at, workers, replicationFactor } = values;
  const target = parseTarget(from) ?? { folder: from };
  const place = 'folder' in target ? { folder: path.resolve(target.folder) } : target;
  const instant = at === '' ? {} : { at: Date.parse(at) };
  const wanted = formatRestoreSpec({ target: place, store, backup, ...instant });
  try {
    checkRestore(folder, wanted);
    // A resumed restore keeps the backup that it selected originally.
    if (!isRestoreInProgress(folder)) await lookFor(wanted);
    mkdirSync(folder, { recursive: true });
    recordRestoreSource(folder, wanted);
    const shape = { workers, partitions: null, replicationFactor };
    const partitions = launcherSettings.partitions.defaultValue;
    return DataDirectory.open(folder, shape, { partitions, workers });
  } catch (error) {
    if (!(error instanceof StartupError)) throw error;
    process.stderr.write(`kvorum-restore: ${error.message}\n`);
    return process.exit(configurationExitCode);
  }
}

/** Checks that the options select a backup unambiguously. If not, exits before anything has been created. */
async function lookFor(wanted: string): Promise<void> {
  const report = (text: string) => process.stderr.write(`kvorum-restore: ${text}\n`);
  try {
    const description = await preflightRestore(wanted, (warning) => report(`warning: ${warning}`));
    process.stdout.write(`restoring ${description}\n`);
  } catch (error) {
    report((error as Error).message);
    process.stderr.write('Nothing was restored, and nothing was made for it.\n');
    process.exit(failureExitCode);
  }
}

/** Plans the processes on spare ports, because the damaged cluster may still be using the default ones. */
async function planFreePorts(): Promise<PlannedProcess[]> {
  const usual = { ...defaultValues(launcherSettings), workers: data.workers };
  const planned = (port: number) => planProcesses({ ...usual, port }, given, data);
  return planned(await findFreeBasePort(usual.host, (port) => planned(port).flatMap(({ ports }) => ports)));
}

function doneText(): string {
  const options = ['--data-dir', values.dataDir, ...sharedArguments(given)].join(' ');
  return `\n${folder} holds the store. Start it:\n\n  npm start -- ${options}`;
}

/**
 * Returns a display that prints each new state, and stops the cluster when the restore completes or fails.
 */
function progress(): Display {
  const told = new Set<string>();
  let failingSince = Infinity;
  return {
    say: () => undefined,
    end: () => undefined,
    show: (_processes, view) => {
      if (view === null || isEnding) return;
      if (view.isUsable) return void end(0, doneText());
      const { waitingFor, restoreFailure: failure } = view;
      if (waitingFor === null) return;
      // Each retry clears the failure and repeats earlier states, so only a new state counts as progress.
      const isNew = !told.has(waitingFor);
      if (isNew) process.stdout.write(`waiting for ${waitingFor}\n`);
      told.add(waitingFor);
      if (failure !== undefined) failingSince = Math.min(failingSince, performance.now());
      else if (isNew) failingSince = Infinity;
      if (failure !== undefined && (failure.permanent || performance.now() - failingSince >= patienceMs))
        void end(failureExitCode, `Nothing was restored: ${failure.message}`);
    },
  };
}

async function end(code: number, text: string): Promise<void> {
  if (isEnding) return;
  isEnding = true;
  await cluster.stop();
  if (code === 0) data.restored();
  data.close();
  (code === 0 ? process.stdout : process.stderr).write(`${text}\n`);
  process.exit(code);
}
