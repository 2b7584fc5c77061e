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
    description: 'name of this worker in its cluster (required)',
    default: null,
    placeholder: 'ID',
    ...name,
  }),
  clusterId: text({
    description: 'the cluster that it belongs to (required)',
    default: null,
    placeholder: 'ID',
    ...identifier,
  }),
  dataDir: text({ description: 'folder of its store (required)', default: null, placeholder: 'DIR' }),
  home: homeSetting,
  ...keySettings,
  ...doorSettings,
  ...accessSettings,
  waitForAccess: flag({
    description: 'the controller says who may do what, and nobody is let in before',
    default: false,
  }),
  ...tlsSettings,
  localDoor: flag({
    description:
      'requests over the loopback address need neither token nor TLS: in a pod alone, where Kubernetes has checked them',
    default: false,
  }),
  host: text({ description: 'address to listen on', default: '127.0.0.1', placeholder: 'HOST' }),
  port: integer({ description: 'port for clients (HTTP)', default: 7_401, range: port }),
  peerPort: integer({
    description: 'port for other workers and the controller',
    default: 7_501,
    range: port,
  }),
  opsPort: integer({
    description: 'port for probes and metrics alone, which --port answers too; 0 for none',
    default: 0,
    range: port,
  }),
  livePage: text({
    description: 'address of the live page, to which the data browser at /ui/ has a link',
    default: null,
    placeholder: 'URL',
    pattern: /^https?:\/\/[!-~]{1,500}$/,
    expected: 'an address such as http://localhost:7400/',
  }),
  reads: readsSetting,
  backupCredentials: text({
    description: 'folder with a file for each AWS_… variable that backups need',
    default: '',
    placeholder: 'DIR',
  }),
  ...backupIdentitySetting,
  handoverMs: duration({
    description: 'how long a worker that was told to stop waits for its primaries to be handed over',
    defaultMs: 8_000,
  }),
  lingerMs: duration({
    description: 'how long it then goes on answering, while load balancers forget it',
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
  description: 'A worker of a Kvorum cluster: stores and serves keys.',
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
