/** Registers the worker's metrics, which are read from its components at scrape time. */
import { slowestVoterLag } from '../../../core/replication/state/replica-lag.js';
import type { LeaderState } from '../../../core/replication/state/leader.js';
import {
  hasReadableLog,
  sumEntryBytesUpToSeq,
  type Replica,
} from '../../../core/replication/state/replica.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import type { Metrics } from '../../../platform/metrics/metrics.js';
import type { WorkerTelemetrySources } from '../status/status-providers.js';
import type { Worker } from '../../replica/worker.js';
import { registerTransactionMetrics } from './transaction-collector.js';
import {
  accessMetrics,
  partitionMetrics,
  peerMetrics,
  replicationMetrics,
  storageMetrics,
} from './worker-metrics.js';
import { stat, statfs } from 'node:fs/promises';
import path from 'node:path';
import type { LocalStore } from '../../storage/open-local-store.js';

export interface WorkerMetricsSource extends WorkerTelemetrySources {
  peers: { loadOf(peer: WorkerId): { queuedBytes: number; idleForMs: number } | null };
}

type Gauge = typeof replicationMetrics.replicas;

export function registerWorkerMetrics(metrics: Metrics, sources: WorkerMetricsSource): void {
  const { worker } = sources;
  metrics.gauge(replicationMetrics.primaries, () => worker.primaryCount);
  metrics.gauge(replicationMetrics.replicas, () => worker.inspect().filter(hasReadableLog).length);
  metrics.gauge(replicationMetrics.leases, () => worker.leaseCount);
  metrics.gauge(replicationMetrics.ringVersion, () => worker.ring()?.version ?? 0);
  metrics.gauge(replicationMetrics.controllers, () => worker.controllerCount);
  metrics.gauge(replicationMetrics.shuttingDown, () => (sources.isLeaving() ? 1 : 0));
  metrics.gauge(storageMetrics.diskFull, () => (worker.isDiskFull() ? 1 : 0));
  metrics.gauge(storageMetrics.quarantine, () => {
    const { bytes, retainedBytes } = worker.quarantine;
    return [
      [{ kind: 'reclaimable' }, bytes - retainedBytes],
      [{ kind: 'retained' }, retainedBytes],
    ];
  });
  metrics.gauge(accessMetrics.configurationRejected, () =>
    sources.rejected.kinds().map((kind) => [{ kind }, 1] as const),
  );
  registerReplicationStats(metrics, worker);
  registerTransactionMetrics(metrics, worker);
  registerReplicaGauges(metrics, sources);
  registerPartitionMetrics(metrics, worker);
  registerPeerMetrics(metrics, sources);
}

function registerReplicationStats(metrics: Metrics, { stats }: Worker): void {
  metrics.histogram(replicationMetrics.quorumWrite, () => stats.quorumWrite);
  metrics.histogram(replicationMetrics.phases, () => [
    [{ phase: 'queue' }, stats.queue],
    [{ phase: 'local_fsync' }, stats.localFsync],
    [{ phase: 'first_follower' }, stats.firstFollower],
    [{ phase: 'reply' }, stats.reply],
  ]);
  metrics.total(replicationMetrics.reads, () => [
    [{ path: 'lease' }, stats.readsByLease],
    [{ path: 'quorum' }, stats.readsByRound],
    [{ path: 'replica' }, stats.readsByReplica],
  ]);
  metrics.total(replicationMetrics.clockJumps, () => stats.clockJumps);
  metrics.total(replicationMetrics.fences, () => [
    [{ result: 'promised' }, stats.fencesPromised],
    [{ result: 'rejected' }, stats.fencesRefused],
  ]);
  metrics.total(replicationMetrics.rejectedMessages, () => [
    [{ reason: 'non_member' }, stats.nonMemberRejections],
    [{ reason: 'epoch_out_of_range' }, stats.outOfRangeEpochs],
  ]);
  metrics.total(replicationMetrics.epochsStarted, () => stats.epochsStarted);
  metrics.total(replicationMetrics.epochsServed, () => stats.epochsServed);
  metrics.total(storageMetrics.scrubCorruption, () => stats.corruptions);
  metrics.total(replicationMetrics.stepDowns, () => stats.stepDowns);
  metrics.total(replicationMetrics.jobsDeadLettered, () => stats.operations.jobsDeadLettered);
  metrics.total(replicationMetrics.catchUpBytes, () => [
    [{ direction: 'sent' }, stats.catchUpBytesSent],
    [{ direction: 'received' }, stats.catchUpBytesReceived],
  ]);
  metrics.total(replicationMetrics.snapshotBytes, () => [
    [{ direction: 'sent' }, stats.snapshotBytesSent],
    [{ direction: 'received' }, stats.snapshotBytesReceived],
  ]);
  metrics.total(replicationMetrics.snapshots, () => [
    [{ result: 'installed' }, stats.snapshotsInstalled],
    [{ result: 'aborted' }, stats.snapshotsAborted],
  ]);
}

function registerReplicaGauges(metrics: Metrics, { worker, now }: WorkerMetricsSource): void {
  const sum = (of: (replica: Replica) => number) => () =>
    worker.inspect().reduce((total, replica) => total + of(replica), 0);
  const gaugeSum = (metric: Gauge, of: (replica: Replica) => number) => metrics.gauge(metric, sum(of));
  /**
   * Registers a gauge that evaluates the callback `of` for each partition that this worker leads, and reports
   * the largest result.
   */
  const gaugeMax = (metric: Gauge, of: (replica: Replica, leader: LeaderState) => number) =>
    metrics.gauge(metric, () =>
      worker.inspect().reduce((greatest, replica) => {
        const { leader } = replica;
        return leader?.active === true ? Math.max(greatest, of(replica, leader)) : greatest;
      }, 0),
    );
  gaugeSum(replicationMetrics.uncommitted, ({ leader }) => leader?.pending.length ?? 0);
  gaugeSum(replicationMetrics.uncommittedBytes, ({ leader }) => leader?.pendingBytes ?? 0);
  gaugeMax(replicationMetrics.oldestUncommitted, (_, { pending }) =>
    pending[0] === undefined ? 0 : (now() - pending[0].acceptedAt) / 1_000,
  );
  gaugeMax(replicationMetrics.lagEntries, (replica, leader) => slowestVoterLag(replica, leader).entries);
  gaugeMax(
    replicationMetrics.lagSeconds,
    (replica, leader) => slowestVoterLag(replica, leader).lagMs / 1_000,
  );
  gaugeSum(replicationMetrics.corrupt, ({ corrupt }) => (corrupt ? 1 : 0));
  const receiving = sum(({ receiver }) => ((receiver?.snapshot ?? null) === null ? 0 : 1));
  metrics.gauge(replicationMetrics.snapshotsInProgress, () => [
    [{ direction: 'sent' }, worker.snapshotsBeingSent],
    [{ direction: 'received' }, receiving()],
  ]);
  gaugeSum(storageMetrics.applyLagEntries, applyLag);
  gaugeSum(storageMetrics.applyLagBytes, ({ log }) => sumEntryBytesUpToSeq(Infinity, log.tail));
  gaugeSum(storageMetrics.retained, ({ log }) => log.bytes);
}

function registerPartitionMetrics(metrics: Metrics, worker: Worker): void {
  const each = (of: (replica: Replica) => number) =>
    worker.inspect().map((replica) => [{ partition: String(replica.partition) }, of(replica)] as const);
  metrics.gauge(partitionMetrics.primary, () => each(({ leader }) => (leader?.active === true ? 1 : 0)));
  metrics.gauge(partitionMetrics.epoch, () => each(({ log }) => log.syncedEpoch));
  metrics.total(partitionMetrics.committed, () => each(({ log }) => log.commitSeq));
  metrics.gauge(partitionMetrics.applyLag, () => each(applyLag));
  metrics.gauge(partitionMetrics.replicaLag, () =>
    worker.inspect().flatMap((replica) => {
      const { leader, partition } = replica;
      if (leader?.active !== true) return [];
      return [[{ partition: String(partition) }, slowestVoterLag(replica, leader).entries] as const];
    }),
  );
}

function registerPeerMetrics(metrics: Metrics, { id, worker, peers }: WorkerMetricsSource): void {
  const each = (of: (load: { queuedBytes: number; idleForMs: number } | null) => number) =>
    Object.keys(worker.ring()?.members ?? {})
      .filter((peer) => peer !== id)
      .map((peer) => [{ peer }, of(peers.loadOf(peer))] as const);
  metrics.gauge(peerMetrics.connected, () => each((load) => (load === null ? 0 : 1)));
  metrics.gauge(peerMetrics.lastMessageAge, () => each((load) => (load?.idleForMs ?? 0) / 1_000));
  metrics.gauge(peerMetrics.queue, () => each((load) => load?.queuedBytes ?? 0));
}

function applyLag({ log }: Replica): number {
  return Math.max(0, Math.min(log.commitSeq, log.lastSeq) - log.appliedSeq);
}

/**
 * Registers the metrics of the local store: the stats of its storage threads, and file system usage, which is
 * read at scrape time.
 */
export function registerStorageMetrics(metrics: Metrics, source: LocalStore): void {
  const { stats, paths, log, table } = source;
  metrics.histogram(storageMetrics.batch, () => stats.commitEntries);
  metrics.histogram(storageMetrics.fsync, () => stats.commitSeconds);
  metrics.histogram(storageMetrics.apply, () => stats.applySeconds);
  metrics.total(storageMetrics.inlineCommits, () => log.inlineCommits);
  metrics.gauge(storageMetrics.queue, () => log.queuedBytes);
  metrics.total(storageMetrics.locked, () => stats.get('locked'));
  metrics.total(storageMetrics.scrubRows, () => stats.get('scrubRows'));
  metrics.total(storageMetrics.scrubRounds, () => stats.get('scrubRounds'));
  metrics.gauge(storageMetrics.scrubLast, () => stats.get('scrubLastWallMs') / 1_000);
  const files = {
    log: paths.log,
    log_wal: `${paths.log}-wal`,
    table: paths.table,
    table_wal: `${paths.table}-wal`,
  };
  metrics.gauge(storageMetrics.files, async () =>
    Promise.all(Object.entries(files).map(async ([file, name]) => [{ file }, await sizeOf(name)] as const)),
  );
  const directory = path.dirname(paths.log);
  metrics.gauge(storageMetrics.diskFree, async () => {
    const availableBytes = await diskBytes(directory, 'bavail');
    return Math.max(0, availableBytes - source.checkpointBytes()) + table.emptyBytes;
  });
  metrics.gauge(storageMetrics.diskSize, () => diskBytes(directory, 'blocks'));
}

/**
 * Returns the available (`bavail`) or total (`blocks`) bytes of the file system that contains `directory`.
 * Returns NaN on an error, so that the metrics scrape does not fail.
 */
async function diskBytes(directory: string, blockCount: 'bavail' | 'blocks'): Promise<number> {
  const found = await statfs(directory).catch(() => null);
  return found === null ? NaN : found[blockCount] * found.bsize;
}

/** Returns the size of a file, or 0 if it cannot be read. A WAL file does not always exist. */
async function sizeOf(file: string): Promise<number> {
  const found = await stat(file).catch(() => null);
  return found?.size ?? 0;
}
