/** Tests version history reads: which voters are queried, and how the log is scanned. */
import { expect, it } from '@jest/globals';
import { defaultLimits } from '../../../core/limits.js';
import { encodeEntry, type Entry } from '../../../core/protocol/wire/log-entry.js';
import type {
  HistoryQuery,
  HistoryResult,
  LogRangeReadRequest,
} from '../../../core/protocol/messages/history-message.js';
import type { PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { PeerRpc } from '../../../node/cluster/coordinator/peer-rpc.js';
import { HistoryService } from '../../../node/cluster/history/history-service.js';
import type { LocalReplicas } from '../../../node/ports.js';
import { createBudget } from '../../support/memory-budget.js';

const bytes = (text: string) => new Uint8Array(Buffer.from(text));

function entryOf(seq: number, key: string, value: string): Entry {
  const rest = { contentType: '', idempotencyKey: '', logTime: 0, created: false };
  const version = { epoch: 1, seq };
  return encodeEntry({ kind: 'put', version, key: bytes(key), value: bytes(value), ...rest }, () => 0);
}

/** Three voters that share one log, each compacted up to its own position. `a` is the primary. */
class Voters {
  now = 0;
  readonly reads: LogRangeReadRequest[] = [];
  readonly away = new Set<WorkerId>();
  readonly hung = new Set<WorkerId>();
  private readonly rpc = new Map<WorkerId, PeerRpc>();
  private readonly histories = new Map<WorkerId, HistoryService>();

  constructor(
    private readonly entries: readonly Entry[],
    private readonly baseSeqs: Record<WorkerId, number>,
    private readonly lastSeqs: Record<WorkerId, number> = {},
  ) {
    const clock = { now: () => this.now, wall: () => 0 };
    for (const id of Object.keys(baseSeqs)) {
      const isConnected = (peer: WorkerId) => !this.away.has(peer);
      const send = (peer: WorkerId, message: PeerMessage) => {
        if (!this.hung.has(peer)) this.rpc.get(peer)?.peerMessage(id, message);
      };
      const rpc = new PeerRpc({ memory: createBudget(), bootId: id, clock, isConnected, send });
      this.rpc.set(id, rpc);
      const options = { id, clock, isConnected, rpc, local: this.replicaOf(id) };
      this.histories.set(id, new HistoryService(options, defaultLimits));
    }
  }

  private replicaOf(id: WorkerId): LocalReplicas {
    const lastSeq = this.lastSeqs[id] ?? this.entries.length;
    const voters = Object.keys(this.baseSeqs).map((voter) => ({ id: voter }));
    return {
      ring: () => ({ partitionCount: 1, partitions: [{ epoch: 1, primary: { id: 'a' }, voters }] }),
      readChanges: (_partition: number, _epoch: number, _read: unknown, done: (outcome: object) => void) =>
        done(
          id === 'a'
            ? { type: 'found', entries: [], through: { epoch: 1, seq: lastSeq } }
            : { type: 'notApplied', reason: 'moved', detail: 'not here' },
        ),
      readHistory: (_partition: number, read: LogRangeReadRequest, done: (outcome: object) => void) => {
        this.reads.push(read);
        const baseSeq = this.baseSeqs[id] ?? 0;
        const first = Math.max(read.fromSeq, baseSeq + 1);
        const found = this.entries.slice(first - 1, Math.max(first - 1, read.throughSeq));
        let size = 0;
        const fitting = found.filter((entry) => (size += entry.bytes.length) <= read.bytesMax);
        done({ type: 'found', entries: fitting.length > 0 ? fitting : found.slice(0, 1), baseSeq, lastSeq });
      },
    } as unknown as LocalReplicas;
  }

  request(id: WorkerId, query: Partial<HistoryQuery>): HistoryResult | undefined {
    let result: HistoryResult | undefined;
    const plain = { key: bytes('k'), version: null, throughSeq: 0, limit: 10, hasValues: true };
    this.histories.get(id)?.read({ ...plain, ...query }, (found) => (result = found));
    for (let step = 0; result === undefined && step < 1_000; step += 1) {
      this.now += 50;
      for (const rpc of this.rpc.values()) rpc.tick();
      for (const histories of this.histories.values()) histories.tick();
    }
    return result;
  }
}

const log = [entryOf(1, 'k', 'one'), entryOf(2, 'other', 'x'), entryOf(3, 'k', 'two')];
const version = (seq: number, epoch = 1) => ({ version: { epoch, seq } });
const value = (result: HistoryResult | undefined) =>
  result?.type === 'found'
    ? result.changes.map((change) => Buffer.from(change.value).toString())
    : result?.type;

it('a history read fetches a value from another voter when the primary has compacted it', () => {
  const voters = new Voters(log, { a: 2, b: 0, c: 2 });
  for (const id of ['a', 'b', 'c']) {
    expect(value(voters.request(id, version(1)))).toEqual(['one']);
    expect(value(voters.request(id, version(3)))).toEqual(['two']);
    expect(value(voters.request(id, version(2)))).toEqual([]);
  }
  voters.away.add('b');
  expect(value(voters.request('c', version(1)))).toBe('gone');
});

it('a history listing continues on a follower, unless it lags so far that versions would be skipped', () => {
  const entries = ['1', '2', '3', '4'].map((text) => entryOf(Number(text), 'k', text));
  const list = (lastSeqs: Record<WorkerId, number>, limit = 10) =>
    value(new Voters(entries, { a: 3, b: 0, c: 0 }, lastSeqs).request('a', { limit }));
  expect(list({ b: 2 })).toEqual(['4', '3', '2', '1']);
  expect(list({}, 2)).toEqual(['4', '3']);
  expect(list({ b: 2, c: 1 })).toEqual(['4']);
});

it('a history listing does not claim to be complete if the followers do not respond', () => {
  const voters = new Voters(log, { a: 2, b: 0, c: 0 });
  voters.hung.add('b').add('c');
  expect(voters.request('a', {})).toMatchObject({ changes: [{ version: { seq: 3 } }], nextSeq: 2 });
  expect(value(voters.request('a', { throughSeq: 2 }))).toBe('notApplied');
  voters.hung.delete('c');
  expect(value(voters.request('a', { throughSeq: 2 }))).toEqual(['one']);
});

it('a history read reports that a version was never written only if the primary confirms it', () => {
  const voters = new Voters(log, { a: 0, b: 0, c: 0 });
  expect(value(voters.request('b', version(99)))).toEqual([]);
  expect(value(voters.request('b', version(3, 7)))).toEqual([]);
  voters.away.add('a');
  expect(value(voters.request('b', version(99)))).toBe('notApplied');
});

it('a history read pages back to the start of the log with bounded reads, regardless of entry size', () => {
  const large = 'x'.repeat(300_000);
  const entries = Array.from({ length: 3_000 }, (_, at) =>
    entryOf(at + 1, at % 100 === 0 ? 'k' : 'other', at > 1_000 && at < 1_020 ? large : String(at)),
  );
  const voters = new Voters(entries, { a: 1_650, b: 1_010, c: 500 });
  const reported: string[] = [];
  for (let throughSeq = 0; ;) {
    const page = voters.request('b', { throughSeq, limit: 4 });
    if (page?.type !== 'found') throw new Error(page?.type);
    reported.push(...(value(page) as string[]));
    if (page.nextSeq === 0) break;
    throughSeq = page.nextSeq;
  }
  expect(reported).toEqual(Array.from({ length: 25 }, (_, at) => String(2_900 - at * 100)));
  expect(Math.max(...voters.reads.map(({ bytesMax }) => bytesMax))).toBeLessThanOrEqual(1024 * 1024);
});
