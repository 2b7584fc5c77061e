/**
 * Leader side of a snapshot transfer. The snapshot is a consistent read of the table at one log position,
 * which the receiver pulls chunk by chunk. The entries after that position follow as a sync, and are retained
 * for the duration of the transfer.
 */
import type { PeerMessageOf } from '../../protocol/messages/peer-message.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Leader, FollowerProgress, OutgoingSnapshot } from '../state/leader.js';
import type { Replica } from '../state/replica.js';

/**
 * Target chunk size. It is small relative to a peer's send queue, which holds one chunk per active transfer.
 */
const chunkBytes = 256 * 1024;
const idleMs = 10_000;
/**
 * Maximum number of resends of one chunk. Beyond that, the receiver evidently cannot use it, and a new
 * snapshot may succeed.
 */
const resendsMax = 3;

/** Offers snapshots to replicas and serves their chunk requests. */
export class SnapshotSender {
  constructor(private readonly context: ReplicaContext) {}

  /**
   * Offers a snapshot to a replica. Set `tableOnly` for a follower whose log is in sync and that only needs
   * its table replaced.
   */
  offer(replica: Replica, leader: Leader, progress: FollowerProgress, tableOnly = false): void {
    if (progress.copy !== null) {
      if (progress.copy.handle >= 0) this.sendOffer(replica, leader, progress, progress.copy);
      return;
    }
    if (replica.tableBusy || this.context.copiesSent >= this.context.limits.maxConcurrentTransfers) return;
    this.context.copyCounter += 1;
    const copy: OutgoingSnapshot = {
      number: leader.epoch * 1_024 + (this.context.copyCounter % 1_024),
      handle: -1,
      atSeq: replica.log.appliedSeq,
      chunk: -1,
      rows: null,
      resent: 0,
      last: false,
      reading: false,
      usedAt: this.context.now,
    };
    progress.copy = copy;
    if (!tableOnly) progress.state = 'copying';
    this.context.copiesSent += 1;
    this.context.changed(replica);
    this.context.emit({
      type: 'openCopy',
      partition: replica.partition,
      done: ({ handle, atSeq }) => {
        if (progress.copy !== copy) return this.context.emit({ type: 'closeCopy', handle });
        copy.handle = handle;
        copy.atSeq = atSeq;
        copy.usedAt = this.context.now;
        this.sendOffer(replica, leader, progress, copy);
      },
    });
  }

  private sendOffer(
    replica: Replica,
    leader: Leader,
    progress: FollowerProgress,
    copy: OutgoingSnapshot,
  ): void {
    this.context.send(progress.id, {
      type: 'copyOffer',
      partition: replica.partition,
      epoch: leader.epoch,
      number: copy.number,
      atSeq: copy.atSeq,
    });
  }

  pull(
    message: PeerMessageOf<'copyPull'>,
    replica: Replica,
    leader: Leader,
    progress: FollowerProgress,
  ): void {
    const { copy } = progress;
    const next = copy !== null && message.chunk === copy.chunk + 1 && !copy.last;
    const sentBefore = copy !== null && message.chunk === copy.chunk && copy.rows !== null;
    const again = sentBefore && copy.resent < resendsMax;
    if (copy === null || copy.handle < 0 || copy.number !== message.number || !(next || again)) {
      if (copy?.reading === true && copy.number === message.number) return;
      const { partition, epoch, number } = message;
      // The receiver has restarted the transfer or lost a chunk. Abort the transfer so that it does not block
      // the next one.
      if (copy?.number === number) this.end(progress);
      return this.context.send(progress.id, { type: 'copyEnd', partition, epoch, number });
    }
    copy.usedAt = this.context.now;
    if (again) {
      copy.resent += 1;
      return this.sendChunk(replica, leader, progress, copy);
    }
    if (copy.reading) return;
    copy.reading = true;
    this.context.emit({
      type: 'readCopy',
      handle: copy.handle,
      bytesMax: Math.min(chunkBytes, this.context.limits.maxSyncBytes / 2),
      done: ({ rows, last }) => {
        copy.reading = false;
        if (progress.copy !== copy) return;
        Object.assign(copy, { rows, last, chunk: copy.chunk + 1, resent: 0, usedAt: this.context.now });
        if (copy.chunk >= progress.copiedChunks) {
          progress.copiedChunks = copy.chunk + 1;
          leader.progress += 1;
        }
        this.sendChunk(replica, leader, progress, copy);
      },
    });
  }

  private sendChunk(
    replica: Replica,
    leader: Leader,
    progress: FollowerProgress,
    copy: OutgoingSnapshot,
  ): void {
    if (copy.rows === null) return;
    this.context.measured.copyBytesSent += copy.rows.length;
    this.context.send(progress.id, {
      type: 'copyChunk',
      partition: replica.partition,
      epoch: leader.epoch,
      number: copy.number,
      chunk: copy.chunk,
      last: copy.last,
      rows: copy.rows,
    });
  }

  end(progress: FollowerProgress): void {
    const { copy } = progress;
    if (copy === null) return;
    progress.copy = null;
    this.context.copiesSent -= 1;
    if (progress.state === 'copying') progress.state = 'unknown';
    if (copy.handle >= 0) this.context.emit({ type: 'closeCopy', handle: copy.handle });
  }

  tick(progress: FollowerProgress): void {
    if (progress.copy === null || this.context.now - progress.copy.usedAt < idleMs) return;
    this.end(progress);
  }
}
