/**
 * Generates the profile of a seed: cluster size, limits, storage engine, and the mix and intensity of faults.
 * This is swarm testing: runs with a few frequent fault kinds find bugs that a uniform mix misses.
 */
import type { ReadMode } from '../../core/replication/primary/read-lease.js';
import { defaultLimits, validateLimits, type Limits } from '../../core/limits.js';
import { randomApplications, type ApplicationProfile } from './applications/application-profile.js';
import type { AvailabilityCase } from './availability/availability-profile.js';
import type { ClockProfile } from './machine.js';
import type { NetworkProfile } from './network.js';
import type { PermanentFault } from './permanent-fault.js';
import type { Random } from './random.js';
import type { RingStoreProfile } from './ring-store.js';
import type { DiskProfile } from './storage/simulated-disk.js';

export const faultKinds = [
  'kill',
  'killSeveral',
  'killAll',
  'powerLoss',
  'blackout',
  'pause',
  'suspend',
  'wallJump',
  'partition',
  'isolate',
  'oneWay',
  'partial',
  'slowLink',
  'breakStream',
  'twin',
  'diskFull',
  'diskError',
  'wipe',
  'rollBack',
  'olderImage',
  'clonedDisk',
  'swapDisks',
  'damage',
  'corruptLog',
  'ringOutage',
  'ringLost',
  'killController',
  'drain',
  'leave',
  'hostilePeer',
] as const;
/**
 * A kind of fault. `forgetRun` rolls a disk back within one boot. Only fault profiles use it, because the
 * rollback is undetectable if none of the lost writes was acknowledged.
 */
export type FaultKind = (typeof faultKinds)[number] | 'forgetRun';

/** The permanent faults that can follow a chaos phase. The cluster tolerates them with any valid limits. */
const lastingFaults = ['down', 'cutOff', 'frozen', 'full', 'parted', 'deaf'] as const;

export type TargetedFaultKind =
  'cutOffHolder' | 'lateLeaseRelease' | 'strandedLeader' | 'mutePrimary' | 'unreceivedRing' | 'longTail';

export interface ClientProfile {
  count: number;
  keys: number;
  thinkMs: number;
  callsMax: number;
  /**
   * How many of the clients only read, each from its own worker. The other clients soon hang in a write to a
   * partitioned primary, whereas a pinned reader continues for as long as that primary serves reads.
   */
  pinnedReaders: number;
  valueBytes: number;
  /** The probability that a write has an idempotency key. */
  requestIdChance: number;
  /** The probability that a call replays an applied write. */
  repeatChance: number;
  /** The probability that a call is a listing, and that it is a read of an earlier version. */
  listChance: number;
  /** Controls preconditions: at 1, about a third of all writes have one; below 0.36, all do. */
  unconditionalPart: number;
}

export interface Profile extends ClockProfile {
  workers: number;
  zones: number;
  partitions: number;
  replicationFactor: number;
  controllers: number;
  /** Interval at which controllers learn who holds the Lease. If it is absent, all of them act as the holder. */
  leasePollMs?: number;
  /** Reserved epochs per controller. A small share is reserved sooner and is often exhausted. */
  reservedEpochs?: number;
  storage: 'model' | 'shipping';
  limits: Limits;
  network: NetworkProfile;
  disk: DiskProfile;
  ringStore: RingStoreProfile;
  clients: ClientProfile;
  applications: ApplicationProfile;
  /** The probability that a direction of a link is slow from the start. */
  slowLinkChance: number;
  faultWeights: Partial<Record<FaultKind, number>>;
  /** Whether the access policy changes continually. */
  changesAccess: boolean;
  /** Whether the cluster is upgraded to the next data format during the run. */
  upgrades: boolean;
  /** Whether each worker's wall clock jumps once by several hours. */
  clocksJump: boolean;
  /** The targeted fault to inject (see `TargetedFaults`); null for random faults only. */
  plot: TargetedFaultKind | null;
  /** Mean time between consistent cuts; 0 for none. */
  markEveryMs: number;
  /** Time between restore points of the log archive; 0 disables the archive. */
  logEveryMs: number;
  /** Whether the whole cluster is restored once to an earlier point in time. */
  restoresAll: boolean;
  /** Whether `restoresAll` restores from a backup after total cluster loss. */
  fromBackup: boolean;
  reads: ReadMode;
  /**
   * Whether both clocks of a host may stop for longer than its read leases tolerate. After the pause, earlier
   * peer messages are delivered before later client requests; otherwise no lease could be safe.
   */
  leasesMeetStoppedClocks: boolean;
  /** Whether more disks are lost, once, than the cluster tolerates. */
  losesMost: boolean;
  /** The permanent fault injected after the cluster has recovered from the chaos phase; null for none. */
  lasting: PermanentFault | null;
  /** If set, this case replaces the chaos phase. */
  availability?: AvailabilityCase;
  /** Mean time between two faults. */
  faultEveryMs: number;
  /** Mean duration of an outage. */
  awayMs: number;
  chaosMs: number;
  faultless: boolean;
}

/** Returns small limits, so that events that are rare in production occur often. */
export function simulationLimits(random: Random): Limits {
  const maxValueBytes = 2_048;
  const limits = drawnLimits(random, maxValueBytes);
  // Pair small batches with a small row cache.
  return limits.maxApplyLagEntries === 64
    ? { ...limits, applyDelayMs: 1, rowCacheSize: 4_000 }
    : { ...limits, applyDelayMs: 300, rowCacheSize: 65_536 };
}

function drawnLimits(random: Random, maxValueBytes: number): Limits {
  return {
    ...defaultLimits,
    requestDeadlineMs: random.pick([2_000, 3_000, 5_000]),
    rejoinDelayMs: 200,
    replacementDelayMs: random.pick([2_500, 4_000, 8_000]),
    maxLogBytesPerPartition: random.pick([4_096, 32_768, 1_048_576]),
    maxSyncBytes: random.pick([5_000, 65_536, 8 * 1_048_576]),
    maxUncommittedEntries: random.pick([8, 64, 1_024]),
    maxUncommittedBytes: 262_144,
    maxApplyLagEntries: random.pick([64, 2_000]),
    maxIdempotencyKeysPerPartition: 10_000,
    maxValueBytes,
  };
}

const settings = [
  'readLeaseDurationMs',
  'readLeaseRenewIntervalMs',
  'readLeaseIdleTimeoutMs',
  'idleHeartbeatIntervalMs',
  'heartbeatIntervalMs',
  'heartbeatTimeoutMs',
  'probeTimeoutMs',
  'maxFailedProbes',
  'peerIdleTimeoutMs',
  'ringUpdateTimeoutMs',
  'fenceTimeoutMs',
  'syncStallTimeoutMs',
  'reconfigurationBatchWaitMs',
  'writePauseTimeoutMs',
  'tickIntervalMs',
  'applyDelayMs',
  'maxConcurrentTransfers',
] as const;

/** Returns randomly scaled settings. Every combination that passes validation must work. */
export function randomizeLimits(defaults: Limits, random: Random): Limits {
  for (;;) {
    const limits = { ...defaults };
    for (const name of settings) {
      limits[name] = Math.ceil(defaults[name] * random.pick([0.3, 0.6, 1, 1, 2, 4]));
    }
    // The margin covers clock drift, which grows with the lease duration.
    limits.readLeaseMarginMs = Math.ceil(limits.readLeaseDurationMs / 20);
    if (validateLimits(limits).length === 0) return limits;
  }
}

export function quietNetwork(): NetworkProfile {
  return {
    delayMs: 0.3,
    jitterMs: 0.3,
    lossChance: 0,
    duplicateChance: 0,
    reorderChance: 0,
    lateMs: 0,
    silentMs: defaultLimits.peerIdleTimeoutMs,
  };
}

export function quietRingStore(limits: Limits): RingStoreProfile {
  return { delayMs: 3, unknownChance: 0, conflictChance: 0, timeoutMs: limits.ringUpdateTimeoutMs };
}

/** Initial wall clock times: January 2027, and a clock that was never set. */
export const inUse = 1_800_000_000_000;
export const neverSet = 0;

/** Adds variations for seeds without a fault profile. They would mask or weaken a fault profile's faults. */
export function addVariety(profile: Profile, random: Random): void {
  if (random.chance(0.4)) {
    profile.limits = randomizeLimits(profile.limits, random);
    profile.network.silentMs = profile.limits.peerIdleTimeoutMs;
    profile.ringStore.timeoutMs = profile.limits.ringUpdateTimeoutMs;
  }
  profile.limits.historyBytes = random.derive('history').pick([1, 2_000, defaultLimits.historyBytes]);
  if (random.chance(0.3)) profile.reads = 'quorum';
  profile.changesAccess = random.derive('access').chance(0.2);
  if (profile.faultless) {
    // A lock timeout counts as a deadlock in these runs. With a shortened deadline, a slow disk could cause one.
    profile.limits.requestDeadlineMs = defaultLimits.requestDeadlineMs;
    return;
  }
  // Epochs derive from the wall clock. Without one, versions after a restore could repeat earlier ones.
  profile.restoresAll = profile.clockSetAt === inUse && random.chance(0.1);
  if (profile.restoresAll && random.derive('from a backup').chance(0.5)) fromBackup(profile);
  profile.losesMost = !profile.restoresAll && profile.replicationFactor === 3 && random.chance(0.1);
  if (random.chance(0.15)) smallDisks(profile, random);
  profile.clocksJump = random.chance(0.5);
  if (random.chance(0.2)) forgetful(profile.limits, random);
  if (profile.replicationFactor > 2 && random.chance(0.2)) profile.lasting = random.pick(lastingFaults);
  profile.upgrades = !profile.restoresAll && !profile.losesMost && random.derive('upgrade').chance(0.1);
  if (profile.upgrades) profile.limits.rollbackWindowMs = 100;
}

/** Restores from a backup, and disables faults that would amount to a second disaster during the restore. */
export function fromBackup(profile: Profile): void {
  profile.fromBackup = true;
  const { faultWeights } = profile;
  const ofDisks = [
    'wipe',
    'rollBack',
    'olderImage',
    'clonedDisk',
    'swapDisks',
    'damage',
    'corruptLog',
  ] as const;
  for (const kind of [...ofDisks, 'ringLost', 'twin', 'wallJump']) Reflect.deleteProperty(faultWeights, kind);
  if (Object.keys(faultWeights).length === 0) faultWeights.kill = 1;
}

/** Makes idempotency keys expire or be evicted within the run. */
function forgetful(limits: Limits, random: Random): void {
  if (random.chance(0.5)) {
    limits.idempotencyTtlMs = random.pick([8_000, 15_000]);
  } else {
    limits.maxIdempotencyKeysPerPartition = random.pick([1, 10]);
    limits.idempotencyMinTtlMs = random.pick([8_000, 60_000]);
  }
}

/** Shrinks the disks so that clients fill them: the live data fits, but not everything ever written. */
export function smallDisks(profile: Profile, random: Random): void {
  profile.storage = 'model';
  profile.clients.keys = 60;
  profile.clients.valueBytes = 2_000;
  profile.disk.totalBytes = random.pick([60_000, 100_000, 200_000, 400_000]);
}

/** Returns the random profile of a seed. */
export function swarmProfile(random: Random): Profile {
  const limits = simulationLimits(random);
  const faultless = random.chance(0.04);
  const clockSetAt = random.chance(0.1) ? neverSet : inUse;
  const replicationFactor = random.pick([3, 3, 3, 3, 3, 2, 5, 1]);
  const workers = Math.max(replicationFactor, random.integer(3, 6));
  const messages = !faultless && random.chance(0.4);
  const network = quietNetwork();
  network.delayMs = random.pick([0.2, 1, 5]);
  network.jitterMs = random.pick([0.2, 1, 8]);
  if (messages) Object.assign(network, messageFaults(random));
  const hangs = !faultless && random.chance(0.3);
  return {
    workers,
    zones: random.pick([1, 1, 3]),
    partitions: random.pick([2, 4, 4, 8]),
    replicationFactor,
    controllers: faultless ? 1 : random.pick([1, 1, 2]),
    leasePollMs: [300, 3_000][random.derive('lease').integer(0, 3)],
    reservedEpochs: random.derive('reserved epochs').pick([1, 2, 4, 4, 16]),
    storage: random.chance(0.2) ? 'shipping' : 'model',
    limits,
    network,
    disk: {
      totalBytes: null,
      commitMs: random.pick([0.2, 1, 4]),
      commitJitterMs: random.pick([0.2, 2, 20]),
      tableMs: random.pick([0.3, 3, 30]),
      hangChance: hangs ? random.pick([0.001, 0.005]) : 0,
      hangMsMax: random.pick([300, 2_000, 4_000]),
    },
    ringStore: faultless
      ? quietRingStore(limits)
      : {
          delayMs: random.pick([2, 10, 60]),
          unknownChance: random.pick([0, 0, 0.05, 0.3]),
          conflictChance: random.pick([0, 0, 0.05, 0.3]),
          timeoutMs: limits.ringUpdateTimeoutMs,
        },
    clients: clientProfile(random),
    applications: randomApplications(random.derive('applications')),
    driftMax: faultless ? 0 : 0.004,
    slowLinkChance: 0,
    faultWeights: faultless ? {} : swarmWeights(random),
    changesAccess: false,
    upgrades: false,
    clocksJump: false,
    plot: null,
    lasting: null,
    faultEveryMs: random.pick([300, 800, 1_500, 2_500]),
    awayMs: random.pick([300, 1_000, 3_000]),
    chaosMs: random.integer(8_000, 14_000),
    faultless,
    clockSetAt,
    markEveryMs: random.derive('marks').pick([0, 400]),
    logEveryMs: random.derive('archived log').pick([0, 0, 0, 1_000]),
    restoresAll: false,
    fromBackup: false,
    reads: 'lease',
    leasesMeetStoppedClocks: false,
    losesMost: false,
  };
}

function clientProfile(random: Random): ClientProfile {
  return {
    count: random.integer(3, 6),
    keys: random.integer(4, 12),
    thinkMs: random.pick([10, 25, 60]),
    callsMax: random.pick([150, 300, 600]),
    pinnedReaders: 0,
    valueBytes: random.pick([16, 200, 1_000]),
    requestIdChance: 0.4,
    repeatChance: 0.1,
    listChance: random.derive('lists').pick([0, 0.04]),
    unconditionalPart: 1,
  };
}

function messageFaults(random: Random): Partial<NetworkProfile> {
  return {
    lossChance: random.pick([0, 0.002, 0.02]),
    duplicateChance: random.pick([0, 0.01, 0.05]),
    reorderChance: random.pick([0, 0.01, 0.05]),
    lateMs: random.pick([20, 300, 1_500]),
  };
}

/** Enables each kind of fault in about half of the runs, with a random weight. */
function swarmWeights(random: Random): Partial<Record<FaultKind, number>> {
  const weights: Partial<Record<FaultKind, number>> = {};
  for (const kind of faultKinds) if (random.chance(0.45)) weights[kind] = random.pick([0.3, 1, 3]);
  // The ring is recovered from the workers' disks, so those must not be lost as well.
  if (random.chance(0.15)) weights.ringLost = 1;
  else delete weights.ringLost;
  if (weights.ringLost !== undefined) {
    delete weights.wipe;
    delete weights.corruptLog;
    delete weights.rollBack;
    delete weights.olderImage;
    delete weights.clonedDisk;
  }
  if (Object.keys(weights).length === 0) weights.kill = 1;
  return weights;
}
