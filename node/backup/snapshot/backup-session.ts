/**
 * The part of a backup session that runs on the worker's main thread. It sends the committed entries of the
 * assigned partitions to the child process and forwards the child's reports to the controller. If a log is
 * compacted before its entries were sent, the partition is reported as lost so that it is read again.
 */
import {
  sanitizeReason,
  type BackupCommand,
  type BackupCommandOf,
  type BackupReport,
} from '../../../core/backup/backup-message.js';
import { epochAt } from '../../../core/replication/state/partition-log.js';
import type { Replica } from '../../../core/replication/state/replica.js';
import type { BackupWriterReport, BackupWriterCommand } from './backup-ipc.js';
import { CommittedFeed, type FeedReplicas } from '../committed-feed.js';

/** The worker's replicas, as needed by a backup session. */
export interface BackupReplicas extends FeedReplicas {
  foundCorruption(partition: number | null): void;
}

export interface BackupWriterProcess {
  send(message: BackupWriterCommand): void;
  end(): void;
}

export class BackupSession {
  /** Partitions assigned to the child, including those that are still queued. */
  private readonly ordered = new Set<number>();
  /** ID of the current read attempt of each partition that the child is reading or has read. */
  private readonly turns = new Map<number, number>();
  private turn = 0;
  private readonly committed: CommittedFeed;
  private finishing: BackupCommandOf<'finish'> | null = null;
  /** The report that the child still has to send for a `publish`, `survey` or `prune` command. */
  private awaited: 'published' | 'surveyed' | null = null;
  private isOver = false;

  constructor(
    private readonly run: string,
    private readonly replicas: BackupReplicas,
    private readonly child: BackupWriterProcess,
    private readonly report: (report: BackupReport) => void,
  ) {
    this.committed = new CommittedFeed({
      replicas,
      send: (packed) => child.send({ type: 'entries', packed }),
      missed: (partition) => {
        this.lost([partition], `the log of partition ${partition} has gone on without the backup`);
        return false;
      },
    });
  }

  order(order: Exclude<BackupCommand, { type: 'end' }>): void {
    switch (order.type) {
      case 'archive':
        for (const partition of order.partitions) {
          this.drop(partition);
          this.ordered.add(partition);
        }
        return this.child.send({ type: 'archive', partitions: order.partitions });
      case 'finish':
        this.finishing = { ...order, items: order.items.map((item) => this.withEnd(item)) };
        return this.feed();
      case 'publish':
        this.awaited = 'published';
        return this.child.send({ type: 'publish', manifest: order.manifest });
      case 'survey':
      case 'prune':
        this.awaited = 'surveyed';
        return this.child.send({ type: 'survey', order });
    }
  }

  /**
   * Replaces a `seq` of 0 with the replica's current commit position. The end must be fixed, because the feed
   * never runs empty while clients keep writing.
   */
  private withEnd({ partition, seq }: BackupCommandOf<'finish'>['items'][number]) {
    return { partition, seq: seq === 0 ? (this.replica(partition)?.log.durableCommitSeq ?? 0) : seq };
  }

  private drop(partition: number): void {
    this.committed.forget(partition);
    if (this.turns.delete(partition)) this.child.send({ type: 'drop', partition });
  }

  told(message: BackupWriterReport): void {
    if (this.isOver) return;
    switch (message.type) {
      case 'follow':
        return this.follow(message.partition);
      case 'taken':
        if (this.committed.taken(message.bytes) || this.finishing !== null) this.feed();
        return;
      case 'damaged':
        return this.replicas.foundCorruption(message.partition);
      case 'report':
        return this.pass(message.turn, message.report);
      case 'failed':
        return this.childEnded(message.reason);
    }
  }

  private pass(turn: number, report: BackupReport): void {
    if (report.type === 'archived' && this.turns.get(report.partition) !== turn) return;
    if (report.type === 'lost') {
      const isCurrent = (partition: number) => turn === 0 || this.turns.get(partition) === turn;
      const partitions = report.partitions.filter(isCurrent);
      for (const partition of partitions) this.forget(partition);
      if (partitions.length > 0) this.report({ ...report, partitions });
      return;
    }
    this.report(report);
  }

  private replica(partition: number): Replica | undefined {
    return this.replicas.inspect().find((replica) => replica.partition === partition);
  }

  /**
   * Starts feeding entries after the applied position, which the child's later table read is sure to cover.
   */
  private follow(partition: number): void {
    const log = this.replica(partition)?.log;
    if (log === undefined) return this.lost([partition], 'this worker has no replica of the partition');
    this.turn += 1;
    const afterSeq = log.appliedSeq;
    this.turns.set(partition, this.turn);
    this.committed.follow(partition, afterSeq);
    this.child.send({ type: 'following', partition, turn: this.turn, epoch: log.syncedEpoch, afterSeq });
  }

  private forget(partition: number): void {
    this.committed.forget(partition);
    this.turns.delete(partition);
    this.ordered.delete(partition);
  }

  private lost(partitions: number[], reason: string): void {
    for (const partition of partitions) {
      this.forget(partition);
      this.child.send({ type: 'drop', partition });
    }
    this.report({ type: 'lost', run: this.run, partitions, reason: sanitizeReason(reason) });
  }

  /** Sends newly committed entries to the child. Call it periodically. */
  feed(): void {
    const held = new Set(this.replicas.inspect().map(({ partition }) => partition));
    const gone = [...this.turns.keys()].filter((partition) => !held.has(partition));
    if (gone.length > 0) this.lost(gone, 'the replica was moved to another worker');
    if (!this.isOver) this.committed.turn();
    if (!this.isOver) this.finish();
  }

  /** Forwards a pending `finish` command once the child has been sent all entries up to its positions. */
  private finish(): void {
    const { finishing } = this;
    if (finishing === null) return;
    const gone = finishing.items.filter(({ partition }) => !this.turns.has(partition));
    if (gone.length > 0) {
      this.finishing = null;
      const partitions = gone.map(({ partition }) => partition);
      return this.lost(partitions, 'this worker has forgotten what it archived');
    }
    const logs = new Map(this.replicas.inspect().map(({ partition, log }) => [partition, log]));
    const items = [];
    for (const { partition, seq } of finishing.items) {
      const sentSeq = this.committed.readSeq(partition) ?? 0;
      const log = logs.get(partition);
      if (sentSeq < seq || log === undefined) return;
      items.push({ partition, epoch: seq === 0 ? 0 : epochAt(log.epochStarts, seq), seq });
    }
    this.finishing = null;
    this.committed.send();
    this.child.send({ type: 'finish', round: finishing.round, items });
  }

  /** Ends the session after the child has failed, and reports all outstanding work as failed. */
  childEnded(reason: string): void {
    if (this.isOver) return;
    const partitions = [...this.ordered];
    this.end();
    const text = sanitizeReason(`the process that archives has ended: ${reason}`);
    const { run, awaited } = this;
    if (partitions.length > 0) this.report({ type: 'lost', run, partitions, reason: text });
    if (awaited === 'published') this.report({ type: 'published', run, reason: text });
    if (awaited === 'surveyed')
      this.report({ type: 'surveyed', run, reason: text, backups: [], expired: [] });
  }

  end(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.committed.forgetAll();
    this.turns.clear();
    this.child.end();
  }
}
