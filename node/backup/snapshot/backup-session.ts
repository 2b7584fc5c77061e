/**
 * Runs one backup on the worker's main thread, while a child process writes the backup files.
 *
 * The session sends newly committed log entries to the child process, and forwards the child's reports to the
 * controller. If log compaction removes entries before they were sent, the session reports their partition as
 * failed. The controller then backs up that partition again.
 */
import {
  sanitizeFailureReason,
  type BackupCommand,
  type BackupCommandOf,
  type BackupReport,
} from '../../../core/backup/backup-message.js';
import { epochAtLogPosition } from '../../../core/replication/state/partition-log.js';
import { hasReadableLog, type Replica } from '../../../core/replication/state/replica.js';
import type { BackupWriterReport, BackupWriterCommand } from './backup-ipc.js';
import { CommittedEntryFeed, readableLogs, type CommittedEntrySource } from '../committed-entry-feed.js';
import type { BackupChildProcess } from '../child-process-starter.js';

/** The worker's replicas, as needed by a backup session. */
export interface BackupReplicaSource extends CommittedEntrySource {
  foundCorruption(partition: number | null): void;
}

export class BackupSession {
  /** Partitions assigned to the child, including those that are still queued. */
  private readonly assigned = new Set<number>();
  /**
   * For each partition that the child process is reading or has read, the ID of the latest attempt. Reports
   * about earlier attempts are ignored.
   */
  private readonly readIds = new Map<number, number>();
  private readId = 0;
  private readonly committedFeed: CommittedEntryFeed;
  private pendingFinish: BackupCommandOf<'finish'> | null = null;
  /**
   * Type of the response that is still expected from the backup child process, or null if none is expected.
   * It is `published` after a command to write the backup's manifest, and `listed` after a command to list
   * or prune backups.
   */
  private owedReport: 'published' | 'listed' | null = null;
  private isEnded = false;

  constructor(
    private readonly run: string,
    private readonly replicas: BackupReplicaSource,
    private readonly child: BackupChildProcess<BackupWriterCommand>,
    private readonly report: (report: BackupReport) => void,
  ) {
    this.committedFeed = new CommittedEntryFeed({
      replicas,
      send: (packed) => child.send({ type: 'entries', packed }),
      onGap: (partition) => {
        const reason = `the log of partition ${partition} was compacted before the backup read it`;
        this.reportLost([partition], reason);
        return false;
      },
    });
  }

  handleCommand(command: Exclude<BackupCommand, { type: 'end' }>): void {
    switch (command.type) {
      case 'archive':
        for (const partition of command.partitions) {
          this.drop(partition);
          this.assigned.add(partition);
        }
        return this.child.send({ type: 'archive', partitions: command.partitions });
      case 'finish':
        this.pendingFinish = { ...command, items: command.items.map((item) => this.resolveEndSeq(item)) };
        return this.feed();
      case 'publish':
        this.owedReport = 'published';
        return this.child.send({ type: 'publish', manifest: command.manifest });
      case 'pruneAndList':
        this.owedReport = 'listed';
        return this.child.send({ type: 'pruneAndList', command });
    }
  }

  /**
   * Returns the sequence number of the last log entry to include in a partition's backup. This is the `seq`
   * that the controller requested or, if `seq` is 0, that of the replica's latest committed entry. Without a
   * fixed end, continuing client writes would keep the backup from finishing.
   */
  private resolveEndSeq({ partition, seq }: BackupCommandOf<'finish'>['items'][number]) {
    return { partition, seq: seq === 0 ? (this.logOf(partition)?.durableCommitSeq ?? 0) : seq };
  }

  private drop(partition: number): void {
    this.committedFeed.unfollow(partition);
    if (this.readIds.delete(partition)) this.child.send({ type: 'drop', partition });
  }

  onMessage(message: BackupWriterReport): void {
    if (this.isEnded) return;
    switch (message.type) {
      case 'follow':
        return this.follow(message.partition);
      case 'taken':
        if (this.committedFeed.acknowledge(message.bytes) || this.pendingFinish !== null) this.feed();
        return;
      case 'damaged':
        return this.replicas.foundCorruption(message.partition);
      case 'report':
        return this.forwardReport(message.readId, message.report);
      case 'failed':
        return this.onChildExit(message.reason);
    }
  }

  private forwardReport(readId: number, report: BackupReport): void {
    if (report.type === 'archived' && this.readIds.get(report.partition) !== readId) return;
    if (report.type !== 'lost') return this.report(report);
    const isCurrent = (partition: number) => readId === 0 || this.readIds.get(partition) === readId;
    const partitions = report.partitions.filter(isCurrent);
    for (const partition of partitions) this.unassign(partition);
    if (partitions.length > 0) this.report({ ...report, partitions });
  }

  private logOf(partition: number): Replica['log'] | undefined {
    const replica = this.replicas.inspect().find((each) => each.partition === partition);
    return replica !== undefined && hasReadableLog(replica) ? replica.log : undefined;
  }

  /**
   * Starts sending a partition's log entries to the backup child process, beginning with the first entry that
   * has not been applied to the table. The child copies the table's rows only after this call. Every write is
   * therefore in the copied rows, in the entries sent, or in both.
   */
  private follow(partition: number): void {
    const log = this.logOf(partition);
    if (log === undefined) return this.reportLost([partition], 'this worker has no replica of the partition');
    this.readId += 1;
    const afterSeq = log.appliedSeq;
    this.readIds.set(partition, this.readId);
    this.committedFeed.follow(partition, afterSeq);
    this.child.send({ type: 'following', partition, readId: this.readId, epoch: log.syncedEpoch, afterSeq });
  }

  private unassign(partition: number): void {
    this.committedFeed.unfollow(partition);
    this.readIds.delete(partition);
    this.assigned.delete(partition);
  }

  private reportLost(partitions: number[], reason: string): void {
    for (const partition of partitions) {
      this.unassign(partition);
      this.child.send({ type: 'drop', partition });
    }
    this.report({ type: 'lost', run: this.run, partitions, reason: sanitizeFailureReason(reason) });
  }

  /** Sends newly committed entries to the child. Call it periodically. */
  feed(): void {
    const hosted = readableLogs(this.replicas);
    const removed = [...this.readIds.keys()].filter((partition) => !hosted.has(partition));
    if (removed.length > 0) this.reportLost(removed, 'the replica was moved to another worker');
    if (!this.isEnded) this.committedFeed.poll();
    if (!this.isEnded) this.finish();
  }

  /**
   * Tells the child process to finish the backup, if the controller has requested that. The request specifies
   * the last log entry to include for each partition. Until all those entries have been sent to the child,
   * this method does nothing.
   */
  private finish(): void {
    const { pendingFinish } = this;
    if (pendingFinish === null) return;
    const removed = pendingFinish.items.filter(({ partition }) => !this.readIds.has(partition));
    if (removed.length > 0) {
      this.pendingFinish = null;
      const partitions = removed.map(({ partition }) => partition);
      return this.reportLost(partitions, 'this worker no longer tracks the partition for this backup');
    }
    const logs = readableLogs(this.replicas);
    const items = [];
    for (const { partition, seq } of pendingFinish.items) {
      const sentSeq = this.committedFeed.readSeq(partition) ?? 0;
      const log = logs.get(partition);
      if (sentSeq < seq || log === undefined) return;
      items.push({ partition, epoch: seq === 0 ? 0 : epochAtLogPosition(log.epochStarts, seq), seq });
    }
    this.pendingFinish = null;
    this.committedFeed.send();
    this.child.send({ type: 'finish', round: pendingFinish.round, items });
  }

  /** Ends the session after the child has failed, and reports all outstanding work as failed. */
  onChildExit(reason: string): void {
    if (this.isEnded) return;
    const partitions = [...this.assigned];
    this.end();
    const text = sanitizeFailureReason(`the backup writer process exited: ${reason}`);
    const { run, owedReport } = this;
    if (partitions.length > 0) this.report({ type: 'lost', run, partitions, reason: text });
    if (owedReport === 'published') this.report({ type: 'published', run, reason: text });
    if (owedReport === 'listed') this.report({ type: 'listed', run, reason: text, backups: [], expired: [] });
  }

  end(): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.committedFeed.unfollowAll();
    this.readIds.clear();
    this.child.end();
  }
}
