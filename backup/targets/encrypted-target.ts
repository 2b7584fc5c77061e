/**
 * Attaches encryption keys to a backup target. The encryption and decryption of backup files happens in
 * `data-files.ts`, which uses these keys.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { parseAgeIdentities, isAgePublicKey } from '../../platform/age-encryption.js';
import { decryptionKeyVariable } from '../../platform/configuration/backup-decryption-key-setting.js';
import { TargetError, type BackupEncryptionKeys, type BackupTarget } from './target.js';

/** Returns a view of `target` through which data files are encrypted and decrypted with `keys`. */
export function withBackupEncryption(target: BackupTarget, keys: BackupEncryptionKeys): BackupTarget {
  return {
    description: target.description,
    keys,
    put: (name, content) => target.put(name, content),
    get: (name) => target.get(name),
    list: (prefix) => target.list(prefix),
    delete: (name) => target.delete(name),
  };
}

/**
 * Validates the public keys in `recipients`, and loads the private keys that the environment specifies.
 *
 * @throws TargetError if a public key is invalid or a private key cannot be read.
 */
export function loadEncryptionKeys(
  recipients: readonly string[],
  environment = process.env,
): BackupEncryptionKeys {
  // Fail instead of ignoring an invalid key, which could produce an unencrypted backup.
  const invalid = recipients.find((text) => !isAgePublicKey(text));
  if (invalid !== undefined)
    throw new TargetError('refused', `${invalid} is not a valid age public key (expected age1…)`);
  return { recipients, identities: readIdentities(environment[decryptionKeyVariable] ?? '') };
}

/** Reads private keys from `source`: a literal key, a key file, or a directory such as a mounted Secret. */
function readIdentities(source: string): string[] {
  if (source === '') return [];
  try {
    if (/^AGE-SECRET-KEY-/i.test(source)) return parseAgeIdentities(source);
    if (!statSync(source).isDirectory()) return parseAgeIdentities(readFileSync(source, 'utf8'));
    // Skip the dot files that Kubernetes adds to a mounted Secret.
    const names = readdirSync(source).filter((name) => !name.startsWith('.'));
    return names.flatMap((name) => parseAgeIdentities(readFileSync(path.join(source, name), 'utf8')));
  } catch (error) {
    const reason = `cannot read the backup decryption key (${decryptionKeyVariable})`;
    throw new TargetError('refused', `${reason}: ${(error as Error).message}`, { cause: error });
  }
}
