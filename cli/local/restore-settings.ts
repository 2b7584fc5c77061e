/** The settings of `kvorum restore-cluster`. */
import { replicationFactorSetting } from '../../platform/configuration/shared-settings.js';
import { maxWorkerCount } from '../../core/ring/worker-count.js';
import { parseTarget } from '../../core/backup/target-spec.js';
import {
  backupDecryptionKeySetting,
  checkNoInlinePrivateKey,
} from '../../platform/configuration/backup-decryption-key-setting.js';
import { limitSettings, limitsFromSettings } from '../../platform/configuration/limit-settings.js';
import { integerSetting, stringSetting, type SettingValues } from '../../platform/configuration/setting.js';
import { readSettings, type StartupSettings } from '../../platform/process-lifecycle.js';

export const restoreSettings = {
  from: stringSetting({
    description: 'backup target to restore from: a directory or s3://BUCKET/PREFIX (required)',
    default: '',
    placeholder: 'TARGET',
  }),
  dataDir: stringSetting({
    description: 'new data directory for the restored cluster (required)',
    default: '',
    placeholder: 'DIR',
  }),
  backup: stringSetting({
    description: 'backup to restore, such as 2026-12-18T03-17-02Z (default: the latest complete backup)',
    default: '',
    placeholder: 'NAME',
  }),
  at: stringSetting({
    description:
      'point in time to restore, such as 2026-12-18T14:03:00Z (default: the latest recovery point)',
    default: '',
    placeholder: 'TIMESTAMP',
    pattern: /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/,
    expected: 'a timestamp with a time zone, such as 2026-12-18T14:03:00Z',
  }),
  sourceCluster: stringSetting({
    description: 'ID of the cluster or timeline to restore, if the backup target contains several',
    default: '',
    placeholder: 'ID',
  }),
  workers: integerSetting({
    description: 'number of workers',
    default: 4,
    range: { min: 1, max: maxWorkerCount },
  }),
  replicationFactor: replicationFactorSetting,
  ...backupDecryptionKeySetting,
  ...limitSettings,
};

export type RestoreSettingValues = SettingValues<typeof restoreSettings>;

const program = {
  name: 'kvorum restore-cluster',
  description: 'Creates a new local cluster from a backup.',
  commonOptions: Object.keys(restoreSettings).filter((key) => !(key in limitSettings)),
  epilog: `
Example:
  npm run restore -- --from /backups --data-dir restored
  npm start -- --data-dir restored`,
};

/** Validates the settings and returns one message per problem. */
function validateRestoreSettings(values: RestoreSettingValues): string[] {
  const { from, dataDir, at, workers, replicationFactor } = values;
  const problems: string[] = [];
  if (from === '') problems.push('--from is required: specify the backup target');
  else if (parseTarget(from) === null)
    problems.push(`--from: ${from} is neither a directory nor s3://BUCKET/PREFIX`);
  if (dataDir === '') problems.push('--data-dir is required: specify a new directory for the cluster');
  if (at !== '' && Number.isNaN(Date.parse(at))) problems.push(`--at: invalid timestamp ${at}`);
  if (replicationFactor > workers) problems.push('--replication-factor must be at most --workers');
  const keyProblem = checkNoInlinePrivateKey();
  if (keyProblem !== '') problems.push(keyProblem);
  return [...problems, ...limitsFromSettings(values).problems];
}

/** Reads the settings. Exits the process if they are invalid. */
export function readRestoreSettings(): StartupSettings<typeof restoreSettings> {
  return readSettings(program, restoreSettings, validateRestoreSettings);
}
