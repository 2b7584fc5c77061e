/** The profile of `--workload availability`: a quiet cluster with the default timeouts and one permanent fault. */
import { defaultLimits } from '../../../core/limits.js';
import { noApplications } from '../applications/application-profile.js';
import type { FaultProfile } from '../fault-profile-builders.js';
import { permanentFaults, type PermanentFault } from '../permanent-fault.js';
import { present } from '../present.js';
import { inUse, quietNetwork, quietRingStore, type Profile } from '../profile.js';

export interface AvailabilityCase {
  fault: PermanentFault;
  workers: number;
  /** Whether another worker is already down when the fault begins. */
  isAnotherDown: boolean;
  /** `standby` adds a second controller. `outage` also takes the ring store and the Lease away when the fault begins. */
  controlPlane: 'single' | 'standby' | 'outage';
  /** The last check: the faulty worker's replicas are rebuilt, or it regains primaries once the fault ends. */
  ending: 'rebuild' | 'return' | 'none';
}

const availabilityFaults = Object.keys(permanentFaults) as PermanentFault[];

/** Returns a profile that draws the parts of the case that are not `fixed`. Consecutive seeds cycle through the faults. */
export function availabilityProfile(fixed: Partial<AvailabilityCase> = {}): FaultProfile {
  return (profile, random) => {
    const availability: AvailabilityCase = {
      fault: present(availabilityFaults[random.seed % availabilityFaults.length]),
      workers: random.integer(3, 5),
      isAnotherDown: random.chance(0.25),
      ending: random.pick(['rebuild', 'return', 'none', 'none']),
      controlPlane: random.derive('control plane').pick(['single', 'standby', 'outage']),
      ...fixed,
    };
    // Without the ring store, a restarted worker needs the approval of all other voters.
    if (availability.isAnotherDown && availability.fault === 'crashLoop')
      availability.controlPlane = 'standby';
    const { workers, ending, fault } = availability;
    // Allocating the default row cache would slow down every seed.
    const limits = {
      ...defaultLimits,
      rowCacheSize: 65_536,
      ...(ending === 'rebuild' ? { replacementDelayMs: 8_000 } : {}),
    };
    Object.assign(profile, {
      availability,
      workers,
      limits,
      zones: fault === 'distantZones' ? random.integer(2, 3) : 1,
      // Every worker is a primary.
      partitions: workers > 4 ? 8 : 4,
      replicationFactor: 3,
      controllers: availability.controlPlane === 'single' ? 1 : 2,
      leasePollMs: 2_000,
      reservedEpochs: undefined,
      storage: 'model',
      network: quietNetwork(),
      disk: { ...profile.disk, commitJitterMs: 2, hangChance: 0 },
      ringStore: quietRingStore(limits),
      clients: { ...profile.clients, count: 2, thinkMs: 500, listChance: 0 },
      applications: noApplications(),
      clockSetAt: inUse,
      faultless: false,
      markEveryMs: 0,
      logEveryMs: 0,
    } satisfies Partial<Profile>);
  };
}

function withFault(fault: PermanentFault, more: Partial<AvailabilityCase> = {}): FaultProfile {
  return availabilityProfile({
    fault,
    workers: 4,
    isAnotherDown: false,
    ending: 'none',
    controlPlane: 'single',
    ...more,
  });
}

/** The case that detects the mutation of each availability rule. */
export const availabilityFaultProfiles = {
  'degraded-primary-replaced': withFault('stalledSyncs'),
  'degraded-worker-not-ready': withFault('parted'),
  'degraded-replicas-rebuilt': withFault('slowSyncs', { ending: 'rebuild' }),
  'eviction-needs-quorum': withFault('stalledSyncs', { workers: 3, isAnotherDown: true }),
  'all-disk-queues-measured': withFault('stalledTable'),
  'only-outliers-degraded': withFault('allDisksSlow'),
  'busy-worker-not-degraded': withFault('hotPartition'),
  'standby-yields': withFault('parted', { controlPlane: 'standby' }),
  'rejoin-after-delay': withFault('flapping'),
};
