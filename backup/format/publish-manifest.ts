/**
 * The last step of a backup: writes the manifest once all files that it lists are in the target with the
 * right size. Their content was already verified when they were uploaded.
 */
import { crc32 } from 'node:zlib';
import { manifestFileName } from '../../core/backup/target-layout.js';
import { parseManifest } from '../../core/backup/manifest.js';
import { parentTimelineDirectory } from '../../core/backup/recovery-window.js';
import { writeLatestPointer } from './latest-pointer.js';
import { uploadAndVerifyFile, type BackupTarget } from '../targets/target.js';

/** Publishes the manifest. Returns an error message, or '' on success. */
export async function publishManifest(
  target: BackupTarget,
  directory: string,
  content: Uint8Array,
): Promise<string> {
  try {
    const { files, id, outcome } = parseManifest(Buffer.from(content).toString(), crc32);
    const sizes = new Map<string, number>();
    for await (const { name, bytes } of target.list(`${directory}/`)) sizes.set(name, bytes);
    const mismatch = files.find(({ name, bytes }) => sizes.get(`${directory}/${name}`) !== bytes);
    if (mismatch !== undefined)
      return `${mismatch.name} is missing from ${target.description} or has the wrong size.`;
    await uploadAndVerifyFile(target, `${directory}/${manifestFileName}`, content);
    if (outcome === 'good')
      await writeLatestPointer(target, parentTimelineDirectory(directory), 'backup', id);
    return '';
  } catch (error) {
    return `The manifest could not be written: ${(error as Error).message}`;
  }
}
