/** The profile of `--workload transactions`: short runs that draw from all faults and do little but transactions. */
import { addVariety, type Profile } from './profile.js';
import type { Random } from './random.js';

export function transactionWorkload(profile: Profile, random: Random): void {
  addVariety(profile, random);
  const { applications, clients, replicationFactor } = profile;
  applications.processes = {
    transactor: random.integer(2, 5),
    bystander: random.integer(1, 2),
    ...random.pick([{}, { watcher: 1 }, { consumer: 1 }, { snapshotter: 1 }]),
  };
  applications.pauseMs = random.pick([40, 100]);
  applications.restartsWhenIdle = false;
  applications.proxyOutageMs = Math.min(applications.proxyOutageMs, 500);
  clients.count = 1;
  // Only the low-level clients write enough to fill a small disk.
  if (profile.disk.totalBytes === null) clients.callsMax = 10;
  profile.workers = Math.max(replicationFactor, Math.min(profile.workers, 4));
  profile.chaosMs = random.integer(2_500, 4_000);
  profile.faultEveryMs = random.pick([200, 500, 1_000]);
  profile.awayMs = random.pick([100, 300, 1_000]);
  profile.markEveryMs = random.pick([0, 150, 400]);
}
