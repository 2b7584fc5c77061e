/**
 * Handles the opening and closing of peer connections: records the peer's identity and resets the replication
 * progress of its replicas.
 */
import type { PeerBootRecord } from '../protocol/messages/log-writer-command.js';
import { maxEpochJump } from '../ring/epoch-bounds.js';
import type { WorkerId } from '../ring/ring-record.js';
import { isRuleEnabled } from '../safety-rules.js';
import { PeerFlowControl } from './primary/peer-flow-control.js';
import type { ReplicaComponents } from './replica-components.js';
import { isRingMember } from './sender-membership-check.js';
import { epochSum } from '../ring/elections.js';

export class PeerConnections {
  constructor(private readonly components: ReplicaComponents) {}

  connected(run: PeerBootRecord): void {
    const { context, heartbeat, access } = this.components;
    this.disconnected(run.id);
    const seen = context.peerBoots.of(run.id, run.storeId);
    const distrusted = isBootCountOutOfRange(run, seen);
    const isRemembered = distrusted || seen?.bootId === run.bootId;
    const comparison = { isCompared: false, sentPosition: -1 };
    const trust = { distrusted, isMember: isRingMember(context.ring, run.id) };
    const clock = context.peerClocks.of(run);
    const share = new PeerFlowControl(() => context.queuedTo(run.id));
    const peer = { run, isRemembered, clock, share, ...comparison, ...trust };
    context.peers.set(run.id, peer);
    heartbeat.reportToPeers();
    if (seen !== undefined) {
      const { storeId, bootCount, bootId } = seen;
      context.send(run.id, { type: 'remembered', storeId, bootCount, bootId });
    }
    if (distrusted) {
      const { id: peer, bootCount } = run;
      return context.logThrottled('ignoring a peer with an out-of-range boot count', { peer, bootCount });
    }
    access.announceToPeer(peer);
    context.diskPressure.connected(run.id);
    context.send(run.id, {
      type: 'ringVersion',
      version: context.ring?.version ?? 0,
      epochSum: epochSum(context.ring),
    });
    for (const replica of context.replicas.values()) {
      const progress = replica.leader?.peers.get(run.id);
      if (progress === undefined) continue;
      progress.sentAt = -Infinity;
      context.wantFlush(replica);
    }
  }

  disconnected(peer: WorkerId): void {
    const { context, heartbeat, catchUp, snapshots } = this.components;
    heartbeat.sendSoon();
    if (!context.peers.delete(peer)) return;
    this.components.transactions.coordinator.failUnreachable();
    for (const replica of context.replicas.values()) {
      catchUp.disconnected(replica, peer);
      const progress = replica.leader?.peers.get(peer);
      if (replica.leader === null || progress === undefined || progress.state === 'distrusted') continue;
      snapshots.end(progress);
      progress.state = 'unknown';
      if (isRuleEnabled('lease-ends-with-connection')) progress.leaseUntil = -Infinity;
      progress.nextSeq = progress.matchSeq + 1;
      progress.syncNumber += 1;
      context.changed(replica);
    }
  }
}

/**
 * Returns whether the boot count (number of process starts) that a peer reports is implausibly high. Such a
 * count must not be recorded: the peer's later, correct counts would be lower, and its disk would appear to
 * have been rolled back.
 */
function isBootCountOutOfRange({ bootCount }: PeerBootRecord, seen: PeerBootRecord | undefined): boolean {
  return bootCount > (seen?.bootCount ?? 0) + maxEpochJump && isRuleEnabled('epoch-in-range');
}
