/**
 * Counts how often each fault and rare branch occurs across a batch of seeds. A fault that is never injected
 * tests nothing, so a long batch fails if any count is zero.
 */

/** Minimum batch size, in seeds, at which every fault and branch must occur. The rarest do in one of 250 seeds. */
export const coverageSeedsMin = 2_000;

const faults = [
  'message lost',
  'message duplicated',
  'message reordered',
  'connection timed out',
  'connection broken',
  'link slow',
  'partition two-way',
  'partition one-way',
  'partition partial',
  'process killed',
  'power lost',
  'power lost everywhere',
  'process paused',
  'machine suspended',
  'both clocks stopped',
  'machine suspended while partitioned',
  'hang inside a call',
  'wall clock jump',
  'wall clock jump of hours',
  'duplicate worker process',
  'commit in flight at a crash: done',
  'commit in flight at a crash: not done',
  'unsynced table writes lost',
  'unsynced table writes torn',
  'unsynced table writes kept',
  'disk full',
  'no space for rows',
  'no space for commands',
  'I/O error on commit',
  'disk wiped',
  'disk rolled back',
  'disk rolled back while other workers are down',
  'disk of a cloned cluster',
  'disks swapped',
  'malicious peer',
  'permanent fault: down',
  'permanent fault: cutOff',
  'permanent fault: frozen',
  'permanent fault: full',
  'permanent fault: parted',
  'permanent fault: deaf',
  'row corrupted',
  'log corrupted',
  'ring store conflict',
  'ring store outage',
  'ring lost',
  'ring rolled back',
  'ring lost with a disk',
  'most disks of a partition lost',
  'data loss confirmed',
  'all disks rolled back to different times',
  'whole cluster rolled back',
  'total cluster loss and restore from a backup',
  'ring store unknown, done',
  'ring store unknown, not done',
  'two controllers',
  'election',
  'election without the ring store',
  'controller: running failovers without the Lease',
  'controller killed',
  'all workers killed',
  'response lost',
  'request overtaken by its retry',
  'proxy outage',
  'application paused',
  'application suspended',
  'application cut off',
  'storage: shipping',
  'storage: model',
  'run without faults',
] as const;

/** Branches of the code under test that only faults trigger. */
const branches = [
  'worker: serving',
  'worker: stepped down',
  'worker: replica deleted',
  'worker: snapshot transfer aborted',
  'worker: corruption_detected',
  'worker: disk space recovered',
  'worker: vote_suspended',
  'store of another worker rejected',
  'store quarantined',
  'corrupt log discarded at startup',
  'client: replayed response',
  'application history checked',
  'watch event',
  'lock or claim held',
  'job delivered',
  'http: 410',
  'http: 504',
  'consistent cut taken',
  'controller: the persisted ring is stale',
  'controller: data_loss_accepted',
  'controller: learner_added',
  'controller: reconfiguration_failed',
  'controller: quorum_lost',
  'controller: sent through another worker',
] as const;

/** Branches of cross-partition transactions. */
const transactionBranches = [
  'data format raised',
  'http: 403',
  'transaction with writes: unknown',
  'attempt committed',
  'attempt without changes',
  'second attempt',
  'attempt aborted: rejected',
  'attempt aborted: duplicate',
  'attempt aborted: timeout',
  'attempt aborted: unavailable',
  'attempt aborted: disk_full',
  'commit of 2 partitions',
  'commit of 4 partitions',
  'message: txnInquiry',
  'message: txnValidated',
  'intent committed after a failover',
  'intent released after a failover',
  'commit record deleted after a failover',
  'cut with a half-resolved transaction',
] as const;

const availabilityBranches = [
  'availability: backup Completed',
  'availability: replicas rebuilt',
  'availability: worker returned',
  'controller: worker_degraded',
  'controller: worker_restored',
];

/** Returns the faults and branches that a long batch must reach. */
export function expectedCoverage(workload: 'transactions' | 'availability' | undefined): string[] {
  if (workload === 'availability') return availabilityBranches;
  const common = [...faults, ...branches, ...transactionBranches];
  return workload === undefined ? [...common, 'restart of an idle cluster'] : common;
}

export class Coverage {
  readonly counts = new Map<string, number>();

  count(name: string, by = 1): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + by);
  }

  add(other: Iterable<[string, number]>): void {
    for (const [name, count] of other) this.count(name, count);
  }

  /** Returns the names in `expected` that never occurred. */
  missing(expected: readonly string[]): string[] {
    return expected.filter((name) => (this.counts.get(name) ?? 0) === 0);
  }

  table(expected: readonly string[]): string {
    const names = [...expected, ...[...this.counts.keys()].filter((name) => !expected.includes(name)).sort()];
    const width = Math.max(...names.map((name) => name.length));
    return names
      .map((name) => `  ${name.padEnd(width)}  ${String(this.counts.get(name) ?? 0).padStart(10)}`)
      .join('\n');
  }
}
