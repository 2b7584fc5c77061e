/**
 * Looks through the backups of one life of a store: tells which there are, as their manifests say, and
 * deletes what is not to be kept. Which that is, `core/backup/retention.ts` decides.
 */
import type { BackupOrderOf, BackupReportOf, BackupSummary } from '../../core/backup/backup-message.js';
import { reasonText } from '../../core/backup/backup-message.js';
import { BadManifest, bytesOf, parseManifest } from '../../core/backup/manifest.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { expiredName, isBackupId, manifestName } from '../../core/backup/names.js';
import { areFilesOver, filesStayMs, keepNoLog, planRetention } from '../../core/backup/retention.js';
import type { RetentionPolicy } from '../../core/backup/retention.js';
import { readWhole, TargetFailure } from './target.js';
import { listLog, tidyLog } from './tidy-log.js';
import type { StoredFile, Target } from './target.js';

interface FoundFolder {
  id: string;
  /** With the names that they have in it. */
  files: StoredFile[];
  /** Null where there is none, or none that this release can read. */
  manifest: Manifest | null;
}

interface SurveyOrder extends Pick<BackupOrderOf<'survey'>, 'run' | 'folder' | 'wallMs' | 'busy' | 'logMs'> {
  keep: RetentionPolicy | null;
}

const toldMax = 10_000;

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

/** Null if this release cannot read it; what it is of stays. */
async function readManifest(target: Target, name: string): Promise<Manifest | null> {
  try {
    return parseManifest((await readWhole(target, name)).toString());
  } catch (error) {
    if (error instanceof BadManifest) return null;
    // A concurrent survey has expired it.
    if (error instanceof TargetFailure && error.kind === 'missing') return null;
    throw error;
  }
}

/**
 * Killed in between, it is a backup still, and goes with the next look. Who has begun to restore it finds the
 * manifest under its other name for as long as the files are there.
 */
async function expire(target: Target, folder: string): Promise<void> {
  const manifest = `${folder}/${manifestName}`;
  await target.put(`${folder}/${expiredName}`, await readWhole(target, manifest));
  await target.delete(manifest);
}

/** Deletes files that no manifest names any more, or never did. */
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
  // The note of when it expired goes last: without it, what is left would count as new.
  const sorted = gone.sort((a, b) => Number(a.name === expiredName) - Number(b.name === expiredName));
  for (const { name } of sorted) await target.delete(`${folder}/${name}`);
}
