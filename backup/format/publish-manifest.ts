/**
 * The last step of a backup: writes the manifest once all files that it lists are in the target with the
 * right size. Their content was already verified when they were uploaded.
 */
import { manifestFileName } from '../../core/backup/target-layout.js';
import { parseManifest } from '../../core/backup/manifest.js';
import { parentTimelineDirectory } from '../../core/backup/recovery-window.js';
import { writePointer } from './latest-pointer.js';
import { putAndVerify, type BackupTarget } from '../targets/target.js';

/** Publishes the manifest. Returns an error message, or '' on success. */
export async function publishManifest(
  target: BackupTarget,
  folder: string,
  content: Uint8Array,
): Promise<string> {
  try {
    const { files, id, outcome } = parseManifest(Buffer.from(content).toString());
    const found = new Map<string, number>();
    for await (const { name, bytes } of target.list(`${folder}/`)) found.set(name, bytes);
    const wrong = files.find(({ name, bytes }) => found.get(`${folder}/${name}`) !== bytes);
    if (wrong !== undefined) return `${wrong.name} does not lie in ${target.description} as it was written.`;
    await putAndVerify(target, `${folder}/${manifestFileName}`, content);
    if (outcome === 'good') await writePointer(target, parentTimelineDirectory(folder), 'backup', id);
    return '';
  } catch (error) {
    return `The manifest could not be written: ${(error as Error).message}`;
  }
}
