/**
 * The setting for the private key that decrypts backups. The environment variable may contain the key itself.
 * The command-line flag accepts only a file name, because all users of a host can see command lines.
 */
import path from 'node:path';
import { stringSetting } from './setting.js';

/** Environment variable with the decryption key or its location. Child processes inherit it. */
export const decryptionKeyVariable = 'KVORUM_BACKUP_IDENTITY';

/** Environment variable with the directory of the bucket credentials. See `backup/targets/s3-target.ts`. */
export const backupCredentialsVariable = 'KVORUM_BACKUP_CREDENTIALS';

/** The variables that the backup code reads directly, in any program that opens a backup target. */
export const backupSecretVariables: readonly string[] = [backupCredentialsVariable, decryptionKeyVariable];

export const backupDecryptionKeySetting = {
  backupIdentity: stringSetting({
    description: 'file with the age private key that decrypts backups',
    default: '',
    placeholder: 'FILE',
    group: 'Backups:',
  }),
};

const isKey = (value: string) => /^AGE-SECRET-KEY-/i.test(value);

/** Returns an error message if a command-line argument contains a private key; otherwise ''. */
export function checkNoInlinePrivateKey(commandArguments: readonly string[] = process.argv): string {
  if (!commandArguments.some((argument) => /AGE-SECRET-KEY-/i.test(argument))) return '';
  return `a private key on the command line is visible to all users of this host: specify a key file, or set ${decryptionKeyVariable}`;
}

/**
 * Stores the backup decryption key, or the absolute path of its file, in an environment variable, so that
 * child processes inherit it.
 */
export function setDecryptionKeyVariable(value: string): void {
  if (value !== '') process.env[decryptionKeyVariable] = isKey(value) ? value : path.resolve(value);
}
