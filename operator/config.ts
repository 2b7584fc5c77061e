/** Defines and validates the controller's settings. */
import { maxWorkerCount } from '../core/ring/worker-count.js';
import { isPartitionCount } from '../core/ring/hash.js';
import { limitSettings, limitsFromSettings } from '../platform/configuration/limit-settings.js';
import { backupSettings } from '../platform/configuration/backup-settings.js';
import {
  acceptDataLossSetting,
  allowedOriginSettings,
  deploymentIdSetting,
  validateClusterKeySettings,
  clusterKeySettings,
  restoreSetting,
  partitionsSetting,
  replicationFactorSetting,
  clusterIdSetting,
} from '../platform/configuration/shared-settings.js';
import {
  enumSetting,
  booleanSetting,
  integerSetting,
  listSetting,
  stringSetting,
  type SettingValues,
} from '../platform/configuration/setting.js';
import { logSettings, observabilitySettings } from '../platform/configuration/observability-settings.js';
import { readSettings } from '../platform/process-lifecycle.js';
import { validateCronExpression } from './backup/cron-schedule.js';
import { parseWorkerListEntry } from './worker-list.js';
import { parseRestoreSpec } from '../core/backup/restore-spec.js';
import { parseTarget } from '../core/backup/target-spec.js';
import type { Limits } from '../core/limits.js';

/** Deployment modes. The mode determines where workers run and how the controller discovers them. */
export const deploymentModes = ['local', 'kubernetes'] as const;

/**
 * Returns the deployment mode. It is read first, and only from the environment, because the other settings
 * depend on it.
 */
export function getDeploymentMode(environment: Readonly<Record<string, string | undefined>>): string {
  return environment.KVORUM_MODE ?? 'local';
}

const mode = enumSetting({
  description: 'deployment mode; can be set only with KVORUM_MODE',
  default: 'local',
  choices: deploymentModes,
});

/** Settings that the controller process has in both local and Kubernetes mode. */
export const processSettings = {
  mode,
  ...allowedOriginSettings,
  host: stringSetting({ description: 'address to listen on', default: '127.0.0.1', placeholder: 'HOST' }),
  port: integerSetting({
    description: 'HTTP port for the status page, the status API and metrics',
    default: 7_400,
    range: { min: 0, max: 65_535 },
  }),
  ...logSettings,
  ...observabilitySettings,
  ...limitSettings,
};

/** Settings of the controller in local mode. */
export const controllerSettings = {
  clusterId: clusterIdSetting,
  dataDir: stringSetting({
    description: 'directory in which the ring configuration is stored (required)',
    default: null,
    placeholder: 'DIR',
  }),
  deploymentId: deploymentIdSetting,
  ...clusterKeySettings,
  workers: listSetting({
    description: 'comma-separated workers, each as ID@HOST:PEERPORT:CLIENTPORT[/ZONE] (required)',
    placeholder: 'LIST',
    parseItem: parseWorkerListEntry,
  }),
  partitions: partitionsSetting,
  replicationFactor: replicationFactorSetting,
  clientTls: booleanSetting({ description: 'advertise https URLs for the workers', default: false }),
  acceptDataLoss: acceptDataLossSetting,
  restore: restoreSetting,
  ...backupSettings,
  ...processSettings,
};

export type ControllerSettingValues = SettingValues<typeof controllerSettings>;

export interface ControllerConfiguration {
  clusterId: string;
  dataDir: string;
  values: ControllerSettingValues;
  limits: Limits;
  warnings: string[];
}

const program = {
  name: 'kvorum-controller',
  description:
    'Runs the Kvorum controller, which places replicas, selects primaries and repairs the cluster.',
};

/** Validates the settings and returns one message per problem. */
export function validateControllerSettings(values: ControllerSettingValues): string[] {
  const problems = [...limitsFromSettings(values).problems, ...validateClusterKeySettings(values)];
  if (values.clusterId === null) problems.push('--cluster-id is required');
  if (values.dataDir === null) problems.push('--data-dir is required');
  if (values.restore !== '' && parseRestoreSpec(values.restore) === null)
    problems.push('--restore is not a valid restore specification');
  if (values.backupTarget !== '' && parseTarget(values.backupTarget) === null)
    problems.push('--backup-target must be a directory, or a URL such as s3://BUCKET/PREFIX');
  const cronProblem = validateCronExpression(values.backupSchedule);
  if (cronProblem !== '') problems.push(`--backup-schedule: ${cronProblem}`);
  if (values.workers.length === 0) problems.push('--workers must list at least one worker');
  if (values.workers.length > maxWorkerCount)
    problems.push(`--workers must list at most ${maxWorkerCount} workers`);
  const ids = values.workers.map(({ id }) => id);
  if (new Set(ids).size < ids.length) problems.push('--workers contains a duplicate worker ID');
  if (values.partitions > 0 && !isPartitionCount(values.partitions))
    problems.push('--partitions must be a power of two');
  if (values.workers.length > 0 && values.replicationFactor > values.workers.length) {
    problems.push(`--replication-factor must be at most the number of workers, ${values.workers.length}`);
  }
  return problems;
}

/** Reads the controller's configuration. Exits the process if it is invalid. */
export function readControllerConfiguration(): ControllerConfiguration {
  const { values, warnings } = readSettings(program, controllerSettings, validateControllerSettings);
  const { clusterId, dataDir } = values;
  if (clusterId === null || dataDir === null) throw new Error('--cluster-id and --data-dir are required');
  return { clusterId, dataDir, values, limits: limitsFromSettings(values).limits, warnings };
}
