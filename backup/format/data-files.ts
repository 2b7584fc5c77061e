/**
 * Writes and reads the data files of a backup. The files are encrypted if public keys are configured for the
 * backup target.
 *
 * Metadata files, such as manifests, do not go through this module, because they must be readable without a
 * private key.
 */
import { Readable } from 'node:stream';
import type { BackupFile } from '../../core/backup/manifest.js';
import { AgeError, decryptStream, ageEncrypt } from '../../platform/age-encryption.js';
import { decryptionKeyVariable } from '../../platform/configuration/backup-decryption-key-setting.js';
import { openStoredFile, uploadAndVerifyFile, TargetError, type BackupTarget } from '../targets/target.js';

/** Name, size and hash of a file as stored in the target, after any encryption. */
export type StoredFileInfo = Pick<BackupFile, 'name' | 'bytes' | 'sha256'>;

/** Extension of encrypted backup files, which is the conventional one of the `age` encryption tool. */
const encryptedExtension = '.age';

export function isEncryptedFileName(name: string): boolean {
  return name.endsWith(encryptedExtension);
}

/**
 * Writes a data file and verifies it by reading it back. The returned name ends in `.age` if the file was
 * encrypted.
 *
 * @throws TargetError
 */
export async function writeDataFile(
  target: BackupTarget,
  name: string,
  content: Uint8Array,
): Promise<StoredFileInfo> {
  const recipients = target.keys?.recipients ?? [];
  const isUnencrypted = recipients.length === 0;
  const stored = isUnencrypted ? content : await ageEncrypt(recipients, content);
  const storedName = isUnencrypted ? name : name + encryptedExtension;
  const sha256 = await uploadAndVerifyFile(target, storedName, stored);
  return { name: storedName, bytes: stored.length, sha256 };
}

/**
 * Returns the decrypted content of a data file. The stream fails with an `AgeError` if an encrypted file was
 * modified.
 *
 * @param onChunk - Receives the bytes as stored, before decryption.
 * @throws TargetError if the target cannot be read or the private key is missing.
 */
export async function readDataFile(
  target: BackupTarget,
  name: string,
  onChunk: (chunk: Uint8Array) => void = () => undefined,
): Promise<Readable> {
  const identities = target.keys?.identities ?? [];
  if (isEncryptedFileName(name) && identities.length === 0)
    throw new TargetError(
      'refused',
      `The backup is encrypted, but no private key was provided. Specify the key file with --backup-identity or ` +
        `${decryptionKeyVariable}. On Kubernetes, store the key in the Secret CLUSTER-backup-identity.`,
    );
  const stored = tapChunks(onChunk, await openStoredFile(target, name));
  const content = isEncryptedFileName(name) ? decryptFile(identities, stored) : stored;
  return Readable.from(content, { objectMode: false });
}

async function* tapChunks(
  onChunk: (chunk: Uint8Array) => void,
  file: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  for await (const chunk of file) {
    onChunk(chunk);
    yield chunk;
  }
}

async function* decryptFile(
  identities: readonly string[],
  file: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  try {
    yield* decryptStream(identities, file);
  } catch (error) {
    if (!(error instanceof AgeError) || error.kind !== 'locked') throw error;
    const reason = 'The private key does not match any recipient of the backup';
    throw new TargetError('refused', `${reason} (${decryptionKeyVariable}).`, { cause: error });
  }
}
