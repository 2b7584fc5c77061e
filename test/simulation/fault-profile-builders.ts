/** Building blocks for fault profiles. */
import type { SafetyRuleName } from '../../core/safety-rules.js';
import type { ClientMutation } from './applications/client-mutations.js';
import type { FaultKind, Profile } from './profile.js';
import type { Random } from './random.js';

/** A safety rule of the server, or a mutation of the client. */
export type MutationName = SafetyRuleName | ClientMutation;

export type FaultProfile = (profile: Profile, random: Random) => void;

/**
 * Enables only the given faults, about every `everyMs` milliseconds. Message faults are configured
 * separately.
 */
export function faults(profile: Profile, weights: Partial<Record<FaultKind, number>>, everyMs = 600): void {
  profile.faultless = false;
  profile.faultWeights = weights;
  profile.faultEveryMs = everyMs;
}

export function slowDisks(profile: Profile): void {
  profile.disk.commitMs = 4;
  profile.disk.commitJitterMs = 30;
}
