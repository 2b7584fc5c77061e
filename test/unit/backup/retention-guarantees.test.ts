/**
 * Runs retention over 400 simulated days and checks it against an independent specification of its
 * guarantees.
 *
 * @level nightly
 */
import { afterEach, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import type { RetentionCounts } from '../../../core/backup/retention.js';
import { disableRule, enableAllRules } from '../../../core/safety-rules.js';
import {
  MemoryTarget,
  ModelCluster,
  type WrittenBackup,
  type WrittenRestorePoint,
} from './retention-model.js';

afterEach(enableAllRules);

const dayMs = 86_400_000;
const stepsPerDay = 2;
const steps = 400 * stepsPerDay;
const startMs = Date.UTC(2026, 10, 3, 3, 17);

interface Schedule {
  name: string;
  everySteps: number;
  keep: RetentionCounts | null;
  suspendedAt: number;
  deletedAt: number;
}

interface Settings {
  schedules: Schedule[];
  windowDays: number;
}

const count = fc.oneof(fc.constant(0), fc.integer({ min: 1, max: 4 }));
const someKeep = fc.record({
  last: count,
  hourly: count,
  daily: count,
  weekly: count,
  monthly: count,
  yearly: count,
});
const someTime = fc.oneof(fc.constant(Infinity), fc.integer({ min: 0, max: steps }));
const someSchedule = fc.oneof(
  { weight: 3, arbitrary: fc.record({ everySteps: fc.constantFrom(2, 5, 14, 60), keep: someKeep }) },
  { weight: 1, arbitrary: fc.record({ everySteps: fc.constantFrom(30, 60), keep: fc.constant(null) }) },
);
const someSettings = fc
  .record({
    permanent: fc.record({ everySteps: fc.constantFrom(1, 2, 6, 20), keep: someKeep }),
    others: fc.array(fc.tuple(someSchedule, someTime, someTime), { maxLength: 3 }),
    windowDays: fc.constantFrom(1, 3, 7, 20),
  })
  .map(({ permanent, others, windowDays }): Settings => {
    const all = [
      { ...permanent, suspendedAt: Infinity, deletedAt: Infinity },
      ...others.map(([schedule, suspendedAt, deletedAt]) => ({ ...schedule, suspendedAt, deletedAt })),
    ];
    return { schedules: all.map((schedule, at) => ({ ...schedule, name: `s${at}` })), windowDays };
  });

/** Returns the latest backup of each of the most recent periods that have one. `backups` is oldest first. */
function guaranteedBy(keep: RetentionCounts, backups: readonly WrittenBackup[]): WrittenBackup[] {
  const prefix = (length: number) => (atMs: number) => new Date(atMs).toISOString().slice(0, length);
  const monday = (atMs: number) => prefix(10)(atMs - ((new Date(atMs).getUTCDay() + 6) % 7) * dayMs);
  const periods = {
    last: String,
    hourly: prefix(13),
    daily: prefix(10),
    weekly: monday,
    monthly: prefix(7),
    yearly: prefix(4),
  };
  return Object.entries(periods).flatMap(([name, periodOf]) => {
    const latest = [...new Map(backups.map((backup) => [periodOf(backup.atMs), backup])).values()];
    return latest.reverse().slice(0, keep[name as keyof RetentionCounts]);
  });
}

class Scenario extends ModelCluster {
  /** The restore points that were usable when they were written. */
  private readonly restorable: WrittenRestorePoint[] = [];
  /** The backups that no policy governs. */
  private readonly pinned = new Set<WrittenBackup>();
  private outageUntil = 0;
  private needsBase = true;

  async step(step: number, { schedules, windowDays }: Settings, random: (below: number) => number) {
    const present = schedules.filter(({ deletedAt }) => step < deletedAt);
    if (random(80) === 0) this.outageUntil = step + random(14);
    const isUp = step >= this.outageUntil;
    if (random(40) === 0) {
      this.loseLog();
      this.needsBase = true;
    }
    this.writeSegment();
    const before = this.backups.length;
    if (isUp && this.needsBase && random(3) > 0) {
      this.backUp(null, true);
      this.needsBase = false;
    }
    for (const { name, everySteps, suspendedAt } of present)
      if (step % everySteps === 0 && step < suspendedAt) this.backUp(name, isUp && random(10) > 0);
    if (random(50) === 0)
      this.backUp('', isUp, random(3) === 0 ? 0 : this.target.wallMs + random(90) * dayMs);
    if (isUp) {
      const restorePoint = this.writeRestorePoint();
      if (this.isRestorable(restorePoint)) this.restorable.push(restorePoint);
    }
    if (!this.backups.slice(before).some(({ isGood }) => isGood)) return;
    for (const backup of this.backups) {
      const isGoverned = present.some(({ name, keep }) => name === backup.owner && keep !== null);
      if (backup.owner !== null && backup.keepUntilMs === 0 && !isGoverned && this.has(backup))
        this.pinned.add(backup);
    }
    this.target.deleted.length = 0;
    await this.applyRetention(present, windowDays * dayMs);
    this.checkPromises(present, windowDays * dayMs);
    this.checkBounds(present, windowDays * dayMs);
  }

  /**
   * Returns whether a successful backup exists in the restore point's log range, together with all log files
   * from the last restore point before that backup.
   */
  private isRestorable(restorePoint: WrittenRestorePoint): boolean {
    const base = this.backups.findLast(
      (backup) =>
        backup.isGood &&
        restorePoint.sinceSeq <= backup.seq &&
        backup.seq <= restorePoint.seq &&
        this.has(backup),
    );
    if (base === undefined) return false;
    const range = this.restorePoints.slice(
      restorePoint.first - 1,
      this.restorePoints.lastIndexOf(restorePoint) + 1,
    );
    const start = range.findLastIndex(({ seq }) => seq <= base.seq);
    return range.slice(Math.max(0, start)).every((needed) => this.has(needed));
  }

  private checkPromises(schedules: readonly Schedule[], windowMs: number): void {
    const { wallMs, deleted } = this.target;
    const good = this.backups.filter(({ isGood }) => isGood);
    const promised = [
      ...good.slice(-1),
      ...this.pinned,
      ...this.backups.filter(({ keepUntilMs }) => keepUntilMs > wallMs),
      ...schedules.flatMap(({ name, keep }) =>
        keep === null
          ? []
          : guaranteedBy(
              keep,
              good.filter(({ owner }) => owner === name),
            ),
      ),
    ];
    expect({ lostBackups: promised.filter((backup) => !this.has(backup)) }).toEqual({ lostBackups: [] });
    const points = this.restorable.filter(({ atMs }) => atMs >= wallMs - windowMs);
    expect({ lostPoints: points.filter((restorePoint) => !this.isRestorable(restorePoint)) }).toEqual({
      lostPoints: [],
    });
    expect(deleted.filter((name) => !name.startsWith(`${this.directory}/`))).toEqual([]);
  }

  private checkBounds(schedules: readonly Schedule[], windowMs: number): void {
    const { wallMs, files } = this.target;
    const windowStartMs = this.lastLogWriteMs - windowMs;
    const newestGood = this.backups.findLast(({ isGood }) => isGood)?.atMs ?? 0;
    const governed = this.backups.filter(
      (backup) =>
        this.has(backup) &&
        !this.pinned.has(backup) &&
        backup.keepUntilMs <= wallMs &&
        backup.atMs < newestGood,
    );
    const counts = schedules.flatMap(({ keep }) => Object.values({ ...keep }));
    const ranges = new Set(
      this.restorePoints.filter(({ atMs }) => atMs >= windowStartMs).map(({ first }) => first),
    );
    // Each count applies to its schedule and to the union. The window needs a base per range, and 3 more.
    expect(governed.length).toBeLessThanOrEqual(2 * counts.reduce((a, b) => a + b, 0) + ranges.size + 3);
    // The log reaches back at most one more window before the last backup that precedes the window.
    const base = this.backups.findLast(({ isGood, atMs }) => isGood && atMs <= windowStartMs);
    const oldRestorePoints = this.restorePoints.filter(
      ({ atMs }) => atMs < (base?.atMs ?? 0) - windowMs - 2.1 * dayMs,
    );
    const leftOver = oldRestorePoints
      .slice(0, -4)
      .flatMap((restorePoint) => restorePoint.files.filter((name) => files.has(name)));
    expect({ leftOver }).toEqual({ leftOver: [] });
    const expired = [...files].filter(
      ([name]) => name.startsWith(`${this.directory}/`) && name.endsWith('/expired'),
    );
    expect(expired.filter(([, { changedAtMs }]) => changedAtMs < wallMs - 2 * dayMs)).toEqual([]);
  }
}

/** Runs a cluster for 400 days. For 60 of them, a clone with its own settings writes to the same target. */
async function simulate(origin: Settings, clone: Settings, cloneAt: number, seed: number): Promise<void> {
  let state = seed;
  const random = (below: number) => (state = (state * 48_271) % 2_147_483_647) % below;
  const target = new MemoryTarget(startMs);
  const [first, second] = [new Scenario(target, 'c/life'), new Scenario(target, 'c/life-clone')];
  for (let step = 0; step < steps; step += 1) {
    target.wallMs = startMs + (step * dayMs) / stepsPerDay;
    await first.step(step, origin, random);
    if (step >= cloneAt && step < cloneAt + 60 * stepsPerDay)
      await second.step(step - cloneAt, clone, random);
  }
}

const guaranteesHold = fc.property(
  someSettings,
  someSettings,
  fc.nat(steps),
  fc.integer({ min: 1, max: 1e9 }),
  simulate,
);

it('backup retention never removes a guaranteed recovery point, and keeps storage bounded', async () => {
  await fc.assert(guaranteesHold, { numRuns: 10, endOnFailure: true });
}, 300_000);

it('backup retention loses restore points when the safety rule base-backup-retained is disabled', async () => {
  disableRule('base-backup-retained');
  const keep = { last: 1, hourly: 0, daily: 0, weekly: 0, monthly: 0, yearly: 0 };
  const schedules = [{ name: 's', everySteps: 2, keep, suspendedAt: Infinity, deletedAt: Infinity }];
  const settings = { schedules, windowDays: 7 };
  await expect(simulate(settings, settings, steps, 1)).rejects.toThrow('lostPoints');
});
