/**
 * Completes committed transactions: sends the decision to the participants until all of them have applied it,
 * responds to the client, and deletes the commit record.
 *
 * A committed decision never changes, so a worker continues after it has stepped down. A handover therefore
 * causes no error for the waiting client. Only the deletion of the record is left to the next primary.
 */
import { lockWaitMs } from '../../limits.js';
import type { TransactionMessageOf } from '../../protocol/messages/transaction-message.js';
import type { Version } from '../../protocol/model/operation.js';
import {
  commitRecordKey,
  committedIntentToken,
  type AttemptId,
  type CommitRecord,
} from '../../protocol/model/transaction-records.js';
import { transactionItemsMax } from '../../protocol/model/transaction.js';
import { buildDeleteChange } from '../../protocol/wire/log-entry-changes.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { LeaderState } from '../state/leader.js';
import { resendIntervalMs, type Primary, type TransactionRuntime } from './transaction-runtime.js';

/**
 * Receives the version that each participant has written, if it is known. Receives null if the wait ended
 * before all participants had applied the transaction.
 */
type VersionsCallback = (versions: ReadonlyMap<number, Version | null> | null) => void;

interface Resolution {
  attempt: AttemptId;
  /** Empty if all intents are known to be resolved, and only the versions are being fetched again. */
  record: CommitRecord;
  /** The primary that has to delete the record, or null if there is none on this worker. */
  owner: Primary | null;
  /** The participants that have not acknowledged yet. */
  open: Set<number>;
  versions: Map<number, Version | null>;
  waiters: { giveUpAt: number; done: VersionsCallback }[];
  resendAt: number;
}

/** Time for which obsolete commit records are collected, so that one entry deletes many, in milliseconds. */
const deleteDelayMs = 500;

export class CommitResolver {
  private readonly resolutions = new Map<AttemptId, Resolution>();
  private readonly obsolete = new Map<
    LeaderState,
    { primary: Primary; attempts: AttemptId[]; dueAt: number }
  >();

  constructor(private readonly runtime: TransactionRuntime) {}

  /** Starts to resolve an attempt whose commit record is committed in the log of `primary`. */
  start(primary: Primary, attempt: AttemptId, record: CommitRecord): void {
    const partitions = record.map(({ partition }) => partition);
    const resolution = this.resolutions.get(attempt) ?? this.add(attempt, record, partitions);
    if (primary.replica.leader === primary.leader) resolution.owner = primary;
  }

  /** Starts to fetch the versions of an attempt that all of its participants have already resolved. */
  fetchVersions(attempt: AttemptId, partitions: readonly number[]): void {
    this.add(attempt, [], partitions);
  }

  has(attempt: AttemptId): boolean {
    return this.resolutions.has(attempt);
  }

  /** Calls `done` when all participants of an attempt have acknowledged. Requires {@link has}. */
  whenResolved(attempt: AttemptId, done: VersionsCallback): void {
    const { now, limits } = this.runtime.context;
    const resolution = this.resolutions.get(attempt);
    if (resolution === undefined || !isRuleEnabled('reply-after-resolve')) return done(new Map());
    const waitMs = resolution.record.length === 0 ? lockWaitMs(limits) : limits.requestDeadlineMs;
    resolution.waiters.push({ giveUpAt: now + waitMs, done });
  }

  /** Returns the token of the intent that an unfinished commit applies in a partition, or null if there is none. */
  tokenOf(attempt: AttemptId, partition: number): Version | null {
    return committedIntentToken(this.resolutions.get(attempt)?.record ?? [], partition);
  }

  acknowledged({ attempt, partition, version }: TransactionMessageOf<'txnResolved'>): void {
    const resolution = this.resolutions.get(attempt);
    if (resolution?.open.delete(partition) !== true) return;
    resolution.versions.set(partition, version);
    if (resolution.open.size > 0 && isRuleEnabled('record-outlives-intents')) return;
    this.resolutions.delete(attempt);
    for (const { done } of resolution.waiters) done(resolution.versions);
    const { owner: primary } = resolution;
    if (primary === null) return;
    const dueAt = this.runtime.context.now + deleteDelayMs;
    const batch = this.obsolete.get(primary.leader) ?? { primary, attempts: [], dueAt };
    this.obsolete.set(primary.leader, batch);
    batch.attempts.push(attempt);
  }

  tick(): void {
    const { now } = this.runtime.context;
    for (const resolution of this.resolutions.values()) {
      const { attempt, record, versions, waiters } = resolution;
      while (waiters[0] !== undefined && waiters[0].giveUpAt <= now)
        waiters.shift()?.done(record.length === 0 ? versions : null);
      if (resolution.owner === null && waiters.length === 0) this.resolutions.delete(attempt);
      else if (now >= resolution.resendAt) this.send(resolution);
    }
    for (const { primary, attempts, dueAt } of this.obsolete.values())
      if (now >= dueAt) this.deleteRecords(primary, attempts);
  }

  steppedDown(leader: LeaderState): void {
    this.obsolete.delete(leader);
    for (const resolution of this.resolutions.values())
      if (resolution.owner?.leader === leader) resolution.owner = null;
  }

  get isIdle(): boolean {
    return this.resolutions.size === 0 && this.obsolete.size === 0;
  }

  /** The number of commit records in the partitions that this worker leads. */
  get recordCount(): number {
    const open = [...this.resolutions.values()].filter(({ owner }) => owner !== null).length;
    return [...this.obsolete.values()].reduce((sum, { attempts }) => sum + attempts.length, open);
  }

  private add(attempt: AttemptId, record: CommitRecord, partitions: readonly number[]): Resolution {
    const resolution: Resolution = {
      attempt,
      record,
      owner: null,
      open: new Set(partitions),
      versions: new Map(),
      waiters: [],
      resendAt: 0,
    };
    this.resolutions.set(attempt, resolution);
    this.send(resolution);
    return resolution;
  }

  private send(resolution: Resolution): void {
    const { runtime } = this;
    const { attempt, record, open } = resolution;
    resolution.resendAt = runtime.context.now + resendIntervalMs;
    for (const partition of open) {
      const token = committedIntentToken(record, partition);
      runtime.send(runtime.workerOf(partition), {
        type: 'txnResolve',
        attempt,
        partition,
        token,
        wantsAck: true,
      });
    }
  }

  /** Deletes commit records. If that is not possible now, a later tick tries again. */
  private deleteRecords(primary: Primary, attempts: readonly AttemptId[]): void {
    const { runtime } = this;
    if (runtime.isPaused(() => undefined) || !runtime.canAppendCleanup(primary)) return;
    this.obsolete.delete(primary.leader);
    for (let at = 0; at < attempts.length; at += transactionItemsMax) {
      const keys = attempts.slice(at, at + transactionItemsMax).map(commitRecordKey);
      const [key = commitRecordKey('')] = keys;
      // If the entry is lost, the next primary loads the records and completes them again.
      runtime.append(primary, { key, changes: keys.map(buildDeleteChange) }, () => undefined);
    }
  }
}
