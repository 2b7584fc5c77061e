/** Settings for the automatic backups of a local cluster: target, schedule, retention and encryption. */
import { durationSetting, listSetting, SettingError, stringSetting } from './setting.js';

const group = 'Backups:';
const count = '(last|hourly|daily|weekly|monthly|yearly)=\\d{1,4}';

export const backupSettings = {
  backupTarget: stringSetting({
    description: 'directory or s3://BUCKET/PREFIX for scheduled backups; without one, they are disabled',
    default: '',
    placeholder: 'TARGET',
    group,
  }),
  backupSchedule: stringSetting({
    description: 'backup schedule as a cron expression (minute hour day month weekday), in UTC',
    default: '17 3 * * *',
    placeholder: 'CRON',
    group,
  }),
  backupRetention: stringSetting({
    description:
      'number of successful backups to retain per period: last, hourly, daily, weekly, monthly, yearly',
    default: 'daily=7,weekly=4,monthly=6',
    placeholder: 'COUNTS',
    pattern: new RegExp(`^${count}(,${count})*$`),
    expected: 'counts such as daily=7,weekly=4',
    group,
  }),
  backupRecipients: listSetting({
    description:
      'comma-separated age public keys with which to encrypt backups; without any, backups are not encrypted',
    placeholder: 'KEYS',
    parseItem: parseRecipient,
    group,
  }),
  logArchiveIntervalMs: durationSetting({
    description: 'interval at which committed writes are archived to the backup target',
    defaultMs: 60_000,
    range: { min: 1_000, max: 3_600_000 },
    group,
  }),
  logArchiveRetentionMs: durationSetting({
    description: 'length of the point-in-time recovery window; 0 disables the log archive',
    defaultMs: 7 * 86_400_000,
    range: { min: 0, max: 366 * 86_400_000 },
    group,
  }),
};

/**
 * Matches a public key of the `age` encryption tool, which is used to encrypt backups. This syntax check
 * avoids loading the large `age` library just to validate a setting.
 */
const recipient = /^age1[02-9ac-hj-np-z]{58,}$/;

function parseRecipient(key: string): string {
  if (recipient.test(key)) return key;
  throw new SettingError(`must be age public keys, such as age1…, not '${key}'`);
}
