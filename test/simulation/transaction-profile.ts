/** The profile of `--workload transactions`: short runs that draw from all faults and do little but transactions. */
import { faults } from './fault-profile-builders.js';
import { addVariety, type Profile } from './profile.js';
import type { Random } from './random.js';

export function transactionWorkload(profile: Profile, random: Random): void {
  addVariety(profile, random);
  const { applications, clients, replicationFactor } = profile;
  applications.processes = {
    transactor: random.integer(3, 5),
    bystander: random.integer(1, 2),
    ...random.pick([{}, { watcher: 1 }, { consumer: 1 }, { snapshotter: 1 }]),
  };
  applications.pauseMs = random.pick([15, 40]);
  applications.restartsWhenIdle = false;
  applications.proxyOutageMs = Math.min(applications.proxyOutageMs, 500);
  // A low-level client is needed to fill a small disk, and by the checks of permanent faults and data loss.
  const hasSmallDisks = profile.disk.totalBytes !== null;
  clients.count = hasSmallDisks || profile.lasting !== null || profile.losesMost ? 1 : 0;
  if (!hasSmallDisks) clients.callsMax = 10;
  profile.workers = Math.max(replicationFactor, Math.min(profile.workers, 4));
  profile.chaosMs = random.integer(2_000, 3_000);
  profile.faultEveryMs = random.pick([300, 600, 1_200]);
  profile.awayMs = random.pick([100, 300, 1_000]);
  profile.markEveryMs = random.pick([0, 150, 400]);
  // A disk is rolled back only after a restart and while the cluster is settled, which a short run rarely offers.
  if (profile.faultWeights.rollBack !== undefined && random.chance(0.04)) {
    Object.assign(profile, { chaosMs: 8_000, awayMs: 50 });
    faults(profile, { rollBack: 8, kill: 1 }, 100);
  }
}
