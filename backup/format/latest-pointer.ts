/**
 * Writes and reads pointer files: small files that contain the name of a cluster's latest backup or latest
 * restore point.
 *
 * Pointer files make it possible to detect deletions. A pointer is written only after the file that it names.
 * If the pointer exists and that file does not, the file must have been deleted.
 */
import { crc32 } from 'node:zlib';
import { InvalidMetadataError, encodeMetadata, parseMetadata } from '../../core/backup/metadata-encoding.js';
import { isSafePath, joinTargetPath, latestPointerFileNames } from '../../core/backup/target-layout.js';
import { isMissingFileError, readEntireFile, TargetError, type BackupTarget } from '../targets/target.js';

export type LatestPointerKind = keyof typeof latestPointerFileNames;

const schema = {
  subject: 'The pointer',
  format: 1,
  checks: { name: (name: unknown) => typeof name === 'string' && isSafePath(name) && !name.includes('/') },
};

/**
 * Records the name of the latest backup or restore point in a small pointer file.
 *
 * A failed write is ignored. Restores do not need the pointer, which is only used to detect deleted backups
 * and restore points.
 *
 * @param timeline - The directory in the backup target that contains the cluster's backups.
 * @param name - The ID of the backup, or the file name of the restore point.
 */
export async function writeLatestPointer(
  target: BackupTarget,
  timeline: string,
  kind: LatestPointerKind,
  name: string,
): Promise<void> {
  const content = encodeMetadata({ format: schema.format, name }, crc32);
  try {
    await target.put(joinTargetPath(timeline, latestPointerFileNames[kind]), content);
  } catch (error) {
    if (!(error instanceof TargetError)) throw error;
  }
}

/**
 * Returns the name that a pointer file contains, or null if the file is corrupt or was deleted meanwhile.
 *
 * @throws {@link TargetError} if the target cannot be read.
 */
export async function readLatestPointer(target: BackupTarget, file: string): Promise<string | null> {
  try {
    return (parseMetadata((await readEntireFile(target, file)).toString(), schema, crc32) as { name: string })
      .name;
  } catch (error) {
    if (error instanceof InvalidMetadataError || isMissingFileError(error)) return null;
    throw error;
  }
}
