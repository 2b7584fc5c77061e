/**
 * Writes and reads the small pointer files that name a cluster's latest backup and latest restore point.
 *
 * A pointer is written after the file that it names, so a reader that finds only the pointer knows that the
 * file was deleted. Without pointers, a deleted manifest would look like an interrupted backup, and a deleted
 * restore point would go unnoticed if it was the latest.
 */
import { InvalidMetadataError, encodeMetadata, parseMetadata } from '../../core/backup/metadata-encoding.js';
import { isSafePath, joinTargetPath, latestPointerFileNames } from '../../core/backup/target-layout.js';
import { isMissingFileError, readEntireFile, TargetError, type BackupTarget } from '../targets/target.js';

export type LatestPointerKind = keyof typeof latestPointerFileNames;

const schema = {
  subject: 'The pointer',
  format: 1,
  checks: { name: (name: unknown) => typeof name === 'string' && isSafePath(name) && !name.includes('/') },
  uncheckedMembers: [],
};

/**
 * Writes the pointer file that names the latest backup or restore point. A failed write is ignored, because
 * the pointer only serves to detect that the referenced file was deleted, and the next write updates it.
 *
 * @param timeline - The timeline directory within the backup target.
 * @param name - The ID of the backup, or the file name of the restore point.
 */
export async function writeLatestPointer(
  target: BackupTarget,
  timeline: string,
  kind: LatestPointerKind,
  name: string,
): Promise<void> {
  const content = encodeMetadata({ format: schema.format, name });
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
    return (parseMetadata((await readEntireFile(target, file)).toString(), schema) as { name: string }).name;
  } catch (error) {
    if (error instanceof InvalidMetadataError || isMissingFileError(error)) return null;
    throw error;
  }
}
