/** Routes messages from other workers to the components of the replica state machine. */
import type { PeerMessage, PeerMessageOf } from '../protocol/messages/peer-message.js';
import { encodeRing } from '../protocol/wire/ring-codec.js';
import { detectStaleDisk } from '../protocol/model/boot-history.js';
import type { WorkerId } from '../ring/ring-record.js';
import type { ReplicaComponents } from './replica-components.js';
import type { ReplicaContext } from './state/replica-context.js';
import { isTransactionMessage } from '../protocol/messages/transaction-message.js';
import { epochSum } from '../ring/elections.js';
import { isRuleEnabled } from '../safety-rules.js';

export class PeerMessageRouter {
  private readonly context: ReplicaContext;

  constructor(private readonly components: ReplicaComponents) {
    this.context = components.context;
  }

  route(from: WorkerId, message: PeerMessage): void {
    switch (message.type) {
      case 'append':
        this.recordBoot(from);
        if (!this.context.isPartition(message.partition)) return;
        return this.components.logReceiver.append(from, message);
      case 'ack':
        this.recordBoot(from);
        return this.toLeader(from, message);
      case 'ping':
        return this.components.health.ping(from, message);
      case 'pong':
        return this.components.health.pong(from, message);
      default:
        return this.routeInfrequent(from, message);
    }
  }

  /** Handles all messages that are neither periodic nor on the path of every write. */
  private routeInfrequent(from: WorkerId, message: Exclude<PeerMessage, { type: 'append' | 'ack' }>): void {
    if ('partition' in message && !this.context.isPartition(message.partition)) return;
    if (isTransactionMessage(message)) return this.components.transactions.receive(from, message);
    const { logReceiver, catchUp, logReconciler, ringReconciler, access } = this.components;
    switch (message.type) {
      case 'releaseLeases':
        return logReceiver.releaseLeases(message);
      case 'lostEntries':
        return logReceiver.lostEntries(message);
      case 'sync':
        return catchUp.sync(from, message);
      case 'leftOut': {
        const replica = this.context.replicas.get(message.partition);
        if (replica?.leader?.active !== true || replica.leader.epoch !== message.epoch) return;
        return logReconciler.compare(from, message, replica);
      }
      case 'shared':
        catchUp.shared(from, message);
        return ringReconciler.shared(from, message);
      case 'snapshotOffer':
        return catchUp.snapshotOffer(from, message);
      case 'snapshotChunk':
        return catchUp.snapshotChunk(from, message);
      case 'snapshotEnd':
        return catchUp.snapshotEnd(from, message);
      case 'refusal':
      case 'report':
      case 'snapshotPull':
        return this.toLeader(from, message);
      case 'ringVersion': {
        const { ring, eligibility } = this.context;
        // An unverified local store may contain the ring of another cluster, so do not propagate it.
        if (ring === null || ring.version < message.version || !eligibility.isConfirmed) return;
        if (ring.version === message.version && epochSum(ring) <= message.epochSum) return;
        return this.context.send(from, { type: 'ring', payload: encodeRing(ring) });
      }
      case 'ring':
        return ringReconciler.offer(message.payload, 'peer');
      case 'disk':
        return this.context.diskPressure.handleAnnouncement(from, message.level);
      case 'remembered':
        this.context.eligibility.remembered(from, message);
        return ringReconciler.reviewAll();
      case 'accessVersion':
        return access.handleAnnouncement(from, message.version);
      case 'access':
        return access.offer(message, 'peer');
      case 'ownStore':
        return this.compare(from, message);
      case 'compared':
        this.context.eligibility.comparedByPeer(from, message);
        return ringReconciler.reviewAll();
      default:
        return undefined;
    }
  }

  private toLeader(
    from: WorkerId,
    message: Extract<PeerMessage, { type: 'ack' | 'refusal' | 'report' | 'snapshotPull' }>,
  ): void {
    const replica = this.context.replicas.get(message.partition);
    const leader = replica?.leader ?? null;
    if (replica === undefined || leader?.epoch !== message.epoch) return;
    const { logSender, logReconciler, snapshots, handover } = this.components;
    const progress = logSender.progressOf(from, leader);
    if (progress === null) return;
    if (message.type === 'ack') logSender.ack(message, replica, leader, progress);
    else if (message.type === 'refusal') logSender.refusal(message, replica, leader, progress);
    else if (message.type === 'report') logReconciler.report(message, replica, leader, progress);
    else snapshots.pull(message, leader, progress);
    if (leader.pause !== null) handover.reportIfCaughtUp(replica, leader, leader.pause);
  }

  /**
   * Checks whether a peer's disk was rolled back, and sends the peer the result. The peer's boot history is
   * compared with the write position that it reported earlier. An approval needs a report from an earlier
   * boot that could vote, because any other boot may itself have started from the rolled-back disk.
   */
  private compare(
    from: WorkerId,
    { storeId, bootId, position, runs, votes }: PeerMessageOf<'ownStore'>,
  ): void {
    const { peerBoots, replicas } = this.context;
    const lastKnown = peerBoots.positionOf(from, storeId);
    const distrustReason = lastKnown === undefined ? '' : detectStaleDisk(lastKnown, runs);
    const bootCount = runs.at(-1)?.bootCount ?? 0;
    if (distrustReason === '')
      peerBoots.recordPosition(from, storeId, { bootCount, bootId, position }, votes);
    const peer = this.context.peers.get(from);
    if (lastKnown === undefined || peer === undefined || peer.isCompared) return;
    const hasBaseline = lastKnown.firstVotingBootId !== null && lastKnown.firstVotingBootId !== bootId;
    if (distrustReason === '' && !hasBaseline && isRuleEnabled('approval-needs-earlier-boot')) return;
    peer.isCompared = true;
    const length = Math.max(-1, ...replicas.keys()) + 1;
    const promisedEpochs = Array.from({ length }, (_, at) => replicas.get(at)?.promisedEpoch ?? 0);
    this.context.send(from, { type: 'compared', storeId, bootId, distrustReason, promisedEpochs });
  }

  /**
   * Persists the boot count and boot ID of a peer's current process, so that a later rollback of the peer's
   * disk can be detected. They are recorded only once the peer takes part in replication, because by then its
   * disk has been verified.
   */
  private recordBoot(from: WorkerId): void {
    const peer = this.context.peers.get(from);
    if (peer === undefined || peer.isRemembered) return;
    peer.isRemembered = true;
    this.context.peerBoots.remember(peer.run);
    this.context.submit({ type: 'peerBoot', run: peer.run });
  }
}
