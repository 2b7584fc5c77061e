/** Fault profiles for the safety rules of cross-partition transactions. */
import type { SafetyRuleName } from '../../core/safety-rules.js';
import { faults, slowDisks, type FaultProfile } from './fault-profile-builders.js';
import { quietNetwork, quietRingStore, type Profile } from './profile.js';

/** Runs conflicting transactions and plain calls without any fault. Slow disks keep the locks held. */
function contention(profile: Profile): void {
  const processes = { transactor: 5, bystander: 3, snapshotter: 1 };
  Object.assign(profile.applications, { processes, pauseMs: 20 });
  Object.assign(profile, { workers: 4, partitions: 4, controllers: 1, chaosMs: 4_000, driftMax: 0 });
  Object.assign(profile, { faultless: true, faultWeights: {}, network: quietNetwork() });
  Object.assign(profile.disk, { commitMs: 2, commitJitterMs: 10, hangChance: 0 });
  profile.ringStore = quietRingStore(profile.limits);
  profile.clients.callsMax = 10;
}

function failovers(profile: Profile): void {
  contention(profile);
  Object.assign(profile, { awayMs: 300, chaosMs: 8_000 });
  faults(profile, { kill: 2, drain: 2 }, 500);
}

/** Makes commits and messages so slow that attempts outlast the inquiry interval and their timeout. */
function slowAttempts(profile: Profile): void {
  contention(profile);
  Object.assign(profile, { awayMs: 1_000, chaosMs: 10_000 });
  profile.limits.requestDeadlineMs = 2_000;
  slowDisks(profile);
  faults(profile, { slowLink: 4, pause: 1 }, 300);
}

/** Makes every commit so slow that attempts reach their timeout in all stages. */
function slowCommits(profile: Profile): void {
  contention(profile);
  profile.chaosMs = 20_000;
  profile.limits.requestDeadlineMs = 2_000;
  Object.assign(profile.disk, { commitMs: 20, commitJitterMs: 150 });
  faults(profile, {});
}

function duplicatedMessages(profile: Profile): void {
  contention(profile);
  Object.assign(profile.network, { duplicateChance: 0.3, reorderChance: 0.05, lateMs: 60 });
  faults(profile, {});
}

/** Delivers requests while their retries are running. */
function concurrentRetries(profile: Profile): void {
  contention(profile);
  Object.assign(profile.applications, { processes: { transactor: 10 }, lossChance: 0.5 });
  profile.chaosMs = 10_000;
  slowDisks(profile);
  faults(profile, { breakStream: 1 }, 1_000);
}

export const transactionFaultProfiles: Partial<Record<SafetyRuleName, FaultProfile>> = {
  'vote-after-intent-commit': contention,
  'locks-loaded-at-takeover': failovers,
  'prepare-locks-read-keys': contention,
  'writes-wait-for-locks': contention,
  'expiry-waits-for-locks': contention,
  'decision-waits-for-locks': contention,
  'reads-wait-for-locks': contention,
  'lists-wait-for-locks': contention,
  'unlock-after-resolve-commit': contention,
  'attempt-id-has-epoch': failovers,
  'resolve-after-decision-commit': contention,
  'no-timeout-after-decision': slowCommits,
  'no-decision-after-abort': slowCommits,
  'intents-never-time-out': slowAttempts,
  'inquiry-waits-for-attempt': slowAttempts,
  'stray-vote-is-inquiry': duplicatedMessages,
  'commit-matches-token': duplicatedMessages,
  'ack-after-resolve-commit': contention,
  'record-outlives-intents': contention,
  'participants-inquire': failovers,
  'records-loaded-at-takeover': failovers,
  'retry-checked-at-decision': concurrentRetries,
  'reply-after-resolve': contention,
  'waiting-prepares-are-ordered': contention,
  'coordinator-is-highest-partition': contention,
  'second-attempt-waits': contention,
};
