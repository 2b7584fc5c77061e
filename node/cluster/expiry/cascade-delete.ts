/**
 * Implements cascading deletes. A key can be written with another key as its owner, and must then be deleted
 * together with that owner. Such a key is called a dependent.
 *
 * The primary rejects the deletion of an owner that still has dependents. This module then deletes the
 * dependents in batches and retries the request. The owner is deleted last, so a new primary can finish an
 * interrupted cascade.
 *
 * In a partition without dependents, the only overhead is one in-memory lookup per delete.
 */
import type {
  NotAppliedOutcome,
  WriteOperation,
  WriteOutcome,
} from '../../../core/protocol/model/operation.js';
import type { RangeChunk, PartitionRangeRead, RangeRow } from '../../../core/protocol/messages/range-read.js';
import {
  allDependentRecordsRange,
  dependentsMarkerKey,
  parseDependentKey,
  dependentRecordRange,
} from '../../../core/protocol/model/dependent-keys.js';
import {
  transactionOpDefaults,
  encodeTransaction,
  transactionItemsMax,
  tryDecodeTransaction,
  type Transaction,
  type TransactionOperation,
} from '../../../core/protocol/model/transaction.js';
import {
  ownerKeysBlockingWrite,
  type OwnerKeyWithDependents,
} from '../../../core/replication/primary/dependent-key-operations.js';
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import { thresholds } from '../../../core/performance-thresholds.js';
import type { Clock, LocalReplicas } from '../../ports.js';
import type { WriteCallback } from '../../../core/replication/state/replica-effect.js';
import type { RangeReadCallback } from '../../../core/replication/primary/range-reads.js';

/**
 * Receives the result of one step of a cascading delete, which deletes a batch of the keys that belong to an
 * owner key.
 *
 * - `'done'`: the deletion of the owner key can be retried immediately.
 * - `'later'`: it must be retried on the next timer tick, so that in-flight writes can commit first.
 * - Any other value: the step failed with this outcome.
 */
type BatchCallback = (progress: Progress) => void;
type Progress = 'done' | 'later' | Extract<WriteOutcome, { type: 'notApplied' | 'unknown' }>;

/** A request that is waiting for the deletion of dependent keys. */
interface Cascade {
  partition: number;
  epoch: number;
  operation: WriteOperation;
  done: WriteCallback;
  deadline: number;
  /**
   * Whether this cascading delete may already have removed some of the keys that belong to the key being
   * deleted. If so, a failure must be reported as `unknown` rather than as not applied.
   */
  mayHaveDeleted: boolean;
}

/**
 * Time limit for deleting a key's dependent keys, in milliseconds. After it, the request fails and the client
 * may retry.
 */
const timeoutMs = 5_000;
const noBytes = new Uint8Array(0);
const consistency = 'linearizable' as const;

export class CascadeDeleter {
  /** Partitions known to have no dependent keys. */
  private readonly withoutDependents = new Set<number>();
  private dependentWrites = 0;
  /**
   * For each partition, the number of uncommitted writes that attach a key to an owner key for cascading
   * deletion. They are counted because a scan for such keys cannot see them yet.
   */
  private readonly inFlight = new Map<number, number>();
  /** Retries to run on the next tick. */
  private waiting: (() => void)[] = [];
  /** For each batch that is waiting for locked dependent keys, the owners of those keys. */
  private readonly blockedOwners = new Set<ReadonlySet<string>>();
  /**
   * For each owner whose batch has stopped waiting, a dependent key whose lock is still stalled. Retrying these
   * owners could occupy every scan of the expiry sweeper, so they stay blocked until that lock is released.
   */
  private readonly stalledDependents = new Map<string, { partition: number; key: Uint8Array }>();

  /** @param onBlocked - Called when a cascading delete starts to wait for a locked dependent key. */
  constructor(
    private readonly local: LocalReplicas,
    private readonly clock: Clock,
    private readonly onBlocked: (partition: number) => void,
  ) {}

  /** Returns whether the deletion of `owner` is waiting for a dependent key that a transaction has locked. */
  isBlocked(owner: Uint8Array): boolean {
    const name = toKeyString(owner);
    for (const owners of this.blockedOwners) if (owners.has(name)) return true;
    return this.stalledDependents.has(name);
  }

  /** Removes a partition from the cache of partitions that are known to have no dependent keys. */
  invalidate(partition: number): void {
    this.withoutDependents.delete(partition);
  }

  /** Records that a partition has, or is about to have, a dependent key. */
  addedDependent(partition: number): void {
    this.dependentWrites += 1;
    this.withoutDependents.delete(partition);
  }

  /**
   * Checks whether a partition has any dependent keys, which are keys that are deleted together with an owner
   * key. If it has none, that fact is cached so that deletes can skip the search for them. Called once after
   * this worker becomes the partition's primary.
   */
  checkForDependents(partition: number, epoch: number): void {
    if (this.inFlight.has(partition)) return;
    const seen = this.dependentWrites;
    // An eventual read suffices: the primary has every entry committed before it started serving.
    const limit = thresholds.dependentKeysPerWrite;
    const read = { range: allDependentRecordsRange, consistency: 'eventual', limit } as const;
    scanRangeUpToLimit(this.local, partition, epoch, read, (outcome) => {
      const hasNone = outcome.type === 'found' && outcome.rows.length === 0;
      if (hasNone && this.dependentWrites === seen) this.withoutDependents.add(partition);
    });
  }

  get isIdle(): boolean {
    return this.waiting.length === 0;
  }

  tick(): void {
    for (const [owner, { partition, key }] of this.stalledDependents)
      if (this.local.lockState(partition, key) !== 'stalled') this.stalledDependents.delete(owner);
    for (const run of this.waiting.splice(0)) run();
  }

  /** Submits a delete or transaction to the local primary, deleting dependent keys first if necessary. */
  write(partition: number, epoch: number, operation: WriteOperation, done: WriteCallback): void {
    this.attempt(partition, epoch, operation, (outcome) => {
      if (ownerKeysBlockingWrite(outcome) === null) return done(outcome);
      const deadline = this.clock.now() + timeoutMs;
      this.advance({ partition, epoch, operation, done, deadline, mayHaveDeleted: false }, outcome);
    });
  }

  /**
   * Handles the outcome of a delete request. If it was rejected because the key still has dependent keys,
   * deletes the next batch of them and retries. Otherwise reports the outcome.
   */
  private advance(cascade: Cascade, outcome: WriteOutcome): void {
    const { partition, epoch, operation } = cascade;
    const owners = ownerKeysBlockingWrite(outcome);
    if (owners === null || outcome.type !== 'notApplied') return finish(cascade, outcome);
    const { type, reason, detail } = outcome;
    if (this.clock.now() >= cascade.deadline) return finish(cascade, { type, reason, detail });
    const retry = () => this.attempt(partition, epoch, operation, (next) => this.advance(cascade, next));
    const onBatch: BatchCallback = (progress) => {
      if (progress === 'done') retry();
      else if (progress === 'later') this.waiting.push(retry);
      else if (progress.type === 'notApplied') finish(cascade, progress);
      // The batch's outcome is unknown, but the request itself was not applied.
      else finish(cascade, { type: 'notApplied', reason: 'unavailable', detail: progress.reason });
    };
    // The dependents of an expired owner are due for deletion whether or not the request is applied.
    const isExpiry = owners.every(({ dueAt }) => dueAt !== null);
    this.readBatch(cascade, owners, (batch) => {
      if ('type' in batch) finish(cascade, batch);
      else if (isExpiry) this.submit(cascade, batch, onBatch);
      else this.submitWithRequest(cascade, batch, onBatch);
    });
  }

  private attempt(partition: number, epoch: number, operation: WriteOperation, done: WriteCallback): void {
    // Record new dependents before the write is queued, because a later delete is evaluated after it.
    const dependents = operation.type === 'transaction' && addsDependents(operation);
    if (dependents) {
      this.addedDependent(partition);
      this.countInFlight(partition, 1);
    }
    if (!this.withoutDependents.has(partition)) operation.mayHaveDependents = true;
    this.local.write(partition, epoch, operation, (outcome) => {
      if (dependents) this.countInFlight(partition, -1);
      done(outcome);
    });
  }

  /**
   * Submits two consecutive writes of a cascading delete: `batch`, which deletes keys that belong to an owner
   * key, and then the client's request to delete that owner. No other write can come between the two,
   * unless one of them has to wait for a lock.
   *
   * The conditions of the client's request are added to `batch`. If they are not met, nothing is deleted.
   *
   * @param onBatch - Called with the result of `batch` if the client's request was not applied. Otherwise it
   *   is not called, and the client receives the outcome of its request.
   */
  private submitWithRequest(cascade: Cascade, batch: Transaction, onBatch: BatchCallback): void {
    const { partition, epoch, operation } = cascade;
    const own = operation.type === 'transaction' ? (tryDecodeTransaction(operation)?.conditions ?? []) : [];
    const conditions = [...batch.conditions, ...own].slice(0, transactionItemsMax);
    let progress: Progress | null = null;
    let outcome: WriteOutcome | null = null;
    // A rejection can be reported only when it is known whether the batch was applied.
    const join = () => {
      if (progress === null || outcome === null) return;
      if (outcome.type === 'notApplied') onBatch(progress);
      else finish(cascade, outcome);
    };
    this.submit(cascade, { ...batch, conditions }, (result) => {
      progress = result;
      cascade.mayHaveDeleted ||= result === 'done' || (result !== 'later' && result.type === 'unknown');
      join();
    });
    this.attempt(partition, epoch, operation, (result) => {
      if (result.type === 'applied') return finish(cascade, result);
      outcome = result;
      join();
    });
  }

  private countInFlight(partition: number, delta: number): void {
    const left = (this.inFlight.get(partition) ?? 0) + delta;
    if (left > 0) this.inFlight.set(partition, left);
    else this.inFlight.delete(partition);
  }

  /**
   * Builds the transaction for the next step of a cascading delete, and passes it to `done`. The transaction
   * deletes a limited number of the keys that belong to the keys in `owners`.
   */
  private readBatch(
    { partition, epoch }: Cascade,
    owners: readonly OwnerKeyWithDependents[],
    done: (batch: Transaction | NotAppliedOutcome) => void,
  ): void {
    const batch: Transaction = { conditions: [], operations: [], reads: [] };
    const gather = ([owner, ...others]: readonly OwnerKeyWithDependents[]): void => {
      const capacity = thresholds.dependentKeysPerWrite - batch.operations.length;
      if (owner === undefined || capacity <= 0) return done(batch);
      const read = { range: dependentRecordRange(owner.key), consistency, limit: capacity + 1 };
      scanRangeUpToLimit(this.local, partition, epoch, read, (outcome) => {
        if (outcome.type === 'notApplied') return done(outcome);
        addDependentDeletes(batch, owner, outcome);
        gather(others);
      });
    };
    gather(owners);
  }

  private submit({ partition, epoch }: Cascade, batch: Transaction, done: BatchCallback): void {
    // The remaining dependents are not committed yet.
    if (batch.operations.length === 0) return done('later');
    const operation = toInternalTransaction(batch.operations, batch.conditions);
    const locked = batch.operations.filter(
      ({ type, key }) => type === 'endTied' && this.local.lockState(partition, key) !== 'unlocked',
    );
    const owners = new Set(locked.map(({ value }) => toKeyString(value)));
    if (owners.size > 0) {
      this.blockedOwners.add(owners);
      this.onBlocked(partition);
    }
    this.local.write(partition, epoch, operation, (outcome) => {
      this.blockedOwners.delete(owners);
      for (const { key, value: owner } of locked)
        if (this.local.lockState(partition, key) === 'stalled')
          this.stalledDependents.set(toKeyString(owner), { partition, key });
      if (outcome.type === 'notApplied' || outcome.type === 'unknown') done(outcome);
      else done(outcome.type === 'applied' ? 'done' : 'later');
    });
  }
}

/**
 * Wraps `operations` and `conditions` in a transaction that can be submitted as a write. Used for writes that
 * the worker itself initiates, such as deleting expired keys.
 */
export function toInternalTransaction(
  operations: TransactionOperation[],
  conditions: Transaction['conditions'] = [],
): WriteOperation {
  return {
    type: 'transaction',
    key: operations[0]?.key ?? noBytes,
    value: encodeTransaction({ conditions, operations, reads: [] }),
    contentType: '',
    precondition: { type: 'none', versions: null },
    idempotencyKey: '',
  };
}

/**
 * Reports the outcome of a cascading delete to the caller. If some dependent keys may already have been
 * deleted, a failure is reported as `unknown` instead of as not applied.
 */
function finish({ done, mayHaveDeleted }: Cascade, outcome: WriteOutcome): void {
  if (!mayHaveDeleted || outcome.type === 'applied' || outcome.type === 'unknown') return done(outcome);
  const cause = outcome.type === 'notApplied' ? outcome.detail : 'a concurrent write made the request fail';
  done({ type: 'unknown', reason: `dependent keys may have been deleted without their owner (${cause})` });
}

function addsDependents(operation: WriteOperation): boolean {
  return tryDecodeTransaction(operation)?.operations.some(({ type }) => type === 'tie') === true;
}

/**
 * Adds operations to the transaction `batch` that delete the keys listed in `chunk`. These keys belong to the
 * key `owner` and must be deleted together with it.
 *
 * Also adds conditions that make the transaction fail if `owner` was modified, or more keys were attached to
 * it, in the meantime. The caller then retries.
 */
function addDependentDeletes(batch: Transaction, owner: OwnerKeyWithDependents, chunk: RangeChunk): void {
  const { conditions, operations } = batch;
  const { key, version, dueAt } = owner;
  const [marker, ...dependents] = chunk.rows;
  if (marker === undefined) return;
  if (version !== null) conditions.push({ key, version, exists: true });
  if (dueAt !== null) operations.push({ ...transactionOpDefaults, type: 'close', key, by: dueAt });
  for (const row of dependents) {
    const dependentKey = parseDependentKey(row.key, key);
    operations.push({ ...transactionOpDefaults, type: 'endTied', key: dependentKey, value: key });
  }
  if (chunk.next !== null) return;
  conditions.push({ key: dependentsMarkerKey(key), version: marker.version, exists: true });
  operations.push({ ...transactionOpDefaults, type: 'delete', key: dependentsMarkerKey(key) });
}

/**
 * Lists the first keys of a range in a local partition, reading repeatedly until it has at least `read.limit`
 * rows or reaches the end. It may return up to twice the limit.
 */
export function scanRangeUpToLimit(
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
