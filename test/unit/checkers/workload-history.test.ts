/** Checks that each workload checker accepts a correct history and rejects a similar one with an anomaly. */
import { describe, expect, it } from '@jest/globals';
import { findViolations } from '../../support/workloads/checkers/index.js';
import {
  History,
  type Delivery,
  type Hold,
  type Row,
  type WatchEvent,
  type WatchSession,
  type Write,
} from '../../support/workloads/history.js';
import { prefixes } from '../../support/workloads/keys.js';

const now = 100_000;
const version = (seq: number) => ({ epoch: 1, seq });

/** Returns the checkers that reject a history. Unless stated otherwise, the cluster was always healthy. */
function rejectedBy(parts: Partial<History>): string[] {
  const defaults = { healthy: [{ start: 0, end: Infinity }], finalState: new Map() };
  return findViolations(Object.assign(new History(), defaults, parts), now).map(({ checker }) => checker);
}

/** Returns an acknowledged put of `v<seq>` to the key `k`, which starts at `seq` seconds. */
function put(seq: number, fields: Partial<Write> = {}): Write {
  const call = { start: 1_000 * seq, end: 1_000 * seq + 10, outcome: 'applied' } as const;
  return { kind: 'put', key: 'k', value: `v${seq}`, version: version(seq), ...call, ...fields };
}

function failed(seq: number, outcome: 'nothing' | 'unknown', fields: Partial<Write> = {}): Write {
  const write = put(seq, { outcome, ...fields });
  delete write.version;
  return write;
}

function read(at: number, seq: number | null, fields: Partial<Row> = {}, key = 'k') {
  const row = seq === null ? null : { value: `v${seq}`, version: version(seq), ...fields };
  return { key, start: at, end: at + 10, row };
}

function event(seq: number, fields: Partial<WatchEvent> = {}): WatchEvent {
  return { at: 1_000 * seq + 20, key: 'k', version: version(seq), value: `v${seq}`, ...fields };
}

function session(events: WatchEvent[], fields: Partial<WatchSession> = {}): WatchSession {
  return {
    watcher: 'w',
    prefix: 'k',
    initial: new Map(),
    start: 0,
    liveAt: 1,
    end: Infinity,
    events,
    ...fields,
  };
}

describe('the checkers of watch histories', () => {
  const writes = [put(1), put(2), put(3)];
  const all = [event(1), event(2), event(3)];

  it('accept watches that deliver every change, including a watch that starts later', () => {
    const late = session([event(3)], { initial: new Map([['k', version(2)]]), liveAt: 2_500 });
    expect(rejectedBy({ writes, watches: [session(all), late] })).toEqual([]);
  });

  it.each<[string, WatchSession]>([
    ['a duplicate', session([event(1), event(2), event(2), event(3)])],
    ['swapped events', session([event(2), event(1), event(3)])],
    ['an event that the initial state contained', session(all, { initial: new Map([['k', version(1)]]) })],
    ['a key outside the prefix', session(all, { prefix: 'other' })],
  ])('reject %s', (_title, watch) => {
    expect(rejectedBy({ writes, watches: [watch] })).toContain('watch order');
  });

  it.each<[string, WatchEvent[]]>([
    ['a skipped first change', [event(2), event(3)]],
    ['a gap', [event(1), event(3)]],
    ['a wrong value', [event(1), event(2, { value: 'other' }), event(3)]],
  ])('reject %s', (_title, events) => {
    expect(rejectedBy({ writes, watches: [session(events)] })).toContain('watch completeness');
  });

  it('reject a watch that misses a change that another watch delivered', () => {
    const history = {
      writes: [put(1), failed(2, 'unknown'), put(3)],
      watches: [session([event(1), event(3)])],
    };
    expect(rejectedBy(history)).toEqual([]);
    expect(rejectedBy({ ...history, watches: [...history.watches, session(all)] })).toEqual([
      'watch completeness',
    ]);
  });

  it('reject an open watch that delivers a change late or never while the cluster is healthy', () => {
    const silent = session([event(1), event(2)]);
    const slow = session([event(1), event(2), event(3, { at: 60_000 })]);
    expect(rejectedBy({ writes, watches: [silent] })).toEqual(['watch freshness']);
    expect(rejectedBy({ writes, watches: [slow] })).toEqual(['watch freshness']);
    expect(rejectedBy({ writes, watches: [{ ...silent, end: 60_000 }] })).toEqual(['watch freshness']);
    expect(rejectedBy({ writes, watches: [{ ...silent, end: 10_000 }] })).toEqual([]);
    expect(rejectedBy({ writes, watches: [slow], healthy: [{ start: 50_000, end: Infinity }] })).toEqual([]);
  });

  it('reject a watch that never delivers its initial state', () => {
    expect(rejectedBy({ watches: [session([], { liveAt: Infinity })] })).toEqual(['watch freshness']);
  });

  it('reject a run in which a watcher’s final copy of the keys differs from the stored keys', () => {
    const finalState = new Map(Object.entries({ k1: 'new', other: 'x' }));
    const check = (values: Record<string, string>) =>
      rejectedBy({
        finalState,
        finalViews: [{ watcher: 'w', prefix: 'k', values: new Map(Object.entries(values)) }],
      });
    expect(check({ k1: 'new' })).toEqual([]);
    expect(check({ k1: 'old' })).toEqual(['watch state']);
    expect(check({})).toEqual(['watch state']);
    expect(check({ k1: 'new', k2: 'deleted' })).toEqual(['watch state']);
    expect(rejectedBy({ finalState: null })).toEqual(['watch state']);
  });
});

describe('TTL checkers', () => {
  const created = put(1, { ttlMs: 10_000 });
  const writes = [created];
  const renewal: Write = {
    kind: 'renew',
    key: 'k',
    ttlMs: 10_000,
    start: 8_000,
    end: 8_010,
    outcome: 'applied',
  };

  it('accept a key that expires on time', () => {
    const reads = [
      read(500, null),
      read(6_000, 1, { expires: true, remainingMs: 5_000 }),
      read(11_100, null),
    ];
    expect(rejectedBy({ writes, reads })).toEqual([]);
  });

  it('reject an early expiry that a read or a watch observes', () => {
    const expiry = event(2, { at: 9_000, value: null, expired: true });
    expect(rejectedBy({ writes, reads: [read(9_000, null)] })).toEqual(['TTL early']);
    expect(rejectedBy({ writes, watches: [session([event(1), expiry])] })).toEqual(['TTL early']);
  });

  it('expect a renewal to extend the TTL only if the renewal was acknowledged', () => {
    const reads = [read(12_000, null)];
    expect(rejectedBy({ writes: [created, renewal], reads })).toEqual(['TTL early']);
    expect(rejectedBy({ writes: [created, { ...renewal, outcome: 'unknown' }], reads })).toEqual([]);
  });

  it('reject the loss of a permanent key, unless a range delete explains it', () => {
    const history = { writes: [put(1)], reads: [read(50_000, null)] };
    expect(rejectedBy(history)).toEqual(['TTL early']);
    expect(rejectedBy({ ...history, rangeDeletes: [{ prefix: 'k', start: 2_000, end: Infinity }] })).toEqual(
      [],
    );
  });

  it('report a violation if a key loses its TTL although no write removed it', () => {
    const reads = [read(3_000, 2, { expires: false })];
    expect(rejectedBy({ writes: [created, put(2, { keepsExpiry: true })], reads })).toEqual(['TTL dropped']);
    expect(rejectedBy({ writes: [created, put(2)], reads })).toEqual([]);
  });

  it('reject a late expiry, unless a renewal or an outage explains it', () => {
    const reads = [read(17_000, 1)];
    expect(rejectedBy({ writes, reads })).toEqual(['TTL late']);
    expect(rejectedBy({ writes: [created, renewal], reads })).toEqual([]);
    expect(rejectedBy({ writes, reads, healthy: [{ start: 6_000, end: Infinity }] })).toEqual([]);
  });

  it('reject a TTL that a restart has reset', () => {
    const healthy = [
      { start: 0, end: 10_000 },
      { start: 11_000, end: Infinity },
    ];
    const check = (remainingMs: number) =>
      rejectedBy({ writes, healthy, reads: [read(11_000, 1, { remainingMs })] });
    expect(check(5_000)).toEqual([]);
    expect(check(10_000)).toEqual(['TTL late']);
  });
});

describe('the checker of mutual exclusion for locks', () => {
  const hold = (holder: string, seq: number, start: number, end: number): Hold => {
    return { key: 'lock', holder, token: version(seq), start, end, noticeMs: 10 };
  };
  const second = hold('b', 2, 100, 200);

  it('accepts lock holders that do not overlap', () => {
    expect(rejectedBy({ holds: [hold('a', 1, 0, 100), second] })).toEqual([]);
  });

  it.each<[string, Hold]>([
    ['an overlap', hold('a', 1, 0, 101)],
    ['a decreasing token', hold('a', 1, 300, 400)],
    ['a repeated token', hold('a', 2, 0, 50)],
  ])('rejects %s', (_title, other) => {
    expect(rejectedBy({ holds: [other, second] })).toEqual(['lock exclusion']);
  });

  it('allows two holders of a lock to overlap only if the first was paused and then reports that it lost the lock', () => {
    const check = (first: Hold, actor = 'a') =>
      rejectedBy({ holds: [first, second], pauses: [{ actor, start: 50, end: 150 }] });
    expect(check(hold('a', 1, 0, 160))).toEqual([]);
    expect(check(hold('a', 1, 0, 161))).toEqual(['lock exclusion']);
    expect(check(hold('a', 1, 0, 160), 'b')).toEqual(['lock exclusion']);
    expect(check({ ...hold('a', 1, 0, 160), confirmed: true })).toEqual(['lock exclusion']);
  });
});

describe('the checkers of job queue histories', () => {
  const writes = [put(1, { kind: 'enqueue', key: 'q/', delayMs: 1_000 })];
  const finalState = new Map([['q/~dead/1', 'v1']]);
  const delivery = (number: number, fields: Partial<Delivery> = {}): Delivery => {
    const attempt = { number, max: 2 };
    return {
      key: 'q/1',
      value: 'v1',
      version: version(10 + number),
      at: 3_000,
      attempt,
      finished: false,
      ...fields,
    };
  };

  it('accept a job that was completed, is still in the queue, or whose enqueue was never acknowledged', () => {
    expect(rejectedBy({ writes, deliveries: [delivery(1), delivery(2, { finished: true })] })).toEqual([]);
    expect(rejectedBy({ writes, deliveries: [delivery(2), delivery(1)], finalState })).toEqual([]);
    expect(rejectedBy({ writes: [failed(1, 'unknown', { kind: 'enqueue' })] })).toEqual([]);
  });

  it('reject a job that disappears from the queue without being completed', () => {
    expect(rejectedBy({ writes, deliveries: [delivery(1)] })).toEqual(['lost job']);
  });

  it.each<[string, Delivery, string]>([
    ['a job that was stored twice', delivery(2, { key: 'q/2' }), 'job claims'],
    ['two claims with one version', delivery(2, { version: version(11) }), 'job claims'],
    [
      'a claim that keeps the version of the enqueue',
      delivery(0, { version: version(1), attempt: undefined }),
      'job claims',
    ],
    ['an attempt that is not counted', delivery(1, { version: version(12) }), 'job attempts'],
    ['an attempt above the limit', delivery(3), 'job attempts'],
    ['a delivery before the delay has passed', delivery(2, { at: 1_500 }), 'job attempts'],
  ])('reject %s', (_title, next, checker) => {
    expect(rejectedBy({ writes, deliveries: [delivery(1), next], finalState })).toEqual([checker]);
  });
});

describe('the checkers of recorded client reads and writes', () => {
  it('report a violation if the client says that a write was not applied, but its value was read', () => {
    expect(rejectedBy({ writes: [failed(1, 'unknown')], reads: [read(2_000, 1)] })).toEqual([]);
    expect(rejectedBy({ writes: [failed(1, 'nothing')], reads: [read(2_000, 1)] })).toEqual([
      'applied field',
    ]);
    expect(rejectedBy({ writes: [failed(1, 'nothing')], watches: [session([event(1)])] })).toEqual([
      'applied field',
    ]);
  });

  it('report a violation if the server responds “not applied” to the retry of a write that was applied', () => {
    const check = (sentAt: number, fields: Partial<Write> = {}, applied = 'nothing') =>
      rejectedBy({
        writes: [failed(1, 'unknown', fields)],
        reads: [read(2_000, 1)],
        rejections: [{ value: 'v1', code: 'ttl-expired', applied, sentAt }],
      });
    expect(check(1_500)).toEqual(['applied field']);
    expect(check(3_000, { condition: 'absent' })).toEqual(['applied field']);
    expect(check(1_500, { condition: 'absent' })).toEqual([]);
    expect(check(3_000, { condition: 'absent' }, 'unknown')).toEqual([]);
    expect(check(3_000, {}, 'unknown')).toEqual(['applied field']);
  });

  it('report a violation if a counter increment is lost or applied twice, or if two increments return the same value', () => {
    const increment = (outcome: Write['outcome'], count = 0): Write => {
      return { kind: 'increment', key: 'n', start: 0, end: 1, outcome, count };
    };
    const writes = [increment('applied', 1), increment('unknown'), increment('nothing')];
    const check = (final: string, calls = writes) =>
      rejectedBy({ writes: calls, finalState: new Map([['n', final]]) });
    expect(['0', '1', '2', '3'].map((final) => check(final))).toEqual([['counters'], [], [], ['counters']]);
    expect(check('2', [...writes, increment('applied', 1)])).toEqual(['counters']);
  });

  it('report a violation if a transaction reads a half-applied transfer between two keys', () => {
    expect(rejectedBy({ balances: [[5, -5]] })).toEqual([]);
    expect(rejectedBy({ balances: [[5, 0]] })).toEqual(['transactions']);
  });

  it('report a violation if a value is still readable after a range delete that covers its key', () => {
    const check = (start: number, end: number) =>
      rejectedBy({ writes: [put(1)], reads: [read(5_000, 1)], rangeDeletes: [{ prefix: 'k', start, end }] });
    expect(check(2_000, 3_000)).toEqual(['range delete']);
    expect(check(1_005, 3_000)).toEqual([]);
    expect(check(2_000, Infinity)).toEqual([]);
  });

  it('report a violation if a read returns a value that was overwritten before the read started', () => {
    const key = `${prefixes.registers}1`;
    const writes = [put(1, { key }), put(2, { key })];
    expect(rejectedBy({ writes, reads: [read(2_005, 1, {}, key)] })).toEqual([]);
    expect(rejectedBy({ writes, reads: [read(3_000, 1, {}, key)] })).toEqual(['linearizability']);
  });

  it('report a violation if a client receives an unexpected error, such as a TypeError', () => {
    expect(rejectedBy({ unexpectedErrors: ['TypeError'] })).toEqual(['client error']);
  });
});
