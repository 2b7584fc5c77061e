/**
 * The search for planted bugs: runs seeds with the fault profile of the broken rule until something finds the
 * bug. A seed counts only if it passes with the same faults while all rules hold.
 */
import type { SeedJob } from './batch.js';
import { runBatch } from './batch.js';
import type { MutationName } from './fault-parts.js';
import { findPlantedBugs } from './planted-bugs.js';
import type { PlantedBug } from './planted-bugs.js';
import type { SeedResult } from './run.js';

export const searchSeedsMax = 2_000;
/** Of a rule that several places enforce, broken in one of them alone: mostly the others still hold it. */
const placeSeedsMax = 40;

/** Rules that the simulation never comes to, or whose breaking it cannot see; and the test that does. */
const shownElsewhere: Partial<Record<MutationName, string>> = {
  'home-on-every-stream': 'unit/protocol/run-id',
  'addresses-of-this-home': 'integration/launcher/folders',
  'guard-before-new-entry': 'storage/new-formats',
  'gate-needs-every-worker': 'unit/control/format-gate',
  'partitions-go-to-able-workers': 'unit/control/format-gate',
  // Within what is promised, no position that was told is written again.
  'positions-name-epochs': 'unit/replication/change-reads',
  'put-aside-until-whole': 'unit/control/plan-store-requests',
  // It makes the time shorter in which a lease is wrong, and never ends it.
  'peer-clocks-heard': 'unit/replication/clock-comparison',
  // The controller orders nothing that it forbids.
  'delete-at-promise': 'storage/log-file',
  // These show in one of thousands of seeds.
  'divergence-two-sided': 'unit/replication/divergence',
  'commit-known-by-choice': 'unit/control/choice',
  // Redundant with the comparison of run lists, which detects a stale disk first.
  'boot-count-remembered': 'unit/control/choice',
  // Within what is promised, others always hold what these keep.
  'store-names-worker': 'storage/store-owner',
  'give-up-needs-quorum': 'unit/control/plan-store-requests',
  'committed-never-cut': 'unit/replication/whose-store',
  'delete-by-order': 'unit/replication/whose-store',
  // Within the milliseconds that a mark takes hardly any primary is deposed.
  'mark-needs-lease': 'unit/replication/write-hold',
  // The controller asks nobody who holds data.
  'restore-needs-empty-store': 'unit/replication/restore-into-data',
  // The simulation makes no backups.
  'past-committed-only': 'unit/replication/change-reads',
  'backup-without-gaps': 'storage/backup-files',
  'manifest-after-files': 'unit/backup/backup-run',
  'own-folder-for-each-life': 'unit/backup/names',
  'retention-counts-good': 'unit/backup/retention',
  'retention-counts-past': 'unit/backup/retention',
  'newest-backup-stays': 'unit/backup/retention',
  'files-outlive-manifest': 'unit/backup/retention',
  'log-without-gaps': 'unit/backup/restorable',
  'log-keeps-its-base': 'unit/backup/retention',
  'returned-only-as-compared': 'unit/backup/compared-rows',
  'ended-stays-away': 'unit/backup/returned-rows',
};

/** Why the simulation does not look for this bug; null if it does. */
export function whyNotSearched(bug: PlantedBug): string | null {
  const shownBy = shownElsewhere[bug.rule];
  return shownBy === undefined ? null : `shown by test/${shownBy}`;
}

/** Broken there, the rule is enforced nowhere any more. */
export function isWhole({ place, rule }: PlantedBug): boolean {
  return place === null || findPlantedBugs().filter((bug) => bug.rule === rule).length === 1;
}

/** Another one out of `share` parts of all planted bugs each day; in as many days each was tried. */
export function shareOfDay(bugs: readonly PlantedBug[], share: number, day: number): PlantedBug[] {
  return bugs.filter((_, index) => index % share === day % share);
}

export interface SearchOutcome {
  bug: PlantedBug;
  /** Seeds run until one found it; null if none did. */
  seedsNeeded: number | null;
  found: string;
  reason: string;
  /** Seeds that failed although all rules held: a fault of the fault profile, or of the product. */
  innocent: number[];
}

/** Where the search for one planted bug stands. */
class BugSearch {
  readonly outcome: SearchOutcome;
  private nextSeed = 1;
  private running = 0;
  private readonly suspects: number[] = [];
  private readonly failures = new Map<number, NonNullable<SeedResult['failure']>>();

  constructor(
    bug: PlantedBug,
    private readonly seedsMax: number,
  ) {
    this.outcome = { bug, seedsNeeded: null, found: '', reason: '', innocent: [] };
  }

  get isOver(): boolean {
    return this.running === 0 && this.suspects.length === 0 && !this.goesOn;
  }

  private get goesOn(): boolean {
    return this.outcome.seedsNeeded === null && this.nextSeed <= this.seedsMax;
  }

  /** Seeds that failed are run again with all rules in force, before any other. */
  next(): SeedJob | null {
    const { bug } = this.outcome;
    const suspect = this.suspects.shift();
    if (suspect === undefined && !this.goesOn) return null;
    this.running += 1;
    if (suspect !== undefined) return { seed: suspect, bug, planted: false };
    this.nextSeed += 1;
    return { seed: this.nextSeed - 1, bug, planted: true };
  }

  done({ seed, planted }: SeedJob, { failure }: SeedResult): void {
    const { outcome } = this;
    this.running -= 1;
    if (planted) {
      if (failure === null) return;
      this.failures.set(seed, failure);
      this.suspects.push(seed);
    } else if (failure !== null) {
      outcome.innocent.push(seed);
    } else if (outcome.seedsNeeded === null || seed < outcome.seedsNeeded) {
      const { found, reason } = this.failures.get(seed) ?? { found: '', reason: '' };
      Object.assign(outcome, { seedsNeeded: seed, found, reason });
    }
  }
}

/** Threads that find nothing to do for one bug go on with the next. */
export async function searchPlantedBugs(
  bugs: readonly PlantedBug[],
  threads: number,
  seedsMax: number,
  tell: (outcome: SearchOutcome) => void,
): Promise<SearchOutcome[]> {
  const searches = bugs.map((bug) => {
    return new BugSearch(bug, isWhole(bug) ? seedsMax : Math.min(seedsMax, placeSeedsMax));
  });
  const searched = new Map<SeedJob, BugSearch>();
  const next = () => {
    for (const search of searches) {
      const job = search.next();
      if (job === null) continue;
      searched.set(job, search);
      return job;
    }
    return null;
  };
  await runBatch(threads, next, (job, result) => {
    const search = searched.get(job);
    search?.done(job, result);
    if (search?.isOver === true) tell(search.outcome);
    return false;
  });
  return searches.map(({ outcome }) => outcome);
}
