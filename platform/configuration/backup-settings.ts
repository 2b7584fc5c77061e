/** Settings for the automatic backups of a local cluster: target, schedule, retention and encryption. */
import { duration, listOf, SettingError, text } from './setting.js';

const group = 'Backups:';
const count = '(last|hourly|daily|weekly|monthly|yearly)=\\d{1,4}';

export const backupSettings = {
  backupTo: text({
    description: 'where backups go: a folder, or s3://BUCKET/PREFIX; none are made if it is left out',
    default: '',
    placeholder: 'TARGET',
    group,
  }),
  backupAt: text({
    description: 'when, as cron writes it: minute hour day month weekday, in UTC',
    default: '17 3 * * *',
    placeholder: 'TIMES',
    group,
  }),
  backupKeep: text({
    description: 'good backups that stay, of: last hourly daily weekly monthly yearly',
    default: 'daily=7,weekly=4,monthly=6',
    placeholder: 'COUNTS',
    pattern: new RegExp(`^${count}(,${count})*$`),
    expected: 'counts such as daily=7,weekly=4',
    group,
  }),
  backupEncryptTo: listOf({
    description: 'public keys of age, separated by commas: whoever has a private one can read the backups',
    placeholder: 'KEYS',
    parseItem: recipientOf,
    group,
  }),
  backupLogEveryMs: duration({
    description: 'how often what was written since the last backup follows it to its target',
    defaultMs: 60_000,
    range: { min: 1_000, max: 3_600_000 },
    group,
  }),
  backupLogKeepMs: duration({
    description: 'any instant of so long can be restored; 0: only those of the backups',
    defaultMs: 7 * 86_400_000,
    range: { min: 0, max: 366 * 86_400_000 },
    group,
  }),
};

/**
 * A syntax check only. The age library validates keys fully, but is large and is loaded only for encryption.
 */
const recipient = /^age1[02-9ac-hj-np-z]{58,}$/;

function recipientOf(key: string): string {
  if (recipient.test(key)) return key;
  throw new SettingError(`must be public keys of age, such as age1…, not '${key}'`);
}
