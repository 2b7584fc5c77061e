/**
 * Worker heartbeats. The first heartbeat to a controller reports all replicas, and later ones only those that
 * changed. Every heartbeat also reports which peers are reachable, and the health signal.
 */
import {
  maxReportedEpochStarts,
  maxControllerClaims,
  type ControllerClaim,
  type ReplicaReport,
} from '../protocol/messages/control-message.js';
import type { HealthMonitor } from './health/health-monitor.js';
import type { ReplicaContext, ControllerConnectionState } from './state/replica-context.js';
import type { FollowerProgress } from './state/leader.js';
import { isServingPrimary } from './primary/read-lease.js';
import type { Replica } from './state/replica.js';
import { leftBehindMs } from './state/replica-lag.js';
import { epochSum } from '../ring/elections.js';

/** Maximum lag, in entries, at which a follower still counts as caught up. */
const caughtUpLagMax = 4_096;

function isCaughtUp(replica: Replica, { synced, state, matchSeq, lag }: FollowerProgress): boolean {
  if (lag.lagMs >= leftBehindMs && matchSeq < lag.seq) return false;
  return synced && state === 'inSync' && replica.log.lastSeq - matchSeq <= caughtUpLagMax;
}

/** Builds the status of a replica that is reported to the controller. */
export function buildReplicaReport(replica: Replica): ReplicaReport {
  const followers = Array.from(replica.leader?.peers.values() ?? [], (progress) => ({
    id: progress.id,
    storeId: progress.storeId,
    caughtUp: isCaughtUp(replica, progress),
    lag: Math.max(0, replica.log.lastSeq - progress.matchSeq),
  }));
  const serving = isServingPrimary(replica);
  return {
    partition: replica.partition,
    promisedEpoch: replica.promisedEpoch,
    syncedEpoch: replica.log.durable.syncedEpoch,
    epochStarts: serving ? replica.log.durable.epochStarts.slice(-maxReportedEpochStarts) : [],
    baseSeq: replica.log.durable.baseSeq,
    lastSeq: replica.log.durable.lastSeq,
    commitSeq: replica.log.commitSeq,
    appliedSeq: replica.log.appliedSeq,
    serving,
    followers,
    corrupt: replica.corrupt || replica.lostLog,
    copying: (replica.receiver?.snapshot ?? null) !== null,
  };
}

/** Returns the state of a controller that needs a full report. */
export function nothingReported(): ControllerConnectionState {
  return { reported: new Map(), full: true, lastStoreReport: '', reportedConfiguration: null };
}

/** Sends heartbeats to controllers, and the position of the local store to peers. */
export class Heartbeat {
  private dueAt = -Infinity;
  private isWanted = false;
  private reportedDiskPressure = false;
  private reportedVotes = false;
  private claims: (ControllerClaim & { until: number })[] = [];

  constructor(
    private readonly context: ReplicaContext,
    private readonly health: HealthMonitor,
  ) {}

  tick(): void {
    const { now, limits } = this.context;
    const { heartbeatIntervalMs, tickIntervalMs } = limits;
    // Tolerate a slightly early tick: on an idle worker, the next tick is far away.
    const isDue = now >= this.dueAt - tickIntervalMs / 2;
    // Report a change in disk pressure immediately. Disks tend to fill up together, and a partition must not
    // be moved to another full one.
    const { isHigh } = this.context.diskPressure;
    if (this.claims.some(({ until }) => now >= until)) {
      this.claims = this.claims.filter(({ until }) => now < until);
      this.sendSoon();
    }
    if (!isDue && !this.isWanted && isHigh === this.reportedDiskPressure) return;
    this.isWanted = false;
    this.reportedDiskPressure = isHigh;
    // Keep a fixed schedule: a late or extra heartbeat does not shift later ones.
    if (isDue) this.dueAt = Math.max(this.dueAt + heartbeatIntervalMs, now + heartbeatIntervalMs / 2);
    for (const [controller, state] of this.context.controllers) this.send(controller, state);
    this.reportToPeers();
    this.context.deleted.clear();
  }

  /**
   * Sends the write position of this worker's local store to its peers, so that they can later detect whether
   * its disk was rolled back.
   */
  reportToPeers(): void {
    const { peers, eligibility } = this.context;
    const own = eligibility.ownStore();
    const hasGainedVote = own.votes && !this.reportedVotes;
    this.reportedVotes = own.votes;
    for (const [id, peer] of peers) {
      if (peer.sentPosition >= own.position && !hasGainedVote) continue;
      peer.sentPosition = own.position;
      this.context.send(id, own);
    }
  }

  /** Records a controller's claim, which heartbeats report to all controllers until it expires. */
  claimed({ id, rank }: ControllerClaim): void {
    const { now, limits } = this.context;
    const others = this.claims.filter((claim) => claim.id !== id).slice(1 - maxControllerClaims);
    this.claims = [...others, { id, rank, until: now + limits.heartbeatTimeoutMs }];
  }

  /**
   * Reports everything to a controller again. A controller whose request was relayed has no connection for periodic
   * heartbeats, so it receives a single one now.
   */
  reportAll(controller: string): void {
    const { controllers } = this.context;
    if (!controllers.has(controller)) return this.send(controller, nothingReported());
    controllers.set(controller, nothingReported());
    this.sendSoon();
  }

  /** Requests a heartbeat on the next tick, for a change that the controller is waiting for. */
  sendSoon(): void {
    this.isWanted = true;
  }

  private send(controller: string, state: ControllerConnectionState): void {
    const { context } = this;
    // Report the local store first, because it determines whether the replica reports can be trusted.
    this.reportStore(controller, state);
    const replicas: ReplicaReport[] = [];
    for (const replica of context.replicas.values()) {
      this.updateCaughtUp(replica);
      if (!state.full && state.reported.get(replica.partition) === replica.reportVersion) continue;
      state.reported.set(replica.partition, replica.reportVersion);
      replicas.push(buildReplicaReport(replica));
    }
    const { storeId, bootCount, bootId } = context.self;
    context.report(controller, {
      type: 'heartbeat',
      storeId,
      bootCount,
      bootId,
      ringVersion: context.ring?.version ?? 0,
      ringEpochSum: epochSum(context.ring),
      claims: this.claims.map(({ id, rank }) => ({ id, rank })),
      full: state.full,
      replicas,
      deleted: [...context.deleted],
      peers: this.reachability(),
      health: this.health.report(),
      leaving: context.leaving,
      diskFull: context.diskPressure.isHigh,
    });
    state.full = false;
    this.reportConfiguration(controller, state);
  }

  private reportConfiguration(controller: string, state: ControllerConnectionState): void {
    const { context } = this;
    const rejected = context.rejectedConfiguration?.();
    if (rejected === undefined || rejected.join() === state.reportedConfiguration) return;
    state.reportedConfiguration = rejected.join();
    const { storeId, bootCount } = context.self;
    context.report(controller, { type: 'configuration', storeId, bootCount, rejected });
  }

  private reportStore(controller: string, state: ControllerConnectionState): void {
    const { context } = this;
    const report = context.eligibility.report();
    // The boot history is long, and does not change while the process runs.
    const summary = JSON.stringify({ ...report, runs: null });
    // Repeat the report until the local store may vote, because the controller's response may have been lost.
    if (summary === state.lastStoreReport && report.votes) return;
    state.lastStoreReport = summary;
    context.report(controller, report);
  }

  /**
   * Recomputes the `caughtUp` flag of each follower, and includes the replica in the next heartbeat if a flag
   * has changed. The flags must be polled, because no event occurs when a follower falls behind.
   */
  private updateCaughtUp(replica: Replica): void {
    for (const progress of replica.leader?.peers.values() ?? []) {
      const found = isCaughtUp(replica, progress);
      if (found === progress.reportedCaughtUp) continue;
      progress.reportedCaughtUp = found;
      this.context.changed(replica);
    }
  }

  private reachability() {
    const { context } = this;
    return Object.keys(context.ring?.members ?? {})
      .filter((id) => id !== context.self.id)
      .map((id) => {
        const peer = context.peers.get(id);
        return { id, connected: peer !== undefined && !peer.distrusted };
      });
  }
}
