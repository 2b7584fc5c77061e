/**
 * Expiry sweeper: deletes expired keys and releases expired job claims in the partitions that this worker
 * leads.
 *
 * Expiry times are stored in a time-ordered index in the same partition as their keys. The sweeper keeps only
 * its scan schedule in memory, so a new primary resumes where the previous one stopped. Partitions without
 * expiry times are not scanned periodically.
 */
import {
  clockTickPlaceholderKey,
  expiryIndexKey,
  parseExpiryIndexKey,
  isExpiryIndexKey,
} from '../../../core/protocol/model/expiry.js';
import type { WriteOperation } from '../../../core/protocol/model/operation.js';
import { claimNameToJobKey } from '../../../core/protocol/model/queue.js';
import type { TransactionOperation } from '../../../core/protocol/model/transaction-operations.js';
import { encodeTransaction } from '../../../core/protocol/model/transaction.js';
import type { Change } from '../../../core/protocol/wire/log-entry-changes.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { thresholds } from '../../../core/performance-thresholds.js';
import type { Clock, LocalReplicas } from '../../ports.js';
import { ClockCheckpoints } from './clock-checkpoints.js';
import type { PartitionRangeRead, RangeRow } from '../../../core/protocol/messages/range-read.js';
import type { RangeReadCallback } from '../../../core/replication/primary/range-reads.js';
import { interceptWrites } from '../intercept-writes.js';

const retryMs = 500;
/** Delay added to each expiry time, so that keys that expire close together are deleted in one batch. */
const batchDelayMs = 100;
const expiryIndexRange = {
  start: expiryIndexKey(0, new Uint8Array(0)),
  end: expiryIndexKey(Number.MAX_SAFE_INTEGER, new Uint8Array(0)),
};

/** A key or job claim whose expiry time `at` has passed. */
interface DueKey {
  at: number;
  key: Uint8Array;
}

export class ExpirySweeper {
  /**
   * For each partition, when to next scan it for expired keys. Partitions without expiring keys have no
   * entry.
   */
  private readonly scanAt = new Map<number, number>();
  /** Current epoch of each partition that this worker leads. */
  private readonly ledEpochs = new Map<number, number>();
  /**
   * This worker's replicas, wrapped so that the TTL sweeper sees every write. Other components must write
   * through this wrapper. When a write sets a TTL, the wrapper schedules a scan for expired keys.
   */
  readonly replicas: LocalReplicas;
  readonly clockCheckpoints: ClockCheckpoints;
  /** The number of expired keys that were locked in each partition's last scan. The next one reads past them. */
  private readonly lockedCounts = new Map<number, number>();
  /** The partitions in which a write that expires locked keys is waiting for their locks. */
  private readonly awaitingLocks = new Set<number>();

  constructor(
    private readonly id: WorkerId,
    private readonly clock: Clock,
    private readonly local: LocalReplicas,
  ) {
    this.clockCheckpoints = new ClockCheckpoints(clock, (partition) => this.checkpointClock(partition));
    local.onTransactionChanges((partition, changes) => this.onTransactionChanges(partition, changes));
    this.replicas = interceptWrites(local, (partition, epoch, operation, done) => {
      if (operation.type !== 'transaction') return local.write(partition, epoch, operation, done);
      local.write(partition, epoch, operation, (outcome) => {
        if (outcome.type === 'applied' && operation.isCrossPartition !== true)
          this.onWrite(partition, operation);
        done(outcome);
      });
    });
  }

  /**
   * Handles a new ring configuration. Updates the set of partitions whose primary is this worker, and
   * schedules a scan for expired keys in each of them that has a new replication epoch.
   */
  ringChanged(): void {
    this.clockCheckpoints.expedite();
    for (const [partition, { epoch, primary }] of this.local.ring()?.partitions.entries() ?? []) {
      if (primary.id !== this.id) {
        this.ledEpochs.delete(partition);
        this.scanAt.delete(partition);
        this.clockCheckpoints.setEnabled(partition, false);
      } else if (this.ledEpochs.get(partition) !== epoch) {
        this.ledEpochs.set(partition, epoch);
        this.scanAt.set(partition, this.clock.now());
      }
    }
  }

  tick(): void {
    this.clockCheckpoints.tick();
    if (this.scanAt.size === 0) return;
    const now = this.clock.now();
    for (const [partition, scanAt] of [...this.scanAt]) if (scanAt <= now) this.scan(partition);
  }

  private onWrite(partition: number, { transaction }: WriteOperation): void {
    for (const operation of transaction?.operations ?? []) {
      const dueInMs = earliestDeadlineMs(operation);
      if (dueInMs !== null) this.addedDeadline(partition, dueInMs);
    }
  }

  private onTransactionChanges(partition: number, changes: readonly Change[]): void {
    for (const { kind, key } of changes) {
      if (kind === 'delete') continue;
      const logTime = isExpiryIndexKey(key) ? this.local.logTime(partition) : null;
      if (logTime !== null) this.addedDeadline(partition, parseExpiryIndexKey(key).at - logTime);
    }
  }

  private addedDeadline(partition: number, dueInMs: number): void {
    this.scheduleScan(partition, dueInMs + batchDelayMs);
    this.clockCheckpoints.setEnabled(partition, this.ledEpochs.has(partition));
  }

  private checkpointClock(partition: number): void {
    const epoch = this.ledEpochs.get(partition);
    if (epoch === undefined) return;
    const key = clockTickPlaceholderKey;
    const operation: TransactionOperation = { type: 'checkpointClock', key };
    this.local.write(partition, epoch, toInternalTransaction([operation]), () => undefined);
  }

  private scheduleScan(partition: number, ms: number): void {
    if (!this.ledEpochs.has(partition)) return;
    const scanAt = this.clock.now() + ms;
    this.scanAt.set(partition, Math.min(scanAt, this.scanAt.get(partition) ?? Infinity));
  }

  private scan(partition: number): void {
    const epoch = this.ledEpochs.get(partition);
    const logTime = this.local.logTime(partition);
    // Any expiry time written from here on schedules a new scan.
    this.scanAt.delete(partition);
    if (epoch === undefined) return;
    if (logTime === null) return this.scheduleScan(partition, retryMs);
    // An eventual read suffices: the primary's replica has all committed entries, and each key is rechecked
    // before deletion.
    const limit = thresholds.expiredKeysPerWrite + (this.lockedCounts.get(partition) ?? 0);
    const read = { range: expiryIndexRange, consistency: 'eventual', limit } as const;
    scanRangeUpToLimit(this.local, partition, epoch, read, (outcome) => {
      if (outcome.type === 'notApplied') return this.scheduleScan(partition, retryMs);
      const deadlines = outcome.rows.map(({ key }) => parseExpiryIndexKey(key));
      const due = deadlines.filter(({ at }) => at <= logTime);
      const next = deadlines[due.length];
      // A TTL that was written during this read has scheduled another scan.
      const hasDeadlines = deadlines.length > 0 || this.scanAt.has(partition);
      this.clockCheckpoints.setEnabled(partition, hasDeadlines && this.ledEpochs.has(partition));
      this.lockedCounts.delete(partition);
      if (due.length > 0) return this.expire(partition, epoch, due);
      if (next !== undefined) this.scheduleScan(partition, next.at - logTime + batchDelayMs);
    });
  }

  /**
   * Expires keys and schedules the next scan. Keys that a cross-partition transaction has locked get a write of
   * their own, which waits its turn for the locks. They then neither delay the other keys nor outlive their TTL
   * by being locked at every scan.
   *
   * Keys with a stalled lock would block that write indefinitely. They are left to a later scan.
   */
  private expire(partition: number, epoch: number, due: readonly DueKey[]): void {
    const locked: DueKey[] = [];
    const unlocked: DueKey[] = [];
    for (const each of due) {
      const state = this.local.lockState(partition, each.key);
      if (state !== 'stalled') (state === 'locked' ? locked : unlocked).push(each);
    }
    if (due.length > unlocked.length) this.lockedCounts.set(partition, due.length - unlocked.length);
    if (locked.length > 0 && !this.awaitingLocks.has(partition)) {
      this.awaitingLocks.add(partition);
      this.deleteExpired(partition, epoch, locked, () => this.awaitingLocks.delete(partition));
    }
    if (unlocked.length === 0) return this.scheduleScan(partition, batchDelayMs);
    this.deleteExpired(partition, epoch, unlocked, (isDone) =>
      this.scheduleScan(partition, isDone ? 0 : retryMs),
    );
  }

  /**
   * Deletes the given expired keys and releases the expired job claims. The primary checks each expiry time
   * again when it executes the write, because the TTL may have been renewed.
   */
  private deleteExpired(
    partition: number,
    epoch: number,
    due: readonly DueKey[],
    done: (isDone: boolean) => void,
  ): void {
    const keys: TransactionOperation[] = [];
    const claims: TransactionOperation[] = [];
    // A scan returns at most twice its limit, which is higher after it has found locked keys.
    for (const { at, key } of due.slice(0, 2 * thresholds.expiredKeysPerWrite)) {
      const job = claimNameToJobKey(key);
      if (job === null) keys.push({ type: 'deleteExpired', key, expiresAt: at });
      else claims.push({ type: 'releaseExpired', key: job, expiresAt: at });
    }
    const batches = keys.length > 0 ? [keys] : [];
    for (let at = 0; at < claims.length; at += thresholds.expiredClaimsPerWrite)
      batches.push(claims.slice(at, at + thresholds.expiredClaimsPerWrite));
    let left = batches.length;
    let isDone = true;
    for (const operations of batches)
      this.local.write(partition, epoch, toInternalTransaction(operations), (outcome) => {
        isDone &&= outcome.type === 'applied' || outcome.type === 'unchanged';
        left -= 1;
        if (left === 0) done(isDone);
      });
  }
}

/**
 * Returns in how many milliseconds the earliest timer set by a transaction operation can expire, or null if
 * the operation sets no timer. A timer is a key's TTL, the timeout of a claim on a queued job, or a job's
 * delivery delay.
 */
function earliestDeadlineMs(operation: TransactionOperation): number | null {
  if (operation.type === 'claim') return operation.durationMs;
  // The primary computes the backoff of a released job. The next scan finds it.
  if (operation.type === 'release' || (operation.type === 'put' && operation.delayMs > 0)) return 0;
  if (operation.type === 'enqueue') return operation.delayMs > 0 ? operation.delayMs : null;
  return 'ttlMs' in operation && typeof operation.ttlMs === 'number' ? operation.ttlMs : null;
}

/** Wraps operations that the sweeper initiates in a transaction that can be submitted as a write. */
function toInternalTransaction(operations: TransactionOperation[]): WriteOperation {
  return {
    type: 'transaction',
    key: operations[0]?.key ?? new Uint8Array(0),
    value: encodeTransaction({ conditions: [], operations, reads: [] }),
    contentType: '',
    precondition: { type: 'none', versions: null },
    idempotencyKey: '',
  };
}

/**
 * Lists the first keys of a range in a local partition, reading repeatedly until it has at least `read.limit`
 * rows or reaches the end. It may return up to twice the limit.
 */
function scanRangeUpToLimit(
  local: LocalReplicas,
  partition: number,
  epoch: number,
  read: Pick<PartitionRangeRead, 'range' | 'consistency' | 'limit'>,
  done: RangeReadCallback,
  before: readonly RangeRow[] = [],
): void {
  const keysOnly = { wanted: 'keys', isReverse: false, bytesMax: 1 } as const;
  local.readRange([{ partition, epoch }], { ...read, ...keysOnly }, (outcome) => {
    if (outcome.type === 'notApplied') return done(outcome);
    const { next } = outcome;
    const rows = [...before, ...outcome.rows];
    if (next === null || rows.length >= read.limit) return done({ ...outcome, rows });
    const range = { ...read.range, start: next };
    scanRangeUpToLimit(local, partition, epoch, { ...read, range }, done, rows);
  });
}
