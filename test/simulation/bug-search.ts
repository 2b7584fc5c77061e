/**
 * Mutation testing: runs seeds with the fault profile of a disabled safety rule until a check detects the
 * mutation. A failing seed counts only if it passes with the same faults and all rules enabled.
 */
import type { SeedJob } from './batch.js';
import { runBatch } from './batch.js';
import type { MutationName } from './fault-parts.js';
import { findPlantedBugs } from './planted-bugs.js';
import type { PlantedBug } from './planted-bugs.js';
import type { SeedResult } from './run.js';

export const searchSeedsMax = 2_000;
/**
 * Seed limit when a rule is disabled at only one of several sites, where the others usually mask the
 * mutation.
 */
const placeSeedsMax = 40;

/** Rules whose mutation the simulation cannot reach or observe, mapped to the test that covers them. */
const shownElsewhere: Partial<Record<MutationName, string>> = {
  'peer-matches-deployment': 'unit/protocol/run-id',
  'addresses-match-deployment': 'integration/launcher/folders',
  'format-guard-before-entry': 'storage/new-formats',
  'format-gate-needs-all-workers': 'unit/control/format-gate',
  'placement-needs-format-support': 'unit/control/format-gate',
  // Under tolerated faults, a reported position is never overwritten.
  'position-matches-epoch': 'unit/replication/change-reads',
  'quarantine-retained': 'unit/control/plan-store-requests',
  // This rule only shortens the window in which a read lease is wrong; it does not eliminate it.
  'clock-lag-drops-leases': 'unit/replication/clock-comparison',
  // The controller never sends a command that this rule forbids.
  'delete-at-promise': 'storage/log-file',
  // Only one in thousands of seeds detects these.
  'divergence-two-sided': 'unit/replication/divergence',
  'leader-has-known-commits': 'unit/control/choice',
  // Redundant with the comparison of run lists, which detects a stale disk first.
  'boot-count-not-reused': 'unit/control/choice',
  // Under tolerated faults, other replicas always hold the data that these rules protect.
  'store-matches-worker': 'storage/store-owner',
  'discard-needs-quorum': 'unit/control/plan-store-requests',
  'committed-never-truncated': 'unit/replication/whose-store',
  'delete-needs-command': 'unit/replication/whose-store',
  // A primary is rarely deposed in the milliseconds that a consistent cut takes.
  'cut-needs-lease': 'unit/replication/write-hold',
  // The controller never sends a restore command to a worker that holds data.
  'restore-needs-empty-store': 'unit/replication/restore-into-data',
  // The simulation does not write backups.
  'history-committed-only': 'unit/replication/change-reads',
  'backup-without-gaps': 'storage/backup-files',
  'manifest-after-files': 'unit/backup/backup-run',
  'directory-per-incarnation': 'unit/backup/names',
  'retention-counts-successful': 'unit/backup/retention',
  'retention-counts-past': 'unit/backup/retention',
  'latest-backup-retained': 'unit/backup/retention',
  'files-outlive-manifest': 'unit/backup/retention',
  'replay-without-gaps': 'unit/backup/restorable',
  'base-backup-retained': 'unit/backup/retention',
  'key-restore-is-conditional': 'unit/backup/compared-rows',
  'expired-keys-not-restored': 'unit/backup/returned-rows',
};

/** Returns the reason why the simulation skips this mutation, or null if it tests it. */
export function whyNotSearched(bug: PlantedBug): string | null {
  const shownBy = shownElsewhere[bug.rule];
  return shownBy === undefined ? null : `shown by test/${shownBy}`;
}

/** Returns whether the mutation disables its rule at every enforcement site. */
export function isWhole({ place, rule }: PlantedBug): boolean {
  return place === null || findPlantedBugs().filter((bug) => bug.rule === rule).length === 1;
}

/** Splits the mutations into `share` parts and returns the part for `day`, covering all in `share` days. */
export function shareOfDay(bugs: readonly PlantedBug[], share: number, day: number): PlantedBug[] {
  return bugs.filter((_, index) => index % share === day % share);
}

export interface SearchOutcome {
  bug: PlantedBug;
  /** The number of seeds run until one detected the mutation; null if none did. */
  seedsNeeded: number | null;
  found: string;
  reason: string;
  /**
   * Seeds that also failed without the mutation, which indicates a bug in the fault profile or the product.
   */
  innocent: number[];
}

/** The state of the search for one mutation. */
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

  /** Returns the next job. Failed seeds are rerun first, without the mutation. */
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

/** Searches for each mutation and reports the outcomes. Idle threads move on to the next mutation. */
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
