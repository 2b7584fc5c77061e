/**
 * The controller's state for each worker, collected from the platform, the worker's connection and its
 * reports. It only records observations. The failure detector decides whether a worker is alive.
 */
import { maxTrackedWorkers } from '../../ring/worker-count.js';
import type { ConfigurationKind } from '../../protocol/model/configuration-kind.js';
import type { Delay, HealthReport, Suspect } from '../../protocol/model/degradation.js';
import type {
  ControllerClaim,
  ReplicaReport,
  WorkerReportOf,
} from '../../protocol/messages/control-message.js';
import type { ReplicaIdentity, WorkerId } from '../../ring/ring-record.js';
import type { ExpectedWorker } from '../control-event.js';

/** The failure detector's verdict. `unknown` means that no message has been received yet. */
export type Liveness = 'unknown' | 'alive' | 'suspected' | 'dead';

/**
 * How much a fault impairs a worker. With several faults, the less impaired workers take over from the others.
 * `recovered` means that the worker is waiting for its rejoin delay, and `partitioned` that it reaches only some peers.
 */
export const severities = { none: 0, recovered: 1, slow: 2, partitioned: 3, stalled: 4 } as const;

export interface Fault {
  suspect: Suspect;
  severity: number;
}

/** The fields of a `WorkerRecord` that are reset whenever the worker restarts. */
class BootState {
  bootId = '';
  /** The capabilities from the handshake, or null if the current process has had no direct connection. */
  capabilities: readonly string[] | null = null;
  ringVersion = 0;
  ringEpochSum = 0;
  /** The controllers' claims in the latest heartbeat, or null if there was no heartbeat. */
  claims: readonly ControllerClaim[] | null = null;
  /** The access policy that the worker last reported, or null if it has not reported one. */
  access: { version: number; hash: string } | null = null;
  /** Time at which the access policy was last sent to the worker's current process. */
  accessSentAt = -Infinity;
  /**
   * The kinds of configuration (such as the access policy) that the worker's current process reports as
   * rejected.
   */
  rejectedConfiguration: readonly ConfigurationKind[] = [];
  /** Whether the worker has reported all its replicas since it last started. */
  complete = false;
  /**
   * Whether the controller has compared this worker's promised epochs with the persisted ring configuration
   * since the worker started. The comparison detects an outdated ring configuration.
   */
  compared = false;
  replicas = new Map<number, ReplicaReport>();
  /** For each other worker that this worker has reported on, whether it is connected to that worker. */
  peers = new Map<WorkerId, boolean>();
  /** The latest health signal and its arrival time, or null if the worker's current process has sent none. */
  health: (Omit<HealthReport, 'network'> & { at: number; network: Map<WorkerId, Delay> }) | null = null;
  /**
   * The worker's latest report about its database files, or null if it has sent none. `lastSeenAt` is the
   * time after which the ring must have been read for the files to be verified.
   */
  store: { report: WorkerReportOf<'store'>; lastSeenAt: number } | null = null;
  /**
   * Reason why this worker's disk is not trusted, such as a suspected rollback, or '' if there is none. The
   * replicas on an untrusted disk may not vote.
   */
  distrustReason = '';
  /**
   * Reason why this worker's database files must be replaced and retained for review, or ''. Unlike
   * `distrustReason`, it does not stop the worker's replicas from voting in the meantime.
   */
  retirement = '';
  /** Whether the store belongs to a clone of this cluster or to an earlier cluster. */
  isOfAnotherCluster = false;
  /** Whether the current or a quarantined store may have the only copy of some data. Null without full reports. */
  needsReview: boolean | null = null;
  leaving = false;
  diskFull = false;
}

/** The controller's state for one worker. The fields declared here outlast a restart of the worker. */
export class WorkerRecord extends BootState {
  expected: ExpectedWorker | null = null;
  /** Whether the direct connection is open. */
  connected = false;
  /** The worker that relayed the last message, or null if it arrived directly. */
  via: WorkerId | null = null;
  /** ID of the local store, or '' until the worker has reported it. */
  storeId = '';
  bootCount = 0;
  lastSeenAt: number;
  /** The value of `lastSeenAt` when the worker's current process replaced the previous one. */
  previousBootSeenAt: number;
  ringSentAt = -Infinity;
  ringRequestedAt = -Infinity;
  /** Number of complete replica reports received. */
  completeReports = 0;
  reportRequestedAt = -Infinity;
  /** Monotonic time at which the worker last reported its connections to other workers (`peers`). */
  peersAt = -Infinity;
  /** Monotonic time at which the disk was reported full. Meaningful only if `diskFull` is true. */
  diskFullSince = -Infinity;
  /** The fault for which the worker is degraded, or null if it is not. */
  degraded: Fault | null = null;
  /** Whether the fault of a degraded worker has been present for a total of the replacement delay. */
  isPersistentlyDegraded = false;
  /** Monotonic time before which the worker does not regain its primaries after a fault. */
  rejoinAt = -Infinity;
  liveness: Liveness = 'unknown';
  /** Time at which the worker was declared dead, or null if it is not dead. */
  deadAt: number | null = null;
  /**
   * True if this controller had received messages from the worker before declaring it dead. This
   * distinguishes a failed worker from a worker that has not started yet.
   */
  missed = false;
  /** Evidence on which the worker was declared dead: a refused connection, or probe timeouts. */
  lostBy: 'refusal' | 'silence' | null = null;
  /**
   * End of the grace period during which the failover of this worker's partitions may be delayed. It applies
   * if the controller lost contact with all workers at once, which suggests a fault on the controller's side.
   */
  graceUntil = -Infinity;

  constructor(
    readonly id: WorkerId,
    now: number,
  ) {
    super();
    this.lastSeenAt = now;
    this.previousBootSeenAt = now;
  }
}

export class WorkerDirectory {
  private readonly workers = new Map<WorkerId, WorkerRecord>();

  get(id: WorkerId): WorkerRecord | undefined {
    return this.workers.get(id);
  }

  all(): WorkerRecord[] {
    return [...this.workers.values()];
  }

  /** Returns whether a replica's worker is believed to be alive with the replica's local store. */
  isUp(replica: ReplicaIdentity): boolean {
    return isWorkerUp(this.get(replica.id), replica);
  }

  /** Returns a worker's state, and creates it if necessary. Returns undefined if the directory is full. */
  ensure(id: WorkerId, now: number): WorkerRecord | undefined {
    const known = this.workers.get(id);
    if (known !== undefined) return known;
    if (this.workers.size >= maxTrackedWorkers) return undefined;
    const worker = new WorkerRecord(id, now);
    this.workers.set(id, worker);
    return worker;
  }

  expect(expectations: readonly ExpectedWorker[], now: number): void {
    const ids = new Set(expectations.map((expectation) => expectation.id));
    for (const worker of this.workers.values()) {
      if (!ids.has(worker.id)) worker.expected = null;
    }
    for (const expectation of expectations) {
      const worker = this.ensure(expectation.id, now);
      if (worker !== undefined) worker.expected = expectation;
    }
  }

  /**
   * Removes the workers that are not expected in the cluster, not connected, and not members of the ring
   * configuration.
   */
  prune(isMember: (id: WorkerId) => boolean): void {
    for (const worker of this.workers.values()) {
      if (worker.expected === null && !worker.connected && !isMember(worker.id))
        this.workers.delete(worker.id);
    }
  }
}

/**
 * Returns whether a message comes from the worker's current process, as opposed to being a delayed message
 * from before a restart.
 */
export function isFromCurrentBoot(worker: WorkerRecord, storeId: string, bootCount: number): boolean {
  if (worker.connected) return worker.storeId === storeId && worker.bootCount === bootCount;
  return worker.storeId !== storeId || bootCount >= worker.bootCount;
}

/**
 * Records the disk ID (`storeId`) and boot count that a worker reports. If either has changed, the worker has
 * restarted, so all state reported by its previous process is reset.
 */
export function recordWorkerIdentity(worker: WorkerRecord, storeId: string, bootCount: number): void {
  if (worker.storeId === storeId && worker.bootCount === bootCount) return;
  Object.assign(worker, { storeId, bootCount, previousBootSeenAt: worker.lastSeenAt }, new BootState());
}

/** Records that a message has arrived from the worker, directly or through `via`, and marks it alive. */
export function recordWorkerContact(worker: WorkerRecord, via: WorkerId | null, now: number): void {
  worker.lastSeenAt = Math.max(worker.lastSeenAt, now);
  if (via === null || !worker.connected) worker.via = via;
  worker.liveness = 'alive';
  worker.deadAt = null;
}

/**
 * Updates the controller's record of a worker from a heartbeat. A full heartbeat replaces all replica states,
 * and an incremental one updates only the listed replicas. Returns whether the worker's state has changed.
 */
export function mergeHeartbeat(
  worker: WorkerRecord,
  heartbeat: WorkerReportOf<'heartbeat'>,
  now: number,
): boolean {
  const before = summary(worker);
  recordWorkerIdentity(worker, heartbeat.storeId, heartbeat.bootCount);
  if (worker.bootId !== heartbeat.bootId) {
    worker.complete = false;
    worker.replicas = new Map();
    worker.bootId = heartbeat.bootId;
  }
  if (heartbeat.full) {
    worker.replicas = new Map();
    worker.complete = true;
    worker.completeReports += 1;
  }
  for (const replica of heartbeat.replicas) worker.replicas.set(replica.partition, replica);
  for (const partition of heartbeat.deleted) worker.replicas.delete(partition);
  worker.ringVersion = heartbeat.ringVersion;
  worker.ringEpochSum = heartbeat.ringEpochSum;
  worker.claims = heartbeat.claims;
  worker.leaving = heartbeat.leaving;
  if (heartbeat.diskFull && !worker.diskFull) worker.diskFullSince = now;
  worker.diskFull = heartbeat.diskFull;
  const peers = new Map(heartbeat.peers.map(({ id, connected }) => [id, connected]));
  const peersChanged = [...peers].some(([id, connected]) => worker.peers.get(id) !== connected);
  worker.peers = peers;
  worker.peersAt = now;
  recordHealth(worker, heartbeat.health, now);
  const replicasChanged = heartbeat.replicas.length > 0 || heartbeat.deleted.length > 0;
  return replicasChanged || peersChanged || before !== summary(worker);
}

export function recordHealth(worker: WorkerRecord, health: HealthReport, now: number): void {
  worker.health = { ...health, at: now, network: new Map(health.network.map((link) => [link.id, link])) };
}

function summary(worker: WorkerRecord): string {
  return [worker.bootId, worker.ringVersion, worker.leaving, worker.diskFull, worker.complete].join();
}

/**
 * Returns whether the replica given by `identity` is up. Its worker must be `alive` or `suspected`, must
 * still use the disk `identity.storeId`, and that disk must not be distrusted.
 */
export function isWorkerUp(worker: WorkerRecord | undefined, identity: ReplicaIdentity): boolean {
  if (worker?.storeId !== identity.storeId || worker.distrustReason !== '') return false;
  return worker.liveness === 'alive' || worker.liveness === 'suspected';
}

/**
 * Returns whether the epochs that a worker's local store has promised were checked against the ring
 * configuration since the worker started.
 */
export function arePromisedEpochsVerified(
  worker: WorkerRecord | undefined,
  { storeId }: ReplicaIdentity,
): boolean {
  return worker?.storeId === storeId && worker.compared;
}

/**
 * Returns whether the worker may be given new replicas or primaries: it is alive, is not degraded, is not being
 * restarted or removed, and has free disk space.
 */
export function canAcceptReplicaRole(worker: WorkerRecord | undefined): boolean {
  if (worker?.liveness !== 'alive' || worker.degraded !== null) return false;
  return !worker.leaving && !worker.diskFull && worker.expected?.desiredState === 'stay';
}

/**
 * Returns whether the worker is alive, is staying in the cluster, has free disk space and has reported all
 * its replicas.
 */
export function isWorkerStable(worker: WorkerRecord): boolean {
  return canAcceptReplicaRole(worker) && worker.complete;
}

/**
 * Returns whether a controller has verified the worker's disk (for example, that it was not rolled back), so
 * that the worker may vote.
 */
export function isLocalStoreVerified({ store, distrustReason }: WorkerRecord): boolean {
  return distrustReason === '' && store?.report.votes === true;
}

/**
 * Returns whether a worker has discarded its log of the partition as corrupt. Such a replica does not vote in a
 * failover, and only a primary can rebuild it.
 */
export function hasDiscardedLog(worker: WorkerRecord | undefined, partition: number): boolean {
  const replica = worker?.replicas.get(partition);
  return replica?.corrupt === true && replica.syncedEpoch === 0;
}

/** Returns whether the worker's local store may have data that this cluster lacks, and must be retained for review. */
export function mayBeOnlyCopy(worker: WorkerRecord): boolean {
  return worker.isOfAnotherCluster || worker.retirement !== '';
}

export function severityOf(worker: WorkerRecord | undefined): number {
  return worker?.degraded?.severity ?? severities.none;
}

export function isDegraded(worker: WorkerRecord | undefined): boolean {
  return worker !== undefined && worker.degraded !== null;
}
