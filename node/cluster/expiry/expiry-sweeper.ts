/**
 * Expiry sweeper: deletes expired keys and releases expired job claims in the partitions that this worker
 * leads.
 *
 * For each partition, it keeps a lower bound of all deadlines, which commits lower and scans raise. A key that
 * is due holds the bound back until a scan no longer finds it, so failed and skipped writes are repeated. A new
 * primary starts with the bound 0.
 */
import { clockTickPlaceholderKey } from '../../../core/protocol/model/internal-keys.js';
import type { WriteOperation } from '../../../core/protocol/model/operation.js';
import type { TransactionOperation } from '../../../core/protocol/model/transaction-operations.js';
import { toTransactionWrite } from '../../../core/protocol/model/transaction.js';
import type { WorkerId } from '../../../core/ring/ring-record.js';
import { thresholds } from '../../../core/performance-thresholds.js';
import type { Clock, LocalReplicas } from '../../ports.js';
import { ClockCheckpoints } from './clock-checkpoints.js';
import type { Deadline, DeadlineScan } from '../../../core/replication/primary/deadline-scan.js';
import type { KeyLockState } from '../../../core/replication/transactions/lock-table.js';

const retryMs = 500;
/** Delay added to each expiry time, so that keys that expire close together are deleted in one batch. */
const batchDelayMs = 100;
/** Longest time between scans of a partition with deadlines. Its clock checkpoints end once it has none. */
const rescanMs = 60_000;
/** Approximate number of keys to process per tick, in all partitions. It leaves time for client requests. */
const keysPerTick = 600;
/** The cost of one step of a scan, as a number of keys. */
const stepCost = 20;
/** Size of the job values that cost as much to release as one key costs to delete. */
const jobBytesPerKey = 2_048;

/** The sweeper's state for a partition that this worker leads. */
interface Sweep {
  readonly partition: number;
  readonly epoch: number;
  /** A lower bound of the deadlines that the current scan does not cover, as a log time. */
  earliest: number;
  scan: DeadlineScan | null;
  /** The log time at which the latest scan started. */
  scannedAt: number;
  /** The monotonic time before which the sweep does not continue. */
  pausedUntil: number;
  /** Numbers of writes in flight, for keys that were unlocked and for keys that were locked. */
  writes: Record<'unlocked' | 'locked', number>;
}

export class ExpirySweeper {
  readonly clockCheckpoints: ClockCheckpoints;
  /** The sweeps by partition, in the order of their next turn. */
  private readonly sweeps = new Map<number, Sweep>();

  constructor(
    private readonly id: WorkerId,
    private readonly clock: Clock,
    private readonly local: LocalReplicas,
  ) {
    this.clockCheckpoints = new ClockCheckpoints(clock, (partition) => this.checkpointClock(partition));
    local.onDeadlineCommitted((partition, at) => {
      const sweep = this.sweeps.get(partition);
      if (sweep !== undefined) this.addDeadline(sweep, at);
    });
  }

  /** Starts a sweep for each partition that this worker leads in a new epoch, and ends obsolete sweeps. */
  ringChanged(): void {
    this.clockCheckpoints.expedite();
    for (const [partition, { epoch, primary }] of this.local.ring()?.partitions.entries() ?? []) {
      if (primary.id !== this.id) {
        this.sweeps.delete(partition);
        this.clockCheckpoints.setEnabled(partition, false);
      } else if (this.sweeps.get(partition)?.epoch !== epoch) {
        const idle = { scan: null, scannedAt: 0, pausedUntil: -Infinity, writes: { unlocked: 0, locked: 0 } };
        this.sweeps.set(partition, { partition, epoch, earliest: 0, ...idle });
      }
    }
  }

  tick(): void {
    this.clockCheckpoints.tick();
    const now = this.clock.now();
    let budget = keysPerTick;
    for (const sweep of this.sweeps.values()) {
      if (sweep.writes.unlocked > 0 || now < sweep.pausedUntil) continue;
      sweep.scan ??= this.startScanIfDue(sweep);
      if (sweep.scan === null) continue;
      // Move the sweep to the end, where this loop visits it again.
      this.sweeps.delete(sweep.partition);
      this.sweeps.set(sweep.partition, sweep);
      budget -= this.advance(sweep, sweep.scan);
      if (budget <= 0) return;
    }
  }

  private addDeadline(sweep: Sweep, at: number): void {
    sweep.earliest = Math.min(sweep.earliest, at);
    this.clockCheckpoints.setEnabled(sweep.partition, sweep.earliest < Infinity);
  }

  private checkpointClock(partition: number): void {
    const epoch = this.sweeps.get(partition)?.epoch;
    if (epoch === undefined) return;
    const key = clockTickPlaceholderKey;
    const operation: TransactionOperation = { type: 'checkpointClock', key };
    this.local.write(partition, epoch, toInternalTransaction([operation]), () => undefined);
  }

  private startScanIfDue(sweep: Sweep): DeadlineScan | null {
    const { partition, earliest, scannedAt } = sweep;
    const logTime = earliest === Infinity ? null : this.local.logTime(partition);
    if (logTime === null || logTime < Math.min(earliest + batchDelayMs, scannedAt + rescanMs)) return null;
    const scan = this.local.scanDeadlines(partition, earliest, logTime);
    if (scan !== null) sweep.earliest = Infinity;
    sweep.scannedAt = logTime;
    return scan;
  }

  /**
   * Processes the next batch of a scan, and returns its cost. Keys that a cross-partition transaction has locked
   * get a write of their own, which waits its turn for the locks. They then neither delay the other keys nor
   * outlive their TTL by being locked at every scan. Keys with a stalled lock are left to a later scan.
   */
  private advance(sweep: Sweep, scan: DeadlineScan): number {
    const step = scan.next();
    if (step.done === true) {
      sweep.scan = null;
      sweep.pausedUntil = this.clock.now() + batchDelayMs;
      this.addDeadline(sweep, step.value);
      return 0;
    }
    const due: Record<KeyLockState, Deadline[]> = { unlocked: [], locked: [], stalled: [] };
    for (const deadline of step.value.due)
      due[this.local.lockState(sweep.partition, deadline.key)].push(deadline);
    if (sweep.writes.locked === 0) this.expire(sweep, 'locked', due.locked);
    this.expire(sweep, 'unlocked', due.unlocked);
    return stepCost + step.value.due.length + step.value.jobBytes / jobBytesPerKey;
  }

  /** Deletes or releases due keys. The primary checks each deadline again, because it may have been renewed. */
  private expire(sweep: Sweep, state: keyof Sweep['writes'], due: readonly Deadline[]): void {
    const keys: TransactionOperation[] = [];
    const jobs: TransactionOperation[] = [];
    for (const { at, key, expiresAt } of due) {
      if (expiresAt > 0 && expiresAt <= sweep.scannedAt) keys.push({ type: 'deleteExpired', key, expiresAt });
      else jobs.push({ type: 'releaseExpired', key, expiresAt: at });
    }
    const batches = keys.length > 0 ? [keys] : [];
    while (jobs.length > 0) batches.push(jobs.splice(0, thresholds.expiredClaimsPerWrite));
    sweep.writes[state] += batches.length;
    for (const operations of batches)
      this.local.write(sweep.partition, sweep.epoch, toInternalTransaction(operations), ({ type }) => {
        sweep.writes[state] -= 1;
        if (type === 'notApplied' && state === 'unlocked') sweep.pausedUntil = this.clock.now() + retryMs;
      });
  }
}

/** Wraps operations that the sweeper initiates in a transaction that can be submitted as a write. */
function toInternalTransaction(operations: TransactionOperation[]): WriteOperation {
  return toTransactionWrite({ conditions: [], operations, reads: [] });
}
