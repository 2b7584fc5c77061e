/**
 * Tests key listing across workers: regardless of where keys are stored, the concatenated pages equal the
 * sorted list of keys.
 */
import { afterEach, describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { defaultLimits } from '../../../core/limits.js';
import { setThresholds } from '../../../core/performance-thresholds.js';
import { peerFrameCodec, type PeerMessage } from '../../../core/protocol/messages/peer-message.js';
import type { RangeQuery, RangeResult } from '../../../core/protocol/model/range-query.js';
import { unreadKeyRange, rangeOfPrefix } from '../../../core/protocol/model/key-range.js';
import { decode, encode } from '../../../core/protocol/wire/wire.js';
import { partitionOf } from '../../../core/ring/hash.js';
import type { RingRecord, WorkerId } from '../../../core/ring/ring-record.js';
import { Gateway } from '../../../node/cluster/coordinator/gateway.js';
import type { LocalReplicas } from '../../../node/ports.js';
import type { ModelRow } from '../../simulation/storage/model-table.js';
import { readModelRange } from '../../simulation/storage/model-range.js';
import '../../support/property-seed.js';
import { buildRing } from '../../support/ring-builder.js';
import { unpackRows } from '../../../core/protocol/wire/packed-rows.js';
import { createBudget } from '../../support/memory-budget.js';

const bytes = (text: string) => new TextEncoder().encode(text);
const workers = ['a', 'b', 'c'];
const partitionCount = 8;

/** Workers with in-memory partitions, connected through the real wire encoding. */
class Cluster {
  now = 1_000;
  /** Number of rows that all workers have read from their tables. */
  rowsRead = 0;
  /** Duration of each table read, in milliseconds. */
  readMs = 0;
  readonly gateways = new Map<WorkerId, Gateway>();
  readonly refusing = new Set<WorkerId>();
  /** Decides whether a partition rejects one read of its primary. */
  rejects: (partition: number) => boolean = () => false;
  readonly silent = new Set<WorkerId>();
  private readonly partitions = new Map<number, Map<string, ModelRow>>();
  private readonly work: (() => void)[] = [];
  private readonly ring: RingRecord;

  constructor(keys: readonly string[], valueBytes = 3) {
    const base = buildRing(1, 3, 'a');
    const record = base.partitions[0];
    if (record === undefined) throw new Error('a ring has partitions');
    this.ring = {
      ...base,
      partitionCount,
      partitions: Array.from({ length: partitionCount }, (_, partition) => ({
        ...record,
        primary: { ...record.primary, id: workers[partition % workers.length] ?? 'a' },
      })),
    };
    for (const [index, name] of keys.entries()) this.put(name, index + 1, valueBytes);
    for (const id of workers) this.gateways.set(id, this.gateway(id));
  }

  put(name: string, seq: number, valueBytes = 3): void {
    const partition = partitionOf(bytes(name), partitionCount);
    const rows = this.partitions.get(partition) ?? new Map<string, ModelRow>();
    this.partitions.set(partition, rows);
    const value = new Uint8Array(valueBytes).fill(120);
    const row = {
      key: bytes(name),
      epoch: 1,
      seq,
      contentType: '',
      value,
      metadata: undefined,
      corrupt: false,
    };
    rows.set(Buffer.from(name).toString('latin1'), row);
  }

  private gateway(id: WorkerId): Gateway {
    return new Gateway({
      memory: createBudget(),
      bootId: id,
      id,
      limits: defaultLimits,
      clock: { now: () => this.now, wall: () => 1_700_000_000_000 + this.now },
      local: this.replicas(id),
      send: (peer, message) => this.send(id, peer, message),
      isConnected: () => true,
      defer: (run) => this.work.push(run),
      checksum: () => 0,
    });
  }

  private replicas(id: WorkerId): LocalReplicas {
    const isPrimary = (partition: number) =>
      this.ring.partitions[partition]?.primary.id === id && !this.refusing.has(id);
    const moved = { type: 'notApplied', reason: 'moved', detail: 'not here' } as const;
    return {
      ring: () => this.ring,
      write: () => undefined,
      readChanges: () => undefined,
      readHistory: () => undefined,
      awaitCommit: () => undefined,
      lockState: () => 'unlocked',
      scanDeadlines: () => null,
      onDeadlineCommitted: () => undefined,
      logTime: () => null,
      read: () => undefined,
      readRange: (requested, read, done) => {
        this.now += this.readMs;
        const numbers = requested.map(({ partition }) => partition);
        const stored = numbers.map(
          (partition) => this.partitions.get(partition) ?? new Map<string, ModelRow>(),
        );
        const found = readModelRange(
          stored.map((rows) => ({ rows, appliedSeq: 0 })),
          read,
        );
        if (found !== 'corrupt') this.rowsRead += found.count;
        const partitions = numbers.filter((partition) => !isPrimary(partition) || this.rejects(partition));
        const isFound = partitions.length === 0 && found !== 'corrupt';
        const response = () => done(isFound ? { type: 'found', ...found } : { ...moved, partitions });
        // Some reads respond asynchronously, like a primary that must confirm the read with its followers.
        if (numbers.every((partition) => partition % 2 === 0)) response();
        else this.work.push(response);
      },
    };
  }

  private send(from: WorkerId, to: WorkerId, message: PeerMessage): void {
    if (this.silent.has(to)) return;
    const frame = encode(peerFrameCodec, [message]);
    this.work.push(() => {
      for (const received of decode(peerFrameCodec, frame))
        this.gateways.get(to)?.peerMessage(from, received);
      // Overwrite the buffer, as a real connection does when it reads the next frame.
      frame.fill(0);
    });
  }

  /** Runs all pending work and advances time by `ms`. */
  pass(ms = 0): void {
    const end = this.now + ms;
    do {
      for (let run = this.work.shift(); run !== undefined; run = this.work.shift()) run();
      this.now += 50;
      for (const gateway of this.gateways.values()) gateway.tick();
    } while (this.now < end || this.work.length > 0);
  }

  request(changes: Partial<RangeQuery> & { text?: string } = {}): RangeResult {
    const { text = '', ...others } = changes;
    const prefix = bytes(text);
    const query: RangeQuery = {
      range: rangeOfPrefix(prefix),
      prefix,
      delimiter: new Uint8Array(0),
      wanted: 'keys',
      isReverse: false,
      limit: 1_000,
      bytesMax: 1_000_000,
      consistency: 'linearizable',
      ...others,
    };
    const results: RangeResult[] = [];
    this.gateways.get('a')?.list(query, (result) => results.push(result));
    this.pass(defaultLimits.requestDeadlineMs + 1_000);
    expect(results).toHaveLength(1);
    return results[0] ?? { type: 'notApplied', reason: 'unavailable', detail: 'no result' };
  }
}

function namesOf(result: RangeResult): string[] {
  if (result.type !== 'found') throw new Error(JSON.stringify(result));
  return unpackRows(result).map(({ key }) => Buffer.from(key).toString());
}

/** Reference implementation of delimiter grouping: collapses sorted keys to one level below `prefix`. */
function levelOf(sorted: readonly string[], prefix: string, delimiter: string): string[] {
  const names = sorted.map((name) => {
    const at = delimiter === '' ? -1 : name.indexOf(delimiter, prefix.length);
    return at < 0 ? name : name.slice(0, at + delimiter.length);
  });
  return names.filter((name, at) => name !== names[at - 1]);
}

const name = fc.stringMatching(/^[ab/{}é]{1,7}$/);

afterEach(() => setThresholds());

describe('a listing across all partitions', () => {
  it('pages through the sorted keys in both directions, with delimiters and values', async () => {
    const desired = fc.constantFrom('keys' as const, 'values' as const);
    const options = fc.record({
      prefix: fc.constantFrom('', 'a', 'a/', '{a}', 'é'),
      delimiter: fc.constantFrom('', '/'),
      limit: fc.integer({ min: 1, max: 9 }),
      bytesMax: fc.constantFrom(1, 20, 1_000_000),
      isReverse: fc.boolean(),
      wanted: desired,
      groupSize: fc.constantFrom(1, 2, 128),
      rejectedRead: fc.nat(30),
    });
    await fc.assert(
      fc.property(fc.uniqueArray(name, { maxLength: 60 }), options, (keys, requested) => {
        const { prefix, delimiter, isReverse, groupSize, rejectedRead, ...others } = requested;
        setThresholds({ listingPartitionsPerStep: groupSize });
        const cluster = new Cluster(keys);
        // A partition can reject a read after it has already contributed rows to the page.
        let reads = 0;
        cluster.rejects = () => reads++ === rejectedRead;
        const sorted = keys
          .filter((key) => key.startsWith(prefix))
          .sort((one, other) => Buffer.compare(Buffer.from(one), Buffer.from(other)));
        const expected = levelOf(sorted, prefix, delimiter);
        if (isReverse) expected.reverse();
        const seen: string[] = [];
        let range = rangeOfPrefix(bytes(prefix));
        for (let pages = 0; pages <= expected.length; pages += 1) {
          const query = { ...others, isReverse, range, delimiter: bytes(delimiter) };
          const result = cluster.request({ text: prefix, ...query });
          seen.push(...namesOf(result));
          if (result.type !== 'found' || result.next === null) break;
          expect(result.count).toBeGreaterThan(0);
          range = unreadKeyRange(range, result.next, isReverse);
        }
        expect(seen).toEqual(expected);
      }),
      { numRuns: 150 },
    );
  });

  it('fills the page when more keys remain', () => {
    const keys = Array.from({ length: 500 }, (_, index) => `key-${index}`);
    const result = new Cluster(keys).request({ limit: 100 });
    expect(namesOf(result)).toEqual([...keys].sort().slice(0, 100));
  });

  it('reads only the missing rows if the first reads do not fill the page', () => {
    setThresholds({ listingPartitionsPerStep: 1 });
    const cluster = new Cluster(Array.from({ length: 500 }, (_, index) => `{tag}${index}`));
    expect(namesOf(cluster.request({ limit: 100 }))).toHaveLength(100);
    expect(cluster.rowsRead).toBe(100);
  });

  it('ends the page early if memory runs out, and rejects it if it has no rows yet', () => {
    setThresholds({ listingResponseBytes: 1_000 });
    const keys = Array.from({ length: 50 }, (_, index) => `key-${index}`).sort();
    const cluster = new Cluster(keys, 1_000);
    const within = (free: number) => cluster.request({ wanted: 'values', reserve: (held) => held <= free });
    expect(namesOf(within(10_000))).toEqual(keys.slice(0, 7));
    expect(within(10_000)).toMatchObject({ after: bytes(keys[6] ?? '') });
    expect(within(2_000)).toMatchObject({ type: 'notApplied', reason: 'overloaded' });
  });

  it('ends a page of many directories before the deadline if reads are slow', () => {
    const directories = Array.from({ length: 400 }, (_, index) => `{tag}${index}/`).sort();
    const cluster = new Cluster(
      directories.flatMap((path) => Array.from({ length: 6 }, (_, at) => `${path}${at}`)),
    );
    const query = { text: '{tag}', delimiter: bytes('/') };
    expect(namesOf(cluster.request(query))).toEqual(directories);
    cluster.readMs = defaultLimits.requestDeadlineMs / 100;
    const page = cluster.request(query);
    const names = namesOf(page);
    expect(names).toEqual(directories.slice(0, names.length));
    expect(page).toMatchObject({ after: bytes(names.at(-1) ?? '') });
  });

  it('counts keys without returning them', () => {
    const keys = Array.from({ length: 300 }, (_, index) => `${index % 2}/${index}`);
    expect(new Cluster(keys).request({ text: '1/', wanted: 'count' })).toMatchObject({
      count: 150,
      packed: new Uint8Array(0),
    });
  });
});

describe('a listing with an unavailable worker', () => {
  const keys = Array.from({ length: 40 }, (_, index) => `key-${index}`);

  it('fails with the reason instead of omitting keys', () => {
    const cluster = new Cluster(keys);
    cluster.refusing.add('b');
    expect(cluster.request()).toEqual({ type: 'notApplied', reason: 'moved', detail: 'not here' });
    cluster.refusing.clear();
    cluster.silent.add('c');
    expect(cluster.request()).toMatchObject({ type: 'notApplied', reason: 'unavailable' });
  });

  it('stays on the local replica for all rounds of an eventual listing', () => {
    setThresholds({ listingResponseBytes: 1 });
    const tags = keys.map((key) => `{${key}}`);
    const text = tags.find((tag) => partitionOf(bytes(tag), partitionCount) === 0) ?? '';
    const cluster = new Cluster(keys.map((key) => text + key));
    cluster.silent.add('b').add('c');
    expect(namesOf(cluster.request({ text, wanted: 'values', consistency: 'eventual' }))).toHaveLength(40);
  });

  it('is retried and succeeds when the worker recovers', () => {
    const cluster = new Cluster(keys);
    cluster.refusing.add('b');
    const results: RangeResult[] = [];
    const query = { prefix: bytes(''), delimiter: bytes(''), wanted: 'keys', isReverse: false } as const;
    const rest = { limit: 1_000, bytesMax: 1_000, consistency: 'linearizable' } as const;
    cluster.gateways.get('a')?.list({ range: rangeOfPrefix(bytes('')), ...query, ...rest }, (result) => {
      results.push(result);
    });
    cluster.pass(1_000);
    expect(results).toEqual([]);
    cluster.refusing.clear();
    cluster.pass(1_000);
    expect(results.map(namesOf)).toEqual([[...keys].sort()]);
  });
});
