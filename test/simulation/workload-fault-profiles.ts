/** The workloads and faults that expose mutations of listings, watches, transactions, TTLs, locks and queues. */
import { prefixes } from '../support/workloads/keys.js';
import type { Processes } from '../support/workloads/workloads.js';
import type { ApplicationProfile } from './applications/application-profile.js';
import type { Profile } from './profile.js';
import { faults, slowDisks, type FaultProfile, type MutationName } from './fault-profile-builders.js';

/** Runs listings while many entries are in memory and not yet applied to the table. */
function listings(profile: Profile): void {
  profile.clients.listChance = 0.3;
  profile.clients.keys = 12;
  profile.limits.applyDelayMs = 300;
  faults(profile, { kill: 1 }, 3_000);
}

/** Runs busy applications, with few low-level calls and only occasional crashes. */
function run(profile: Profile, processes: Processes, options: Partial<ApplicationProfile> = {}): void {
  Object.assign(profile.applications, { processes, pauseMs: 50, ...options });
  profile.clients.callsMax = 30;
  faults(profile, { kill: 1 }, 4_000);
}

function watchesDuringFailovers(profile: Profile): void {
  run(profile, { watcher: 4, register: 3 }, { watched: prefixes.all, congestionChance: 0.5 });
  profile.awayMs = 1_000;
  faults(profile, { kill: 3, isolate: 2, drain: 3 }, 400);
}

function jobsDuringFailovers(profile: Profile): void {
  run(profile, { producer: 1, consumer: 3, claimer: 1 });
  faults(profile, { kill: 2, drain: 2 }, 1_000);
}

function pausedLockHolders(profile: Profile): void {
  run(profile, { lock: 4 }, { hostFaultChance: 0.1 });
  profile.chaosMs = 30_000;
}

function batchedCalls(profile: Profile): void {
  run(profile, { batcher: 2, watcher: 1 }, { lossChance: 0.1, watched: prefixes.registers });
}

export const workloadFaultProfiles: Partial<Record<MutationName, FaultProfile>> = {
  'expiry-rechecks-ttl': (profile) => {
    run(profile, { session: 12 });
    slowDisks(profile);
  },
  'ttl-clock-is-persisted': (profile) => run(profile, { session: 1 }, { restartsWhenIdle: true }),
  'one-claim-per-job': jobsDuringFailovers,
  'claim-changes-version': jobsDuringFailovers,
  'attempts-are-counted': jobsDuringFailovers,
  'attempts-are-limited': jobsDuringFailovers,
  'dead-letter-keeps-job': jobsDuringFailovers,
  'delayed-job-not-early': jobsDuringFailovers,
  'renewal-only-extends': (profile) => run(profile, { claimer: 1 }),
  'retry-returns-first-result': (profile) => run(profile, { cache: 3 }, { lossChance: 0.2 }),
  'txn-sees-in-flight': (profile) => {
    run(profile, { counter: 4, transfer: 2 });
    slowDisks(profile);
  },
  'feed-committed-only': watchesDuringFailovers,
  // A late response to a superseded request moves the feed backwards.
  'feed-without-gaps': (profile) => {
    watchesDuringFailovers(profile);
    Object.assign(profile.applications, {
      pauseMs: 20,
      congestionChance: 1,
      processes: { watcher: 8, register: 8 },
    });
    Object.assign(profile.network, { delayMs: 1, jitterMs: 1, reorderChance: 0.15, lateMs: 500 });
    Object.assign(profile, { partitions: 8, chaosMs: 20_000, awayMs: 100 });
    faults(profile, { drain: 3, slowLink: 1 }, 200);
  },
  'cursor-after-delivery': (profile) => {
    const busy = { watched: prefixes.all, iterationMsMax: 20, thresholds: { watchFanOut: 1 } };
    run(profile, { watcher: 8, register: 3 }, busy);
    Object.assign(profile, { workers: 3, chaosMs: 4_000 });
  },
  // The readiness probe would also move the watchers away, but only from a worker without any quorum.
  'watch-needs-quorum': (profile) => {
    run(profile, { watcher: 10, register: 1 }, { pauseMs: 500, isAlwaysReady: true });
    profile.lasting = 'cutOff';
  },
  'retry-budget-refills': (profile) =>
    run(profile, { watcher: 3, register: 1 }, { pauseMs: 500, proxyOutageMs: 9_000 }),
  'multiplexed-write-keeps-idempotency-key': batchedCalls,
  'batched-timeout-is-unknown': batchedCalls,
  'batched-results-match-calls': batchedCalls,
  'lock-counts-from-request': pausedLockHolders,
  'lock-checks-wall-clock': pausedLockHolders,
  'list-includes-unapplied': listings,
  // Several workers have more keys than fit in their part of a page.
  'partial-results-bound-page': (profile) => {
    listings(profile);
    Object.assign(profile.clients, { keys: 40, valueBytes: 1_000 });
    profile.applications.thresholds = { listingResponseBytes: 1 };
  },
};
