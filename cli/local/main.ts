/**
 * Entry point of `npm start`. Starts the processes of a local cluster, displays their status, restarts them
 * when they exit, and shuts them down in order. It is only a supervisor and takes no part in the protocol.
 */
import { hostname } from 'node:os';
import path from 'node:path';
import { validateLauncherSettings, readLauncherConfiguration, type LauncherSettingValues } from './config.js';
import { DataDirectory } from './data-directory.js';
import { createStatusDisplay } from './status-display.js';
import { stopOnInterrupt } from './interrupts.js';
import { LocalCluster } from './local-cluster.js';
import { ensureLocalCertificate } from './local-certificate.js';
import { checkPortsFree } from './port-check.js';
import { planProcesses } from './process-plan.js';
import { formatFullyReplicatedNotice, formatWelcomeMessage } from './welcome-message.js';
import { setDecryptionKeyVariable } from '../../platform/configuration/backup-decryption-key-setting.js';
import { configurationExitCode } from '../../platform/configuration/configuration.js';
import { effectiveTlsMode } from '../../platform/configuration/tls-settings.js';
import { failureExitCode } from '../../platform/process-lifecycle.js';
import type { CertificateFiles } from '../../platform/tls/server-certificate.js';
import { StartupError } from '../../platform/startup-error.js';

/**
 * Time after a shutdown signal during which further signals are ignored, in milliseconds. One Ctrl-C arrives
 * twice: from the terminal and from npm.
 */
const duplicateSignalMs = 500;

const { values: configured, given, warnings } = readLauncherConfiguration();
for (const warning of warnings) process.stderr.write(`kvorum: ${warning}\n`);
setDecryptionKeyVariable(configured.backupIdentity);
const directory = path.resolve(configured.dataDir);
const data = openDataDirectory(configured);
const values = { ...configured, workers: data.workers };
const problems = validateLauncherSettings(values);
if (problems.length > 0) exitWithProblems(problems);
const certificate = resolveCertificate(values);
const planned = planProcesses(values, given, data, certificate);
const ports = planned.flatMap((plan) => plan.ports);
const portProblem = await checkPortsFree(values.host, ports);
if (portProblem !== null) exitWithProblems([portProblem]);

const { restart, restartDelayMs } = values;
/**
 * Name of the container in which this process runs, or '' outside a container. The process is assumed to run
 * in a container if its PID is 1. The host name then serves as the container name.
 */
const container = process.pid === 1 ? hostname() : '';
const requirements = { requiresToken: values.accessPolicyFile !== '', ca: certificate?.ca, container };
const cluster = new LocalCluster(planned, { restart, restartDelayMs }, createStatusDisplay(process.stdout), {
  welcome(processes, view) {
    // This start may have completed an interrupted restore.
    data.markRestored();
    return formatWelcomeMessage(processes, view, directory, requirements);
  },
  fullyReplicated: (processes) => formatFullyReplicatedNotice(processes, container),
});
// If this process exits in any other way, its children exit too, because their IPC channel closes.
let stoppingSince: number | null = null;
stopOnInterrupt(stop);
cluster.start();

function openDataDirectory({ workers, partitions, replicationFactor }: LauncherSettingValues): DataDirectory {
  const requested = {
    workers: given.has('workers') ? workers : null,
    partitions: partitions === 0 ? null : partitions,
    replicationFactor: given.has('replicationFactor') ? replicationFactor : null,
  };
  try {
    return DataDirectory.open(directory, requested, workers);
  } catch (error) {
    if (error instanceof StartupError) return exitWithProblems([error.message]);
    throw error;
  }
}

/** Returns the user's certificate or one from the data directory's own CA; null if TLS is disabled. */
function resolveCertificate(given: LauncherSettingValues): (CertificateFiles & { ca?: string }) | null {
  if (effectiveTlsMode(given) === 'none') return null;
  return given.tlsCert === '' ? ensureLocalCertificate(directory, given.host) : given;
}

function exitWithProblems(problems: readonly string[]): never {
  for (const problem of problems) process.stderr.write(`kvorum: ${problem}\n`);
  process.exit(configurationExitCode);
}

function stop(signal: string): void {
  const now = performance.now();
  if (stoppingSince === null) {
    stoppingSince = now;
    process.stdout.write(
      `\n${signal}: shutting down gracefully; repeat the signal to force an immediate exit\n`,
    );
    void cluster.stop().then((isComplete) => {
      data.close();
      process.stdout.write('stopped\n');
      if (isComplete || values.backupTarget === '' || values.logArchiveRetentionMs === 0) process.exit(0);
      process.stderr.write(
        'kvorum: the final restore point is missing or premature, so the backup may lack the latest writes. ' +
          `They remain in ${directory}. See ${data.logFile('controller')}.\n`,
      );
      process.exit(failureExitCode);
    });
  } else if (now - stoppingSince > duplicateSignalMs) {
    cluster.killAll();
    process.exit(1);
  }
}
