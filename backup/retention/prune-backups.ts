/**
 * Lists the backups of one cluster incarnation from their manifests, and deletes those that are no longer
 * retained. The retention rules are in `core/backup/retention.ts`.
 */
import type { BackupOrderOf, BackupReportOf, BackupSummary } from '../../core/backup/backup-message.js';
import { reasonText } from '../../core/backup/backup-message.js';
import { BadManifest, bytesOf, parseManifest } from '../../core/backup/manifest.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { expiredName, isBackupId, manifestName } from '../../core/backup/names.js';
import { areFilesOver, filesStayMs, keepNoLog, planRetention } from '../../core/backup/retention.js';
import type { RetentionPolicy } from '../../core/backup/retention.js';
import { readWhole, TargetFailure } from '../targets/target.js';
import { listLog, tidyLog } from './prune-log-archive.js';
import type { StoredFile, Target } from '../targets/target.js';

interface FoundFolder {
  id: string;
  /** Files in the directory, with names relative to it. */
  files: StoredFile[];
  /** Null if there is no manifest, or this release cannot read it. */
  manifest: Manifest | null;
}

interface SurveyOrder extends Pick<BackupOrderOf<'survey'>, 'run' | 'folder' | 'wallMs' | 'busy' | 'logMs'> {
  keep: RetentionPolicy | null;
}

const toldMax = 10_000;

/** Lists the backups and applies retention, if the command has a policy. Errors are returned in `reason`. */
export async function survey(target: Target, order: SurveyOrder): Promise<BackupReportOf<'surveyed'>> {
  const { run, folder, wallMs, busy, keep, logMs } = order;
  const report = { type: 'surveyed' as const, run };
  try {
    const found = await findFolders(target, `${folder}/backups/`);
    const manifests = found.flatMap(({ manifest }) => (manifest === null ? [] : [manifest]));
    const log = logMs === null ? undefined : await listLog(target, folder, manifests, wallMs);
    const expired = keep === null ? [] : planRetention(manifests, keep, wallMs, logMs ?? keepNoLog, log);
    if (keep !== null) {
      for (const id of expired) await expire(target, `${folder}/backups/${id}`);
      const others = found.filter(({ id }) => id !== busy && !expired.includes(id));
      for (const left of others) await tidy(target, `${folder}/backups/${left.id}`, left, wallMs);
    }
    const kept = manifests.filter(({ id }) => !expired.includes(id));
    if (log !== undefined) await tidyLog(target, log, kept, logMs ?? keepNoLog);
    const newestFirst = kept.sort((a, b) => b.begunAtMs - a.begunAtMs).slice(0, toldMax);
    return { ...report, reason: '', backups: newestFirst.map(summaryOf), expired: expired.slice(0, toldMax) };
  } catch (error) {
    return { ...report, reason: reasonText((error as Error).message), backups: [], expired: [] };
  }
}

function summaryOf(manifest: Manifest): BackupSummary {
  const { id, outcome, begunAtMs, endedAtMs, keepUntilMs, mark } = manifest;
  return {
    id,
    outcome,
    begunAtMs,
    endedAtMs,
    keepUntilMs,
    markMs: mark?.wallMs ?? null,
    bytes: bytesOf(manifest),
  };
}

async function findFolders(target: Target, prefix: string): Promise<FoundFolder[]> {
  const folders = new Map<string, FoundFolder>();
  for await (const file of target.list(prefix)) {
    const [id = '', name = ''] = file.name.slice(prefix.length).split('/', 2);
    if (!isBackupId(id)) continue;
    const folder = folders.get(id) ?? { id, files: [], manifest: null };
    folder.files.push({ ...file, name });
    folders.set(id, folder);
  }
  for (const folder of folders.values()) {
    if (!folder.files.some(({ name }) => name === manifestName)) continue;
    folder.manifest = await readManifest(target, `${prefix}${folder.id}/${manifestName}`);
  }
  return [...folders.values()];
}

/** Returns null if this release cannot read the manifest. Such a backup is never deleted. */
async function readManifest(target: Target, name: string): Promise<Manifest | null> {
  try {
    return parseManifest((await readWhole(target, name)).toString());
  } catch (error) {
    if (error instanceof BadManifest) return null;
    // A concurrent retention pass has expired it.
    if (error instanceof TargetFailure && error.kind === 'missing') return null;
    throw error;
  }
}

/**
 * Expires a backup by renaming its manifest, with a copy followed by a delete. After a crash in between, the
 * backup is still valid and the next pass expires it. A running restore finds the manifest under its new name
 * for as long as the data files exist.
 */
async function expire(target: Target, folder: string): Promise<void> {
  const manifest = `${folder}/${manifestName}`;
  await target.put(`${folder}/${expiredName}`, await readWhole(target, manifest));
  await target.delete(manifest);
}

/** Deletes the files that no manifest references, once their grace period has passed. */
async function tidy(target: Target, folder: string, found: FoundFolder, wallMs: number): Promise<void> {
  const { files, manifest } = found;
  const hasManifest = files.some(({ name }) => name === manifestName);
  const expiredAtMs = files.find(({ name }) => name === expiredName)?.changedAtMs ?? null;
  const newestAtMs = Math.max(...files.map(({ changedAtMs }) => changedAtMs));
  const isOver = areFilesOver({ hasManifest, expiredAtMs, newestAtMs }, wallMs);
  const named = new Set([manifestName, expiredName, ...(manifest?.files ?? []).map(({ name }) => name)]);
  const isStray = ({ name, changedAtMs }: StoredFile) =>
    manifest !== null && !named.has(name) && wallMs - changedAtMs >= filesStayMs;
  const gone = isOver ? files : files.filter(isStray);
  // Delete the `expired` file last, because it records when the grace period started.
  const sorted = gone.sort((a, b) => Number(a.name === expiredName) - Number(b.name === expiredName));
  for (const { name } of sorted) await target.delete(`${folder}/${name}`);
}
