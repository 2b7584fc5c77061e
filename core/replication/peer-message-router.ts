/** Routes messages from other workers to the components of the replica state machine. */
import type { PeerMessage, PeerMessageOf } from '../protocol/messages/peer-message.js';
import { encodeRing } from '../protocol/wire/ring-codec.js';
import { detectStaleDisk } from '../protocol/model/boot-history.js';
import type { WorkerId } from '../ring/ring-record.js';
import type { PolicyReplicator } from './policy-replicator.js';
import type { ReplicaContext } from './state/replica-context.js';
import type { SnapshotSender } from './primary/snapshot-sender.js';
import type { LogReceiver } from './follower/log-receiver.js';
import type { Handover } from './roles/handover.js';
import type { FollowerCatchUp } from './follower/catch-up.js';
import type { LogSender } from './primary/log-sender.js';
import type { RingReconciler } from './roles/ring-reconciler.js';
import type { LogReconciler } from './primary/log-reconciler.js';

/** The components that handle peer messages. */
export interface PeerMessageHandlers {
  logReceiver: LogReceiver;
  catchUp: FollowerCatchUp;
  logSender: LogSender;
  logRepair: LogReconciler;
  copies: SnapshotSender;
  handover: Handover;
  ringChange: RingReconciler;
  access: PolicyReplicator;
}

export class PeerMessageRouter {
  constructor(
    private readonly context: ReplicaContext,
    private readonly parts: PeerMessageHandlers,
  ) {}

  take(from: WorkerId, message: PeerMessage): void {
    switch (message.type) {
      case 'append':
        this.rememberRunOf(from);
        if (!this.context.isPartition(message.partition)) return;
        return this.parts.logReceiver.append(from, message);
      case 'ack':
        this.rememberRunOf(from);
        return this.toLeader(from, message);
      default:
        return this.takeRare(from, message);
    }
  }

  /** Handles all messages except `append` and `ack`, which are on the path of every write. */
  private takeRare(from: WorkerId, message: Exclude<PeerMessage, { type: 'append' | 'ack' }>): void {
    if ('partition' in message && !this.context.isPartition(message.partition)) return;
    switch (message.type) {
      case 'releaseLeases':
        return this.parts.logReceiver.releaseLeases(message);
      case 'lostEntries':
        return this.parts.logReceiver.lostEntries(message);
      case 'sync':
        return this.parts.catchUp.sync(from, message);
      case 'leftOut': {
        const replica = this.context.replicas.get(message.partition);
        if (replica?.leader?.active !== true || replica.leader.epoch !== message.epoch) return;
        return this.parts.logRepair.compare(from, message, replica);
      }
      case 'shared':
        this.parts.catchUp.shared(from, message);
        return this.parts.ringChange.shared(from, message);
      case 'copyOffer':
        return this.parts.catchUp.copyOffer(from, message);
      case 'copyChunk':
        return this.parts.catchUp.copyChunk(from, message);
      case 'copyEnd':
        return this.parts.catchUp.copyEnd(from, message);
      case 'refusal':
      case 'report':
      case 'copyPull':
        return this.toLeader(from, message);
      case 'ringVersion': {
        const { ring, standing } = this.context;
        // An unverified local store may contain the ring of another cluster, so do not propagate it.
        if (ring === null || ring.version <= message.version || !standing.isConfirmed) return;
        return this.context.send(from, { type: 'ring', payload: encodeRing(ring) });
      }
      case 'ring':
        return this.parts.ringChange.offer(message.payload, 'peer');
      case 'disk':
        return this.context.diskPressure.told(from, message.full);
      case 'remembered':
        this.context.standing.remembered(from, message);
        return this.parts.ringChange.reviewAll();
      case 'accessVersion':
        return this.parts.access.heard(from, message.version);
      case 'access':
        return this.parts.access.offer(message, 'peer');
      case 'ownStore':
        return this.compare(from, message);
      case 'compared':
        this.context.standing.comparedByPeer(from, message);
        return this.parts.ringChange.reviewAll();
      default:
        return undefined;
    }
  }

  private toLeader(
    from: WorkerId,
    message: Extract<PeerMessage, { type: 'ack' | 'refusal' | 'report' | 'copyPull' }>,
  ): void {
    const replica = this.context.replicas.get(message.partition);
    const leader = replica?.leader ?? null;
    if (replica === undefined || leader?.epoch !== message.epoch) return;
    const progress = this.parts.logSender.progressOf(from, leader);
    if (progress === null) return;
    if (message.type === 'ack') this.parts.logSender.ack(message, replica, leader, progress);
    else if (message.type === 'refusal') this.parts.logSender.refusal(message, replica, leader, progress);
    else if (message.type === 'report') this.parts.logRepair.report(message, replica, leader, progress);
    else this.parts.copies.pull(message, replica, leader, progress);
    if (leader.pause !== null) this.parts.handover.tellIfCaughtUp(replica, leader, leader.pause);
  }

  /**
   * Checks a peer's local store against its last known position and responds with the result. No response is
   * sent for an unknown local store, because this worker cannot confirm that it is up to date.
   */
  private compare(from: WorkerId, { storeId, runId, position, runs }: PeerMessageOf<'ownStore'>): void {
    const { peerMemory } = this.context;
    const heard = peerMemory.positionOf(from, storeId);
    const doubt = heard === undefined ? '' : detectStaleDisk(heard, runs);
    const bootCount = runs.at(-1)?.bootCount ?? 0;
    if (doubt === '') peerMemory.heard(from, storeId, { bootCount, runId, position });
    const peer = this.context.peers.get(from);
    if (heard === undefined || peer === undefined || peer.isCompared) return;
    peer.isCompared = true;
    this.context.send(from, { type: 'compared', storeId, runId, doubt });
  }

  /**
   * Persists a peer's boot on its first `append` or `ack`. A peer that takes part in replication is not
   * running on a stale disk.
   */
  private rememberRunOf(from: WorkerId): void {
    const peer = this.context.peers.get(from);
    if (peer === undefined || peer.isRemembered) return;
    peer.isRemembered = true;
    this.context.peerMemory.remember(peer.run);
    this.context.submit({ type: 'peerRun', run: peer.run });
  }
}
