/**
 * What one seed is made of: the size of the cluster, the limits, the storage, and its own mix and intensity
 * of faults ("swarm testing"): runs in which few kinds of faults happen often find what a bit of everything
 * does not.
 */
import type { ReadRight } from '../../core/replication/primary/read-lease.js';
import { defaultLimits, limitProblems } from '../../core/limits.js';
import type { Limits } from '../../core/limits.js';
import { randomApplications } from './applications/application-profile.js';
import type { ApplicationProfile } from './applications/application-profile.js';
import type { ClockProfile } from './machine.js';
import type { NetworkProfile } from './network.js';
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
  'damageLog',
  'ringOutage',
  'ringLost',
  'killController',
  'drain',
  'leave',
  'hostilePeer',
] as const;
/**
 * `forgetRun`: back to an older image of the same run. Only fault profiles ask for it: nobody can tell such a
 * disk if nothing on it was acknowledged.
 */
export type FaultKind = (typeof faultKinds)[number] | 'forgetRun';

/** `parted`: two workers do not reach each other. `deaf`: one of them does not hear the other. */
export const lastingFaults = ['down', 'cutOff', 'frozen', 'full', 'parted', 'deaf'] as const;
export type LastingFault = (typeof lastingFaults)[number];

export type PlotKind =
  'cutOffHolder' | 'lateLeaseRelease' | 'strandedLeader' | 'mutePrimary' | 'unheardRing' | 'longTail';

export interface ClientProfile {
  count: number;
  keys: number;
  thinkMs: number;
  callsMax: number;
  valueBytes: number;
  /** Of writes with an idempotency key. */
  requestIdChance: number;
  /** Of calls that ask once more for a write that was applied. */
  repeatChance: number;
  /** The probability that a call is a listing, and that it is a read of an earlier version. */
  listChance: number;
  /** 1: a good third of all writes has a precondition; below 0.36 each has. */
  unconditionalPart: number;
}

export interface Profile extends ClockProfile {
  workers: number;
  zones: number;
  partitions: number;
  replicationFactor: number;
  controllers: number;
  storage: 'model' | 'shipping';
  limits: Limits;
  network: NetworkProfile;
  disk: DiskProfile;
  ringStore: RingStoreProfile;
  clients: ClientProfile;
  applications: ApplicationProfile;
  /** Of each direction between two places: as slow as a bad day from the beginning. */
  slowLinkChance: number;
  faultWeights: Partial<Record<FaultKind, number>>;
  /** Who may do what changes all the time. */
  changesAccess: boolean;
  /** The wall clock of every worker jumps by hours, once. */
  clocksJump: boolean;
  /** A plot that follows what the workers say (see `Plot`); null in a run of chance alone. */
  plot: PlotKind | null;
  /** Mean time between two marks; 0 for none. */
  markEveryMs: number;
  /** Between two marks of the archived log; 0 if none is kept. */
  logEveryMs: number;
  /** Everything goes back to one earlier instant, once. */
  restoresAll: boolean;
  /** With `restoresAll`: from a backup, when nothing else is left. */
  fromBackup: boolean;
  reads: ReadRight;
  /**
   * Both clocks of machines with leases stand still for longer than these can bear. What other workers had
   * said by then is heard before the questions that came after it; else no lease could be right.
   */
  leasesMeetStoppedClocks: boolean;
  /** Once, more disks are lost than the store can bear. */
  losesMost: boolean;
  /** After the chaos, when all else is whole again: what stays broken while the rest has to go on. */
  lasting: LastingFault | null;
  /** Mean time between two faults. */
  faultEveryMs: number;
  /** How long what was stopped stays away, on average. */
  awayMs: number;
  chaosMs: number;
  faultless: boolean;
}

/** Small bounds, so that what happens rarely in production happens often here. */
export function simulationLimits(random: Random): Limits {
  const valueBytesMax = 2_048;
  const limits = drawnLimits(random, valueBytesMax);
  // Small batches and little memory go together.
  return limits.applyLagEntriesMax === 64
    ? { ...limits, applyDelayMs: 1, knownRowsBytesMax: 4_000 }
    : { ...limits, applyDelayMs: 300, knownRowsBytesMax: 65_536 };
}

function drawnLimits(random: Random, valueBytesMax: number): Limits {
  return {
    ...defaultLimits,
    requestDeadlineMs: random.pick([2_000, 3_000, 5_000]),
    replacementDelayMs: random.pick([2_500, 4_000, 8_000]),
    logBytesPerPartitionMax: random.pick([4_096, 32_768, 1_048_576]),
    syncBytesMax: random.pick([5_000, 65_536, 8 * 1_048_576]),
    uncommittedEntriesMax: random.pick([8, 64, 1_024]),
    uncommittedBytesMax: 262_144,
    applyLagEntriesMax: random.pick([64, 2_000]),
    idempotencyKeysPerPartitionMax: 10_000,
    valueBytesMax,
  };
}

const settings = [
  'leaseMs',
  'leaseRenewalMs',
  'leaseIdleMs',
  'idleRenewalMs',
  'heartbeatMs',
  'suspicionMs',
  'probeMs',
  'probesMax',
  'peerSilentMs',
  'casMs',
  'fenceMs',
  'syncProgressMs',
  'commitReadyMs',
  'holdMs',
  'tickMs',
  'applyDelayMs',
  'copiesMax',
] as const;

/** Settings that nobody chose: whatever the check of the limits lets through has to work. */
export function otherSettings(usual: Limits, random: Random): Limits {
  for (;;) {
    const limits = { ...usual };
    for (const name of settings) {
      limits[name] = Math.ceil(usual[name] * random.pick([0.3, 0.6, 1, 1, 2, 4]));
    }
    // For clocks that run at different rates, of which a longer lease sees more.
    limits.leaseMarginMs = Math.ceil(limits.leaseMs / 20);
    if (limitProblems(limits).length === 0) return limits;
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
    silentMs: defaultLimits.peerSilentMs,
  };
}

export function quietRingStore(limits: Limits): RingStoreProfile {
  return { delayMs: 3, unknownChance: 0, conflictChance: 0, timeoutMs: limits.casMs };
}

/** What a wall clock shows: in January 2027, and on a machine that has not been told the time. */
export const inUse = 1_800_000_000_000;
export const neverSet = 0;

/** Of a seed that no fault profile changes: what would hide or blunt the faults of a fault profile. */
export function addVariety(profile: Profile, random: Random): void {
  if (random.chance(0.4)) {
    profile.limits = otherSettings(profile.limits, random);
    profile.network.silentMs = profile.limits.peerSilentMs;
    profile.ringStore.timeoutMs = profile.limits.casMs;
  }
  profile.limits.historyBytes = random.aside('history').pick([1, 2_000, defaultLimits.historyBytes]);
  if (random.chance(0.3)) profile.reads = 'confirmed';
  profile.changesAccess = random.aside('access').chance(0.2);
  if (profile.faultless) return;
  // Versions follow the clock: without one nothing tells them from those of before.
  profile.restoresAll = profile.clockSetAt === inUse && random.chance(0.1);
  if (profile.restoresAll && random.aside('from a backup').chance(0.5)) fromBackup(profile);
  profile.losesMost = !profile.restoresAll && profile.replicationFactor === 3 && random.chance(0.1);
  if (random.chance(0.15)) smallDisks(profile, random);
  profile.clocksJump = random.chance(0.5);
  if (random.chance(0.2)) forgetful(profile.limits, random);
  if (profile.replicationFactor > 2 && random.chance(0.2)) profile.lasting = random.pick(lastingFaults);
}

/** No disk is lost while the store is made anew: that would be another disaster. */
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
    'damageLog',
  ] as const;
  for (const kind of [...ofDisks, 'ringLost', 'twin', 'wallJump']) Reflect.deleteProperty(faultWeights, kind);
  if (Object.keys(faultWeights).length === 0) faultWeights.kill = 1;
}

/** Idempotency keys are forgotten within the run: for their age, or for their number. */
function forgetful(limits: Limits, random: Random): void {
  if (random.chance(0.5)) {
    limits.idempotencyMs = random.pick([8_000, 15_000]);
  } else {
    limits.idempotencyKeysPerPartitionMax = random.pick([1, 10]);
    limits.idempotencyLeastMs = random.pick([8_000, 60_000]);
  }
}

/** Clients fill the disks: there is room for what is there at one time, not for all that ever was. */
export function smallDisks(profile: Profile, random: Random): void {
  profile.storage = 'model';
  profile.clients.keys = 60;
  profile.clients.valueBytes = 2_000;
  profile.disk.totalBytes = random.pick([60_000, 100_000, 200_000, 400_000]);
}

/** The profile of a seed. */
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
          timeoutMs: limits.casMs,
        },
    clients: clientProfile(random),
    applications: randomApplications(random.aside('applications')),
    driftMax: faultless ? 0 : 0.004,
    slowLinkChance: 0,
    faultWeights: faultless ? {} : swarmWeights(random),
    changesAccess: false,
    clocksJump: false,
    plot: null,
    lasting: null,
    faultEveryMs: random.pick([300, 800, 1_500, 2_500]),
    awayMs: random.pick([300, 1_000, 3_000]),
    chaosMs: random.integer(8_000, 14_000),
    faultless,
    clockSetAt,
    markEveryMs: random.aside('marks').pick([0, 400]),
    logEveryMs: random.aside('archived log').pick([0, 0, 0, 1_000]),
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
    valueBytes: random.pick([16, 200, 1_000]),
    requestIdChance: 0.4,
    repeatChance: 0.1,
    listChance: random.aside('lists').pick([0, 0.04]),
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

/** Each kind of fault is in about half of the runs, with a weight of its own. */
function swarmWeights(random: Random): Partial<Record<FaultKind, number>> {
  const weights: Partial<Record<FaultKind, number>> = {};
  for (const kind of faultKinds) if (random.chance(0.45)) weights[kind] = random.pick([0.3, 1, 3]);
  // The ring is rebuilt from what the workers hold: then no disk may go as well.
  if (random.chance(0.15)) weights.ringLost = 1;
  else delete weights.ringLost;
  if (weights.ringLost !== undefined) {
    delete weights.wipe;
    delete weights.damageLog;
    delete weights.rollBack;
    delete weights.olderImage;
    delete weights.clonedDisk;
  }
  if (Object.keys(weights).length === 0) weights.kill = 1;
  return weights;
}
