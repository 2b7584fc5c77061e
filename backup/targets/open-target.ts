/** Creates a backup target from its specification. The large S3 client is loaded only when needed. */
import { parseTarget, targetSpecOf } from '../../core/backup/target-spec.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import { ClaimTarget, inheritedClusterKeys } from './pvc-target.js';
import { FolderTarget } from './directory-target.js';
import { KeyedTarget, keysFor } from './encrypted-target.js';
import type { Target } from './target.js';

/** The location of a backup target is malformed. */
export class InvalidTarget extends Error {
  override readonly name = 'InvalidTarget';
}

/**
 * Opens the target at a location in its command-line form: a directory or an S3 URL.
 *
 * @throws {@link InvalidTarget} if the location is malformed.
 */
export async function openTargetAt(location: string): Promise<Target> {
  const spec = parseTarget(location);
  if (spec !== null) return openTarget(spec);
  throw new InvalidTarget(`'${location}' is neither a directory nor an address such as s3://BUCKET/PREFIX`);
}

/**
 * Opens a target that a controller has specified as the JSON form of a `TargetSpec`.
 *
 * @throws {@link InvalidTarget} if the specification is malformed.
 */
export async function openSerializedTarget(json: string): Promise<Target> {
  const spec = targetSpecOf(JSON.parse(json));
  if (spec !== null) return openTarget(spec);
  throw new InvalidTarget('the target is malformed');
}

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
