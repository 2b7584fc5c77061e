/**
 * The state against which a primary evaluates a transaction: the rows of its table, overlaid with the unapplied
 * log entries. It includes uncommitted writes, so concurrent writes never force a retry.
 */
import type { PartitionState } from '../../operations/definition.js';
import type { Row, Version } from '../../protocol/model/operation.js';
import { findKeyChange } from '../../protocol/wire/log-entry-changes.js';
import { isRuleEnabled } from '../../safety-rules.js';
import { latestUnappliedSeq, type LeaderState, withRenewal } from '../state/leader.js';
import { nextLogTime } from '../state/partition-clock.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { Replica } from '../state/replica.js';

/** What was read from the table for a transaction. */
export interface LoadedReadSet {
  /** The rows by `toKeyString`. Null means that the key is not in the table. */
  byKey: ReadonlyMap<string, Row | null>;
  index: PartitionState['index'];
}

export class LatestState implements PartitionState {
  readonly logTime: number;
  readonly version: Version;
  /** The last unapplied entry that was read, or 0. It must be committed before a result is revealed. */
  needSeq = 0;

  constructor(
    context: ReplicaContext,
    private readonly replica: Replica,
    private readonly leader: LeaderState,
    private readonly stored: LoadedReadSet | undefined,
  ) {
    this.logTime = nextLogTime(context, replica);
    this.version = { epoch: leader.epoch, seq: replica.log.lastSeq + 1 };
  }

  get(key: string): Row | null {
    const { log } = this.replica;
    const through = isRuleEnabled('txn-sees-in-flight') ? Infinity : log.commitSeq;
    const seq = latestUnappliedSeq(this.leader, key, through);
    this.needSeq = Math.max(this.needSeq, seq ?? 0, this.leader.renewals.get(key)?.seq ?? 0);
    const change = seq === null ? undefined : findKeyChange(log.unappliedAt(seq), key);
    const row = change ?? this.stored?.byKey.get(key) ?? null;
    return row === null || change?.kind === 'delete' ? null : withRenewal(this.leader, key, row, through);
  }

  isLocked(key: string): boolean {
    return this.leader.locks?.isLocked(key) === true;
  }

  get index(): PartitionState['index'] {
    // Any entry may have changed the index.
    this.needSeq = this.replica.log.lastSeq;
    return this.stored?.index;
  }
}
