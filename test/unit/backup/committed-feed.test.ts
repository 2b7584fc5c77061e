/** Tests how `CommittedEntryFeed` sends committed entries to an archiver process under continuous writes. */
import { expect, it } from '@jest/globals';
import type {
  LogRangeReadOutcome,
  LogRangeReadRequest,
} from '../../../core/protocol/messages/history-message.js';
import type { Replica } from '../../../core/replication/state/replica.js';
import { CommittedEntryFeed } from '../../../node/backup/committed-entry-feed.js';
import { unpackEntryGroups } from '../../../node/storage/entry-batch.js';
import { entry } from '../../integration/local-store/entries.js';

const valueBytes = 100_000;

/** Two partitions, each of which gains one entry on every call to `inspect`. */
class BusyLogs {
  readonly lengths = [10, 10];
  reads = 0;
  /** Pending read responses. If null, reads respond synchronously. */
  waiting: (() => void)[] | null = null;

  inspect(): Replica[] {
    return this.lengths.map((length, partition) => {
      this.lengths[partition] = length + 1;
      return { partition, log: { durableCommitSeq: length + 1 } } as unknown as Replica;
    });
  }

  readHistory(
    partition: number,
    { fromSeq, bytesMax }: LogRangeReadRequest,
    done: (outcome: LogRangeReadOutcome) => void,
  ): void {
    this.reads += 1;
    const lastSeq = this.lengths[partition] ?? 0;
    const count = Math.min(lastSeq - fromSeq + 1, Math.floor(bytesMax / valueBytes));
    const value = new Uint8Array(valueBytes);
    const entries = Array.from({ length: count }, (_, index) => entry(5, fromSeq + index, { value }));
    const response = () => done({ type: 'found', entries, baseSeq: 0, lastSeq });
    if (this.waiting === null) response();
    else this.waiting.push(response);
  }
}

function fed(logs: BusyLogs, afterSeq: number) {
  const sent: { partition: number; seqs: number[] }[][] = [];
  const bytes: number[] = [];
  const feed = new CommittedEntryFeed({
    replicas: logs,
    send(packed) {
      bytes.push(packed.length);
      const groups = unpackEntryGroups(new Uint8Array(packed).buffer);
      sent.push(groups.map(({ partition, entries }) => ({ partition, seqs: entries.map(({ seq }) => seq) })));
    },
    onGap: () => false,
  });
  for (const partition of logs.lengths.keys()) feed.follow(partition, afterSeq);
  return { feed, sent, bytes };
}

it('the feed of committed entries for backups sends the entries of all partitions in one message per poll', () => {
  const logs = new BusyLogs();
  logs.waiting = [];
  const { feed, sent, bytes } = fed(logs, 10);
  feed.poll();
  expect([logs.reads, sent]).toEqual([2, []]);
  for (const response of logs.waiting) response();
  expect(sent).toEqual([
    [
      { partition: 0, seqs: [11] },
      { partition: 1, seqs: [11] },
    ],
  ]);
  // More entries are committed by now, but they wait for the next turn.
  expect(feed.acknowledge(bytes[0] ?? 0)).toBe(false);
  feed.poll();
  expect(logs.reads).toBe(4);
});

it('the reader that streams log entries to a backup drops a partition’s unsent entries when it is moved to a new log position', () => {
  const logs = new BusyLogs();
  logs.waiting = [];
  const { feed, sent } = fed(logs, 10);
  feed.poll();
  const [first, second] = logs.waiting;
  first?.();
  feed.follow(0, 11);
  second?.();
  expect(sent).toEqual([[{ partition: 1, seqs: [11] }]]);
});

it('the feed of committed entries for backups sends a large backlog in consecutive messages without gaps', () => {
  const logs = new BusyLogs();
  const { feed, sent, bytes } = fed(logs, 0);
  feed.poll();
  let turns = 1;
  for (const length of bytes) if (feed.acknowledge(length) && (turns += 1) < 20) feed.poll();
  const seqsOf = (partition: number) =>
    sent.flatMap((groups) =>
      groups.filter((group) => group.partition === partition).flatMap(({ seqs }) => seqs),
    );
  for (const partition of [0, 1]) {
    const seqs = seqsOf(partition);
    expect(seqs.length).toBeGreaterThanOrEqual(11);
    expect(seqs).toEqual(seqs.map((_, index) => index + 1));
  }
  expect(turns).toBeLessThan(20);
});
