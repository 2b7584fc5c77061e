/** Defines and validates the worker's settings. */
import { accessSettings } from '../platform/configuration/access-settings.js';
import { backupIdentitySetting } from '../platform/configuration/backup-identity-setting.js';
import { limitSettings, limitsOf } from '../platform/configuration/limit-settings.js';
import { doorSettings } from '../platform/configuration/door-settings.js';
import { homeSetting } from '../platform/configuration/home-setting.js';
import { keyProblems, keySettings } from '../platform/configuration/key-settings.js';
import { tlsProblems, tlsSettings } from '../platform/configuration/tls-settings.js';
import { readsSetting } from '../platform/configuration/reads-setting.js';
import { duration, flag, integer, text } from '../platform/configuration/setting.js';
import { logSettings, observabilitySettings } from '../platform/configuration/observability-settings.js';
import { readSettings } from '../platform/program.js';
import type { Limits } from '../core/limits.js';
import type { Values } from '../platform/configuration/setting.js';

const port = { min: 0, max: 65_535 };
const identifier = { pattern: /^[!-~]{1,128}$/, expected: 'at most 128 ASCII characters without spaces' };
const name = { pattern: /^[\w.-]{1,128}$/, expected: 'at most 128 letters, digits, _ . -' };

export const workerSettings = {
  id: text({
    description: 'ID of this worker, unique in its cluster (required)',
    default: null,
    placeholder: 'ID',
    ...name,
  }),
  clusterId: text({
    description: 'ID of the cluster (required)',
    default: null,
    placeholder: 'ID',
    ...identifier,
  }),
  dataDir: text({ description: 'data directory (required)', default: null, placeholder: 'DIR' }),
  deploymentId: homeSetting,
  ...keySettings,
  ...doorSettings,
  ...accessSettings,
  waitForAccessPolicy: flag({
    description: 'reject client requests until the access policy has been received from the cluster',
    default: false,
  }),
  ...tlsSettings,
  allowUnauthenticatedLoopback: flag({
    description:
      'accept loopback requests without a token or TLS; safe only in a pod, where Kubernetes authorizes port forwarding',
    default: false,
  }),
  host: text({ description: 'address to listen on', default: '127.0.0.1', placeholder: 'HOST' }),
  port: integer({ description: 'HTTP port for clients', default: 7_401, range: port }),
  peerPort: integer({
    description: 'port for connections from other workers and the controller',
    default: 7_501,
    range: port,
  }),
  opsPort: integer({
    description: 'additional HTTP port that serves only health checks and metrics; 0 disables it',
    default: 0,
    range: port,
  }),
  statusPageUrl: text({
    description: 'URL of the status page, to which the data browser at /ui/ links',
    default: null,
    placeholder: 'URL',
    pattern: /^https?:\/\/[!-~]{1,500}$/,
    expected: 'an address such as http://localhost:7400/',
  }),
  readMode: readsSetting,
  backupCredentials: text({
    description: 'directory with S3 credentials: one file per AWS_* variable',
    default: '',
    placeholder: 'DIR',
  }),
  ...backupIdentitySetting,
  handoverTimeoutMs: duration({
    description: 'maximum time to wait at shutdown for primaries to be handed over to other workers',
    defaultMs: 8_000,
  }),
  shutdownDelayMs: duration({
    description:
      'time to keep serving requests after the handover, so that load balancers can remove this worker',
    defaultMs: 0,
  }),
  ...logSettings,
  ...observabilitySettings,
  ...limitSettings,
};

export type WorkerValues = Values<typeof workerSettings>;

export interface WorkerConfiguration {
  id: string;
  clusterId: string;
  dataDir: string;
  values: WorkerValues;
  limits: Limits;
  warnings: string[];
}

const program = {
  name: 'kvorum-worker',
  description: 'Runs a Kvorum worker, which stores replicas and serves client requests.',
};

/** Validates the settings. Returns one message per problem. */
export function workerProblems(values: WorkerValues): string[] {
  const problems = [...limitsOf(values).problems, ...keyProblems(values), ...tlsProblems(values)];
  const required = { '--id': values.id, '--cluster-id': values.clusterId, '--data-dir': values.dataDir };
  for (const [name, value] of Object.entries(required)) {
    if (value === null) problems.push(`${name} must be given`);
  }
  if (values.port !== 0 && values.port === values.peerPort) {
    problems.push('--port and --peer-port must differ');
  }
  return problems;
}

/** Reads the worker's configuration. Exits the process if it is invalid. */
export function readWorkerConfiguration(): WorkerConfiguration {
  const { values, warnings } = readSettings(program, workerSettings, workerProblems);
  const { id, clusterId, dataDir } = values;
  if (id === null || clusterId === null || dataDir === null) throw new Error('checked before');
  return { id, clusterId, dataDir, values, limits: limitsOf(values).limits, warnings };
}
