/**
 * The last step of a backup: writes the manifest once all files that it lists are in the target with the
 * right size. Their content was already verified when they were uploaded.
 */
import { manifestName } from '../../core/backup/names.js';
import { parseManifest } from '../../core/backup/manifest.js';
import { lifeOf } from '../../core/backup/restorable.js';
import { writePointer } from './latest-pointer.js';
import { putChecked } from '../targets/target.js';
import type { Target } from '../targets/target.js';

/** Publishes the manifest. Returns an error message, or '' on success. */
export async function publishManifest(target: Target, folder: string, content: Uint8Array): Promise<string> {
  try {
    const { files, id, outcome } = parseManifest(Buffer.from(content).toString());
    const found = new Map<string, number>();
    for await (const { name, bytes } of target.list(`${folder}/`)) found.set(name, bytes);
    const wrong = files.find(({ name, bytes }) => found.get(`${folder}/${name}`) !== bytes);
    if (wrong !== undefined) return `${wrong.name} does not lie in ${target.description} as it was written.`;
    await putChecked(target, `${folder}/${manifestName}`, content);
    if (outcome === 'good') await writePointer(target, lifeOf(folder), 'backup', id);
    return '';
  } catch (error) {
    return `The manifest could not be written: ${(error as Error).message}`;
  }
}
