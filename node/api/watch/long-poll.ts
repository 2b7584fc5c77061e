/**
 * A watch that is one question: the first changes after a cursor, or none within the time. Without any time
 * it tells what there is already, and where changes go on from now.
 */
import { Buffer } from 'node:buffer';
import { problemReply } from '../../../platform/http/reply.js';
import type { Reply } from '../../../platform/http/reply.js';
import type { Watch, WatchSink } from '../../ports.js';
import type { Change } from '../../watch/change.js';
import { formatCursor } from '../../watch/cursor.js';
import type { WatchStreamOptions } from './watch-stream.js';
import { changeRow } from './event-text.js';

/** So long a question that does not wait for changes waits for replicas. */
const patienceMs = 5_000;
/** A poll that waits at least this long is covered by the background confirmations of the feed. */
const lazyWaitMsMin = 5_000;
const gatheredBytesMax = 1024 * 1024;

export class LongPoll implements WatchSink {
  private readonly watch: Watch;
  private readonly timer: NodeJS.Timeout;
  private isOver = false;
  private isLive = false;
  private readonly gathered: Change[] = [];
  private bytes = 0;

  constructor(
    private readonly options: Omit<WatchStreamOptions, 'closed'>,
    private readonly waitMs: number,
  ) {
    const { store, call, partitions, since } = options;
    const confirmsLazily = since !== null && waitMs >= lazyWaitMsMin;
    this.watch = store.watch({ watched: call.watched, partitions, since, confirmsLazily }, this);
    this.timer = setTimeout(() => this.timeOut(), waitMs === 0 ? patienceMs : waitMs);
  }

  start(): void {
    this.watch.start();
  }

  /** An empty result is a read: it requires a confirmation by the primaries. */
  private timeOut(): void {
    if (this.gathered.length > 0 || this.watch.isConfirmed()) this.end();
    else this.ended();
  }

  /** With what there is by now. */
  end(): void {
    if (this.isLive || this.options.since !== null) this.answer();
    else this.respond(problemReply('unavailable', 'Too few replicas answer.'));
  }

  /**
   * What is behind the cursor is gathered first: answered one by one, a client that is always a little behind
   * would make every worker read its history again for each change. What comes later is told to the next
   * question.
   */
  changes(changes: readonly Change[]): boolean {
    if (this.isOver) return true;
    for (const change of changes) {
      this.gathered.push(change);
      this.bytes += change.key.length + change.value.length;
    }
    if (this.isLive || this.bytes > gatheredBytesMax) this.answer();
    return true;
  }

  live(): boolean {
    this.isLive = true;
    if (this.waitMs === 0 || this.gathered.length > 0) this.answer();
    return true;
  }

  gone(): void {
    const detail = 'The history does not reach back so far: ask without a cursor, and read what is there.';
    this.respond(problemReply('history-gone', detail));
  }

  ended(): void {
    this.respond(problemReply('unavailable', 'This worker does not reach enough of the others.'));
  }

  private answer(): void {
    const { clusterId, partitionCount, call } = this.options;
    const cursor = formatCursor(clusterId, partitionCount, this.watch.positions());
    const rows = this.gathered.map((change) => ({
      ...changeRow(change, call.hasValues),
      ...(change.kind === 'delete' ? { deleted: true } : {}),
    }));
    const body = Buffer.from(`${JSON.stringify({ changes: rows, cursor })}\n`);
    const headers = ['Content-Type', 'application/json', 'Cache-Control', 'no-store'];
    this.respond({ status: 200, headers, body });
  }

  private respond(reply: Reply): void {
    if (this.isOver) return;
    this.isOver = true;
    clearTimeout(this.timer);
    this.watch.stop();
    this.options.respond(reply);
  }
}
