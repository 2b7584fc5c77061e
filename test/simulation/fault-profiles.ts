/**
 * The faults that expose the mutation of each safety rule. A fault profile modifies the seed's random
 * profile. With all rules enabled, the same faults must pass.
 */
import { availabilityFaultProfiles } from './availability/availability-profile.js';
import { safetyRules } from '../../core/safety-rules.js';
import { noApplications } from './applications/application-profile.js';
import { clientMutations } from './applications/client-mutations.js';
import { workloadFaultProfiles } from './workload-fault-profiles.js';
import { backupFaultProfiles } from './backup-fault-profiles.js';
import { electionFaultProfiles } from './election-fault-profiles.js';
import { transactionFaultProfiles } from './transaction-fault-profiles.js';
import { faults, slowDisks, type FaultProfile, type MutationName } from './fault-profile-builders.js';
import { inUse, type FaultKind, type TargetedFaultKind, type Profile } from './profile.js';

/** Base settings that expose most mutations quickly: three voters, few partitions and fast clients. */
function base(profile: Profile): void {
  profile.replicationFactor = 3;
  profile.workers = Math.max(3, Math.min(profile.workers, 5));
  profile.partitions = Math.min(profile.partitions, 4);
  profile.storage = 'model';
  profile.clients.thinkMs = 10;
  profile.clients.keys = 6;
  profile.clients.callsMax = 900;
  profile.clients.repeatChance = 0;
  profile.clients.listChance = 0;
  profile.applications = noApplications();
  profile.markEveryMs = 0;
  profile.logEveryMs = 0;
  profile.chaosMs = 10_000;
  profile.leasePollMs = undefined;
}

/** Delays, duplicates and reorders messages. */
function unreliableMessages(profile: Profile, lateMs: number): void {
  Object.assign(profile.network, { reorderChance: 0.2, duplicateChance: 0.2, lateMs });
}

/** Makes read leases outlast a failover, so that ignoring them causes a violation. */
function longLeases(profile: Profile): void {
  profile.limits.readLeaseDurationMs = 3_000;
  profile.limits.fenceTimeoutMs = 3_500;
  profile.limits.requestDeadlineMs = 5_000;
}

/** Makes clients replay writes that were applied long ago. */
function repeatedWrites(profile: Profile): void {
  profile.clients.requestIdChance = 1;
  profile.clients.repeatChance = 0.1;
  faults(profile, { kill: 3 }, 1_000);
}

/** Pauses processes for longer than the cluster retains idempotency keys. */
function processPauses(profile: Profile): void {
  repeatedWrites(profile);
  Object.assign(profile.limits, { requestDeadlineMs: 2_000, idempotencyTtlMs: 8_000 });
  profile.awayMs = 10_000;
  faults(profile, { pause: 3 }, 1_000);
}

/** Minimizes all latencies, so that only the injected faults cause delays. */
function swift(profile: Profile): void {
  Object.assign(profile.network, { delayMs: 1, jitterMs: 1 });
  Object.assign(profile.disk, { commitMs: 1, commitJitterMs: 2 });
  Object.assign(profile.ringStore, { delayMs: 2, unknownChance: 0, conflictChance: 0 });
  profile.controllers = 1;
}

/** Keeps clients reading from primaries without a read lease during a failover. */
function cutOffReaders(profile: Profile): void {
  profile.awayMs = 3_000;
  profile.clients.keys = 3;
  faults(profile, { isolate: 3, twin: 3 }, 1_000);
}

/** Keeps reading from a primary that cannot reach its followers but still holds read leases. */
function leasedButSilent(profile: Profile, plot: TargetedFaultKind): void {
  swift(profile);
  longLeases(profile);
  Object.assign(profile, { plot, workers: 3, partitions: 1 });
  Object.assign(profile.clients, { count: 9, pinnedReaders: 3, keys: 2, thinkMs: 40, callsMax: 1_350 });
  faults(profile, {});
}

/** Loses or rolls back the persisted ring while only one worker knows the new voters. */
function unreceivedRing(profile: Profile): void {
  swift(profile);
  profile.network.jitterMs = 20;
  profile.limits.replacementDelayMs = 2_500;
  Object.assign(profile, { plot: 'unreceivedRing', workers: 4, awayMs: 1_500 });
  faults(profile, { ringLost: 1, drain: 4, kill: 2 }, 700);
}

/** Rolls disks back while other workers are down, so that few replicas can detect it. */
function staleDisks(profile: Profile): void {
  profile.clients.keys = 3;
  Object.assign(profile, { workers: 3, awayMs: 1_500 });
  faults(profile, { olderImage: 6, kill: 4, killSeveral: 2 }, 300);
}

/** Suspends hosts for long enough to cause a failover. */
function stoppedMachines(profile: Profile): void {
  profile.awayMs = 3_000;
  faults(profile, { suspend: 4 }, 1_500);
}

/** Combines malicious peers with faults that require new epochs and cast suspicion on disks. */
function hostilePeers(profile: Profile): void {
  faults(profile, { hostilePeer: 4, kill: 2, killController: 1 }, 500);
}

const disagreement: Partial<Record<FaultKind, number>> = {
  partial: 4,
  isolate: 3,
  oneWay: 2,
  kill: 2,
  pause: 2,
  killController: 1,
  ringOutage: 1,
};

const byRule: Partial<Record<MutationName, FaultProfile>> = {
  ...availabilityFaultProfiles,
  ...workloadFaultProfiles,
  ...backupFaultProfiles,
  ...electionFaultProfiles,
  ...transactionFaultProfiles,
  // Two controllers compete for the same epoch, and many of their swaps time out.
  'epoch-allocation-confirmed': (profile) => {
    swift(profile);
    slowDisks(profile);
    Object.assign(profile.ringStore, { unknownChance: 0.6, timeoutMs: 15 });
    Object.assign(profile, { controllers: 2, reservedEpochs: 0 });
    faults(profile, { kill: 4, isolate: 2 }, 500);
  },
  'one-leader-per-epoch': (profile) => {
    swift(profile);
    Object.assign(profile, { plot: 'strandedLeader', workers: 4, awayMs: 500 });
    faults(profile, { kill: 3, drain: 2 }, 800);
  },
  'epochs-follow-clock': (profile) => {
    profile.restoresAll = true;
    profile.clockSetAt = inUse;
    profile.clients.keys = 3;
    faults(profile, { kill: 3 }, 700);
  },
  'ring-recovery-checks-promises': unreceivedRing,
  'ring-recovery-checks-synced-epochs': unreceivedRing,
  'data-loss-needs-token': (profile, random) => {
    profile.losesMost = random.chance(0.5);
    profile.workers = 4;
    profile.limits.replacementDelayMs = 2_500;
    profile.awayMs = 4_000;
    if (profile.losesMost) return faults(profile, { killSeveral: 1 }, 3_000);
    profile.awayMs = 500;
    return faults(profile, { ringLost: 2, kill: 3, drain: 1 }, 700);
  },
  // A partitioned primary has the longest log, and returns when its successor is down.
  'select-greatest-synced': (profile) => {
    swift(profile);
    Object.assign(profile, { plot: 'longTail', workers: 3, partitions: 1 });
    Object.assign(profile.clients, { count: 12, keys: 3 });
    faults(profile, {});
  },
  'commit-checks-attempt': (profile) => {
    Object.assign(profile, { controllers: 2, reservedEpochs: 0 });
    profile.ringStore.delayMs = 60;
  },
  'boot-count-in-record': (profile) => faults(profile, { kill: 5, drain: 1 }, 400),
  'store-id-in-record': (profile) => {
    Object.assign(profile, { workers: 3, awayMs: 3_000 });
    faults(profile, { wipe: 3, kill: 2, powerLoss: 2 }, 500);
  },
  'discarded-log-has-no-vote': (profile) => {
    Object.assign(profile, { awayMs: 1_500, partitions: 8, controllers: 1 });
    faults(profile, { corruptLog: 3, kill: 4 }, 400);
  },
  // The disk is replaced while the controller waits for its epoch.
  'fence-store-ids': (profile) => {
    Object.assign(profile, { workers: 3, awayMs: 3_000, reservedEpochs: 0 });
    profile.ringStore.delayMs = 200;
    faults(profile, { wipe: 3, kill: 3, slowLink: 3, isolate: 2 }, 400);
  },
  'registration-keeps-identities': (profile) => {
    profile.limits.replacementDelayMs = 8_000;
    faults(profile, { drain: 4, wipe: 3, kill: 2 }, 400);
  },
  'lead-matches-selection': (profile) => {
    swift(profile);
    Object.assign(profile.network, { reorderChance: 0.1, duplicateChance: 0.9, lateMs: 300 });
    profile.workers = 3;
    profile.awayMs = 10;
    faults(profile, { wipe: 6 }, 500);
  },
  'promise-first': (profile) => {
    slowDisks(profile);
    faults(profile, { kill: 3, drain: 2, powerLoss: 2 }, 400);
  },
  'reject-below-promise': (profile) => {
    unreliableMessages(profile, 400);
    profile.slowLinkChance = 0.25;
    faults(profile, { pause: 4, diskFull: 1, leave: 2, partial: 3, isolate: 2, oneWay: 2, kill: 1 }, 400);
  },
  'no-truncation-in-synced-epoch': (profile) => {
    unreliableMessages(profile, 1_500);
    faults(profile, { kill: 3, breakStream: 3, partial: 2, wipe: 1, damage: 1 }, 300);
    profile.limits.maxLogBytesPerPartition = 4_096;
  },
  'fence-waits-for-grants': (profile) => {
    longLeases(profile);
    faults(profile, { twin: 4, isolate: 1 }, 800);
  },
  'lease-release-matches-epoch': (profile) => {
    profile.plot = 'lateLeaseRelease';
    profile.clients.keys = 3;
    faults(profile, { drain: 1 }, 1_000);
  },
  'no-lease-after-release': (profile) => {
    swift(profile);
    longLeases(profile);
    // Lease grants are in flight while other leases are released, and a fence follows them.
    profile.network.jitterMs = 8;
    profile.ringStore.delayMs = 60;
    profile.plot = 'cutOffHolder';
    profile.clients.keys = 3;
    faults(profile, { drain: 1 }, 1_000);
  },
  'fence-waits-after-restart': (profile) => {
    longLeases(profile);
    profile.awayMs = 50;
    faults(profile, { twin: 3, kill: 6, killSeveral: 2 }, 250);
  },
  'lease-checked-after-read': (profile) => {
    profile.awayMs = 3_000;
    faults(profile, { pause: 4 }, 1_200);
  },
  'clock-jump-drops-leases': stoppedMachines,
  'quorum-reads-ignore-leases': (profile) => {
    stoppedMachines(profile);
    profile.reads = 'quorum';
  },
  'lease-ends-with-connection': (profile) => {
    stoppedMachines(profile);
    profile.leasesMeetStoppedClocks = true;
  },
  'not-applied-needs-ring': (profile) => {
    swift(profile);
    Object.assign(profile, { plot: 'strandedLeader', controllers: 2, reservedEpochs: 0 });
    profile.ringStore.unknownChance = 0.5;
    profile.workers = 3;
    profile.partitions = 1;
    profile.clients.count = 6;
    profile.limits.requestDeadlineMs = 5_000;
    profile.awayMs = 100;
    faults(profile, { drain: 4, killController: 2 }, 300);
  },
  'failed-append-ends-leadership': (profile) => {
    slowDisks(profile);
    Object.assign(profile.network, { delayMs: 0.2, jitterMs: 0.2 });
    profile.awayMs = 50;
    faults(profile, { diskFull: 5 }, 300);
  },
  'restart-ends-leadership': (profile) => {
    profile.awayMs = 20;
    faults(profile, { kill: 5, powerLoss: 2 }, 400);
  },
  'delete-at-promise': (profile) => {
    unreliableMessages(profile, 1_500);
    profile.network.lossChance = 0.1;
    profile.workers = 4;
    profile.limits.replacementDelayMs = 2_500;
    faults(profile, { drain: 6, slowLink: 3, wipe: 1 }, 300);
  },
  'promise-survives-delete': (profile) => faults(profile, { drain: 4, kill: 1, wipe: 1 }, 400),
  'apply-committed-only': (profile) => {
    slowDisks(profile);
    faults(profile, disagreement, 400);
  },
  'commit-needs-synced-epoch': (profile) => {
    slowDisks(profile);
    profile.limits.applyDelayMs = 1;
    profile.partitions = 2;
    profile.awayMs = 3_000;
    faults(profile, { isolate: 4 }, 1_500);
  },
  'commit-after-local-durable': (profile) => slowDisks(profile),
  'snapshot-before-log': (profile) => {
    profile.limits.maxLogBytesPerPartition = 4_096;
    profile.limits.maxSyncBytes = 5_000;
    profile.partitions = 2;
    profile.clients.keys = 12;
    profile.clients.valueBytes = 1_000;
    profile.disk.tableMs = 30;
    profile.awayMs = 300;
    faults(profile, { wipe: 3, kill: 4, powerLoss: 3, drain: 2 }, 300);
  },
  'lost-acks-detected': (profile) => {
    faults(profile, { forgetRun: 4, breakStream: 1 }, 300);
  },
  'boot-count-not-reused': (profile) => {
    faults(profile, { rollBack: 5, kill: 3, breakStream: 1 }, 300);
    profile.awayMs = 50;
  },
  // The primary appends writes that never reach a follower, and its successor discards them.
  'committed-reads': (profile) => leasedButSilent(profile, 'longTail'),
  'idempotency-before-precondition': (profile) => {
    profile.clients.requestIdChance = 1;
    profile.clients.unconditionalPart = 0.4;
    faults(profile, { kill: 5, killAll: 1, twin: 1 }, 300);
  },
  'idempotency-in-flight': (profile) => {
    slowDisks(profile);
    profile.disk.commitJitterMs = 300;
    faults(profile, { kill: 4, isolate: 3, partial: 3, twin: 2 }, 300);
  },
  'log-time-is-monotonic': (profile) => {
    repeatedWrites(profile);
    profile.clocksJump = true;
  },
  'idempotency-min-ttl-enforced': (profile) => {
    repeatedWrites(profile);
    profile.limits.maxIdempotencyKeysPerPartition = 10;
  },
  // With a single worker, a pause stops the whole cluster.
  'log-time-excludes-pauses': (profile) => {
    processPauses(profile);
    Object.assign(profile, { replicationFactor: 1, workers: 1 });
  },
  'no-writes-after-long-pause': processPauses,
  'divergence-two-sided': (profile) => {
    slowDisks(profile);
    faults(profile, { ...disagreement, kill: 4 }, 300);
  },
  'policy-version-monotonic': (profile) => {
    unreliableMessages(profile, 1_500);
    Object.assign(profile, { changesAccess: true, controllers: 2 });
    faults(profile, { kill: 3, partial: 2 }, 500);
  },
  'epoch-in-range': hostilePeers,
  'non-members-rejected': hostilePeers,
  'stale-fence-rejected': (profile) => {
    unreliableMessages(profile, 1_500);
    profile.controllers = 2;
    faults(profile, { killController: 3, partial: 2, oneWay: 2, kill: 2, isolate: 2 }, 300);
  },
  // The last grants arrive late. A longer lease would end with the connection, before the successor serves.
  'grant-echoes-send-time': (profile) => {
    leasedButSilent(profile, 'mutePrimary');
    profile.limits.readLeaseDurationMs = 1_500;
  },
  'fresh-confirmation': cutOffReaders,
  'lease-for-reads': cutOffReaders,
  'no-vote-until-verified': staleDisks,
  'stale-disk-has-no-vote': staleDisks,
  'committed-never-truncated': staleDisks,
  'discard-needs-quorum': (profile) => {
    staleDisks(profile);
    profile.workers = 4;
    faults(profile, { olderImage: 4, clonedDisk: 2, kill: 4, killSeveral: 3, drain: 3 }, 300);
  },
  'vote-needs-known-deployment': (profile) => {
    staleDisks(profile);
    faults(profile, { clonedDisk: 5, kill: 4, killSeveral: 1 }, 400);
  },
  'store-matches-worker': (profile) => {
    profile.awayMs = 1_000;
    profile.clients.keys = 3;
    faults(profile, { swapDisks: 5, kill: 2 }, 500);
  },
  'delete-needs-command': (profile) => {
    unreliableMessages(profile, 1_500);
    profile.workers = 4;
    profile.limits.replacementDelayMs = 2_500;
    faults(profile, { drain: 5, swapDisks: 2, slowLink: 2, olderImage: 2, kill: 2 }, 300);
  },
  'leader-stays-voter': (profile) => faults(profile, { drain: 5, kill: 3, wipe: 1 }, 300),
};

export function faultProfileFor(rule: MutationName): FaultProfile {
  return (profile, random) => {
    base(profile);
    faults(profile, { kill: 2, partition: 1, oneWay: 1, pause: 1, breakStream: 1, isolate: 1, powerLoss: 1 });
    byRule[rule]?.(profile, random);
  };
}

/** Returns one rule per fault profile. Rules without their own profile share the default one. */
export function distinctFaultProfiles(): MutationName[] {
  const rules = [...Object.keys(safetyRules), ...clientMutations] as MutationName[];
  return rules.filter((rule) => rule === rules.find((other) => byRule[other] === byRule[rule]));
}
