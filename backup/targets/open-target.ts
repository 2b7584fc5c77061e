/** Creates a backup target from its specification. The large S3 client is loaded only when needed. */
import { parseTarget, validateTargetSpec, type TargetSpec } from '../../core/backup/target-spec.js';
import { PvcTarget, loadClusterKeysFromEnv } from './pvc-target.js';
import { DirectoryTarget } from './directory-target.js';
import { loadEncryptionKeys, withBackupEncryption } from './encrypted-target.js';
import type { BackupTarget } from './target.js';

/** The location of a backup target is malformed. */
export class InvalidTargetError extends Error {
  override readonly name = 'InvalidTargetError';
}

/**
 * Opens the target at a location in its command-line form: a directory or an S3 URL.
 *
 * @throws {@link InvalidTargetError} if the location is malformed.
 */
export async function openTargetAtLocation(location: string): Promise<BackupTarget> {
  const spec = parseTarget(location);
  if (spec !== null) return openTarget(spec);
  throw new InvalidTargetError(
    `'${location}' is neither a directory nor an address such as s3://BUCKET/PREFIX`,
  );
}

/**
 * Opens the backup target described by `json`, a serialized `TargetSpec` received from the controller.
 *
 * @throws {@link InvalidTargetError} if the specification is malformed.
 */
export async function openSerializedTarget(json: string): Promise<BackupTarget> {
  const spec = validateTargetSpec(JSON.parse(json));
  if (spec !== null) return openTarget(spec);
  throw new InvalidTargetError('the backup target specification is malformed');
}

/** Opens the target, together with its encryption keys. @throws TargetError if a key is invalid. */
export async function openTarget(spec: TargetSpec): Promise<BackupTarget> {
  const keys = loadEncryptionKeys(spec.recipients ?? []);
  return withBackupEncryption(await openLocation(spec), keys);
}

async function openLocation(spec: TargetSpec): Promise<BackupTarget> {
  if ('folder' in spec) return new DirectoryTarget(spec.folder);
  if ('claim' in spec) return new PvcTarget(spec.claim, loadClusterKeysFromEnv());
  const { S3Target } = await import('./s3-target.js');
  return new S3Target(spec.s3);
}
