/**
 * Produces a worker's health signal: how long it waits for its disk and for each peer, and how busy it is. The
 * controller compares the signals of all workers (see `degradation-detector.ts`) and announces which of them are
 * degraded.
 */
import type { PeerMessageOf } from '../../protocol/messages/peer-message.js';
import type { DegradedWorker, HealthReport } from '../../protocol/model/degradation.js';
import { commitQuorumSize, type WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { isServingPrimary } from '../primary/read-lease.js';
import { hasQuorumMatching } from '../state/leader.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Replica } from '../state/replica.js';
import { DelayGauge, SampleWindow } from './delay-gauge.js';

const sampleIntervalMs = 250;
/** Makes a ping larger than an Ethernet frame, so that it cannot pass an MTU black hole. */
const padding = new Uint8Array(1_600);
/** Time that a new member of the ring is given to connect. */
const connectGraceMs = 3_000;
/** Time without log writes after which the disk is tested with one. */
const idleDiskProbeMs = 4_000;
/** Normal durations of the disk operations that run in large batches. Only the excess counts as a delay. */
const allowanceMs = { logReads: 1_000, table: 3_000 };
/** Number of event loop iterations that a round trip or a sync may span. */
const iterationsPerWait = 3;
/** Pessimistic throughputs. */
const bytesPerMs = { network: 4_000, disk: 20_000 };
/** Number of heartbeats for which the controller's announcement is valid. It is repeated on each of them. */
const announcementHeartbeats = 20;
/** Time after which a primary that cannot commit reports it. A normal handover is shorter. */
const unavailableAfterMs = 2_500;

/** One gauge for each queue of disk operations. The I/O shell records the operations. */
export type DiskGauges = Record<'logWrites' | 'logReads' | 'table', DelayGauge>;

/** The measurements of one process of a peer. They outlive a connection, because reconnecting is not progress. */
class Link {
  readonly gauge = new DelayGauge();
  readonly delays = new SampleWindow();
  isDiskStalled = false;
  unavailable: readonly number[] = [];

  constructor(
    readonly bootId: string | undefined,
    readonly measuredFrom: number,
  ) {}
}

export class HealthMonitor {
  readonly disk: DiskGauges = {
    logWrites: new DelayGauge(),
    logReads: new DelayGauge(),
    table: new DelayGauge(),
  };
  private readonly diskDelays = new SampleWindow();
  /** The disk delays that block writes. Those of the table do so only at the apply lag limit. */
  private readonly writeDelays = new SampleWindow();
  private readonly load = { disk: new SampleWindow(), network: new SampleWindow() };
  private readonly links = new Map<WorkerId, Link>();
  private totals = { cpuMs: 0, peerBytes: 0, loggedBytes: 0 };
  /** The time since which this primary has been unable to commit, by partition. */
  private readonly blockedSince = new Map<number, number>();
  private unavailable: number[] = [];
  private sampledAt = -Infinity;
  private slowCount = 0;
  private isDiskProbeWanted = false;
  private announcement = { workers: [] as readonly DegradedWorker[], until: -Infinity };

  constructor(private readonly context: ReplicaContext) {}

  /** Takes a sample if one is due. Returns true if the controller should receive the result immediately. */
  tick(): boolean {
    const { now, limits } = this.context;
    if (now - this.sampledAt < sampleIntervalMs - limits.tickIntervalMs / 2) return false;
    this.sampleLoad();
    this.sampledAt = now;
    this.samplePrimaries();
    this.samplePeers(this.sampleDisk());
    const { disk, network } = this.report();
    const before = this.slowCount;
    this.slowCount = [disk, ...network].filter(({ medianMs }) => medianMs > limits.degradedLatencyMs).length;
    // Without a controller, its last decision holds for as long as this worker still measures a fault.
    if (this.slowCount > 0 && this.context.controllers.size === 0) this.announce(this.degradedWorkers());
    return this.slowCount > before;
  }

  report(): HealthReport {
    const { peers, limits } = this.context;
    // Load delays messages, but does not explain a connection that has timed out.
    const isConnected = [...this.links.keys()].every((id) => peers.has(id));
    const network = Math.min(
      this.load.network.summarize().maxMs,
      isConnected ? Infinity : limits.peerIdleTimeoutMs,
    );
    return {
      disk: this.diskDelays.summarize(),
      isDiskStalled: this.isDiskStalled(this.context.self.id),
      network: Array.from(this.links, ([id, { delays }]) => ({ id, ...delays.summarize() })),
      busyMs: { disk: this.load.disk.summarize().maxMs, network },
    };
  }

  ping(from: WorkerId, { sentAt, disk, unavailable }: PeerMessageOf<'ping'>): void {
    this.isDiskProbeWanted ||= disk !== 'normal';
    const link = this.links.get(from);
    if (link !== undefined) {
      link.isDiskStalled = disk === 'stalled';
      link.unavailable = unavailable;
    }
    this.context.send(from, { type: 'pong', sentAt });
  }

  pong(from: WorkerId, { sentAt }: PeerMessageOf<'pong'>): void {
    const gauge = this.links.get(from)?.gauge;
    if (gauge?.isWaiting === true && sentAt >= gauge.since) gauge.end(this.context.now);
  }

  announce(workers: readonly DegradedWorker[]): void {
    const { now, limits } = this.context;
    this.announcement = { workers, until: now + announcementHeartbeats * limits.heartbeatIntervalMs };
  }

  /** Returns whether the disk of this worker or a peer has stalled, whether or not the worker is degraded. */
  isDiskStalled(worker: WorkerId): boolean {
    const { self, limits } = this.context;
    // A write waits for the sync in progress, and then for its own.
    if (worker === self.id) return 2 * this.writeDelays.summarize().medianMs >= limits.requestDeadlineMs;
    return this.links.get(worker)?.isDiskStalled ?? false;
  }

  /** Returns whether the primary of a partition reports that it cannot commit, for example after a restart. */
  isPrimaryBlocked(partition: number): boolean {
    const { self, ring } = this.context;
    const primary = ring?.partitions[partition]?.primary.id ?? '';
    const unavailable = primary === self.id ? this.unavailable : this.links.get(primary)?.unavailable;
    return unavailable?.includes(partition) ?? false;
  }

  degradedWorkers(): readonly DegradedWorker[] {
    return this.context.now < this.announcement.until ? this.announcement.workers : [];
  }

  /**
   * Returns why clients should use another worker, or null if there is no reason. The check for a quorum covers
   * the worker that the controller's announcement cannot reach.
   */
  unfitReason(): string | null {
    const { ring, self, peers, limits } = this.context;
    const own = this.degradedWorkers().find(({ id }) => id === self.id);
    if (own !== undefined && isRuleEnabled('degraded-worker-not-ready'))
      return `this worker is degraded; the likely cause is its ${own.suspect}`;
    const reachable = new Set([self.id]);
    for (const id of peers.keys()) {
      if ((this.links.get(id)?.delays.summarize().medianMs ?? 0) < limits.peerIdleTimeoutMs)
        reachable.add(id);
    }
    const isIsolated = ring?.partitions.every(
      ({ voters }) => voters.filter(({ id }) => reachable.has(id)).length < commitQuorumSize(voters.length),
    );
    return isIsolated === true ? 'this worker cannot reach a quorum of any partition' : null;
  }

  private sampleLoad(): void {
    const before = this.totals;
    const { cpuMs, peerBytes, lagMs } = this.context.resourceUsage();
    const { loggedBytes } = this.context;
    this.totals = { cpuMs, peerBytes, loggedBytes };
    // A process that lags without needing a CPU is stopped or blocked, not busy.
    const queueMs = cpuMs - before.cpuMs >= lagMs / 2 ? iterationsPerWait * lagMs : 0;
    this.load.network.add(queueMs + (peerBytes - before.peerBytes) / bytesPerMs.network);
    this.load.disk.add(queueMs + (loggedBytes - before.loggedBytes) / bytesPerMs.disk);
  }

  /**
   * Samples the disk, and returns whether it is slow. While any disk is slow, all workers keep theirs in use, so
   * that the controller can compare them even if clients write little.
   */
  private sampleDisk(): boolean {
    const { now, limits, diskPressure } = this.context;
    const { logWrites, logReads, table } = this.disk;
    const tableMs = table.take(now) - allowanceMs.table;
    // On a full disk, the table waits for space. That condition is reported and handled separately.
    const batchMs = Math.max(logReads.take(now) - allowanceMs.logReads, diskPressure.isHigh ? 0 : tableMs);
    const logMs = logWrites.take(now);
    const delayMs = Math.max(logMs, isRuleEnabled('all-disk-queues-measured') ? batchMs : 0);
    this.diskDelays.add(delayMs);
    this.writeDelays.add(this.context.lagRejects.writes ? delayMs : logMs);
    const isSlow = delayMs > limits.degradedLatencyMs;
    const isDue = isSlow || this.isDiskProbeWanted || now - logWrites.since >= idleDiskProbeMs;
    this.isDiskProbeWanted = false;
    if (isDue && !logWrites.isWaiting && !diskPressure.isHigh) this.context.probeDisk();
    return isSlow;
  }

  private canCommit(replica: Replica | undefined): boolean {
    if (!replica?.leader || !isServingPrimary(replica)) return false;
    return hasQuorumMatching(
      replica.leader,
      ({ id, state, synced }) => synced && state === 'inSync' && !this.isDiskStalled(id),
    );
  }

  private samplePrimaries(): void {
    const { now, ring, self, replicas } = this.context;
    this.unavailable = [];
    ring?.partitions.forEach(({ primary }, partition) => {
      if (primary.id !== self.id || this.canCommit(replicas.get(partition)))
        return void this.blockedSince.delete(partition);
      const since = this.blockedSince.get(partition) ?? now;
      this.blockedSince.set(partition, since);
      // A restart ends the leadership, so there is no handover to wait for.
      if (now - since >= unavailableAfterMs || primary.bootCount !== self.bootCount)
        this.unavailable.push(partition);
    });
  }

  private samplePeers(isDiskSlow: boolean): void {
    const { now, ring, self, peers } = this.context;
    const slowness = this.isDiskStalled(self.id) ? 'stalled' : 'slow';
    const disk = isDiskSlow ? slowness : 'normal';
    const members = ring?.members ?? {};
    for (const id of this.links.keys()) if (!Object.hasOwn(members, id)) this.links.delete(id);
    for (const id of Object.keys(members)) {
      if (id === self.id) continue;
      const bootId = peers.get(id)?.run.bootId;
      let link = this.links.get(id) ?? new Link(undefined, now + connectGraceMs);
      if (bootId !== undefined && bootId !== link.bootId) link = new Link(bootId, now);
      this.links.set(id, link);
      if (now < link.measuredFrom) continue;
      link.delays.add(link.gauge.take(now));
      if (!link.gauge.isWaiting) link.gauge.begin(now);
      if (bootId !== undefined)
        this.context.send(id, { type: 'ping', sentAt: now, disk, unavailable: this.unavailable, padding });
    }
  }
}
