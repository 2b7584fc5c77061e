/** How backups went, and whether the next one is late: for metrics and for whoever shows the state of it. */
import type { BackupProgress } from '../../core/backup/backup-run.js';
import type { BackupSummary } from '../../core/backup/backup-message.js';

/** Of the time between two: what a backup may take, and a little more. */
const lateShare = 1.1;
const testGraceMs = 86_400_000;

export class BackupMeasurements {
  /** Somebody has said where backups go. */
  hasTarget = false;
  /** It was looked which ones there are. */
  isKnown = false;
  /** Why nobody can tell; '' if nothing is in the way. */
  lookFailure = '';
  /** Since this process began, by how they ended. */
  readonly ended = { good: 0, partial: 0, failed: 0 };
  /** Why the last backup to the configured target failed or is partial; '' if it is good. */
  failure = '';
  /** The target had a good backup, and now has none. */
  areLost = false;
  private target = '';
  private lastGoodEndedAtMs = 0;
  /** The instant that the newest good one shows; 0 while none is known. */
  lastGoodMs = 0;
  /** Of that one. */
  lastGoodBytes = 0;
  /** Between two by the schedule; 0 without one. */
  private everyMs = 0;
  private scheduledAtMs = 0;
  /** When one was restored last to try it; 0 while none is known. */
  lastTestMs = 0;
  /** Between two such tests; 0 if there are to be none. */
  private testEveryMs = 0;
  private testSinceMs = 0;

  /** There is a schedule, or none any more. `sinceMs`: since when. */
  scheduled(everyMs: number, sinceMs: number): void {
    this.everyMs = Number.isFinite(everyMs) ? everyMs : 0;
    this.scheduledAtMs = sinceMs;
  }

  /** Whether backups can be restored is tried. `sinceMs`: the last test, or when there was to be a first. */
  tested({ everyMs, sinceMs, lastMs }: { everyMs: number; sinceMs: number; lastMs: number }): void {
    this.testEveryMs = everyMs;
    this.testSinceMs = sinceMs;
    this.lastTestMs = lastMs;
  }

  /** By how much the next test that succeeds is late, a day after it was due; 0 if it is not. */
  testLateMs(wallMs: number): number {
    if (this.testEveryMs === 0) return 0;
    return Math.max(0, wallMs - this.testSinceMs - this.testEveryMs - testGraceMs);
  }

  /** Discards what is known about the previous target if `target` is a different one. */
  useTarget(target: string): void {
    if (target === this.target) return;
    this.target = target;
    this.isKnown = false;
    this.areLost = false;
    this.lookFailure = '';
    this.failure = '';
    this.setLastGood(0, 0);
  }

  /**
   * Records a completed backup.
   *
   * @param affectsHealth - False for a backup to another location than the configured target.
   */
  over({ phase, reason, markMs, bytes, endedAtMs }: BackupProgress, affectsHealth = true): void {
    if (phase === 'Good') this.ended.good += 1;
    else if (phase === 'Partial') this.ended.partial += 1;
    else this.ended.failed += 1;
    if (!affectsHealth) return;
    const cause = reason || 'No reason was reported.';
    this.failure = phase === 'Good' ? '' : phase === 'Partial' ? `It is partial (${cause}).` : cause;
    if (phase !== 'Good') return;
    this.lastGoodEndedAtMs = endedAtMs;
    this.areLost = false;
    this.setLastGood(markMs ?? 0, bytes);
  }

  /**
   * Records the backups found in the target, which replace what was known before.
   *
   * @param startedAtMs - When the listing started. It may lack a backup that completed later.
   */
  found(backups: readonly BackupSummary[], startedAtMs = Infinity): void {
    this.isKnown = true;
    this.lookFailure = '';
    if (startedAtMs < this.lastGoodEndedAtMs) return;
    const good = backups.filter(({ outcome }) => outcome === 'good');
    const [newest] = good.sort((a, b) => (b.markMs ?? 0) - (a.markMs ?? 0));
    this.areLost = newest === undefined && (this.areLost || this.lastGoodMs > 0);
    this.setLastGood(newest?.markMs ?? 0, newest?.bytes ?? 0);
  }

  private setLastGood(markMs: number, bytes: number): void {
    this.lastGoodMs = markMs;
    this.lastGoodBytes = bytes;
  }

  /** By when there should be another good one; null without a schedule. */
  dueMs(): number | null {
    if (this.everyMs === 0) return null;
    return Math.max(this.lastGoodMs, this.scheduledAtMs) + lateShare * this.everyMs;
  }

  /** By how much the next good one is late; 0 if it is not. */
  lateMs(wallMs: number): number {
    return Math.max(0, wallMs - (this.dueMs() ?? wallMs));
  }
}
