/**
 * Updates this worker's replicas when a newer ring configuration arrives. The ring configuration assigns the
 * primary, voters and learners of each partition. As a result, a replica may start serving as primary, change
 * its list of followers, step down or be deleted.
 */
import type { ControlRequestOf } from '../../protocol/messages/control-message.js';
import { WireError } from '../../protocol/wire/wire.js';
import { decodeRing, encodeRing } from '../../protocol/wire/ring-codec.js';
import type { PeerMessageOf } from '../../protocol/messages/peer-message.js';
import { highestRingVersionOrEpoch } from '../../ring/epoch-bounds.js';
import {
  includesReplica,
  isSameReplicaIdentity,
  type ReplicaIdentity,
  type PartitionRecord,
  type RingRecord,
  type WorkerId,
} from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { isRingMember } from '../sender-membership-check.js';
import type { ReplicaContext } from '../state/replica-context.js';
import { removeReplica } from './replica-removal.js';
import type { Leadership } from './leadership.js';
import type { LeaderState } from '../state/leader.js';
import { maxRetainedEpochStarts } from '../state/partition-log.js';
import type { Replica } from '../state/replica.js';
import { epochSum, mergeElections } from '../../ring/elections.js';

export class RingReconciler {
  constructor(
    private readonly context: ReplicaContext,
    private readonly leadership: Leadership,
  ) {}

  /**
   * Adopts an encoded ring if it is newer, and keeps the latest elections of both copies. If it comes from the
   * controller, the worker also starts to trust the peer addresses in it.
   */
  offer(payload: Uint8Array, from: 'controller' | 'peer'): void {
    let ring: RingRecord;
    try {
      ring = decodeRing(payload);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      return this.context.logEvent('received a malformed ring', { reason: error.message });
    }
    const { context } = this;
    if (ring.clusterId !== context.clusterId)
      return context.logEvent('ignored the ring of another cluster', {});
    const known = context.ring?.version ?? 0;
    // A controller's ring is validated without the local wall clock, which may be wrong.
    const wall = from === 'controller' ? 0 : context.wall;
    const highest = context.ring === null ? 0 : highestRingVersionOrEpoch(context.ring);
    if (!context.checkEpochRange(highestRingVersionOrEpoch(ring), highest, from, wall)) return;
    if (from === 'controller' && ring.version >= known && !context.addressesKnown) {
      context.addressesKnown = true;
      if (ring.version === known) this.connect(ring);
    }
    const merged =
      context.ring === null || ring.version > known
        ? mergeElections(ring, context.ring?.partitions)
        : mergeElections(context.ring, ring.partitions);
    if (merged === context.ring) return;
    const { version } = merged;
    context.submit({ type: 'ring', version, bytes: merged === ring ? payload.slice() : encodeRing(merged) });
    this.adopt(merged);
    for (const peer of context.peers.keys())
      context.send(peer, { type: 'ringVersion', version, epochSum: epochSum(merged) });
  }

  adopt(ring: RingRecord): void {
    const { context } = this;
    context.ring = ring;
    for (const [id, peer] of context.peers) peer.isMember = isRingMember(ring, id);
    if (context.addressesKnown) this.connect(ring);
    this.reviewAll();
  }

  reviewAll(): void {
    for (const replica of this.context.replicas.values()) this.review(replica);
  }

  private connect({ members }: RingRecord): void {
    this.context.emit({ type: 'connect', members: new Map(Object.entries(members)) });
  }

  /**
   * Updates a replica's role to match the ring configuration, for example by starting to serve or stepping
   * down. It is idempotent, and is called whenever the replica's state changes.
   */
  review(replica: Replica): void {
    const record = this.context.ring?.partitions[replica.partition];
    if (record === undefined) return;
    this.leadership.resolve(replica, record);
    if (replica.stalled || replica.deleting) return;
    const { distrustReason } = this.context.eligibility;
    if (distrustReason !== '') this.leadership.stepDown(replica, distrustReason);
    const { leader } = replica;
    const named = this.leadership.isListedPrimary(replica, record);
    if (leader === null) {
      const mayResume =
        !isRuleEnabled('restart-ends-leadership') || !isRuleEnabled('failed-append-ends-leadership');
      if (named && mayResume) this.leadership.resume(replica, record);
    } else if (leader.epoch < record.epoch) {
      this.leadership.stepDown(replica, 'the ring has a newer configuration');
    } else if (leader.epoch === record.epoch && leader.ready && named) {
      if (!leader.active) this.leadership.activate(replica, leader, record);
      else if (differs(leader, record)) this.leadership.configure(replica, leader, record);
    }
    // An aborted learner may have left staged snapshot rows, which can be deleted without a command.
    if (holdsNothing(replica) ? replica.stagedRows : !isRuleEnabled('delete-needs-command'))
      this.deleteIfLeftOut(replica, record);
  }

  /**
   * Handles the controller's command to delete replicas that are no longer assigned to this worker. The
   * controller sends it once a quorum of the remaining replicas is up to date. The worker waits for this
   * command because, until then, an unassigned replica might be the last copy of the data.
   */
  deleteOrdered(items: ControlRequestOf<'remove'>['items']): void {
    for (const { partition, epoch } of items) {
      const replica = this.context.replicas.get(partition);
      const record = this.context.ring?.partitions[partition];
      if (replica === undefined || record === undefined || record.epoch < epoch) continue;
      if (replica.stalled || replica.deleting || !isExcluded(record, this.context.self)) continue;
      if (this.isSpare(replica, record)) this.deleteIfLeftOut(replica, record);
    }
  }

  /**
   * Returns whether this replica can be deleted safely, because the primary has confirmed that it has all of
   * the replica's committed entries. After an unsafe recovery, the primary may lack some.
   *
   * The first call asks the primary and returns false. A later call uses the primary's response.
   */
  private isSpare(replica: Replica, { epoch, primary }: PartitionRecord): boolean {
    const { partition, shared } = replica;
    const { lastSeq, epochStarts: allStarts } = replica.log.durable;
    if (shared.epoch === epoch && shared.lastSeq === lastSeq)
      return !this.context.eligibility.wouldLose(replica, shared.throughSeq);
    const epochStarts = allStarts.slice(-maxRetainedEpochStarts);
    if (this.context.peers.has(primary.id))
      this.context.send(primary.id, { type: 'leftOut', partition, epoch, epochStarts, lastSeq });
    return false;
  }

  shared(from: WorkerId, { partition, epoch, lastSeq, throughSeq }: PeerMessageOf<'shared'>): void {
    const record = this.context.ring?.partitions[partition];
    const replica = this.context.replicas.get(partition);
    if (replica === undefined || record?.epoch !== epoch || record.primary.id !== from) return;
    replica.shared = { epoch, lastSeq, throughSeq };
  }

  private deleteIfLeftOut(replica: Replica, record: PartitionRecord): void {
    if (!isExcluded(record, this.context.self)) return;
    if (record.epoch < replica.promisedEpoch && isRuleEnabled('delete-at-promise')) return;
    if (holdsNothing(replica) && !replica.stagedRows) return;
    if (replica.tableBusy || replica.writesInFlight > 0 || replica.unresolved.length > 0) return;
    if (replica.leader !== null) this.leadership.stepDown(replica, 'the ring no longer lists this replica');
    removeReplica(this.context, replica, record);
  }
}

function holdsNothing({ log, lostLog }: Replica): boolean {
  return log.syncedEpoch === 0 && log.lastSeq === 0 && !lostLog;
}

/** Returns whether the configuration lists this local store as neither voter nor learner. */
function isExcluded(record: PartitionRecord, self: ReplicaIdentity): boolean {
  return !includesReplica(record.voters, self) && !includesReplica(record.learners, self);
}

function differs(leader: LeaderState, { voters, learners }: PartitionRecord): boolean {
  return !sameList(leader.voters, voters) || !sameList(leader.learners, learners);
}

function sameList(a: readonly ReplicaIdentity[], b: readonly ReplicaIdentity[]): boolean {
  return a === b || (a.length === b.length && a.every((one, at) => isSameReplicaIdentity(one, b[at] ?? one)));
}
