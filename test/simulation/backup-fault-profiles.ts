/** Fault profiles for the safety rules of consistent cuts, the log archive and restores. */
import type { SafetyRuleName } from '../../core/safety-rules.js';
import { faults, type FaultProfile } from './fault-profile-builders.js';
import { fromBackup, inUse, type Profile } from './profile.js';

function cuts(profile: Profile): void {
  profile.markEveryMs = 100;
  profile.partitions = 4;
  profile.clients.count = 6;
}

/** Enables the log archive, and makes workers compact their logs early. */
function archived(profile: Profile): void {
  profile.logEveryMs = 300;
  profile.partitions = 4;
  profile.clients.count = 6;
  profile.limits.maxLogBytesPerPartition = 4_096;
}

export const backupFaultProfiles: Partial<Record<SafetyRuleName, FaultProfile>> = {
  // The command to resume writes reaches some workers late.
  'cut-needs-write-pause': (profile) => {
    cuts(profile);
    Object.assign(profile.network, { delayMs: 1, jitterMs: 1, reorderChance: 0.2, lateMs: 300 });
    faults(profile, { slowLink: 2 }, 2_000);
  },
  // Primaries are reachable from the controller but not from their followers, and are then killed.
  'cut-needs-commit': (profile) => {
    cuts(profile);
    Object.assign(profile.limits, {
      readLeaseDurationMs: 3_000,
      fenceTimeoutMs: 3_500,
      requestDeadlineMs: 5_000,
    });
    Object.assign(profile, { replicationFactor: 2, workers: 4, awayMs: 3_000 });
    faults(profile, { partial: 4, kill: 3 }, 300);
  },
  'archive-records-gaps': (profile) => {
    archived(profile);
    faults(profile, { kill: 3, killController: 1 }, 500);
  },
  // All disks are rolled back, and clients then write new entries at the positions of archived ones.
  'archive-ends-at-rollback': (profile) => {
    archived(profile);
    Object.assign(profile, { restoresAll: true, clockSetAt: inUse });
    faults(profile, { kill: 1, killController: 1 }, 2_000);
  },
  'restore-point-after-files': (profile) => {
    archived(profile);
    faults(profile, { kill: 1 }, 1_000);
  },
  // Workers and controllers are killed during the restore.
  'restored-before-ring': (profile) => {
    profile.restoresAll = true;
    profile.clockSetAt = inUse;
    faults(profile, { kill: 3, killController: 1 }, 500);
    fromBackup(profile);
  },
};
