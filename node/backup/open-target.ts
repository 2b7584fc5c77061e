/** Creates a backup target from its specification. The large S3 client is loaded only when needed. */
import type { TargetSpec } from '../../core/backup/target-spec.js';
import { ClaimTarget, inheritedClusterKeys } from './claim-target.js';
import { FolderTarget } from './folder-target.js';
import { KeyedTarget, keysFor } from './keyed-target.js';
import type { Target } from './target.js';

/** Opens the target, together with its encryption keys. @throws TargetFailure if a key is invalid. */
export async function openTarget(spec: TargetSpec): Promise<Target> {
  const keys = keysFor(spec.recipients ?? []);
  return new KeyedTarget(await openPlace(spec), keys);
}

async function openPlace(spec: TargetSpec): Promise<Target> {
  if ('folder' in spec) return new FolderTarget(spec.folder);
  if ('claim' in spec) return new ClaimTarget(spec.claim, inheritedClusterKeys());
  const { S3Target } = await import('./s3-target.js');
  return new S3Target(spec.s3);
}
