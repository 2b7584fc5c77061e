/** Copies the files of one recovery point to another target. */
import { instantOfBackup } from '../../core/backup/choose-backup.js';
import type { WantedInstant } from '../../core/backup/choose-backup.js';
import { manifestName, pathIn } from '../../core/backup/names.js';
import type { BackupCatalog } from './backup-catalog.js';
import { readWhole } from '../targets/target.js';
import type { Target } from '../targets/target.js';

/**
 * Copies the selected point, which becomes the latest point of an empty destination.
 *
 * @throws RefusedSelection, DamagedBackup, TargetFailure
 */
export async function copyPoint(catalog: BackupCatalog, wanted: WantedInstant, to: Target): Promise<void> {
  const instant = await catalog.selectIntact(wanted);
  const { backup, mark } = instant;
  const marks = (await catalog.marksOf(instant)).map(({ name }) => name);
  // A restore point that precedes the backup shows readers that retention has not pruned the start of the
  // log.
  const earlier = catalog
    .marksBeside(backup)
    .findLast(({ wallMs }) => wallMs <= instantOfBackup(backup).wallMs);
  const first = earlier ?? catalog.marksBeside(backup)[0];
  if (mark !== null && first !== undefined) marks.push(first.name);
  const files = (await catalog.filesOf(instant)).map(({ name }) => name);
  for (const name of new Set([...files, ...marks, pathIn(backup.folder, manifestName)]))
    await to.put(name, await readWhole(catalog.target, name));
}
