/**
 * Defines the API operations that are benchmarked against etcd, and their targets. For every unit, a ratio
 * above 1 means that Kvorum is better.
 */
import { drive } from './drive.js';
import type { Load } from './drive.js';
import type { Subject } from './subject.js';
import { costOfWatchers, timeToEvent } from './watching.js';

export type Unit = 'a second' | 'ms' | 'µs of processor time' | 'KB of memory';

export interface Row {
  what: string;
  unit: Unit;
  /** Minimum required ratio relative to etcd. */
  target: number;
}

export interface Figure {
  value: number;
  /** Server CPU time per operation, in microseconds, or null if only `value` is measured. */
  cpuMicros: number | null;
  /** Number of failed calls, which are excluded from `value`. */
  failed: number;
}

/** A measurement that produces one or more rows of the result table. */
export interface Probe {
  rows: readonly Row[];
  /** Whether to run only in the first round. Used for slow probes whose results vary little over time. */
  isOnce: boolean;
  /** Returns one figure per entry of `rows`. */
  measure(subject: Subject, shape: Shape): Promise<Figure[]>;
}

export interface Shape {
  /** Duration of one measurement. */
  seconds: number;
  watchers: number;
}

export const pagedKeys = 20_000;
export const pagedPrefixes = { everywhere: 'page/', oneTag: '{page}/' };
export const value = Buffer.alloc(256, 'v');

const hundred = 100;
const thousand = 1_000;
const writtenKeys = 20_000;
const tags = 500;
/**
 * Lead-in for writes, in seconds. Applying committed entries can be deferred for four seconds, so table
 * writes take that long to reach the rate of log writes.
 */
const leadOfWrites = 4;
const leadOfOthers = 0.3;

export function pagedKey(prefix: string, index: number): string {
  return prefix + String(index).padStart(8, '0');
}

const random = (count: number) => Math.floor(Math.random() * count);

export const probes: readonly Probe[] = [
  page('a page of 100 keys, over all partitions', 0.7, pagedPrefixes.everywhere, hundred),
  page('a page of 1,000 keys, over all partitions', 1, pagedPrefixes.everywhere, thousand),
  page('a page of 1,000 keys of one `{tag}`', 5, pagedPrefixes.oneTag, thousand),
  {
    rows: [{ what: 'one client, from write to event, p50', unit: 'ms', target: 1 }],
    isOnce: false,
    async measure(subject, { seconds }) {
      return [{ value: await timeToEvent(subject, seconds), cpuMicros: null, failed: 0 }];
    },
  },
  rate(
    { what: '100 independent writes: one batch, single puts', target: 3 },
    {
      ...{ clients: 8, operations: hundred, leadSeconds: leadOfWrites },
      prepare: (caller) => () => {
        const keys = Array.from({ length: hundred }, () => `write/${random(writtenKeys)}`);
        return caller.putEach(keys, value);
      },
    },
  ),
  rate(
    { what: '100 writes in one `{tag}`: transactions', target: 0.8 },
    {
      ...{ clients: 8, operations: hundred, leadSeconds: leadOfOthers },
      prepare: (caller) => () => {
        const tag = random(tags);
        return caller.putTogether(
          Array.from({ length: hundred }, (_, index) => `{${tag}}/${index}`),
          value,
        );
      },
    },
  ),
  rate(
    { what: 'renewals of a lease, one by one', target: 0.2 },
    {
      ...{ clients: 64, operations: 1, leadSeconds: leadOfOthers },
      async prepare(caller, client) {
        const key = `held/${client}`;
        await caller.hold([key]);
        return () => caller.renew(key);
      },
    },
  ),
  rate(
    { what: 'renewals of leases, 1,000 at once', target: 0.7 },
    {
      ...{ clients: 4, operations: thousand, leadSeconds: leadOfOthers },
      async prepare(caller, client) {
        await caller.hold(Array.from({ length: thousand }, (_, index) => `held/${client}/${index}`));
        return () => caller.renewAll();
      },
    },
  ),
  {
    rows: [
      { what: 'many watchers of one key: an event for one', unit: 'µs of processor time', target: 2 },
      { what: 'many watchers of one key: one of them', unit: 'KB of memory', target: 4 },
    ],
    isOnce: true,
    async measure(subject, { watchers }) {
      const { cpuMicros, kilobytes } = await costOfWatchers(subject, watchers);
      return [cpuMicros, kilobytes].map((cost) => ({ value: cost, cpuMicros: null, failed: 0 }));
    },
  },
];

function rate(row: Omit<Row, 'unit'>, load: Omit<Load, 'seconds'>): Probe {
  return {
    rows: [{ ...row, unit: 'a second' }],
    isOnce: false,
    async measure(subject, { seconds }) {
      const { perSecond, ...rest } = await drive(subject, { ...load, seconds });
      return [{ value: perSecond, ...rest }];
    },
  };
}

function page(what: string, target: number, prefix: string, limit: number): Probe {
  return rate(
    { what, target },
    {
      ...{ clients: 8, operations: 1, leadSeconds: leadOfOthers },
      prepare: (caller) => async () => {
        const rows = await caller.page(prefix, pagedKey(prefix, random(pagedKeys - limit - 1)), limit);
        if (rows !== limit) throw new Error(`a page had ${rows} rows instead of ${limit}`);
      },
    },
  );
}
