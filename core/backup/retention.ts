/**
 * Backup retention: decides which backups and which archived log files are deleted.
 *
 * A backup is retained if any of these applies:
 * - It is the latest successful backup.
 * - The cluster's retention policy retains it, or the policy of the schedule that created it does.
 * - Its `keepUntil` time has not passed.
 * - Point-in-time recovery needs it.
 *
 * A backup's manifest is deleted first and its data files two days later, so that running restores can
 * finish.
 *
 * A backup dated in the future, because a clock was ahead, is retained but does not count toward the policy's
 * limits. Otherwise it would always rank as the latest backup, and could cause each new backup to be deleted.
 */
import { isRuleEnabled } from '../safety-rules.js';
import type { Manifest } from './manifest.js';
import { parseRestorePointFileName } from './target-layout.js';

const periods = ['hourly', 'daily', 'weekly', 'monthly', 'yearly'] as const;
type RetentionPeriod = (typeof periods)[number];

/**
 * How many backups to retain per kind of period. For example, `daily: 7` retains the latest backup of each of
 * the last seven days that have a backup.
 */
export interface RetentionCounts extends Record<RetentionPeriod, number> {
  /** Number of latest backups to retain, regardless of their age. */
  last: number;
}

export const emptyRetentionCounts: RetentionCounts = {
  last: 0,
  hourly: 0,
  daily: 0,
  weekly: 0,
  monthly: 0,
  yearly: 0,
};

/** A set of backups with its own retention policy, such as those created by one schedule. */
export interface BackupRetentionGroup {
  ids: string[];
  /** The group's retention counts, or null to retain all its backups. */
  keep: RetentionCounts | null;
}

/**
 * The backup retention policy of a cluster. A backup is retained if either the cluster-wide counts or the
 * counts of its group (such as a schedule) retain it.
 */
export interface RetentionPolicy extends RetentionCounts {
  groups?: BackupRetentionGroup[];
}

export type RetentionCandidate = Pick<Manifest, 'id' | 'outcome' | 'startedAtMs' | 'keepUntilMs'> &
  Partial<Pick<Manifest, 'mark'>>;

/** A contiguous range of the log archive. */
export interface LogRange {
  /** Time of the latest restore point in the range, in milliseconds since the Unix epoch. */
  toMs: number;
  /** The backups from which the range can be replayed. */
  baseIds: ReadonlySet<string>;
}

export interface ArchivedLogRanges {
  /**
   * End of the point-in-time recovery window, in milliseconds since the Unix epoch. This is the time of the
   * last write to the log archive, or the current time if that is earlier. Using only the current time would
   * delete data too early if the clock jumped ahead.
   */
  endMs: number;
  ranges: readonly LogRange[];
}

/** The recovery window length that disables point-in-time recovery. */
export const disabledRecoveryWindowMs = 0;

/** Grace period before the files of an expired backup or an obsolete log range are deleted. */
export const deletionGracePeriodMs = 48 * 3_600_000;

/**
 * Merges backup retention policies by taking the maximum of each count. The result retains a backup if any of
 * the policies does.
 */
export function mergeRetentionPolicies(policies: readonly RetentionCounts[]): RetentionCounts {
  const union = { ...emptyRetentionCounts };
  for (const policy of policies)
    for (const name of ['last', ...periods] as const) union[name] = Math.max(union[name], policy[name]);
  return union;
}

/**
 * Returns the IDs of the backups to expire now.
 *
 * @param logMs - Length of the point-in-time recovery window, in milliseconds.
 * @param archive - The ranges of the log archive. By default the log is assumed to have no gaps.
 */
export function planRetention(
  backups: readonly RetentionCandidate[],
  policy: RetentionPolicy,
  wallMs: number,
  logMs = disabledRecoveryWindowMs,
  archive: ArchivedLogRanges = { endMs: wallMs, ranges: [] },
): string[] {
  const past = backups.filter(
    ({ startedAtMs }) => startedAtMs <= wallMs || !isRuleEnabled('retention-counts-past'),
  );
  const newestFirst = past.sort((a, b) => b.startedAtMs - a.startedAtMs);
  const kept = new Set(selectedBy(policy, newestFirst));
  for (const { ids, keep } of policy.groups ?? []) {
    const members = new Set(ids);
    const own = newestFirst.filter(({ id }) => members.has(id));
    for (const backup of keep === null ? own : selectedBy(keep, own)) kept.add(backup);
  }
  const successful = newestFirst.filter(isSuccessful);
  const [latestSuccessful] = successful;
  if (latestSuccessful !== undefined && isRuleEnabled('latest-backup-retained')) kept.add(latestSuccessful);
  if (logMs !== disabledRecoveryWindowMs && isRuleEnabled('base-backup-retained')) {
    for (const base of basesOfWindow(successful, logMs, archive)) kept.add(base);
    for (const base of futureBases(successful, logMs, archive)) kept.add(base);
  }
  // A partial backup is useful only until there is a newer successful one.
  const isUseful = ({ outcome, startedAtMs }: RetentionCandidate) =>
    outcome === 'partial' && startedAtMs > (latestSuccessful?.startedAtMs ?? -Infinity);
  return newestFirst
    .filter((backup) => !kept.has(backup) && !isUseful(backup) && backup.keepUntilMs <= wallMs)
    .map(({ id }) => id);
}

const isSuccessful = ({ outcome }: RetentionCandidate) => outcome === 'good';
const cutTimeOf = ({ mark, startedAtMs }: RetentionCandidate) => mark?.wallMs ?? startedAtMs;

function selectedBy(keep: RetentionCounts, newestFirst: readonly RetentionCandidate[]): RetentionCandidate[] {
  const counted = newestFirst.filter(
    (backup) => isSuccessful(backup) || !isRuleEnabled('retention-counts-successful'),
  );
  const selected = counted.slice(0, keep.last);
  for (const period of periods) {
    const seen = new Set<number>();
    for (const backup of counted) {
      const at = retentionPeriodIndex(backup.startedAtMs, period);
      if (seen.size >= keep[period] || seen.has(at)) continue;
      seen.add(at);
      selected.push(backup);
    }
  }
  return selected;
}

/**
 * Returns the full backups that point-in-time recovery needs as starting points for replaying the archived
 * log.
 *
 * One backup is selected for each gap-free range of the log archive that overlaps the recovery window. It is
 * the latest usable backup from before the window, or the oldest usable backup if there is none that old. The
 * same rule is also applied once to all backups, in case unreadable files have hidden a range.
 *
 * @param successful - The successful backups, newest first.
 * @param logMs - Length of the recovery window, in milliseconds.
 */
function basesOfWindow(
  successful: readonly RetentionCandidate[],
  logMs: number,
  archive: ArchivedLogRanges,
): RetentionCandidate[] {
  const startMs = archive.endMs - logMs;
  const inWindow = archive.ranges.filter(({ toMs }) => toMs >= startMs);
  const basesByRange = inWindow.map(({ baseIds }) => successful.filter(({ id }) => baseIds.has(id)));
  return [successful, ...basesByRange].flatMap(
    (bases) => bases.find((base) => cutTimeOf(base) <= startMs) ?? bases.at(-1) ?? [],
  );
}

/**
 * Returns the recent full backups that point-in-time recovery will need as starting points once its window
 * has moved forward. Without a newer starting point, the oldest backup and the log archived since then could
 * never be deleted.
 *
 * Time is divided into periods of `logMs` milliseconds, the length of the recovery window. The first backup
 * of each period is selected if it lies within the window.
 *
 * @param successful - The successful backups, newest first.
 */
function futureBases(
  successful: readonly RetentionCandidate[],
  logMs: number,
  { endMs }: ArchivedLogRanges,
): RetentionCandidate[] {
  const firstOfPeriod = new Map(successful.map((backup) => [Math.floor(cutTimeOf(backup) / logMs), backup]));
  return [...firstOfPeriod.values()].filter((backup) => Math.abs(cutTimeOf(backup) - endMs) < logMs);
}

/**
 * Returns the time before which archived log files are no longer needed for point-in-time recovery, in
 * milliseconds since the Unix epoch. It is the start of the recovery window, or the start of the oldest full
 * backup that the window depends on, whichever is earlier.
 *
 * @param backups - The backups that are retained.
 */
export function logRetentionCutoffMs(
  backups: readonly RetentionCandidate[],
  logMs: number,
  archive: ArchivedLogRanges,
): number {
  const successful = backups.filter(isSuccessful).sort((a, b) => b.startedAtMs - a.startedAtMs);
  const bases = isRuleEnabled('base-backup-retained') ? basesOfWindow(successful, logMs, archive) : [];
  return Math.min(archive.endMs - logMs, ...bases.map(({ startedAtMs }) => startedAtMs));
}

export interface StoredLogFile {
  name: string;
  /** Modification time on the target's clock. */
  changedAtMs: number;
}

/**
 * Returns the names of the log archive files that are no longer needed. Restore points come first, oldest
 * first, so that an interrupted deletion never leaves a restore point without its log files.
 *
 * Files are kept for two days longer than `neededFromMs` requires, so that running restores can finish.
 *
 * A log file's age alone does not show that it is unused, because after an outage a recent restore point can
 * list an old file. However, every file that restore point N lists is newer than restore point N - 2. If N is
 * the oldest restore point to keep, log files are therefore deleted only if they are older than restore point
 * N - 2.
 */
export function planLogDeletion(files: readonly StoredLogFile[], neededFromMs: number): string[] {
  const restorePoints = files.flatMap((file) => {
    const parsed = parseRestorePointFileName(file.name);
    return parsed === null ? [] : [{ ...file, number: parsed.number }];
  });
  restorePoints.sort((a, b) => a.number - b.number);
  const keptFromMs = neededFromMs - deletionGracePeriodMs;
  const firstRecent = restorePoints.findIndex(({ changedAtMs }) => changedAtMs >= keptFromMs);
  const old = firstRecent < 0 ? restorePoints : restorePoints.slice(0, firstRecent);
  const cutoffMs = old.at(-3)?.changedAtMs;
  if (cutoffMs === undefined) return [];
  const segments = files.filter(
    ({ name, changedAtMs }) => changedAtMs < cutoffMs && !parseRestorePointFileName(name),
  );
  // Keep the last old restore point: replay starts at the last one before its base backup.
  return [...old.slice(0, -1), ...segments].map(({ name }) => name);
}

/** State of one backup directory, according to the target's listing. */
export interface BackupDirectoryState {
  hasManifest: boolean;
  /** Time at which the backup expired, or null if there is no record of that. */
  expiredAtMs: number | null;
  /** Modification time of the most recently written file. */
  newestAtMs: number;
}

/** Returns whether the files of an expired or never completed backup have outlived their grace period. */
export function isBackupDeletionDue(state: BackupDirectoryState, wallMs: number): boolean {
  const { hasManifest, expiredAtMs, newestAtMs } = state;
  if (hasManifest) return false;
  const since = Math.max(expiredAtMs ?? newestAtMs, newestAtMs);
  return wallMs - since >= deletionGracePeriodMs || !isRuleEnabled('files-outlive-manifest');
}

/** Parses an already validated retention policy such as `daily=7,weekly=4`. */
export function parseRetentionCounts(text: string): RetentionCounts {
  const keep = { ...emptyRetentionCounts };
  for (const item of text.split(',')) {
    const [name = '', count = ''] = item.split('=');
    if (name in keep) keep[name as keyof RetentionCounts] = Number(count);
  }
  return keep;
}

const dayMs = 86_400_000;
/** Offset of the Unix epoch within its week: 1 January 1970 was a Thursday, and weeks start on Monday. */
const daysIntoFirstWeek = 3;

/** Returns the index of the hour, day, week, month or year that contains `timeMs`. */
export function retentionPeriodIndex(timeMs: number, period: RetentionPeriod): number {
  const day = Math.floor(timeMs / dayMs);
  switch (period) {
    case 'hourly':
      return Math.floor(timeMs / 3_600_000);
    case 'daily':
      return day;
    case 'weekly':
      return Math.floor((day + daysIntoFirstWeek) / 7);
    case 'monthly':
      return monthOf(day);
    case 'yearly':
      return Math.floor(monthOf(day) / 12);
  }
}

/**
 * Converts days since the Unix epoch to months since year 0, using Howard Hinnant's `civil_from_days`
 * algorithm. Years are counted from March so that the leap day comes last, and every 400-year era has the
 * same number of days.
 */
function monthOf(day: number): number {
  const daysOf400Years = 146_097;
  const sinceMarchOfYear0 = day + 719_468;
  const era = Math.floor(sinceMarchOfYear0 / daysOf400Years);
  const dayOfEra = sinceMarchOfYear0 - era * daysOf400Years;
  const leapDays =
    Math.floor(dayOfEra / 1_460) - Math.floor(dayOfEra / 36_524) + Math.floor(dayOfEra / 146_096);
  const yearOfEra = Math.floor((dayOfEra - leapDays) / 365);
  const firstOfYear = 365 * yearOfEra + Math.floor(yearOfEra / 4) - Math.floor(yearOfEra / 100);
  const monthFromMarch = Math.floor((5 * (dayOfEra - firstOfYear) + 2) / 153);
  return 12 * (era * 400 + yearOfEra) + monthFromMarch + 2;
}
