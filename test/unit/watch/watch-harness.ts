/** A real {@link WatchHub} on scripted replication logs, with a manually stepped event loop. */
import type {
  ChangeFeedReadOutcome,
  ChangeFeedReadRequest,
} from '../../../core/protocol/messages/change-feed-message.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import type { LocalReplicas } from '../../../node/ports.js';
import { checksum } from '../../../platform/checksum.js';
import { ChangeFeedServer } from '../../../node/cluster/watch/change-feed-server.js';
import type { ChangeFeedOptions } from '../../../node/cluster/watch/change-feed.js';
import { WatchHub } from '../../../node/cluster/watch/watch-hub.js';
import { entry } from '../../integration/local-store/entries.js';

export class WatchHarness {
  /** Last position of each local log. */
  readonly ends: Version[];
  now = 0;
  /** Number of times that a feed was started without a position. */
  feedStarts = 0;
  entriesRead = 0;
  readonly hub: WatchHub;
  private readonly deferred: (() => void)[] = [];
  private readonly waiting: (() => void)[] = [];
  private readonly logs: Entry[][];

  /** @param led - Number of partitions with a local primary. One further partition is unreachable. */
  constructor(led = 1) {
    this.ends = Array.from({ length: led }, () => ({ epoch: 1, seq: 5 }));
    this.logs = this.ends.map(() => []);
    const primaries = [...this.ends.map(() => 'a'), 'b'];
    const local = {
      ring: () => ({ partitions: primaries.map((id) => ({ epoch: 1, primary: { id }, voters: [{ id }] })) }),
      readChanges: (partition: number, _epoch: number, { after }: ChangeFeedReadRequest, done: unknown) =>
        (done as (outcome: ChangeFeedReadOutcome) => void)(this.read(partition, after)),
      awaitCommit: (_partition: number, run: () => void) => this.waiting.push(run),
    } as unknown as LocalReplicas;
    const clock = { now: () => this.now, wall: () => 0 };
    const defer = (run: () => void) => void this.deferred.push(run);
    const responses = new ChangeFeedServer(local, clock, defer);
    const options = { id: 'a', clock, checksum, local, isConnected: () => false, server: responses, defer };
    this.hub = new WatchHub(options as unknown as ChangeFeedOptions);
  }

  private read(partition: number, after: Version | null): ChangeFeedReadOutcome {
    const through = this.ends[partition] ?? { epoch: 0, seq: 0 };
    if (after === null) this.feedStarts += 1;
    if (after !== null && after.epoch < through.epoch) return { type: 'gone' };
    const entries = this.logs[partition]?.filter(({ seq }) => after !== null && seq > after.seq) ?? [];
    this.entriesRead += entries.length;
    return { type: 'found', entries, through };
  }

  /** Commits a put. */
  write(key: string, valueBytes: number, partition = 0): void {
    const seq = (this.ends[partition]?.seq ?? 0) + 1;
    this.ends[partition] = { epoch: 1, seq };
    this.logs[partition]?.push(entry(1, seq, { key, value: 'v'.repeat(valueBytes) }));
    this.committed();
  }

  /** Runs `count` event loop iterations. */
  turns(count: number): void {
    for (let turn = 0; turn < count; turn += 1) for (const run of this.deferred.splice(0)) run();
  }

  /** Wakes the feeds that wait for a commit. */
  committed(): void {
    for (const run of this.waiting.splice(0)) run();
  }
}
