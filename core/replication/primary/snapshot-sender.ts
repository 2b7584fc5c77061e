/**
 * Sends a snapshot of a partition's data from the leader to another replica. The snapshot reflects one log
 * position, and the receiver requests it chunk by chunk. The leader retains the log entries after that
 * position during the transfer, and sends them afterwards.
 */
import type { PeerMessageOf } from '../../protocol/messages/peer-message.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { LeaderState, FollowerProgress, OutgoingSnapshot } from '../state/leader.js';
import type { Replica } from '../state/replica.js';

/**
 * Target chunk size. It is small relative to a peer's send queue, which holds one chunk per active transfer.
 */
const chunkBytes = 256 * 1024;
const idleMs = 10_000;
/** Delay before a replica that has declined a snapshot is offered another, in milliseconds. */
const declinedBackoffMs = 2_000;
/**
 * Maximum number of times that one snapshot chunk is resent. After that, the transfer is aborted so that it
 * can restart with a new snapshot.
 */
const resendsMax = 3;

/** Offers snapshots to replicas and serves their chunk requests. */
export class SnapshotSender {
  constructor(private readonly context: ReplicaContext) {}

  /**
   * Starts a snapshot transfer by offering the partition's data to a follower or learner. Repeats the offer
   * if a transfer has already started.
   *
   * @param tableOnly - True if the receiver's log is up to date and only its table of keys and values must be
   *   replaced.
   */
  offer(replica: Replica, leader: LeaderState, progress: FollowerProgress, tableOnly = false): void {
    if (progress.snapshot !== null) {
      if (progress.snapshot.handle >= 0) this.sendOffer(progress, progress.snapshot);
      return;
    }
    if (this.context.now - progress.snapshotDeclinedAt < declinedBackoffMs) return;
    if (replica.tableBusy || this.context.activeTransfers >= this.context.diskPressure.snapshotsMax) return;
    this.context.transferCounter += 1;
    const snapshot: OutgoingSnapshot = {
      partition: replica.partition,
      epoch: leader.epoch,
      number: leader.epoch * 1_024 + (this.context.transferCounter % 1_024),
      handle: -1,
      atSeq: replica.log.appliedSeq,
      chunk: -1,
      rows: null,
      resent: 0,
      last: false,
      reading: false,
      usedAt: this.context.now,
    };
    progress.snapshot = snapshot;
    if (!tableOnly) progress.state = 'copying';
    this.context.activeTransfers += 1;
    this.context.changed(replica);
    this.context.emit({
      type: 'openSnapshot',
      partition: replica.partition,
      done: ({ handle, atSeq }) => {
        if (progress.snapshot !== snapshot) return this.context.emit({ type: 'closeSnapshot', handle });
        snapshot.handle = handle;
        snapshot.atSeq = atSeq;
        snapshot.usedAt = this.context.now;
        this.sendOffer(progress, snapshot);
      },
    });
  }

  private sendOffer({ id }: FollowerProgress, { partition, epoch, number, atSeq }: OutgoingSnapshot): void {
    this.context.send(id, { type: 'snapshotOffer', partition, epoch, number, atSeq });
  }

  pull(message: PeerMessageOf<'snapshotPull'>, leader: LeaderState, progress: FollowerProgress): void {
    const { snapshot } = progress;
    const next = snapshot !== null && message.chunk === snapshot.chunk + 1 && !snapshot.last;
    const sentBefore = message.chunk === snapshot?.chunk && snapshot.rows !== null;
    const again = sentBefore && snapshot.resent < resendsMax;
    if (snapshot === null || snapshot.handle < 0 || snapshot.number !== message.number || !(next || again)) {
      if (snapshot?.reading === true && snapshot.number === message.number) return;
      const { partition, epoch, number } = message;
      // The receiver has declined the snapshot, restarted the transfer or lost a chunk. Abort the transfer so
      // that it does not block the next one.
      if (snapshot?.number === number) {
        if (snapshot.chunk < 0) progress.snapshotDeclinedAt = this.context.now;
        this.end(progress);
      }
      return this.context.send(progress.id, { type: 'snapshotEnd', partition, epoch, number });
    }
    snapshot.usedAt = this.context.now;
    if (again) {
      snapshot.resent += 1;
      return this.sendChunk(progress, snapshot);
    }
    if (snapshot.reading) return;
    snapshot.reading = true;
    this.context.emit({
      type: 'readSnapshot',
      handle: snapshot.handle,
      bytesMax: Math.min(chunkBytes, this.context.limits.maxSyncBytes / 2),
      done: (chunk) => {
        snapshot.reading = false;
        if (progress.snapshot !== snapshot) return;
        if (chunk === 'corrupt') {
          progress.snapshotDeclinedAt = this.context.now;
          return this.end(progress);
        }
        snapshot.chunk += 1;
        Object.assign(snapshot, { ...chunk, resent: 0, usedAt: this.context.now });
        if (snapshot.chunk >= progress.sentChunks) {
          progress.sentChunks = snapshot.chunk + 1;
          progress.sentSyncSeq = -1;
          leader.progress += 1;
        }
        this.sendChunk(progress, snapshot);
      },
    });
  }

  private sendChunk({ id }: FollowerProgress, snapshot: OutgoingSnapshot): void {
    const { partition, epoch, number, chunk, last, rows } = snapshot;
    if (rows === null) return;
    this.context.stats.snapshotBytesSent += rows.length;
    this.context.send(id, { type: 'snapshotChunk', partition, epoch, number, chunk, last, rows });
  }

  end(progress: FollowerProgress): void {
    const { snapshot } = progress;
    if (snapshot === null) return;
    progress.snapshot = null;
    this.context.activeTransfers -= 1;
    if (progress.state === 'copying') progress.state = 'unknown';
    if (snapshot.handle >= 0) this.context.emit({ type: 'closeSnapshot', handle: snapshot.handle });
  }

  tick(progress: FollowerProgress): void {
    if (progress.snapshot === null) return;
    const { now, diskPressure } = this.context;
    if (now - progress.snapshot.usedAt >= idleMs || diskPressure.pausesSnapshots) this.end(progress);
  }
}
