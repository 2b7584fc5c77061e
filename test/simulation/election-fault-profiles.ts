/** The faults that expose the mutations of the rules for reserved epochs. */
import { faults, type FaultProfile } from './fault-profile-builders.js';

/** Two Lease holders with different views fail over, replace voters and take cuts while the ring store comes and goes. */
const competingElections: FaultProfile = (profile) => {
  Object.assign(profile, { controllers: 2, workers: 4, reservedEpochs: 2, awayMs: 1_500, markEveryMs: 400 });
  profile.limits.replacementDelayMs = 2_500;
  faults(profile, { kill: 4, partial: 2, oneWay: 2, drain: 3, ringOutage: 2 }, 500);
};

export const electionFaultProfiles = {
  'reserved-epoch-has-one-owner': competingElections,
  'reserved-epoch-used-once': competingElections,
  'election-keeps-voters': competingElections,
  'election-needs-settled-voters': competingElections,
  'merge-keeps-reset': (profile) => {
    Object.assign(profile, { losesMost: true, workers: 4, awayMs: 4_000 });
    profile.limits.replacementDelayMs = 2_500;
    faults(profile, { killSeveral: 1 }, 3_000);
  },
} satisfies Record<string, FaultProfile>;
