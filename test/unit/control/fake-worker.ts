/**
 * A minimal model of a worker for controller tests, accurate for fences, log positions, syncs and identities.
 * A log is a list of unique strings, and a sync copies the leader's list.
 */
import type {
  ControlRequest,
  ControlRequestOf,
  ReplicaReport,
  WorkerReport,
} from '../../../core/protocol/messages/control-message.js';
import { healthyReport } from '../../support/healthy-report.js';
import { decodeRing } from '../../../core/protocol/wire/ring-codec.js';
import { latestDataFormat } from '../../../core/ring/data-format.js';
import {
  commitQuorumSize,
  isSameReplicaIdentity,
  type ReplicaIdentity,
  type PartitionRecord,
  type RingRecord,
} from '../../../core/ring/ring-record.js';
import type { WorkerDependencies } from './fake-cluster.js';
import { newFakeReplica, type FakeReplica, type Lead } from './fake-replica.js';
import { replicaReportOf } from './fake-replica-report.js';
import { FakeStore } from './fake-store.js';
import { dataFormatCapability } from '../../../core/protocol/model/negotiation.js';
import { epochSum, mergeElections } from '../../../core/ring/elections.js';

export class FakeWorker {
  storeId: string;
  bootCount = 1;
  bootId = '';
  alive = true;
  leaving = false;
  /** Time to sync the voters of a partition that this worker leads, in milliseconds. */
  syncMs: (partition: number) => number = () => 4;
  diskFull = false;
  /** Partitions that are reported as having a corrupt row. */
  readonly corrupt = new Set<number>();
  ring: RingRecord | null = null;
  replicas = new Map<number, FakeReplica>();
  private readonly leads = new Map<number, Lead>();
  private readonly heldEpochs = new Map<number, number>();
  private readonly claims = new Map<string, { id: string; rank: number }>();
  private reported = new Map<number, string>();
  private all = true;
  store = new FakeStore(this);

  constructor(
    readonly id: string,
    readonly cluster: WorkerDependencies,
    private readsFormat = latestDataFormat(),
  ) {
    this.storeId = cluster.freshId();
    this.beginRun();
  }

  get capabilities(): string[] {
    return [dataFormatCapability(this.readsFormat), 'unknown-capability'];
  }

  private beginRun(): void {
    this.bootId = this.cluster.freshId();
    this.store.open();
  }

  kill(): void {
    this.alive = false;
    this.cluster.workerDied(this);
  }

  start(options: { wiped?: boolean; readsFormat?: number } = {}): void {
    this.readsFormat = options.readsFormat ?? this.readsFormat;
    if (options.wiped === true) {
      this.storeId = this.cluster.freshId();
      this.replicas = new Map();
      this.ring = null;
      this.store = new FakeStore(this);
      this.bootCount = 0;
    }
    this.bootCount += 1;
    this.beginRun();
    this.alive = true;
    this.leaving = false;
    this.leads.clear();
    this.heldEpochs.clear();
    this.reported = new Map();
    this.all = true;
    this.cluster.workerStarted(this);
  }

  replica(partition: number): FakeReplica {
    const replica = this.replicas.get(partition) ?? newFakeReplica();
    this.replicas.set(partition, replica);
    return replica;
  }

  serves(partition: number): boolean {
    const record = this.ring?.partitions[partition];
    const replica = this.replicas.get(partition);
    if (!this.alive || record === undefined || replica === undefined || record.epoch === 0) return false;
    return (
      record.primary.id === this.id &&
      record.primary.storeId === this.storeId &&
      record.primary.bootCount === this.bootCount &&
      replica.syncedEpoch === record.epoch &&
      replica.promisedEpoch === record.epoch
    );
  }

  /** Writes through this worker as primary and returns whether the write was acknowledged. */
  write(partition: number, writeId: string): boolean {
    if (!this.serves(partition) || this.heldEpochs.has(partition)) return false;
    const record = this.record(partition);
    const replica = this.replica(partition);
    replica.log.push(writeId);
    let count = 1;
    for (const peer of this.caughtUpPeers(partition, record.voters)) {
      peer.replica(partition).log = [...replica.log];
      peer.replica(partition).grantUntil = this.cluster.now + 800;
      count += 1;
    }
    if (count < commitQuorumSize(record.voters.length)) return false;
    replica.commitSeq = replica.log.length;
    return true;
  }

  receive(controller: string, request: ControlRequest): void {
    if (!this.alive) return;
    switch (request.type) {
      case 'claim':
        this.claims.set(request.id, request);
        return this.cluster.after(
          1_500,
          () => this.claims.get(request.id) === request && this.claims.delete(request.id),
        );
      case 'ring':
        return this.takeRing(decodeRing(request.payload));
      case 'reportAll':
        this.all = true;
        return this.heartbeat();
      case 'fence':
        return this.fence(controller, request);
      case 'lead':
        return this.lead(controller, request);
      case 'pauseWrites':
        return this.pauseWrites(controller, request);
      case 'resumeWrites':
        return request.items.forEach(({ partition }) => this.heldEpochs.delete(partition));
      case 'compared':
      case 'trustBoots':
        this.store.receive(request);
        return this.heartbeat();
      case 'quarantine':
        if (!this.store.isTarget(request)) return;
        this.kill();
        return this.start({ wiped: true });
      case 'remove':
        return this.store.isTarget(request) ? this.remove(request) : undefined;
      case 'restore': {
        const state = { failed: this.cluster.restoreError, found: null, made: null };
        return this.report(controller, { type: 'restore', requestId: request.requestId, ...state });
      }
      // Not modeled: quarantined files, the access policy and backups.
      case 'deleteQuarantined':
      case 'access':
      case 'consistentCut':
      case 'backup':
      case 'log':
      case 'degraded':
      case 'leaseLost':
      case 'keyRestore':
      case 'relay':
        return;
      case 'probe':
        return this.report(controller, {
          type: 'probed',
          health: healthyReport,
          nonce: request.nonce,
          ...this.identity(),
        });
      case 'fetchRing': {
        const payload = this.ring === null ? null : this.cluster.encoded(this.ring);
        const highestEpoch = Math.max(0, ...[...this.replicas.values()].map((r) => r.promisedEpoch));
        const { requestId } = request;
        const { storeId } = this;
        return this.report(controller, { type: 'ringReply', requestId, storeId, highestEpoch, payload });
      }
    }
  }

  /**
   * Syncs the followers and learners of the partitions it serves, then sends a heartbeat with the changes.
   */
  beat(): void {
    if (!this.alive) return;
    for (const [partition] of this.replicas) {
      if (!this.serves(partition)) continue;
      const { voters, learners } = this.record(partition);
      const copied = learners.filter(({ storeId }) => this.cluster.hasCopied?.(partition, storeId) ?? true);
      for (const identity of [...voters, ...copied]) this.catchUp(partition, identity);
    }
    this.heartbeat();
  }

  private catchUp(partition: number, identity: ReplicaIdentity): void {
    const peer = this.cluster.workers.get(identity.id);
    if (peer === undefined || peer === this || !this.cluster.joined(this.id, peer.id)) return;
    if (peer.storeId !== identity.storeId) return;
    const own = this.replica(partition);
    const theirs = peer.replica(partition);
    if (theirs.promisedEpoch > own.syncedEpoch) return;
    theirs.promisedEpoch = own.syncedEpoch;
    theirs.syncedEpoch = own.syncedEpoch;
    theirs.log = [...own.log];
    theirs.grantUntil = this.cluster.now + 800;
  }

  takeRing(offered: RingRecord): void {
    if (offered.formatVersion > this.readsFormat) return;
    const known = this.ring;
    const ring =
      known === null || offered.version > known.version
        ? mergeElections(offered, known?.partitions)
        : mergeElections(known, offered.partitions);
    if (ring === known) return;
    this.ring = ring;
    this.heldEpochs.clear();
  }

  private remove({ items }: ControlRequestOf<'remove'>): void {
    for (const { partition, epoch } of items)
      if (this.replica(partition).promisedEpoch <= epoch) this.replicas.delete(partition);
  }

  private fence(controller: string, request: ControlRequest & { type: 'fence' }): void {
    const { requestId, epoch } = request;
    const head = {
      type: 'fenced' as const,
      requestId,
      epoch,
      ...this.identity(),
      bootId: this.bootId,
      runs: [...this.store.runs],
      peerBoots: [],
    };
    if (this.ring !== null && request.ringVersion < this.ring.version) {
      this.report(controller, { ...head, refused: 'older ring', items: [] });
      return;
    }
    for (const partition of request.partitions) {
      const replica = this.replica(partition);
      replica.promisedEpoch = Math.max(replica.promisedEpoch, epoch);
    }
    const { bootId } = this;
    const grants = request.partitions.map((partition) => this.replica(partition).grantUntil);
    const response = (): void => {
      if (!this.alive || this.bootId !== bootId) return;
      if (!request.partitions.every((one) => this.mayVote(one))) return this.cluster.after(50, response);
      const items = request.partitions.map((partition) => {
        const { promisedEpoch, syncedEpoch, log, commitSeq } = this.replica(partition);
        return { partition, promisedEpoch, syncedEpoch, lastSeq: log.length, commitSeq, acks: [] };
      });
      this.report(controller, { ...head, refused: '', items });
    };
    this.cluster.after(Math.max(1, Math.max(...grants) - this.cluster.now), response);
  }

  private mayVote(partition: number): boolean {
    const others = this.ring?.partitions[partition]?.voters.filter(({ id }) => id !== this.id) ?? [];
    const reachesAll = others.length > 0 && others.every(({ id }) => this.cluster.joined(this.id, id));
    return this.store.mayVote(reachesAll);
  }

  private lead(controller: string, request: ControlRequest & { type: 'lead' }): void {
    const { requestId, epoch } = request;
    const rejections: number[] = [];
    for (const item of request.items) {
      const replica = this.replica(item.partition);
      const lead = this.leads.get(item.partition);
      if (lead?.epoch === epoch) continue;
      const fits =
        request.storeId === this.storeId &&
        replica.promisedEpoch === epoch &&
        replica.syncedEpoch === item.syncedEpoch &&
        replica.log.length === item.lastSeq;
      if (!fits) {
        rejections.push(item.partition);
        continue;
      }
      replica.syncedEpoch = epoch;
      const { voters } = item;
      this.leads.set(item.partition, {
        epoch,
        voters,
        synced: [{ id: this.id, storeId: this.storeId }],
        progress: 0,
        requestId,
      });
    }
    if (rejections.length > 0)
      this.reportLeading(controller, requestId, epoch, rejections, 'it is not what was chosen');
    for (const ms of new Set(request.items.map(({ partition }) => this.syncMs(partition)))) {
      this.cluster.after(ms, () => this.syncPeers(controller, requestId, epoch, ms));
    }
  }

  /** Syncs the voters of the partitions whose `syncMs` is at most `ms`. */
  private syncPeers(controller: string, requestId: number, epoch: number, ms: number): void {
    if (!this.alive) return;
    const partitions: number[] = [];
    for (const [partition, lead] of this.leads) {
      if (this.syncMs(partition) > ms) continue;
      if (lead.epoch !== epoch || this.replica(partition).promisedEpoch !== epoch) continue;
      for (const voter of lead.voters) this.syncPeer(partition, lead, voter);
      partitions.push(partition);
    }
    if (partitions.length > 0) this.reportLeading(controller, requestId, epoch, partitions, '');
  }

  private syncPeer(partition: number, lead: Lead, voter: ReplicaIdentity): void {
    const peer = this.cluster.workers.get(voter.id);
    if (peer === undefined || peer === this || !this.cluster.joined(this.id, peer.id)) return;
    if (
      peer.storeId !== voter.storeId ||
      lead.synced.some((identity) => isSameReplicaIdentity(identity, voter))
    )
      return;
    const theirs = peer.replica(partition);
    if (theirs.promisedEpoch > lead.epoch) return;
    theirs.promisedEpoch = lead.epoch;
    theirs.syncedEpoch = lead.epoch;
    theirs.log = [...this.replica(partition).log];
    lead.synced.push(voter);
    lead.progress += 1;
  }

  private reportLeading(
    controller: string,
    requestId: number,
    epoch: number,
    partitions: readonly number[],
    rejected: string,
  ): void {
    const items = partitions.map((partition) => {
      const lead = this.leads.get(partition);
      const synced = rejected === '' ? [...(lead?.synced ?? [])] : [];
      return { partition, refused: rejected, synced, progress: lead?.progress ?? 0 };
    });
    this.report(controller, { type: 'leading', requestId, epoch, ...this.identity(), items });
  }

  private pauseWrites(controller: string, request: ControlRequest & { type: 'pauseWrites' }): void {
    const items = request.items.map(({ partition, epoch, target }) => {
      const fits = this.serves(partition) && this.record(partition).epoch === epoch;
      if (fits) {
        this.heldEpochs.set(partition, epoch);
        this.catchUp(partition, target);
        for (const peer of this.caughtUpPeers(partition, this.record(partition).voters)) {
          peer.replica(partition).grantUntil = -Infinity;
        }
        this.cluster.after(500, () => this.heldEpochs.delete(partition));
      }
      const rejected = fits ? '' : 'it does not serve';
      return { partition, epoch, lastSeq: this.replica(partition).log.length, refused: rejected };
    });
    this.cluster.after(3, () =>
      this.report(controller, { type: 'writesPaused', requestId: request.requestId, items }),
    );
  }

  private heartbeat(): void {
    const replicas: ReplicaReport[] = [];
    for (const partition of this.replicas.keys()) {
      const report = replicaReportOf(this, partition);
      const text = JSON.stringify(report);
      if (this.all || this.reported.get(partition) !== text) replicas.push(report);
      this.reported.set(partition, text);
    }
    const deleted = [...this.reported.keys()].filter((partition) => !this.replicas.has(partition));
    for (const partition of deleted) this.reported.delete(partition);
    const full = this.all;
    this.all = false;
    const peers = [...this.cluster.workers.keys()]
      .filter((id) => id !== this.id)
      .map((id) => ({ id, connected: this.cluster.joined(this.id, id) }));
    const { leaving, diskFull, bootId } = this;
    const ringVersion = this.ring?.version ?? 0;
    const report: WorkerReport = {
      type: 'heartbeat',
      health: healthyReport,
      ...this.identity(),
      bootId,
      ringVersion,
      ringEpochSum: epochSum(this.ring),
      claims: [...this.claims.values()],
      full,
      replicas,
      deleted,
      peers,
      leaving,
      diskFull,
    };
    const storeReport = this.store.takeReport(full);
    for (const controller of this.cluster.controllers.keys()) {
      if (storeReport !== null) this.report(controller, storeReport);
      this.report(controller, report);
    }
  }

  private caughtUpPeers(partition: number, voters: readonly ReplicaIdentity[]): FakeWorker[] {
    const own = this.replica(partition);
    return voters.flatMap((voter) => {
      const peer = this.cluster.workers.get(voter.id);
      if (peer === undefined || peer === this || !this.cluster.joined(this.id, peer.id)) return [];
      const theirs = peer.replicas.get(partition);
      const takes =
        peer.storeId === voter.storeId &&
        theirs?.syncedEpoch === own.syncedEpoch &&
        theirs.promisedEpoch === own.syncedEpoch;
      return takes ? [peer] : [];
    });
  }

  private record(partition: number): PartitionRecord {
    const record = this.ring?.partitions[partition];
    if (record === undefined) throw new Error(`no record of ${partition}`);
    return record;
  }

  private identity() {
    return { storeId: this.storeId, bootCount: this.bootCount };
  }

  private report(controller: string, report: WorkerReport): void {
    this.cluster.fromWorker(this, controller, report);
  }
}
