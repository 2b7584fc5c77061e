/**
 * Follower side of log replication. A follower or learner appends entries from the leader it is in sync with,
 * grants it read leases, and switches to the leader of a higher epoch. Any sender whose epoch is not below
 * the replica's promise is treated as the leader.
 */
import { assert } from '../../assert.js';
import { parseEntry, type Entry } from '../../protocol/wire/log-entry.js';
import { WireError } from '../../protocol/wire/wire.js';
import type { PeerMessageOf } from '../../protocol/messages/peer-message.js';
import type { WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { LogEntryApplier } from '../table/log-entry-applier.js';
import type { ReplicaContext } from '../state/replica-context.js';
import type { FollowerCatchUp } from './catch-up.js';
import { resetLogTimeFromEntry } from '../state/partition-clock.js';
import {
  sumEntryBytesUpToSeq,
  updateStalenessBound,
  recordLeaseGrant,
  recordLeaderCommit,
  type Replica,
} from '../state/replica.js';

type Append = PeerMessageOf<'append'>;
type RefusalReason = PeerMessageOf<'refusal'>['reason'];

/** Handles `append` messages, promises and read lease grants on a follower or learner. */
export class LogReceiver {
  constructor(
    private readonly context: ReplicaContext,
    private readonly applier: LogEntryApplier,
    private readonly catchUp: FollowerCatchUp,
    private readonly leadership: { stepDown(replica: Replica, reason: string): void },
  ) {}

  append(from: WorkerId, message: Append): void {
    const replica = this.context.replica(message.partition);
    const { epoch } = message;
    if (replica.leader?.epoch === epoch)
      return this.context.logEvent('ignored a second leader in the same epoch', { epoch });
    const isBusy =
      replica.deleting || replica.stalled || !this.context.eligibility.mayVote(message.partition);
    if (isBusy) return this.refuse(from, message, replica, 'busy');
    if (epoch < replica.promisedEpoch && isRuleEnabled('reject-below-promise')) {
      return this.refuse(from, message, replica, 'promised');
    }
    if (!this.context.eligibility.mayVote(message.partition, epoch))
      return this.refuse(from, message, replica, 'busy');
    if (epoch > replica.promisedEpoch) {
      if (!this.context.mayFollow(epoch, from)) return;
      this.promise(replica, epoch);
    }
    if (epoch > replica.log.syncedEpoch) {
      if (!isRuleEnabled('commit-needs-synced-epoch')) this.learnCommit(replica, message);
      if (!isRuleEnabled('append-needs-synced-epoch') && message.previousSeq === replica.log.lastSeq) {
        return this.appendEntries(from, message, replica);
      }
      return this.catchUp.startSync(replica, epoch, from);
    }
    if (epoch < replica.log.syncedEpoch) return this.refuse(from, message, replica, 'promised');
    if (replica.receiver !== null && replica.receiver.epoch !== epoch) replica.receiver = null;
    if (replica.corrupt) this.catchUp.wantResync(replica, epoch, from);
    this.appendEntries(from, message, replica);
  }

  /**
   * Makes the replica promise `epoch`, so that it rejects messages from lower epochs. The promise is enforced
   * immediately, but reported only once it is on disk.
   */
  promise(replica: Replica, epoch: number): void {
    const promised = replica.promisedEpoch;
    assert(epoch > promised, 'the promised epoch must increase', { epoch, promised });
    replica.promisedEpoch = epoch;
    if (replica.leader !== null && replica.leader.epoch < epoch && isRuleEnabled('fenced-primary-stops')) {
      this.leadership.stepDown(replica, 'promised a higher epoch');
    }
    this.context.changed(replica);
    this.persistPromise(replica);
    if (!isRuleEnabled('promise-first')) this.catchUp.promised(replica);
  }

  private persistPromise(replica: Replica): void {
    const epoch = replica.promisedEpoch;
    const done = () => {
      replica.durablePromise = Math.max(replica.durablePromise, epoch);
      if (isRuleEnabled('promise-first')) this.catchUp.promised(replica);
    };
    this.context.persist(replica, { type: 'promise', partition: replica.partition, epoch }, { done });
  }

  /** Retries persisting a promise that exists only in memory because the disk was full. */
  tick(replica: Replica): void {
    if (replica.promisedEpoch <= replica.durablePromise || replica.writesInFlight > 0) return;
    if (!replica.stalled && !replica.deleting) this.persistPromise(replica);
  }

  /**
   * Appends the new entries in a leader's `append` message to the local log, and acknowledges them once they
   * are on disk. The log must have been synced with this leader, in the message's epoch.
   */
  private appendEntries(from: WorkerId, message: Append, replica: Replica): void {
    replica.allSeq = Math.max(replica.allSeq, message.allSeq);
    // Until this epoch's sync is durable it can still fail, and the log would revert to one that diverges
    // from the committed entries. Ignore the commit position until then.
    if (replica.log.durable.syncedEpoch === message.epoch) this.learnCommit(replica, message);
    if (message.previousSeq > replica.log.lastSeq) {
      if (isRuleEnabled('contiguous-prefix')) return this.refuse(from, message, replica, 'gap');
      return this.acknowledge(from, message, replica, message.previousSeq + message.entries.length);
    }
    // Entries rejected for lack of capacity are resent later. Leases are still granted, so that the leader
    // can serve reads.
    const kind = message.previousSeq < message.commitSeq ? 'catchUp' : 'writes';
    const isSaturated = this.context.lagRejects[kind] || !this.hasSpaceFor(kind, message);
    if (isSaturated && message.entries.length > 0) this.refuse(from, message, replica, 'busy');
    const entries = isSaturated ? [] : this.newEntries(replica, message);
    if (entries === null) return;
    if (entries.length === 0) return this.acknowledgeInOrder(from, message, replica);
    for (const entry of entries) {
      replica.log.append(entry);
      this.context.recordEntry(entry);
    }
    if (kind === 'catchUp') replica.catchUpEntries += entries.length;
    resetLogTimeFromEntry(this.context, replica, entries.at(-1));
    this.context.stats.catchUpBytesReceived += sumEntryBytesUpToSeq(message.commitSeq, entries);
    const { lastSeq } = replica.log;
    const { epoch } = message;
    const done = () => {
      replica.log.markDurable(lastSeq);
      updateStalenessBound(replica);
      this.applier.wake(replica);
      if (isRuleEnabled('ack-after-durable'))
        this.acknowledge(from, message, replica, replica.log.durable.lastSeq);
    };
    this.context.persist(replica, { type: 'append', partition: replica.partition, epoch, entries }, { done });
    if (!isRuleEnabled('ack-after-durable')) this.acknowledge(from, message, replica, replica.log.lastSeq);
  }

  private hasSpaceFor(kind: 'catchUp' | 'writes', { entries }: Append): boolean {
    const { diskPressure } = this.context;
    if (kind === 'writes') return diskPressure.accepts('delete');
    const bytes = entries.reduce((sum, { length }) => sum + length, 0);
    return diskPressure.accepts(kind) && diskPressure.hasSpaceToCatchUp(bytes);
  }

  /**
   * Parses and validates the entries beyond the end of the local log. Returns null if an entry is malformed,
   * out of sequence, or from a later epoch than the message.
   */
  private newEntries(replica: Replica, message: Append): Entry[] | null {
    const entries: Entry[] = [];
    let seq = message.previousSeq;
    for (const bytes of message.entries) {
      seq += 1;
      if (seq <= replica.log.lastSeq) continue;
      const entry = this.parse(bytes);
      if (entry?.seq !== seq || entry.epoch > message.epoch) return null;
      entries.push(entry);
    }
    return entries;
  }

  private parse(bytes: Uint8Array): Entry | null {
    try {
      return parseEntry(bytes, this.context.checksum);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.context.logEvent('received a malformed entry', { reason: error.message });
      return null;
    }
  }

  private learnCommit(replica: Replica, { commitSeq, wantsLease }: Append): void {
    if (commitSeq > replica.log.commitSeq) {
      replica.log.markCommitted(commitSeq);
      this.applier.wake(replica);
    }
    // A leader that is not active yet may not know the full commit position. Such a leader requests no lease.
    if (wantsLease) recordLeaderCommit(replica, this.context.now);
  }

  /**
   * Acknowledges an `append` message that adds no entries, such as a heartbeat. The acknowledgement is sent
   * immediately, and contains the position of the last log entry on disk.
   */
  private acknowledgeInOrder(from: WorkerId, message: Append, replica: Replica): void {
    if (replica.log.durable.syncedEpoch !== message.epoch) return;
    this.acknowledge(from, message, replica, replica.log.durable.lastSeq);
  }

  private acknowledge(from: WorkerId, message: Append, replica: Replica, durableSeq: number): void {
    const { limits, now } = this.context;
    const keepsPromise =
      isRuleEnabled('fence-after-pending-appends') && isRuleEnabled('reject-below-promise');
    if (replica.promisedEpoch > message.epoch && keepsPromise) return;
    const leaseMs = message.wantsLease ? limits.readLeaseDurationMs : 0;
    if (leaseMs > 0) recordLeaseGrant(replica.grants, message.epoch, now + leaseMs);
    const { partition, epoch, round, sentAt } = message;
    this.context.send(from, { type: 'ack', partition, epoch, round, sentAt, leaseMs, durableSeq });
  }

  releaseLeases(message: PeerMessageOf<'releaseLeases'>): void {
    const replica = this.context.replicas.get(message.partition);
    if (replica === undefined) return;
    const { grants } = replica;
    if (isRuleEnabled('lease-release-matches-epoch')) {
      if (grants.epoch === message.epoch) grants.until = -Infinity;
    } else {
      grants.until = -Infinity;
      grants.olderUntil = -Infinity;
    }
  }

  private refuse(from: WorkerId, message: Append, replica: Replica, reason: RefusalReason): void {
    const { partition, epoch, round } = message;
    const { promisedEpoch } = replica;
    const { lastSeq } = replica.log;
    this.context.send(from, { type: 'refusal', partition, epoch, round, reason, promisedEpoch, lastSeq });
  }

  /** Handles the leader's report that this replica has lost entries that it acknowledged. */
  lostEntries(message: PeerMessageOf<'lostEntries'>): void {
    const replica = this.context.replicas.get(message.partition);
    if (replica?.log.syncedEpoch !== message.epoch) return;
    if (replica.promisedEpoch > message.epoch || replica.log.lastSeq >= message.seq) return;
    this.context.eligibility.distrust(
      `it lacks entry ${message.seq} of partition ${message.partition}, which it acknowledged`,
    );
  }
}
