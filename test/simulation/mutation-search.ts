/**
 * Mutation testing: runs seeds with the fault profile of a disabled safety rule until a check detects the
 * mutation. A failing seed counts only if it passes with the same faults and all rules enabled.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { runBatch, type SeedJob } from './batch.js';
import type { MutationName } from './fault-profile-builders.js';
import { findMutations, type Mutation } from './mutations.js';
import type { SeedResult } from './run.js';

/** Maps each rule to its {@link RecordedDetection}. This is the source file, not a copy in `dist/`. */
const seedsFile = path.resolve(import.meta.dirname, '../../../test/simulation/mutation-seeds.json');

export const searchSeedsMax = 2_000;
/**
 * Seed limit when a rule is disabled at only one of several sites, where the others usually mask the
 * mutation.
 */
const siteSeedsMax = 40;

/** Rules whose mutation the simulation cannot reach or observe, mapped to the test that covers them. */
const coveredElsewhere: Partial<Record<MutationName, string>> = {
  'peer-matches-deployment': 'unit/protocol/negotiation',
  'addresses-match-deployment': 'integration/launcher/data-directories',
  'format-guard-before-entry': 'integration/local-store/new-formats',
  'format-gate-needs-all-workers': 'unit/control/format-gate',
  'placement-needs-format-support': 'unit/control/format-gate',
  // Under tolerated faults, a reported position is never overwritten.
  'position-matches-epoch': 'unit/replication/change-feed-reads',
  'quarantine-retained': 'unit/control/plan-storage-cleanup',
  // A disk must be replaced during one fence. `store-id-in-record` disables the same check in random seeds.
  'fence-store-ids': 'unit/control/leader-selection',
  // This rule only shortens the window in which a read lease is wrong; it does not eliminate it.
  'clock-lag-drops-leases': 'unit/replication/clock-jump-detector',
  // The controller never sends a command that this rule forbids.
  'delete-at-promise': 'integration/log/log-file',
  // Only one in thousands of seeds detects these.
  'divergence-two-sided': 'unit/replication/divergence',
  'leader-has-known-commits': 'unit/control/leader-selection',
  // Redundant with the comparison of run lists, which detects a stale disk first.
  'boot-count-not-reused': 'unit/control/leader-selection',
  // Under tolerated faults, other replicas always hold the data that these rules protect.
  'store-matches-worker': 'integration/local-store/local-store-identity',
  'discard-needs-quorum': 'unit/control/plan-storage-cleanup',
  'committed-never-truncated': 'unit/replication/data-retention',
  'delete-needs-command': 'unit/replication/data-retention',
  // A primary is rarely deposed in the milliseconds that a consistent cut takes.
  'cut-needs-lease': 'unit/replication/write-barrier',
  // These need several events within one step of a transaction, which a script arranges.
  'presumed-abort-needs-lease': 'unit/transactions/protocol',
  'retry-checked-before-conditions': 'unit/transactions/protocol',
  'read-locks-validated': 'unit/transactions/protocol',
  'validation-needs-lease': 'unit/transactions/protocol',
  'validation-matches-token': 'unit/transactions/protocol',
  'protocol-entries-obey-write-pause': 'unit/transactions/protocol',
  'resolve-admitted-on-low-disk': 'unit/transactions/protocol',
  // The controller never sends a restore command to a worker that holds data.
  'restore-needs-empty-store': 'unit/replication/restore-precondition',
  // The simulation does not write backup files.
  'history-committed-only': 'unit/replication/change-feed-reads',
  'backup-without-gaps': 'integration/backup/backup-files',
  'manifest-after-files': 'unit/backup/backup-machine',
  'directory-per-incarnation': 'unit/backup/target-layout',
  'retention-counts-successful': 'unit/backup/retention',
  'reservation-needs-confirmed-ring': 'unit/control/reserved-epochs',
  'unverified-boots-tracked': 'simulation/scenarios/unverified-disks',
  'approval-carries-promises': 'simulation/scenarios/unverified-disks',
  'fence-carries-boot-history': 'simulation/scenarios/unverified-disks',
  'approval-needs-earlier-boot': 'simulation/scenarios/unverified-disks',
  'retention-counts-past': 'unit/backup/retention',
  'latest-backup-retained': 'unit/backup/retention',
  'files-outlive-manifest': 'unit/backup/retention',
  'replay-without-gaps': 'unit/backup/recovery-window',
  'base-backup-retained': 'unit/backup/retention',
  'restore-keeps-intents': 'integration/backup/backup-transactions',
  'restore-checks-commit-record': 'integration/backup/backup-transactions',
  'key-restore-is-conditional': 'unit/backup/compared-rows',
  'expired-keys-not-restored': 'unit/backup/import-rows',
};

/** Returns the reason why the simulation skips this mutation, or null if it tests it. */
export function skipReason(mutation: Mutation): string | null {
  const coveredBy = coveredElsewhere[mutation.rule];
  return coveredBy === undefined ? null : `covered by test/${coveredBy}`;
}

/** Returns whether the mutation disables its rule at every enforcement site. */
export function disablesEverywhere({ site, rule }: Mutation): boolean {
  return site === null || findMutations().filter((mutation) => mutation.rule === rule).length === 1;
}

export interface SearchOutcome {
  mutation: Mutation;
  /** The seed that detected the mutation and the check that failed; null if no seed did. */
  detection: { seed: number; found: string; reason: string } | null;
  /** Seeds that also failed without the mutation, which indicates a bug in the fault profile or the product. */
  controlFailures: number[];
}

interface RecordedDetection {
  /** A seed that detected the mutation. */
  seed: number;
  /** If set, only a checker whose name starts with this text counts as a detection. Edited manually. */
  checker?: string;
}

function recordedSeeds(): Partial<Record<MutationName, RecordedDetection>> {
  return JSON.parse(readFileSync(seedsFile, 'utf8')) as ReturnType<typeof recordedSeeds>;
}

/** Saves the seed that detected a mutation, so that later searches try it first. */
export function recordSeed({ mutation, detection }: SearchOutcome): void {
  if (detection === null || !disablesEverywhere(mutation)) return;
  const seeds = recordedSeeds();
  seeds[mutation.rule] = { ...seeds[mutation.rule], seed: detection.seed };
  const lines = [...new Set(findMutations().map(({ rule }) => rule))]
    .filter((rule) => rule in seeds)
    .map((rule) => `  "${rule}": ${JSON.stringify(seeds[rule], null, 1).replace(/\s+/g, ' ')}`);
  writeFileSync(seedsFile, `{\n${lines.join(',\n')}\n}\n`);
}

/** Returns the seeds to try: the recorded one first, and then 1 to `seedsMax`. Exported for its test. */
export function seedOrder(recorded: number | undefined, seedsMax: number): number[] {
  const seeds = Array.from({ length: seedsMax }, (_, index) => index + 1);
  return [...new Set(recorded === undefined ? seeds : [recorded, ...seeds])];
}

/** The search for one mutation. It runs one job at a time, so its outcome does not depend on thread timing. */
export class MutationSearch {
  readonly outcome: SearchOutcome;
  private isRunning = false;
  /** A failure with the mutation, which counts once the same seed has passed without it. */
  private candidate: SearchOutcome['detection'] = null;

  constructor(
    mutation: Mutation,
    private readonly seeds: number[],
    private readonly checker = '',
  ) {
    this.outcome = { mutation, detection: null, controlFailures: [] };
  }

  get isOver(): boolean {
    return this.outcome.detection !== null || this.seeds.length === 0;
  }

  /** Returns the next job, or null if one is running or the search is over. */
  next(): SeedJob | null {
    const [seed] = this.seeds;
    if (seed === undefined || this.isRunning || this.isOver) return null;
    this.isRunning = true;
    return { seed, mutation: this.outcome.mutation, isApplied: this.candidate === null };
  }

  done({ seed, isApplied }: SeedJob, { failure }: Pick<SeedResult, 'failure'>): void {
    this.isRunning = false;
    if (isApplied && failure?.found.startsWith(this.checker) === true) {
      this.candidate = { seed, ...failure };
      return;
    }
    if (failure === null) this.outcome.detection = this.candidate;
    else if (!isApplied) this.outcome.controlFailures.push(seed);
    this.candidate = null;
    this.seeds.shift();
  }
}

/** Searches for each mutation, one per thread at a time, and reports each outcome as soon as it is known. */
export async function searchMutations(
  mutations: readonly Mutation[],
  threads: number,
  seedsMax: number,
  report: (outcome: SearchOutcome) => void,
): Promise<SearchOutcome[]> {
  const recorded = recordedSeeds();
  const searches = mutations.map((mutation) => {
    const limit = disablesEverywhere(mutation) ? seedsMax : Math.min(seedsMax, siteSeedsMax);
    const { seed, checker } = recorded[mutation.rule] ?? {};
    return new MutationSearch(mutation, seedOrder(seed, limit), checker);
  });
  const next = () => {
    for (const search of searches) {
      const job = search.next();
      if (job !== null) return job;
    }
    return null;
  };
  await runBatch(threads, next, (job, result) => {
    const search = searches.find(({ outcome }) => outcome.mutation === job.mutation);
    search?.done(job, result);
    if (search?.isOver === true) report(search.outcome);
    return false;
  });
  return searches.map(({ outcome }) => outcome);
}
