/**
 * The part of a log archiving session that runs on the worker's main thread. It sends the committed entries
 * of the followed partitions to the child process and forwards the child's reports to the controller. If a
 * log is compacted before its entries were sent, it reports the gap and continues after it.
 */
import { sanitizeReason } from '../../../core/backup/backup-message.js';
import type {
  LogArchiveCommand,
  LogArchiveCommandOf,
  LogArchiveReport,
  LogArchiveReportOf,
} from '../../../core/backup/log-archive-message.js';
import { CommittedFeed, type FeedReplicas } from '../committed-feed.js';
import type { LogArchiverReport, LogArchiverCommand } from './log-archive-ipc.js';
import type { Child } from '../supervisor.js';

type Place = LogArchiveCommandOf<'seal'>['items'][number];

/** Number of `stored` reports to retain. It exceeds the number of files between two restore points. */
const storedMax = 128;

export class LogArchiveSession {
  private readonly committed: CommittedFeed;
  /** Positions that the current file must reach before it is closed, or null if no `seal` is pending. */
  private sealing: readonly Place[] | null = null;
  /** Number of the restore point that the child is writing, or null if there is none. */
  private markNumber: number | null = null;
  private isLooking = false;
  /** Reports of recently stored files, retained for the next controller. */
  private readonly stored: LogArchiveReportOf<'stored'>[] = [];
  private isOver = false;

  constructor(
    private run: string,
    private readonly replicas: FeedReplicas,
    private readonly child: Child<LogArchiverCommand>,
    private report: (report: LogArchiveReport) => void,
  ) {
    this.committed = new CommittedFeed({
      replicas,
      send: (packed) => child.send({ type: 'entries', packed }),
      missed: (partition, firstSeq) => this.missed(partition, firstSeq),
    });
  }

  order(order: Exclude<LogArchiveCommand, { type: 'end' | 'gather' }>): void {
    switch (order.type) {
      case 'follow':
        return this.follow(order.items);
      case 'seal':
        this.sealing = order.items;
        return this.feed();
      case 'mark':
      case 'checkedMark':
        this.markNumber = order.number;
        return this.child.send({ type: 'mark', order });
      case 'look':
        this.isLooking = true;
        return this.child.send({ type: 'look' });
    }
  }

  get isFollowing(): boolean {
    return this.committed.partitions.length > 0;
  }

  /** Hands the session over to a new controller: stops following, and reports all stored files to it. */
  gather(run: string, report: (report: LogArchiveReport) => void): void {
    this.run = run;
    this.report = report;
    this.committed.forgetAll();
    this.sealing = null;
    this.markNumber = null;
    this.tellStored();
    this.child.send({ type: 'gather' });
  }

  /** Resends the reports of stored files, which the controller may not have received. */
  tellStored(): void {
    for (const stored of this.stored) this.report({ ...stored, run: this.run });
  }

  private follow(items: LogArchiveCommandOf<'follow'>['items']): void {
    const logs = new Map(this.replicas.inspect().map(({ partition, log }) => [partition, log]));
    const begun: Place[] = [];
    const short: number[] = [];
    for (const { partition, seq, takesGap } of items) {
      const log = logs.get(partition);
      if (log === undefined) continue;
      if (log.durable.baseSeq > seq && !takesGap) {
        short.push(partition);
        continue;
      }
      const sentSeq = Math.max(seq, log.durable.baseSeq);
      this.committed.follow(partition, sentSeq);
      begun.push({ partition, seq: sentSeq });
    }
    if (begun.length > 0) this.report({ type: 'following', run: this.run, items: begun });
    if (short.length > 0) this.report({ type: 'short', run: this.run, partitions: short });
    const missing = items.filter(({ partition }) => !logs.has(partition));
    this.lost(
      missing.map(({ partition }) => partition),
      'this worker has no replica of the partition',
    );
  }

  private lost(partitions: readonly number[], reason: string): void {
    for (const partition of partitions) this.committed.forget(partition);
    const { run } = this;
    if (partitions.length > 0)
      this.report({ type: 'lost', run, partitions: [...partitions], reason: sanitizeReason(reason) });
  }

  told(message: LogArchiverReport): void {
    if (this.isOver) return;
    switch (message.type) {
      case 'taken':
        if (this.committed.taken(message.bytes) || this.sealing !== null) this.feed();
        return;
      case 'report':
        if (message.report.type === 'marked' || message.report.type === 'broken') {
          // The restore point was requested by another controller.
          if (message.report.number !== this.markNumber) return;
          this.markNumber = null;
        }
        // The controller that took over did not request the check, and may not know this message.
        if (message.report.type === 'unusableBase' && this.markNumber === null) return;
        if (message.report.type === 'looked') this.isLooking = false;
        if (message.report.type === 'stored') this.remember(message.report);
        return this.report({ ...message.report, run: this.run });
      case 'failed':
        return this.childEnded(message.reason);
    }
  }

  private remember(stored: LogArchiveReportOf<'stored'>): void {
    this.stored.push(stored);
    if (this.stored.length > storedMax) this.stored.shift();
  }

  /** Sends newly committed entries to the child. Call it periodically. */
  feed(): void {
    if (this.isOver) return;
    const held = new Set(this.replicas.inspect().map(({ partition }) => partition));
    const gone = this.committed.partitions.filter((partition) => !held.has(partition));
    this.lost(gone, 'the replica was moved to another worker');
    this.committed.turn();
    this.seal();
  }

  private missed(partition: number, firstSeq: number | null): boolean {
    // The log was compacted during the read. The next poll retries.
    if (firstSeq === null) return false;
    this.report({ type: 'following', run: this.run, items: [{ partition, seq: firstSeq - 1 }] });
    return true;
  }

  /** Forwards a pending `seal` command once the child has been sent all entries up to its positions. */
  private seal(): void {
    const isBehind = ({ partition, seq }: Place) => (this.committed.readSeq(partition) ?? seq) < seq;
    if (this.sealing === null || this.sealing.some(isBehind)) return;
    this.sealing = null;
    this.committed.send();
    this.child.send({ type: 'seal' });
  }

  /** Ends the session after the child has failed, and reports all outstanding work as failed. */
  childEnded(reason: string): void {
    if (this.isOver) return;
    const text = sanitizeReason(`the process that archives the log has ended: ${reason}`);
    const { run, markNumber, isLooking } = this;
    this.lost(this.committed.partitions, text);
    this.end();
    if (markNumber !== null) this.report({ type: 'marked', run, number: markNumber, reason: text });
    if (isLooking) this.report({ type: 'looked', run, reason: text, number: 0, newest: null });
  }

  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.committed.forgetAll();
    this.child.end();
  }
}
