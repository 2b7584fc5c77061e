/** Defines and validates the worker's settings. */
import { totalmem } from 'node:os';
import {
  accessSettings,
  allowedOriginSettings,
  deploymentIdSetting,
  validateClusterKeySettings,
  clusterKeySettings,
  readModeSetting,
  clusterIdSetting,
} from '../platform/configuration/shared-settings.js';
import { backupDecryptionKeySetting } from '../platform/configuration/backup-decryption-key-setting.js';
import { limitSettings, limitsFromSettings } from '../platform/configuration/limit-settings.js';
import { validateTlsSettings, tlsSettings } from '../platform/configuration/tls-settings.js';
import {
  durationSetting,
  booleanSetting,
  integerSetting,
  stringSetting,
  type SettingValues,
} from '../platform/configuration/setting.js';
import { logSettings, observabilitySettings } from '../platform/configuration/observability-settings.js';
import { readSettings } from '../platform/process-lifecycle.js';
import type { Limits } from '../core/limits.js';
import { defaultMemoryLimit } from '../core/memory/memory-plan.js';

const port = { min: 0, max: 65_535 };
const name = { pattern: /^[\w.-]{1,128}$/, expected: 'at most 128 letters, digits, _ . -' };

/** Returns the memory limit of the process's cgroup in bytes, or null if it has none. */
function containerMemoryLimit(): number | null {
  const limit = process.constrainedMemory();
  return limit > 0 && limit < totalmem() ? limit : null;
}

export const workerSettings = {
  id: stringSetting({
    description: 'ID of this worker, unique in its cluster (required)',
    default: null,
    placeholder: 'ID',
    ...name,
  }),
  clusterId: clusterIdSetting,
  dataDir: stringSetting({ description: 'data directory (required)', default: null, placeholder: 'DIR' }),
  deploymentId: deploymentIdSetting,
  ...clusterKeySettings,
  ...allowedOriginSettings,
  ...accessSettings,
  waitForAccessPolicy: booleanSetting({
    description: 'reject client requests until the access policy has been received from the cluster',
    default: false,
  }),
  ...tlsSettings,
  allowUnauthenticatedLoopback: booleanSetting({
    description:
      'accept requests on --loopback-port without a token or TLS; safe only in a pod, where Kubernetes authorizes port forwarding',
    default: false,
  }),
  host: stringSetting({ description: 'address to listen on', default: '127.0.0.1', placeholder: 'HOST' }),
  port: integerSetting({ description: 'HTTP port for clients', default: 7_401, range: port }),
  peerPort: integerSetting({
    description: 'port for connections from other workers and the controller',
    default: 7_501,
    range: port,
  }),
  opsPort: integerSetting({
    description: 'additional HTTP port that serves only health checks and metrics; 0 disables it',
    default: 0,
    range: port,
  }),
  loopbackPort: integerSetting({
    description: 'additional client port on 127.0.0.1, for port forwarding; 0 disables it',
    default: 0,
    range: port,
  }),
  statusPageUrl: stringSetting({
    description: 'URL of the status page, to which the data browser at /ui/ links',
    default: null,
    placeholder: 'URL',
    pattern: /^https?:\/\/[!-~]{1,500}$/,
    expected: 'an address such as http://localhost:7400/',
  }),
  readMode: readModeSetting,
  backupCredentials: stringSetting({
    description: 'directory with S3 credentials: one file per AWS_* variable',
    default: '',
    placeholder: 'DIR',
  }),
  ...backupDecryptionKeySetting,
  handoverTimeoutMs: durationSetting({
    description: 'maximum time to wait at shutdown for primaries to be handed over to other workers',
    defaultMs: 8_000,
  }),
  shutdownDelayMs: durationSetting({
    description:
      'time to keep serving requests after the handover, so that load balancers can remove this worker',
    defaultMs: 0,
  }),
  ...logSettings,
  ...observabilitySettings,
  ...limitSettings,
  memoryLimit: { ...limitSettings.memoryLimit, defaultValue: containerMemoryLimit() ?? defaultMemoryLimit },
};

export type WorkerSettingValues = SettingValues<typeof workerSettings>;

export interface WorkerConfiguration {
  id: string;
  clusterId: string;
  dataDir: string;
  values: WorkerSettingValues;
  limits: Limits;
  warnings: string[];
}

const program = {
  name: 'kvorum-worker',
  description: 'Runs a Kvorum worker, which stores replicas and serves client requests.',
};

/** Validates the settings. Returns one message per problem. */
function validateWorkerSettings(values: WorkerSettingValues): string[] {
  const problems = [
    ...limitsFromSettings(values).problems,
    ...validateClusterKeySettings(values),
    ...validateTlsSettings(values),
  ];
  const required = { '--id': values.id, '--cluster-id': values.clusterId, '--data-dir': values.dataDir };
  for (const [name, value] of Object.entries(required)) {
    if (value === null) problems.push(`${name} is required`);
  }
  if (values.port !== 0 && values.port === values.peerPort) {
    problems.push('--port and --peer-port must differ');
  }
  return problems;
}

/** Reads the worker's configuration. Exits the process if it is invalid. */
export function readWorkerConfiguration(): WorkerConfiguration {
  const { values, warnings } = readSettings(program, workerSettings, validateWorkerSettings);
  const { id, clusterId, dataDir } = values;
  if (id === null || clusterId === null || dataDir === null)
    throw new Error('a required setting is missing after validation');
  if (values.allowUnauthenticatedLoopback && values.loopbackPort === 0)
    warnings.push('--allow-unauthenticated-loopback has no effect without --loopback-port');
  return { id, clusterId, dataDir, values, limits: limitsFromSettings(values).limits, warnings };
}
