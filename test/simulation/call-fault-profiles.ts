/** Faults for the rules of calls beyond single keys: listings, watches, transactions, keys that end. */
import type { RuleName } from '../../core/rules.js';
import type { Profile } from './profile.js';
import { faults, slowDisks } from './fault-parts.js';
import type { FaultProfile } from './fault-parts.js';

/** Much is in memory that the table does not show yet. */
function listings(profile: Profile): void {
  profile.clients.listChance = 0.3;
  profile.clients.keys = 12;
  profile.limits.applyDelayMs = 300;
  faults(profile, { kill: 1 }, 3_000);
}

/** Primaries come and go while somebody watches. */
function watches(profile: Profile): void {
  profile.clients.watchers = 3;
  profile.awayMs = 1_000;
  faults(profile, { kill: 3, isolate: 2, drain: 3 }, 400);
}

/** Primaries change while jobs are in hand. */
function jobs(profile: Profile): void {
  profile.clients.togetherChance = 0.8;
  faults(profile, { kill: 2, drain: 2 }, 1_000);
}

export const callFaultProfiles: Partial<Record<RuleName, FaultProfile>> = {
  'more-time-is-heard': (profile) => {
    profile.clients.togetherChance = 0.5;
    faults(profile, { kill: 2 }, 2_000);
  },
  'one-holder-for-a-job': jobs,
  'claims-are-versions': jobs,
  'attempts-are-counted': jobs,
  'attempts-are-limited': jobs,
  'dead-letter-keeps-job': jobs,
  'delayed-job-not-early': jobs,
  'tied-keys-go-first': (profile) => {
    profile.clients.togetherChance = 0.5;
    faults(profile, { kill: 1 }, 3_000);
  },
  'txn-sees-in-flight': (profile) => {
    profile.clients.togetherChance = 0.5;
    slowDisks(profile);
  },
  'feed-committed-only': watches,
  'feed-without-gaps': watches,
  'list-joins-memory': listings,
  'cut-partitions-bound-the-page': listings,
};
