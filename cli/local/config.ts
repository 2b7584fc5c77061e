/**
 * The launcher's settings: the topology of the local cluster, and the limits that it forwards to the
 * processes.
 */
import { maxWorkerCount } from '../../core/ring/worker-count.js';
import { isPartitionCount } from '../../core/ring/hash.js';
import { validatePolicyFile } from '../../platform/access/policy-file-watcher.js';
import {
  accessSettings,
  allowedOriginSettings,
  acceptDataLossSetting,
  readModeSetting,
  partitionsSetting,
} from '../../platform/configuration/shared-settings.js';
import {
  backupDecryptionKeySetting,
  checkNoInlinePrivateKey,
} from '../../platform/configuration/backup-decryption-key-setting.js';
import { backupSettings } from '../../platform/configuration/backup-settings.js';
import { limitSettings, limitsFromSettings } from '../../platform/configuration/limit-settings.js';
import {
  durationSetting,
  booleanSetting,
  integerSetting,
  stringSetting,
  type SettingValues,
} from '../../platform/configuration/setting.js';
import { logSettings, observabilitySettings } from '../../platform/configuration/observability-settings.js';
import { validateTlsSettings, tlsSettings } from '../../platform/configuration/tls-settings.js';
import { validateCertificateFiles } from '../../platform/tls/server-certificate.js';
import { readSettings, type StartupSettings } from '../../platform/process-lifecycle.js';
import { packageVersion } from '../../platform/metrics/process-collector.js';

/** Default offset of the peer ports from the client ports. */
export const peerPortOffset = 100;

export const launcherSettings = {
  workers: integerSetting({
    description: 'number of workers; if omitted, at least as many as the data directory contains',
    default: 4,
    range: { min: 1, max: maxWorkerCount },
  }),
  replicationFactor: integerSetting({
    description: 'number of replicas per partition, saved for later starts; 0 means one per worker, up to 3',
    default: 0,
    range: { min: 0, max: 15 },
  }),
  partitions: partitionsSetting,
  dataDir: stringSetting({
    description: 'data directory, with one subdirectory per process',
    default: './kvorum-data',
    placeholder: 'DIR',
  }),
  ...allowedOriginSettings,
  ...accessSettings,
  ...tlsSettings,
  host: stringSetting({ description: 'address to listen on', default: '127.0.0.1', placeholder: 'HOST' }),
  port: integerSetting({
    description: 'HTTP port of the controller; worker N uses this port plus N',
    default: 7_400,
    range: { min: 1, max: 65_535 },
  }),
  peerPort: integerSetting({
    description: 'base port for peer connections; worker N uses this port plus N; 0 means --port plus 100',
    default: 0,
    range: { min: 0, max: 65_535 },
  }),
  readMode: readModeSetting,
  acceptDataLoss: acceptDataLossSetting,
  restart: booleanSetting({ description: 'do not restart processes that exit', default: true }),
  restartDelayMs: durationSetting({
    description: 'delay before a process that has exited is restarted',
    defaultMs: 5_000,
  }),
  logLevel: logSettings.logLevel,
  ...backupSettings,
  ...backupDecryptionKeySetting,
  ...observabilitySettings,
  ...limitSettings,
};

export type LauncherSettingValues = SettingValues<typeof launcherSettings>;

const program = {
  name: 'kvorum',
  version: packageVersion(),
  commonOptions: [
    'workers',
    'replicationFactor',
    'dataDir',
    'host',
    'port',
    'peerPort',
    'tls',
    'restart',
    'replacementDelayMs',
    'logLevel',
  ],
  description: 'Starts a local Kvorum cluster, with the controller and each worker in a separate process.',
  epilog: `
Examples:
  npm start                                        controller on port 7400, workers on 7401 to 7404
  npm start -- --workers 5 --data-dir /var/tmp/kv  five workers and another data directory
  npm start -- --no-restart --replacement-delay 10s`,
};

/**
 * Returns the base port for connections between the processes of a local cluster. Worker N accepts these
 * connections on the base port plus N.
 */
export function peerPortBase(values: Pick<LauncherSettingValues, 'port' | 'peerPort'>): number {
  return values.peerPort === 0 ? values.port + peerPortOffset : values.peerPort;
}

/** Validates the settings and returns one message per problem. */
export function validateLauncherSettings(values: LauncherSettingValues): string[] {
  const { port, workers, partitions } = values;
  const problems = limitsFromSettings(values).problems;
  if (partitions > 0 && !isPartitionCount(partitions)) problems.push('--partitions must be a power of two');
  const base = peerPortBase(values);
  if (Math.max(port, base) + workers > 65_535) problems.push('--port leaves too few ports for the workers');
  const overlap = base + workers >= port && base + 1 <= port + workers;
  if (overlap) problems.push('the port ranges of --peer-port and --port overlap');
  return problems;
}

/** Reads the launcher's configuration. Exits the process if it is invalid. */
export function readLauncherConfiguration(): StartupSettings<typeof launcherSettings> {
  return readSettings(program, launcherSettings, (values) => {
    const access = values.accessPolicyFile === '' ? '' : validatePolicyFile(values.accessPolicyFile);
    const certificate = values.tlsCert === '' || values.tlsKey === '' ? '' : validateCertificateFiles(values);
    return [
      ...validateLauncherSettings(values),
      ...validateTlsSettings(values, true),
      ...(access === '' ? [] : [`--access-policy-file: ${access}`]),
      ...(certificate === '' ? [] : [`--tls-cert: ${certificate}`]),
      ...[checkNoInlinePrivateKey()].filter((problem) => problem !== ''),
    ];
  });
}
