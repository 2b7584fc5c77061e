/** The settings of `kvorum restore`. */
import { parseTarget } from '../core/backup/target-spec.js';
import { backupIdentitySetting, identityProblem } from '../platform/configuration/backup-identity-setting.js';
import { limitSettings, limitsOf } from '../platform/configuration/limit-settings.js';
import { integer, text } from '../platform/configuration/setting.js';
import { readSettings } from '../platform/program.js';
import type { StartedWith } from '../platform/program.js';
import type { Values } from '../platform/configuration/setting.js';

export const restoreSettings = {
  from: text({
    description: 'where the backups are: a folder, or s3://BUCKET/PREFIX (required)',
    default: '',
    placeholder: 'PLACE',
  }),
  dataDir: text({ description: 'a new folder for the store (required)', default: '', placeholder: 'DIR' }),
  backup: text({
    description: 'name of the backup, such as 2026-12-18T03-17-02Z; without it the newest that is whole',
    default: '',
    placeholder: 'NAME',
  }),
  at: text({
    description: 'the instant to go back to, such as 2026-12-18T14:03:00Z; without it the newest',
    default: '',
    placeholder: 'TIME',
    pattern: /^\d{4}-\d\d-\d\dT\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/,
    expected: 'a time with its zone, such as 2026-12-18T14:03:00Z',
  }),
  store: text({
    description: 'the cluster or timeline to restore, if the target has several',
    default: '',
    placeholder: 'ID',
  }),
  workers: integer({ description: 'number of workers', default: 4, range: { min: 1, max: 64 } }),
  replicationFactor: integer({
    description: 'replicas of each partition; 0: as many as workers, up to 3',
    default: 0,
    range: { min: 0, max: 15 },
  }),
  ...backupIdentitySetting,
  ...limitSettings,
};

export type RestoreValues = Values<typeof restoreSettings>;

const program = {
  name: 'kvorum-restore',
  description: 'Makes a new store on this machine from a backup: the store as it was at one instant.',
  usual: Object.keys(restoreSettings).filter((key) => !(key in limitSettings)),
  closing: `
  npm run restore -- --from /backups --data-dir new-folder
  npm start -- --data-dir new-folder`,
};

/** Validates the settings and returns one message per problem. */
export function restoreProblems({ from, dataDir, at, workers, replicationFactor }: RestoreValues): string[] {
  const problems: string[] = [];
  if (from === '') problems.push('--from must say where the backups are');
  else if (parseTarget(from) === null)
    problems.push(`--from: ${from} is neither a folder nor s3://BUCKET/PREFIX`);
  if (dataDir === '') problems.push('--data-dir must name a new folder for the store');
  if (at !== '' && Number.isNaN(Date.parse(at))) problems.push(`--at: there is no time ${at}`);
  if (replicationFactor > workers) problems.push('--replication-factor must be at most --workers');
  const exposed = identityProblem();
  if (exposed !== '') problems.push(exposed);
  return problems;
}

/** Reads the settings. Exits the process if they are invalid. */
export function readRestoreSettings(): StartedWith<typeof restoreSettings> {
  return readSettings(program, restoreSettings, (values) => [
    ...restoreProblems(values),
    ...limitsOf(values).problems,
  ]);
}
