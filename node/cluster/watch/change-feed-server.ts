/**
 * Serves committed changes from the partitions that this worker leads to local and remote change feeds.
 * Requests are long polls: if there is nothing new, they wait, so that watchers are notified as soon as a
 * write commits.
 */
import {
  emptyLogPosition,
  type ChangesOutcome,
  type PartitionChanges,
  type ChangesRequest,
} from '../../../core/protocol/messages/change-feed-message.js';
import { thresholds } from '../../../core/thresholds.js';
import type { Clock, LocalReplicas } from '../../ports.js';
import { coalesce } from '../event-loop-budget.js';

/**
 * Maximum time to hold back a long-poll response that already has changes, while other partitions of the same
 * request wait for a quorum, in milliseconds.
 */
const quorumWaitMs = 1_000;

export type PartitionChangesCallback = (parts: PartitionChanges[]) => void;

interface PendingPoll {
  partitions: Map<number, ChangesRequest['partitions'][number]>;
  bytesMax: number;
  deadline: number;
  /** Partitions that may have new commits since they were last read. */
  changed: Set<number>;
  /** The changes collected so far for the response, one element per partition. */
  parts: PartitionChanges[];
  /**
   * Number of log reads in progress for this long poll. `confirmations` counts those among them that must
   * first confirm leadership through a read lease or a quorum.
   */
  reads: number;
  confirmations: number;
  readAt: number;
  done: PartitionChangesCallback;
}

export class ChangeFeedServer {
  private readonly waiting = new Set<PendingPoll>();
  /** One callback per partition, which the replica invokes on the next commit. */
  private readonly commitListeners = new Map<number, () => void>();
  /**
   * Schedules a read of new changes at the end of the event loop iteration, so that all commits of that
   * iteration go into one response.
   */
  private readonly scheduleRead: () => void;

  constructor(
    private readonly local: LocalReplicas,
    private readonly clock: Clock,
    /** Runs a function once, at the end of the current event loop iteration. */
    defer: (run: () => void) => void,
  ) {
    this.scheduleRead = coalesce(defer, () => {
      for (const waiting of [...this.waiting])
        if (waiting.changed.size > 0 && waiting.reads === 0) this.readChanged(waiting);
    });
  }

  /** Serves a long poll. `done` is called exactly once, possibly synchronously. */
  serve({ partitions, bytesMax, waitMs }: ChangesRequest, done: PartitionChangesCallback): void {
    const waiting: PendingPoll = {
      partitions: new Map(partitions.map((requested) => [requested.partition, requested])),
      bytesMax,
      deadline: this.clock.now() + waitMs,
      changed: new Set(partitions.map(({ partition }) => partition)),
      parts: [],
      reads: 0,
      confirmations: 0,
      readAt: 0,
      done,
    };
    this.waiting.add(waiting);
    this.readChanged(waiting);
  }

  tick(): void {
    const now = this.clock.now();
    for (const waiting of [...this.waiting]) {
      const { reads, confirmations, parts, readAt, deadline } = waiting;
      const isBlocked = reads === confirmations && parts.length > 0 && now - readAt >= quorumWaitMs;
      if (isBlocked || (reads === 0 && deadline <= now)) this.finish(waiting);
    }
  }

  get isIdle(): boolean {
    return this.waiting.size === 0;
  }

  private finish(waiting: PendingPoll): void {
    if (this.waiting.delete(waiting)) waiting.done([...waiting.parts]);
  }

  /** Reads the partitions that may have changed, and keeps waiting if there is nothing to return. */
  private readChanged(waiting: PendingPoll): void {
    const { changed, parts } = waiting;
    waiting.changed = new Set();
    waiting.readAt = this.clock.now();
    waiting.reads = 1;
    let bytes = 0;
    const settle = () => {
      waiting.reads -= 1;
      if (waiting.reads > 0) return;
      if (parts.length > 0 || waiting.deadline <= this.clock.now()) this.finish(waiting);
      else if (waiting.changed.size > 0) this.readChanged(waiting);
    };
    for (const partition of changed) {
      const requested = waiting.partitions.get(partition);
      if (requested === undefined) continue;
      waiting.reads += 1;
      // Register before reading, so that no commit is missed.
      this.local.awaitCommit(partition, this.commitListenerFor(partition));
      const { epoch, after } = requested;
      if (after === null) waiting.confirmations += 1;
      this.local.readChanges(partition, epoch, { after, bytesMax: waiting.bytesMax }, (outcome) => {
        if (after === null) waiting.confirmations -= 1;
        const part = toPartitionChanges(partition, outcome, after === null);
        if (part !== null && bytes < thresholds.watchResponseBytes) parts.push(part);
        for (const entry of part?.entries ?? []) bytes += entry.length;
        settle();
      });
    }
    settle();
  }

  private commitListenerFor(partition: number): () => void {
    let listener = this.commitListeners.get(partition);
    if (listener === undefined) {
      listener = () => {
        for (const waiting of this.waiting)
          if (waiting.partitions.has(partition)) waiting.changed.add(partition);
        this.scheduleRead();
      };
      this.commitListeners.set(partition, listener);
    }
    return listener;
  }
}

/**
 * Converts the result of reading a partition's log to its element in the long-poll response, or to null if
 * there is nothing to report. If `isFirst` is true, the caller asked for the current log position, which is
 * reported even without entries.
 */
function toPartitionChanges(
  partition: number,
  outcome: ChangesOutcome,
  isFirst: boolean,
): PartitionChanges | null {
  const nothing = { partition, entries: [], through: emptyLogPosition, detail: '' };
  if (outcome.type === 'gone') return { ...nothing, state: 'gone' };
  if (outcome.type === 'notApplied') return { ...nothing, state: 'refused', detail: outcome.detail };
  const { entries, through } = outcome;
  if (entries.length === 0 && !isFirst) return null;
  return { ...nothing, state: 'found', entries: entries.map(({ bytes }) => bytes), through };
}
