/** Checks that the files on which a new restore point depends still exist in the target. */
import type { LogReportOf } from '../../core/backup/log-message.js';
import { BadManifest, parseManifest } from '../../core/backup/manifest.js';
import { backupFolder, logFolder, logMarkPrefix, manifestName } from '../../core/backup/names.js';
import { isEncrypted } from '../format/data-files.js';
import { readWhole, TargetFailure } from '../targets/target.js';
import type { Target } from '../targets/target.js';

/**
 * Returns whether the restore point with this number exists.
 *
 * @param lastWritten - Name of the caller's last restore point. If it has this number, no listing is needed.
 * @throws TargetFailure
 */
export async function hasMark(
  target: Target,
  folder: string,
  number: number,
  lastWritten: string,
): Promise<boolean> {
  const prefix = `${logFolder(folder)}/${logMarkPrefix(number)}`;
  if (lastWritten.startsWith(prefix)) return (await readIfPresent(target, lastWritten)) !== null;
  for await (const { name } of target.list(prefix)) if (name.endsWith('.json')) return true;
  return false;
}

/**
 * Returns why a backup cannot serve as the base of new restore points, or null if it can.
 *
 * @throws TargetFailure
 */
export async function baseProblem(
  target: Target,
  folder: string,
  id: string,
): Promise<LogReportOf<'unusableBase'>['problem'] | null> {
  const content = await readIfPresent(target, `${backupFolder(folder, id)}/${manifestName}`);
  if (content === null) return 'missing';
  try {
    const { files, recipients } = parseManifest(content.toString());
    // Older manifests do not list their recipients.
    if (recipients === undefined && files.some(({ name }) => isEncrypted(name))) return 'recipients';
    const normalized = (keys: readonly string[] = []) => [...new Set(keys)].sort().join();
    return normalized(recipients) === normalized(target.keys?.recipients) ? null : 'recipients';
  } catch (error) {
    if (error instanceof BadManifest) return 'missing';
    throw error;
  }
}

async function readIfPresent(target: Target, name: string): Promise<Buffer | null> {
  try {
    return await readWhole(target, name);
  } catch (error) {
    if (error instanceof TargetFailure && error.kind === 'missing') return null;
    throw error;
  }
}
