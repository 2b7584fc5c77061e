/**
 * Which worker reads which partition for a backup: level backups, evenly, and a primary only where there is
 * nobody else, since clients wait for what a primary does.
 */
import { isPresent } from '../control/workers/worker-directory.js';
import type { WorkerDirectory, WorkerFacts } from '../control/workers/worker-directory.js';
import { sameIdentity } from '../ring/ring-record.js';
import type { Identity, PartitionRecord, RingRecord, WorkerId } from '../ring/ring-record.js';

export interface SourceFacts {
  record: RingRecord;
  workers: WorkerDirectory;
}

/** From the best on; those of equal worth in one list. */
type Candidates = readonly (readonly WorkerId[])[];

/** `isUrgent`: without a primary, nobody can say who is level, and anybody will do. */
export function candidatesFor(
  { record, workers }: SourceFacts,
  partition: number,
  isUrgent: boolean,
): Candidates {
  const configuration = record.partitions[partition];
  if (configuration === undefined || configuration.epoch === 0) return [];
  const fit = configuration.voters.filter((voter) => canArchive(workers.get(voter.id), voter, partition));
  const level = levelVoters(configuration, workers, partition);
  if (level === null) return isUrgent ? [fit.map(({ id }) => id)] : [];
  const isLevel = (voter: Identity) => level.some((other) => sameIdentity(other, voter));
  const primary = fit.filter((voter) => sameIdentity(voter, configuration.primary));
  return [fit.filter(isLevel).map(({ id }) => id), primary.map(({ id }) => id)];
}

/** It takes orders that have to do with backups. */
export function canTakePart({ connected, leaving, runId }: WorkerFacts): boolean {
  return connected && !leaving && runId !== '';
}

function canArchive(facts: WorkerFacts | undefined, voter: Identity, partition: number): boolean {
  if (facts === undefined || !isPresent(facts, voter)) return false;
  const replica = facts.replicas.get(partition);
  const isWhole = replica !== undefined && !replica.corrupt && !replica.copying;
  return isWhole && canTakePart(facts);
}

/** Backups in sync, as the primary says; null if none serves. */
function levelVoters(
  { epoch, primary }: PartitionRecord,
  workers: WorkerDirectory,
  partition: number,
): readonly Identity[] | null {
  const facts = workers.get(primary.id);
  if (!isPresent(facts, primary) || facts?.bootCount !== primary.bootCount) return null;
  const report = facts.replicas.get(partition);
  if (report?.serving !== true || report.syncedEpoch !== epoch) return null;
  return report.followers.filter(({ caughtUp }) => caughtUp);
}

/**
 * Gives each partition to one of its candidates, those with the fewest first. `load`: what each worker has to
 * do already; it is brought up to date. Partitions without any are left out.
 */
export function shareOut(
  candidates: ReadonlyMap<number, Candidates>,
  load: Map<WorkerId, number>,
): Map<WorkerId, number[]> {
  const shares = new Map<WorkerId, number[]>();
  const choices = [...candidates].map(([partition, groups]) => {
    return { partition, workers: groups.find((group) => group.length > 0) ?? [] };
  });
  choices.sort((a, b) => a.workers.length - b.workers.length || a.partition - b.partition);
  for (const { partition, workers } of choices) {
    const [chosen] = [...workers].sort((a, b) => (load.get(a) ?? 0) - (load.get(b) ?? 0));
    if (chosen === undefined) continue;
    load.set(chosen, (load.get(chosen) ?? 0) + 1);
    shares.set(chosen, [...(shares.get(chosen) ?? []), partition]);
  }
  return shares;
}
