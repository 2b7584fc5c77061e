/** Determines whether the cluster has fully recovered, and collects the final state of its replicas. */
import type { PartitionRecord } from '../../core/ring/ring-record.js';
import type { FinalPartition, FinalReplica } from './checkers/final-state.js';
import type { WorkerNode } from './worker-node.js';
import type { World } from './world.js';

/**
 * Describes the first obstacle to recovery, or returns undefined if every partition is fully replicated,
 * available and in sync, and no worker is about to restart.
 */
export function findRecoveryObstacle(world: World): string | undefined {
  const { profile } = world;
  // The ring store must have recorded all elections.
  const ring = world.ringStore.record;
  if (ring === null) return 'no ring';
  if (world.disaster.abandonedDisks.isPending) return 'a disk loss is pending';
  const down = world.nodes.find((node) => node.run === null);
  if (down !== undefined) return `${down.id} is down`;
  for (const [partition, record] of ring.partitions.entries()) {
    const difference = partitionDifference(world, partition, record, profile.replicationFactor);
    if (difference !== undefined) return `partition ${partition}: ${difference}`;
  }
  return findPendingStoreReplacement(world);
}

/**
 * Describes a worker whose local store the controller has rejected or has yet to check. The replacement of a store
 * restarts its worker, which fails the calls that the worker forwards even if it hosts no replica.
 */
function findPendingStoreReplacement({ controllers, nodes }: World): string | undefined {
  const views = controllers.flatMap(({ run }) => run?.controller.controllerView().view ?? []);
  for (const { id, run } of nodes) {
    const known = views.flatMap(({ workers }) => workers.get(id) ?? []);
    const current = known.filter(({ bootId }) => bootId === run?.identity.bootId);
    if (current.some(({ retirement, distrustReason }) => retirement !== '' || distrustReason !== ''))
      return `${id} must replace its local store`;
    if (known.length > 0 && !current.some(({ complete }) => complete))
      return `${id} has not reported its replicas`;
  }
  return undefined;
}

function partitionDifference(
  world: World,
  partition: number,
  record: PartitionRecord,
  replicationFactor: number,
): string | undefined {
  if (record.epoch === 0) return 'no configuration yet';
  if (record.attempt !== record.epoch) return `reconfiguration to epoch ${record.attempt} is pending`;
  if (record.voters.length !== replicationFactor) return `${record.voters.length} voters`;
  if (record.learners.length > 0) return `${record.learners.length} learners`;
  let level: string | undefined;
  for (const voter of record.voters) {
    const run = world.node(voter.id)?.run ?? null;
    if (world.staleStores.has(voter.storeId)) return `${voter.id} has a stale disk`;
    if (run?.identity.storeId !== voter.storeId) return `${voter.id} has a different store ID`;
    if (run.node.disk.engine.corruptPartitions().includes(partition))
      return `${voter.id} has a corrupt table`;
    const replica = run.worker.inspect().find((found) => found.partition === partition);
    if (replica === undefined) return `${voter.id} has no replica`;
    const { lastSeq, syncedEpoch, appliedSeq } = replica.log;
    if (voter.id === record.primary.id && replica.leader?.active !== true)
      return `${voter.id} is not serving`;
    if (appliedSeq !== lastSeq) return `${voter.id} has applied ${appliedSeq} of ${lastSeq}`;
    const position = `${syncedEpoch}/${lastSeq}`;
    level ??= position;
    if (level !== position) return `replicas are at different positions: ${level} and ${position}`;
    if (syncedEpoch !== record.epoch)
      return `${voter.id} is synced in epoch ${syncedEpoch}, not ${record.epoch}`;
  }
  return undefined;
}

export function finalPartitions(world: World): FinalPartition[] {
  return (world.ring?.partitions ?? []).map((record, partition) => ({
    partition,
    replicas: record.voters.flatMap(({ id }) => {
      const node = world.node(id);
      return node === undefined ? [] : [finalReplica(node, partition)];
    }),
  }));
}

function finalReplica({ id, disk }: WorkerNode, partition: number): FinalReplica {
  const { engine } = disk;
  const log = engine.logView(partition) ?? {
    partition,
    promisedEpoch: 0,
    syncedEpoch: 0,
    epochStarts: [],
    baseSeq: 0,
    lastSeq: 0,
    lostLog: false,
  };
  return {
    worker: id,
    log,
    table: engine.tableView(partition),
    entryAt: (seq) => {
      const entry = engine.logEntry(partition, seq);
      return entry === null ? null : `${entry.epoch} ${Buffer.from(entry.bytes).toString('latin1')}`;
    },
  };
}

/** Returns one line per replica, for the trace of a run that did not recover. */
export function describeReplicas(world: World): string[] {
  return world.nodes.flatMap(({ id, run }) =>
    (run?.worker.inspect() ?? []).map((replica) => {
      const shown = JSON.stringify(replica, (key, value: unknown) => {
        if (['tail', 'buffered', 'rows', 'locks'].includes(key)) return undefined;
        return value instanceof Map ? [...(value as Map<unknown, unknown>).values()] : value;
      });
      return `${id} ${shown}`;
    }),
  );
}
