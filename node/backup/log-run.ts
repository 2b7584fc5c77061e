/**
 * The archive of the log on one worker, as the worker's own thread sees it: it sends the child what is
 * committed in the partitions that it follows, and passes reports on. Where the log has gone on without it,
 * it goes on too, and tells of the gap.
 */
import { reasonText } from '../../core/backup/backup-message.js';
import type { LogOrder, LogOrderOf, LogReport, LogReportOf } from '../../core/backup/log-message.js';
import { CommittedFeed } from './committed-feed.js';
import type { ReplicasToFollow } from './committed-feed.js';
import type { FromLogArchiver, ToLogArchiver } from './log-messages.js';
import type { Child } from './start-child.js';

type Place = LogOrderOf<'seal'>['items'][number];

/** More than come between two marks. */
const storedMax = 128;

export class LogRun {
  private readonly committed: CommittedFeed;
  /** So far a file has to go before it is ended. */
  private sealing: readonly Place[] | null = null;
  /** What the child owes an answer to, besides its files. */
  private markNumber: number | null = null;
  private isLooking = false;
  /** Of its files, for the next controller. */
  private readonly stored: LogReportOf<'stored'>[] = [];
  private isOver = false;

  constructor(
    private run: string,
    private readonly replicas: ReplicasToFollow,
    private readonly child: Child<ToLogArchiver>,
    private report: (report: LogReport) => void,
  ) {
    this.committed = new CommittedFeed({
      replicas,
      send: (packed) => child.send({ type: 'entries', packed }),
      missed: (partition, firstSeq) => this.missed(partition, firstSeq),
    });
  }

  order(order: Exclude<LogOrder, { type: 'end' | 'gather' }>): void {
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

  /** Another controller goes on with what there is. */
  gather(run: string, report: (report: LogReport) => void): void {
    this.run = run;
    this.report = report;
    this.committed.forgetAll();
    this.sealing = null;
    this.markNumber = null;
    this.tellStored();
    this.child.send({ type: 'gather' });
  }

  /** Once more: some of it may not have been heard. */
  tellStored(): void {
    for (const stored of this.stored) this.report({ ...stored, run: this.run });
  }

  private follow(items: LogOrderOf<'follow'>['items']): void {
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
      this.report({ type: 'lost', run, partitions: [...partitions], reason: reasonText(reason) });
  }

  told(message: FromLogArchiver): void {
    if (this.isOver) return;
    switch (message.type) {
      case 'taken':
        if (this.committed.taken(message.bytes) || this.sealing !== null) this.feed();
        return;
      case 'report':
        if (message.report.type === 'marked' || message.report.type === 'broken') {
          // The mark was requested by another controller.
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

  private remember(stored: LogReportOf<'stored'>): void {
    this.stored.push(stored);
    if (this.stored.length > storedMax) this.stored.shift();
  }

  /** To be called now and then: sends what has been committed since. */
  feed(): void {
    if (this.isOver) return;
    const held = new Set(this.replicas.inspect().map(({ partition }) => partition));
    const gone = this.committed.partitions.filter((partition) => !held.has(partition));
    this.lost(gone, 'the replica was moved to another worker');
    this.committed.turn();
    this.seal();
  }

  private missed(partition: number, firstSeq: number | null): boolean {
    // It was cut meanwhile: the next turn asks again.
    if (firstSeq === null) return false;
    this.report({ type: 'following', run: this.run, items: [{ partition, seq: firstSeq - 1 }] });
    return true;
  }

  /** Once the child has been sent all that the file is to have. */
  private seal(): void {
    const isBehind = ({ partition, seq }: Place) => (this.committed.readSeq(partition) ?? seq) < seq;
    if (this.sealing === null || this.sealing.some(isBehind)) return;
    this.sealing = null;
    this.committed.send();
    this.child.send({ type: 'seal' });
  }

  /** It can do nothing more: what it had not stored is lost. */
  childEnded(reason: string): void {
    if (this.isOver) return;
    const text = reasonText(`the process that archives the log has ended: ${reason}`);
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
