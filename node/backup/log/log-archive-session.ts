/**
 * The part of a log archiving session that runs on the worker's main thread. It sends the committed entries
 * of the followed partitions to the child process and forwards the child's reports to the controller. If a
 * log is compacted before its entries were sent, it reports the gap and continues after it.
 */
import { sanitizeFailureReason } from '../../../core/backup/backup-message.js';
import type {
  LogArchiveCommand,
  LogArchiveCommandOf,
  LogArchiveReport,
  LogArchiveReportOf,
} from '../../../core/backup/log-archive-message.js';
import { CommittedEntryFeed, readableLogs, type CommittedEntrySource } from '../committed-entry-feed.js';
import type { LogArchiverReport, LogArchiverCommand } from './log-archive-ipc.js';
import type { BackupChildProcess } from '../child-process-starter.js';

type PartitionPosition = LogArchiveCommandOf<'seal'>['items'][number];

/**
 * Number of recent upload notifications to keep, so that they can be resent to a controller that missed them.
 * It is more than the number of log archive files that are uploaded between two restore points.
 */
const maxStoredReports = 128;

export class LogArchiveSession {
  private readonly committedFeed: CommittedEntryFeed;
  /**
   * Log positions that the current archive file must include before it is closed and uploaded. Null unless
   * the controller has requested this with a `seal` command.
   */
  private pendingSeal: readonly PartitionPosition[] | null = null;
  /** Number of the restore point that the child is writing, or null if there is none. */
  private pendingRestorePoint: number | null = null;
  private isLookupPending = false;
  /** Reports of recently stored files, retained for the next controller. */
  private readonly stored: LogArchiveReportOf<'stored'>[] = [];
  private isEnded = false;

  constructor(
    private run: string,
    private readonly replicas: CommittedEntrySource,
    private readonly child: BackupChildProcess<LogArchiverCommand>,
    private report: (report: LogArchiveReport) => void,
  ) {
    this.committedFeed = new CommittedEntryFeed({
      replicas,
      send: (packed) => child.send({ type: 'entries', packed }),
      onGap: (partition, firstSeq) => this.reportGap(partition, firstSeq),
    });
  }

  handleCommand(command: Exclude<LogArchiveCommand, { type: 'end' | 'handOver' }>): void {
    switch (command.type) {
      case 'follow':
        return this.follow(command.items);
      case 'seal':
        this.pendingSeal = command.items;
        return this.feed();
      case 'writeRestorePoint':
        this.pendingRestorePoint = command.number;
        return this.child.send({ type: 'writeRestorePoint', command });
      case 'findLatest':
        this.isLookupPending = true;
        return this.child.send({ type: 'findLatest' });
    }
  }

  get isFollowing(): boolean {
    return this.committedFeed.partitions.length > 0;
  }

  /**
   * Hands the results of this log archiving session to a new controller. The session stops reading new log
   * entries, uploads those that it has already read, and reports its uploaded files again.
   *
   * @param run - The session ID to use in reports to the new controller.
   * @param report - Sends a report to the new controller.
   */
  handOver(run: string, report: (report: LogArchiveReport) => void): void {
    this.run = run;
    this.report = report;
    this.committedFeed.unfollowAll();
    this.pendingSeal = null;
    this.pendingRestorePoint = null;
    this.resendStoredReports();
    this.child.send({ type: 'handOver' });
  }

  /** Resends the reports of stored files, which the controller may not have received. */
  resendStoredReports(): void {
    for (const stored of this.stored) this.report({ ...stored, run: this.run });
  }

  private follow(items: LogArchiveCommandOf<'follow'>['items']): void {
    const logs = readableLogs(this.replicas);
    const started: PartitionPosition[] = [];
    const compacted: number[] = [];
    const missing: number[] = [];
    for (const { partition, seq, takesGap } of items) {
      const baseSeq = logs.get(partition)?.durable.baseSeq;
      if (baseSeq === undefined) missing.push(partition);
      else if (baseSeq > seq && !takesGap) compacted.push(partition);
      else {
        const sentSeq = Math.max(seq, baseSeq);
        this.committedFeed.follow(partition, sentSeq);
        started.push({ partition, seq: sentSeq });
      }
    }
    if (started.length > 0) this.report({ type: 'following', run: this.run, items: started });
    if (compacted.length > 0) this.report({ type: 'entriesCompacted', run: this.run, partitions: compacted });
    this.reportLost(missing, 'this worker has no replica of the partition');
  }

  private reportLost(partitions: readonly number[], reason: string): void {
    for (const partition of partitions) this.committedFeed.unfollow(partition);
    const { run } = this;
    if (partitions.length > 0)
      this.report({ type: 'lost', run, partitions: [...partitions], reason: sanitizeFailureReason(reason) });
  }

  onMessage(message: LogArchiverReport): void {
    if (this.isEnded) return;
    switch (message.type) {
      case 'taken':
        if (this.committedFeed.acknowledge(message.bytes) || this.pendingSeal !== null) this.feed();
        return;
      case 'report':
        if (message.report.type === 'restorePointResult' || message.report.type === 'previousPointMissing') {
          // The restore point was requested by another controller.
          if (message.report.number !== this.pendingRestorePoint) return;
          this.pendingRestorePoint = null;
        }
        // The controller that took over did not request the check, and may not know this message.
        if (message.report.type === 'unusableBase' && this.pendingRestorePoint === null) return;
        if (message.report.type === 'latest') this.isLookupPending = false;
        if (message.report.type === 'stored') this.retainReport(message.report);
        return this.report({ ...message.report, run: this.run });
      case 'failed':
        return this.onChildExit(message.reason);
    }
  }

  private retainReport(stored: LogArchiveReportOf<'stored'>): void {
    this.stored.push(stored);
    if (this.stored.length > maxStoredReports) this.stored.shift();
  }

  /**
   * Polls the replication logs and sends newly committed entries to the child process that archives them.
   * Call this periodically.
   */
  feed(): void {
    if (this.isEnded) return;
    const hosted = readableLogs(this.replicas);
    const removed = this.committedFeed.partitions.filter((partition) => !hosted.has(partition));
    for (const partition of removed) this.committedFeed.unfollow(partition);
    // A move is not a failure, so the controller can assign the partition to another replica at once.
    if (removed.length > 0) this.report({ type: 'entriesCompacted', run: this.run, partitions: removed });
    this.committedFeed.poll();
    this.seal();
  }

  private reportGap(partition: number, firstSeq: number | null): boolean {
    // The log was compacted during the read. The next poll retries.
    if (firstSeq === null) return false;
    this.report({ type: 'following', run: this.run, items: [{ partition, seq: firstSeq - 1 }] });
    return true;
  }

  /**
   * Executes the controller's pending `seal` command, which makes the child process close and upload its
   * current archive file. Does nothing until the child has been sent all log entries that the file must
   * include.
   */
  private seal(): void {
    const isBehind = ({ partition, seq }: PartitionPosition) =>
      (this.committedFeed.readSeq(partition) ?? seq) < seq;
    if (this.pendingSeal === null || this.pendingSeal.some(isBehind)) return;
    this.pendingSeal = null;
    this.committedFeed.send();
    this.child.send({ type: 'seal' });
  }

  /** Ends the session after the child has failed, and reports all outstanding work as failed. */
  onChildExit(reason: string): void {
    if (this.isEnded) return;
    const text = sanitizeFailureReason(`the log archiver process exited: ${reason}`);
    const { run, pendingRestorePoint, isLookupPending } = this;
    this.reportLost(this.committedFeed.partitions, text);
    this.end();
    if (pendingRestorePoint !== null)
      this.report({ type: 'restorePointResult', run, number: pendingRestorePoint, reason: text });
    if (isLookupPending) this.report({ type: 'latest', run, reason: text, number: 0, newest: null });
  }

  end(): void {
    if (this.isEnded) return;
    this.isEnded = true;
    this.committedFeed.unfollowAll();
    this.child.end();
  }
}
