/**
 * The record of what applications asked the cluster and what they observed. It is the only input of the
 * checkers. All times are milliseconds on one true clock, not on the clocks of the applications.
 */
import type { Version } from '../../../core/protocol/model/operation.js';
import type { TransactionRecord } from './transaction-history.js';

/** The clocks of workers may run this much faster or slower than true time. */
export const driftMax = 0.01;

export interface Interval {
  start: number;
  /** Infinity while the interval is open. */
  end: number;
}

/** One call that changes a key, including the retries of the client. */
export interface Write extends Interval {
  kind: 'put' | 'delete' | 'renew' | 'increment' | 'enqueue';
  /** For an enqueue, the name of the queue. */
  key: string;
  /** Unique in the history, so that an observed value identifies its write. */
  value?: string;
  /** The TTL that the write sets or renews. */
  ttlMs?: number;
  /** The write takes over an existing expiry time: `ttl=keep`, `update()` or an imported row. */
  keepsExpiry?: boolean;
  /** The delay of an appended job. */
  delayMs?: number;
  /** The version that the key must have, or that it must not exist. */
  condition?: Version | 'absent';
  /** `nothing` and `unknown` are the `applied` field of the error. `absent`: a delete found no key. */
  outcome: 'applied' | 'absent' | 'nothing' | 'unknown';
  version?: Version;
  /** The amount of an increment. Defaults to 1. */
  by?: number;
  /** The result of an increment. */
  count?: number;
  /** The transaction that this write is part of. */
  transaction?: TransactionRecord;
}

export interface Row {
  value: string;
  version: Version;
  /** The remaining TTL, if the read reports it. */
  remainingMs?: number;
  /** Whether the key was reported with an expiry time. Undefined if the read does not report that. */
  expires?: boolean;
}

/** A linearizable observation of one key: a get, or a key in the range of a listing or an export. */
export interface Read extends Interval {
  key: string;
  /** Null if the key was absent. */
  row: Row | null;
}

/** An HTTP response with status 409 or 412 to one attempt of a write. */
export interface Rejection {
  value: string;
  code: string;
  applied: string;
  sentAt: number;
}

export interface WatchEvent {
  at: number;
  key: string;
  version: Version;
  /** Null for a delete. */
  value: string | null;
  expired?: boolean;
}

/** A part of a watch that must have no gaps. It ends with a `reset` event or an error. */
export interface WatchSession extends Interval {
  watcher: string;
  prefix: string;
  /** The version of each key in the initial state; null if the watch did not request that state. */
  initial: Map<string, Version> | null;
  /** When the application learned that the watch was established. Infinity until then. */
  liveAt: number;
  events: WatchEvent[];
}

/** A period in which an application worked under a lock or a job claim, and its signal was not aborted. */
export interface Hold extends Interval {
  key: string;
  holder: string;
  token: Version;
  /** How long the client may take to notice the loss of the lock after its process was paused. */
  noticeMs: number;
  /** `withLock` resolved, which states that the lock was held throughout. */
  confirmed?: boolean;
}

export interface Delivery {
  key: string;
  value: string;
  version: Version;
  at: number;
  /** The attempt number and its limit. Undefined in a queue where consumers reset the count. */
  attempt?: { number: number; max: number } | undefined;
  /** The consumer has processed the job and may have deleted it. */
  finished: boolean;
}

export class History {
  readonly writes: Write[] = [];
  readonly reads: Read[] = [];
  readonly transactions: TransactionRecord[] = [];
  readonly rejections: Rejection[] = [];
  /** A range delete that failed has no end. */
  readonly rangeDeletes: (Interval & { prefix: string })[] = [];
  readonly watches: WatchSession[] = [];
  readonly holds: Hold[] = [];
  readonly deliveries: Delivery[] = [];
  /** Account balances that one transaction read. Transfers keep their sum at zero. */
  readonly balances: number[][] = [];
  /** Periods in which an application did not run, ordered by start. Without `actor`, none of them ran. */
  readonly pauses: (Interval & { actor?: string })[] = [];
  /** Periods in which a quorum of every partition was reachable. Time bounds count only these. */
  readonly healthy: Interval[] = [];
  /** Errors that no fault explains, such as a 400 or a `TypeError`. */
  readonly unexpectedErrors: string[] = [];
  /** The values of all keys after the last write; null until they have been read. */
  finalState: Map<string, string> | null = null;
  /** The local copies that mirrors and watchers held when `finalState` was read. */
  finalViews: { watcher: string; prefix: string; values: ReadonlyMap<string, string> }[] = [];

  /** Starts or ends a healthy period. */
  setHealthy(isHealthy: boolean, at: number): void {
    const last = this.healthy.at(-1);
    if (last?.end === Infinity) {
      if (!isHealthy) last.end = at;
    } else if (isHealthy) {
      this.healthy.push({ start: at, end: Infinity });
    }
  }
}

/** Returns the healthy time between two points in time. */
export function healthyMs({ healthy }: History, from: number, to: number): number {
  let total = 0;
  for (const { start, end } of healthy) total += Math.max(0, Math.min(end, to) - Math.max(start, from));
  return total;
}

export function parseVersion(text: string): Version {
  const [epoch = NaN, seq = NaN] = text.split('-').map(Number);
  if (Number.isNaN(epoch + seq)) throw new Error(`invalid version: ${JSON.stringify(text)}`);
  return { epoch, seq };
}

export function groupByKey<Item extends { key: string }>(items: Iterable<Item>): Map<string, Item[]> {
  const groups = new Map<string, Item[]>();
  for (const item of items) {
    const group = groups.get(item.key);
    if (group === undefined) groups.set(item.key, [item]);
    else group.push(item);
  }
  return groups;
}

/** Returns all reads, and each watch event as a read at an unknown time before its delivery. */
export function* observations({ reads, watches }: History): Generator<Read> {
  yield* reads;
  for (const { events } of watches) {
    for (const { at, key, version, value } of events)
      yield { key, start: -Infinity, end: at, row: value === null ? null : { value, version } };
  }
}
