/**
 * Primary side of a handover. The primary pauses new writes, waits until the target has its whole log, stops
 * serving reads and releases its read leases. It is then fenced as in a failover. If the handover times out,
 * it resumes serving.
 */
import type { ControlRequestOf, WorkerReportOf } from '../../protocol/messages/control-message.js';
import { isSameReplicaIdentity } from '../../ring/ring-record.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { WritePause, LeaderState } from '../state/leader.js';
import { isServingPrimary } from '../primary/read-lease.js';
import type { Replica } from '../state/replica.js';

type PausedItem = WorkerReportOf<'writesPaused'>['items'][number];

/** Handles `pauseWrites` and `resumeWrites` requests. */
export class PrimaryHandover {
  constructor(private readonly context: ReplicaContext) {}

  pauseWrites(controller: string, { requestId, items }: ControlRequestOf<'pauseWrites'>): void {
    for (const { partition, epoch, target } of items) {
      const replica = this.context.replicas.get(partition);
      const leader = replica?.leader ?? null;
      if (replica === undefined || leader?.epoch !== epoch || !isServingPrimary(replica)) {
        this.answer(controller, requestId, { partition, epoch, lastSeq: 0, refused: 'it is not serving' });
        continue;
      }
      const giveUpAt = this.context.now + this.context.limits.writePauseTimeoutMs;
      leader.pause = { controller, requestId, target, giveUpAt, reported: false };
      this.reportIfCaughtUp(replica, leader, leader.pause);
    }
  }

  resumeWrites(request: ControlRequestOf<'resumeWrites'>): void {
    for (const { partition, epoch } of request.items) {
      const leader = this.context.replicas.get(partition)?.leader ?? null;
      if (leader?.epoch === epoch) leader.pause = null;
    }
  }

  tick(replica: Replica, leader: LeaderState): void {
    const { pause } = leader;
    if (pause === null) return;
    if (!pause.reported) this.reportIfCaughtUp(replica, leader, pause);
    if (this.context.now < pause.giveUpAt) return;
    leader.pause = null;
    if (pause.reported) return;
    const { partition } = replica;
    const refused = 'the target did not catch up in time';
    this.answer(pause.controller, pause.requestId, { partition, epoch: leader.epoch, lastSeq: 0, refused });
  }

  /**
   * Releases the read leases and notifies the controller, once all log entries are committed and the replica
   * that is taking over has them.
   */
  reportIfCaughtUp(replica: Replica, leader: LeaderState, pause: WritePause): void {
    const { partition, log } = replica;
    const { lastSeq } = log;
    if (pause.reported || log.durable.lastSeq < lastSeq || log.commitSeq < lastSeq) return;
    const { self } = this.context;
    const progress = leader.peers.get(pause.target.id);
    const isSelf = isSameReplicaIdentity(pause.target, self);
    const caughtUp = progress?.storeId === pause.target.storeId && progress.matchSeq >= lastSeq;
    if (!isSelf && !caughtUp) return;
    pause.reported = true;
    pause.giveUpAt = this.context.now + 2 * this.context.limits.writePauseTimeoutMs;
    this.releaseLeases(replica, leader);
    this.answer(pause.controller, pause.requestId, { partition, epoch: leader.epoch, lastSeq, refused: '' });
  }

  /** Gives up the read leases of the partitions that are being fenced, so that the followers need not wait. */
  yieldTo({ partitions, epoch }: ControlRequestOf<'fence'>): void {
    for (const partition of partitions) {
      const replica = this.context.replicas.get(partition);
      if (replica?.leader?.active === true && replica.leader.epoch < epoch)
        this.releaseLeases(replica, replica.leader);
    }
  }

  private releaseLeases(replica: Replica, leader: LeaderState): void {
    const { epoch } = leader;
    replica.releasedEpoch = epoch;
    for (const progress of leader.peers.values()) {
      progress.leaseUntil = -Infinity;
      this.context.send(progress.id, { type: 'releaseLeases', partition: replica.partition, epoch });
    }
  }

  private answer(controller: string, requestId: number, item: PausedItem): void {
    this.context.report(controller, { type: 'writesPaused', requestId, items: [item] });
  }
}
