/**
 * Copies one recovery point into a directory, for programs that cannot read the target itself.
 *
 *   node copy-program.js TARGET WANTED FOLDER
 *
 * TARGET is a `TargetSpec` and WANTED is a `WantedInstant`, both as JSON.
 *
 * The copied point is the latest one in FOLDER. Exit codes: 0 on success, 1 if the point cannot be restored,
 * 3 if the target could not be read.
 */
import type { WantedInstant } from '../../core/backup/choose-backup.js';
import { targetSpecOf } from '../../core/backup/target-spec.js';
import { BackupCatalog, RefusedSelection } from './backup-catalog.js';
import { copyPoint } from './copy-point.js';
import { DamagedBackup } from './fetched-files.js';
import { FolderTarget } from './folder-target.js';
import { openTarget } from './open-target.js';

const [target = '', wanted = '', folder = ''] = process.argv.slice(2);

try {
  const spec = targetSpecOf(JSON.parse(target));
  if (spec === null) throw new Error('the target is malformed');
  const catalog = await BackupCatalog.open(await openTarget(spec));
  await copyPoint(catalog, JSON.parse(wanted) as WantedInstant, new FolderTarget(folder));
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exitCode = error instanceof DamagedBackup || error instanceof RefusedSelection ? 1 : 3;
}
