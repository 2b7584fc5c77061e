/**
 * Serves committed changes from this worker's replicas to local and remote change feeds.
 * Requests are long polls: if there is nothing new, they wait, so that watchers are notified as soon as a
 * write commits.
 */
import {
  changeFeedRequestCodec,
  changeFeedResponseCodec,
  emptyLogPosition,
  type ChangeFeedReadOutcome,
  type PartitionChanges,
  type ChangeFeedRequest,
} from '../../../core/protocol/messages/change-feed-message.js';
import { decode, encode } from '../../../core/protocol/wire/wire.js';
import { thresholds } from '../../../core/performance-thresholds.js';
import type { Clock, LocalReplicas } from '../../ports.js';
import type { PeerRpc } from '../coordinator/peer-rpc.js';
import { oncePerIteration } from '../event-loop-budget.js';
import { requestOverheadBytes } from '../../../core/memory/memory-budget.js';

/** Name of the RPC with which a worker long-polls another worker for committed changes. */
export const pollChangesRpcName = 'changes';

/**
 * Maximum time for which a long poll for changes holds back results that are ready, in milliseconds. One poll
 * covers several partitions. The results of one partition may have to wait while this worker confirms with a
 * quorum that it still leads another.
 */
const quorumWaitMs = 1_000;

export type PartitionChangesCallback = (parts: PartitionChanges[]) => void;

interface PendingPoll {
  partitions: Map<number, ChangeFeedRequest['partitions'][number]>;
  bytesMax: number;
  deadline: number;
  /** Partitions that may have new commits since they were last read. */
  changed: Set<number>;
  /** The changes collected so far for the response, one element per partition. */
  parts: PartitionChanges[];
  /** Number of replication log reads in progress for this long poll. */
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
    this.scheduleRead = oncePerIteration(defer, () => {
      for (const poll of [...this.waiting])
        if (poll.changed.size > 0 && poll.reads === 0) this.readChanged(poll);
    });
  }

  /** Starts serving the long polls of other workers. */
  servePeers(rpc: PeerRpc): void {
    // A poll is idle most of the time. The replica limits the log reads in progress.
    rpc.register(pollChangesRpcName, requestOverheadBytes, (body, respond) =>
      this.serve(decode(changeFeedRequestCodec, body), (parts) =>
        respond(encode(changeFeedResponseCodec, { parts, ringVersion: this.local.ring()?.version ?? 0 })),
      ),
    );
  }

  /** Serves a long poll. `done` is called exactly once, possibly synchronously. */
  serve({ partitions, bytesMax, waitMs }: ChangeFeedRequest, done: PartitionChangesCallback): void {
    const poll: PendingPoll = {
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
    this.waiting.add(poll);
    this.readChanged(poll);
  }

  tick(): void {
    const now = this.clock.now();
    for (const poll of [...this.waiting]) {
      const { reads, confirmations, parts, readAt, deadline } = poll;
      const isBlocked = reads === confirmations && parts.length > 0 && now - readAt >= quorumWaitMs;
      if (isBlocked || (reads === 0 && deadline <= now)) this.finish(poll);
    }
  }

  private finish(poll: PendingPoll): void {
    if (this.waiting.delete(poll)) poll.done([...poll.parts]);
  }

  /**
   * Reads new log entries for a long poll from the partitions that may have new commits. Responds to the poll
   * if there is a result or its deadline has passed. Otherwise the poll stays open.
   */
  private readChanged(poll: PendingPoll): void {
    const { changed, parts } = poll;
    poll.changed = new Set();
    poll.readAt = this.clock.now();
    poll.reads = 1;
    let bytes = 0;
    const settle = () => {
      poll.reads -= 1;
      if (poll.reads > 0) return;
      if (parts.length > 0 || poll.deadline <= this.clock.now()) this.finish(poll);
      else if (poll.changed.size > 0) this.readChanged(poll);
    };
    for (const partition of changed) {
      const requested = poll.partitions.get(partition);
      if (requested === undefined) continue;
      poll.reads += 1;
      // Register before reading, so that no commit is missed.
      this.local.awaitCommit(partition, this.commitListenerFor(partition));
      const { epoch, after } = requested;
      if (after === null) poll.confirmations += 1;
      this.local.readChanges(partition, epoch, { after, bytesMax: poll.bytesMax }, (outcome) => {
        if (after === null) poll.confirmations -= 1;
        const part = toPartitionChanges(partition, outcome, after === null);
        if (part !== null && bytes < thresholds.watchResponseBytes) parts.push(part);
        for (const entry of part?.entries ?? []) bytes += entry.length;
        settle();
      });
    }
    settle();
  }

  private commitListenerFor(partition: number): () => void {
    return this.commitListeners.getOrInsert(partition, () => {
      for (const poll of this.waiting) if (poll.partitions.has(partition)) poll.changed.add(partition);
      this.scheduleRead();
    });
  }
}

/**
 * Converts the result of reading one partition's log into an element of the response to a long poll for
 * changes.
 *
 * @param wantsPosition - Whether the caller asked for the current log position.
 * @returns Null if there are no new entries and the position was not requested.
 */
function toPartitionChanges(
  partition: number,
  outcome: ChangeFeedReadOutcome,
  wantsPosition: boolean,
): PartitionChanges | null {
  const nothing = { partition, entries: [], through: emptyLogPosition, detail: '' };
  if (outcome.type === 'gone') return { ...nothing, state: 'gone' };
  if (outcome.type === 'notApplied') return { ...nothing, state: 'refused', detail: outcome.detail };
  const { entries, through } = outcome;
  if (entries.length === 0 && !wantsPosition) return null;
  return { ...nothing, state: 'found', entries: entries.map(({ bytes }) => bytes), through };
}
