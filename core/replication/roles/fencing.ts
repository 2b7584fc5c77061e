/**
 * Handles fence requests, with which a controller stops a partition's old leader before it selects a new one.
 * The replica durably promises to reject all epochs below the new one.
 *
 * The promise is queued behind pending log writes, so the response covers every entry that the replica
 * accepted earlier. The response also waits until the read leases that this replica granted have expired or
 * been released, so that the old leader can no longer serve reads.
 */
import type { ControlRequestOf, WorkerReportOf } from '../../protocol/messages/control-message.js';
import { isDataLossConfirmed } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { acknowledgedPositions } from '../table/log-entry-applier.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { LogReceiver } from '../follower/log-receiver.js';
import { grantedLeasesExpireAt, type Replica } from '../state/replica.js';

type FencedItem = WorkerReportOf<'fenced'>['items'][number];

interface Fence {
  controller: string;
  requestId: number;
  epoch: number;
  waiting: { replica: Replica; durable: boolean }[];
  items: FencedItem[];
  giveUpAt: number;
}

const fencesMax = 64;

/** Handles fence requests from controllers. */
export class Fencing {
  private fences: Fence[] = [];

  constructor(
    private readonly context: ReplicaContext,
    private readonly logReceiver: LogReceiver,
  ) {}

  fence(controller: string, request: ControlRequestOf<'fence'>): void {
    const { context } = this;
    const { requestId, epoch } = request;
    const giveUpAt = context.now + 2 * context.limits.fenceTimeoutMs;
    const fence: Fence = { controller, requestId, epoch, waiting: [], items: [], giveUpAt };
    if (request.ringVersion < (context.ring?.version ?? 0) && isRuleEnabled('stale-fence-rejected'))
      return this.respond(fence, 'the worker has a newer ring');
    // On rejection, the controller reloads the ring and sends the version that justifies the epoch.
    if (!context.mayFollow(epoch, controller)) return this.respond(fence, 'the epoch is out of range');
    for (const partition of request.partitions) {
      if (!context.isPartition(partition)) continue;
      const replica = context.replica(partition);
      if (replica.stalled || replica.deleting) continue;
      if (isReplicaSuspended(context, replica)) continue;
      if (request.epoch < replica.promisedEpoch) fence.items.push(fencedItem(replica));
      else this.promise(fence, replica);
    }
    if (this.fences.length >= fencesMax) this.fences.shift();
    this.fences.push(fence);
    this.settle();
  }

  private promise(fence: Fence, replica: Replica): void {
    const waiting = { replica, durable: replica.durablePromise >= fence.epoch };
    if (!isRuleEnabled('fence-after-pending-appends') || !isRuleEnabled('fence-before-selection'))
      waiting.durable = true;
    fence.waiting.push(waiting);
    if (replica.promisedEpoch < fence.epoch) this.logReceiver.promise(replica, fence.epoch);
  }

  get isWaiting(): boolean {
    return this.fences.length > 0;
  }

  /**
   * Responds to each pending fence request once the promised epoch is on disk and the read leases that this
   * worker granted have expired.
   */
  settle(): void {
    const { now, quietUntil } = this.context;
    this.fences = this.fences.filter((fence) => {
      fence.waiting = fence.waiting.filter((waiting) => {
        const { replica } = waiting;
        waiting.durable ||= replica.durablePromise >= fence.epoch;
        const grantsRun =
          isRuleEnabled('fence-waits-for-grants') && grantedLeasesExpireAt(replica.grants) > now;
        const quiet = isRuleEnabled('fence-waits-after-restart') && quietUntil > now;
        const mayVote = this.context.eligibility.mayVote(replica.partition);
        if (!waiting.durable || grantsRun || quiet || !mayVote) return true;
        fence.items.push(fencedItem(replica));
        return false;
      });
      if (fence.waiting.length > 0 && now < fence.giveUpAt) return true;
      this.respond(fence, '');
      return false;
    });
  }

  private respond({ controller, requestId, epoch, items }: Fence, refused: string): void {
    const { storeId, bootCount, bootId } = this.context.self;
    this.context.stats.fencesPromised += items.length;
    if (refused !== '') this.context.stats.fencesRefused += 1;
    const runs = [...this.context.eligibility.runs];
    const response = { requestId, epoch, storeId, bootCount, bootId, runs, refused };
    const peerBoots = this.context.peerBoots.all();
    this.context.report(controller, { type: 'fenced', ...response, peerBoots, items });
  }
}

/**
 * Returns whether a replica must be left out when a new leader is selected. That is the case if its log was
 * discarded as corrupt and has not been rebuilt yet. It does not apply to a partition that has never
 * had a primary, because there is no committed data to lose.
 */
export function isReplicaSuspended({ ring }: ReplicaContext, { lostLog, partition }: Replica): boolean {
  if (!lostLog) return false;
  const record = ring?.partitions[partition];
  const isNew = record?.epoch === 0 && !isDataLossConfirmed(record);
  return !isNew && isRuleEnabled('discarded-log-has-no-vote');
}

function fencedItem(replica: Replica): FencedItem {
  const { durable } = replica.log;
  return {
    partition: replica.partition,
    promisedEpoch: Math.max(replica.promisedEpoch, replica.durablePromise),
    syncedEpoch: durable.syncedEpoch,
    lastSeq: durable.lastSeq,
    commitSeq: Math.min(replica.log.commitSeq, Number.MAX_SAFE_INTEGER),
    acks: acknowledgedPositions(replica),
  };
}
