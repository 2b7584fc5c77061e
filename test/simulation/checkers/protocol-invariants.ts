/**
 * Checks the protocol invariants after every step, against the disks, the ring store and the in-memory state
 * of the replicas. The checker sees all disks, so it knows which entries are committed before any replica may
 * act on them.
 */
import { present } from '../present.js';
import { decodeEntryContent, type Entry } from '../../../core/protocol/wire/log-entry.js';
import type { EpochStart } from '../../../core/protocol/messages/log-writer-command.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import {
  isDataLossConfirmed,
  type PartitionRecord,
  type RingRecord,
} from '../../../core/ring/ring-record.js';
import { SimulationFailure } from '../scheduler.js';
import type { LogView } from '../storage/storage-engine.js';
import { checkRingChange } from './ring-invariants.js';

/** The in-memory state of a replica. */
export interface ReplicaMemoryState {
  partition: number;
  /** 0 if the replica is not serving as primary. */
  servingEpoch: number;
  promisedEpoch: number;
  syncedEpoch: number;
  lastSeq: number;
  commitSeq: number;
  appliedSeq: number;
}

export interface RunIdentity {
  id: string;
  storeId: string;
  bootCount: number;
  bootId: string;
}

interface PartitionTruth {
  /** Every configuration that the ring has contained, by epoch. */
  configurations: Map<number, PartitionRecord>;
  /** The epoch start positions, by synced epoch. All logs synced in one epoch must agree on them. */
  starts: Map<number, readonly EpochStart[]>;
  /** The highest sequence number held durably while synced in an epoch, by epoch and store ID. */
  held: Map<number, Map<string, number>>;
  /** The checksum and idempotency key of each entry, by `epoch-seq`. */
  entries: Map<string, { checksum: number; idempotencyKey: string }>;
  /** The sequence number at which each idempotency key was committed. */
  requests: Map<string, number>;
  committedSeq: number;
  /** The epoch of the committed entry at each sequence number. */
  committedEpochs: Map<number, number>;
  serving: Map<number, string>;
  /** The first epoch after accepted data loss. A returning disk may hold more entries of earlier epochs. */
  startPosition: number;
}

export function epochAt(starts: readonly EpochStart[], seq: number): number {
  let epoch = 0;
  for (const start of starts) if (start.firstSeq <= seq) epoch = start.epoch;
  return epoch;
}

function checksumOf(entry: Entry): number {
  const { bytes } = entry;
  return new DataView(bytes.buffer, bytes.byteOffset + bytes.length - 4, 4).getUint32(0);
}

export function fail(reason: string): never {
  throw new SimulationFailure('invariant', reason);
}

/** Resets the committed entries to those in the first configuration after accepted data loss. */
function forgetLost(canonicalLog: PartitionTruth, epoch: number): void {
  const starts = canonicalLog.starts.get(epoch) ?? [];
  const heldBefore = (starts.at(-1)?.firstSeq ?? 1) - 1;
  let kept = 0;
  while (kept < heldBefore && canonicalLog.committedEpochs.get(kept + 1) === epochAt(starts, kept + 1))
    kept += 1;
  for (const seq of canonicalLog.committedEpochs.keys())
    if (seq > kept) canonicalLog.committedEpochs.delete(seq);
  for (const [key, seq] of canonicalLog.requests) if (seq > kept) canonicalLog.requests.delete(key);
  canonicalLog.committedSeq = Math.min(canonicalLog.committedSeq, kept);
  canonicalLog.configurations.clear();
  canonicalLog.startPosition = epoch;
  canonicalLog.held = new Map([[epoch, canonicalLog.held.get(epoch) ?? new Map<string, number>()]]);
}

type KnownPartitions = Map<number, PartitionTruth>;
type KnownStores = Map<string, Map<number, LogView>>;

export class ProtocolInvariants {
  private partitions: KnownPartitions = new Map();
  /** The latest promise and synced epoch of each replica, by store ID. */
  private stores: KnownStores = new Map();

  /** @param mayRepeat - Returns whether an already committed request may be committed again. */
  constructor(private readonly mayRepeat: (idempotencyKey: string) => boolean = () => false) {}

  committedSeq(partition: number): number {
    return this.canonicalLog(partition).committedSeq;
  }

  isCommitted(partition: number, version: Version): boolean {
    return this.canonicalLog(partition).committedEpochs.get(version.seq) === version.epoch;
  }

  /** Returns the versions of the committed entries, in log order. */
  committedVersions(partition: number): Version[] {
    return [...this.canonicalLog(partition).committedEpochs].map(([seq, epoch]) => ({ epoch, seq }));
  }

  ringSwapped(before: RingRecord | null, after: RingRecord): void {
    const problem = checkRingChange(before, after, (partition, epoch) =>
      this.canonicalLog(partition).configurations.has(epoch),
    );
    if (problem !== undefined) fail(problem);
    for (const [partition, record] of after.partitions.entries()) {
      if (record.epoch === 0 || before?.partitions[partition]?.epoch === record.epoch) continue;
      // A ring recovered from workers may contain a superseded configuration. The ring store checks that this
      // is safe. An election was checked when it took effect.
      if (this.canonicalLog(partition).configurations.has(record.epoch)) continue;
      const known = before?.partitions[partition];
      if (known !== undefined && isDataLossConfirmed(known))
        forgetLost(this.canonicalLog(partition), record.epoch);
      this.configured(partition, record);
    }
  }

  /** Checks a record in a controller's ring. Returns whether it is a new election. */
  elected(partition: number, record: PartitionRecord): boolean {
    const { configurations, startPosition } = this.canonicalLog(partition);
    if (record.epoch <= startPosition || configurations.has(record.epoch)) return false;
    this.configured(partition, record);
    return true;
  }

  private configured(partition: number, record: PartitionRecord): void {
    const canonicalLog = this.canonicalLog(partition);
    const { epoch } = record;
    const name = `partition ${partition}, epoch ${epoch}`;
    canonicalLog.configurations.set(epoch, record);
    const starts = canonicalLog.starts.get(epoch);
    const seq = canonicalLog.committedSeq;
    // A slow controller can complete an election after a later one. `advance` checks that it commits nothing.
    if (seq > 0 && epoch === Math.max(...canonicalLog.configurations.keys())) {
      const everyone = record.voters.map(({ storeId }) => canonicalLog.held.get(epoch)?.get(storeId) ?? -1);
      const holders = everyone.filter((held) => held >= seq).length;
      if (holders < Math.floor(record.voters.length / 2) + 1) {
        fail(
          `${name}: only ${holders} of ${record.voters.length} voters hold the committed entries up to ${seq}`,
        );
      }
      if (starts !== undefined && epochAt(starts, seq) !== canonicalLog.committedEpochs.get(seq)) {
        fail(`${name}: its log has a different entry at the committed position ${seq}`);
      }
    }
    const primaryHolds = canonicalLog.held.get(epoch)?.has(record.primary.storeId) ?? false;
    if (!primaryHolds && epoch > 1 && canonicalLog.held.size > 0)
      fail(`${name}: the primary was not synced in this epoch`);
    this.advance(partition, canonicalLog, epoch);
  }

  /**
   * Records a durable write to a replica's log. `view` is the resulting log, or null if the replica is gone.
   */
  logWritten(storeId: string, partition: number, view: LogView | null, entries: readonly Entry[]): void {
    const canonicalLog = this.canonicalLog(partition);
    const name = `partition ${partition} of store ${storeId}`;
    for (const entry of entries) {
      const key = `${entry.epoch}-${entry.seq}`;
      const known = canonicalLog.entries.get(key);
      const checksum = checksumOf(entry);
      if (known === undefined) {
        canonicalLog.entries.set(key, { checksum, idempotencyKey: decodeEntryContent(entry).idempotencyKey });
      } else if (known.checksum !== checksum) {
        fail(`${name}: two different entries ${key}`);
      }
    }
    this.remember(storeId, partition, view, name);
    if (view === null || view.syncedEpoch === 0) return;
    this.agreeOnStarts(canonicalLog, view, name);
    const held = canonicalLog.held.get(view.syncedEpoch) ?? new Map<string, number>();
    canonicalLog.held.set(view.syncedEpoch, held);
    held.set(storeId, Math.max(held.get(storeId) ?? 0, view.lastSeq));
    this.advance(partition, canonicalLog, view.syncedEpoch);
  }

  private remember(storeId: string, partition: number, view: LogView | null, name: string): void {
    const replicas = this.stores.get(storeId) ?? new Map<number, LogView>();
    this.stores.set(storeId, replicas);
    const before = replicas.get(partition);
    if (view === null) {
      if (before !== undefined && before.promisedEpoch > 0) fail(`${name}: the promise was lost`);
      return;
    }
    const deleted = view.syncedEpoch === 0 && view.lastSeq === 0;
    if (before !== undefined) {
      if (view.promisedEpoch < before.promisedEpoch) {
        fail(`${name}: the promise decreased from ${before.promisedEpoch} to ${view.promisedEpoch}`);
      }
      if (view.syncedEpoch < before.syncedEpoch && !deleted) {
        fail(`${name}: the synced epoch decreased from ${before.syncedEpoch} to ${view.syncedEpoch}`);
      }
      const sameEpoch = view.syncedEpoch === before.syncedEpoch && view.syncedEpoch > 0;
      if (sameEpoch && view.lastSeq < before.lastSeq) {
        fail(
          `${name}: log truncated from ${before.lastSeq} to ${view.lastSeq} within epoch ${view.syncedEpoch}`,
        );
      }
    }
    replicas.set(partition, view);
  }

  private agreeOnStarts(canonicalLog: PartitionTruth, view: LogView, name: string): void {
    const known = canonicalLog.starts.get(view.syncedEpoch);
    if (known === undefined) {
      canonicalLog.starts.set(view.syncedEpoch, view.epochStarts);
      return;
    }
    if (known === view.epochStarts) return;
    const one = known.at(-1);
    const other = view.epochStarts.at(-1);
    if (one?.epoch !== other?.epoch || one?.firstSeq !== other?.firstSeq) {
      fail(
        `${name}: epoch ${view.syncedEpoch} has two start positions: ${one?.epoch}/${one?.firstSeq} and ${other?.epoch}/${other?.firstSeq}`,
      );
    }
  }

  /** Advances the commit position to the highest that a commit quorum of the epoch's voters holds. */
  private advance(partition: number, canonicalLog: PartitionTruth, epoch: number): void {
    const record = canonicalLog.configurations.get(epoch);
    const held = canonicalLog.held.get(epoch);
    const starts = canonicalLog.starts.get(epoch);
    if (record === undefined || held === undefined || starts === undefined) return;
    const positions = record.voters.map(({ storeId }) => held.get(storeId) ?? 0).sort((a, b) => b - a);
    const seq = positions[Math.floor(record.voters.length / 2)] ?? 0;
    for (let at = canonicalLog.committedSeq + 1; at <= seq; at += 1) {
      const epochThere = epochAt(starts, at);
      canonicalLog.committedEpochs.set(at, epochThere);
      this.requestCommitted(partition, canonicalLog, epochThere, at);
    }
    if (seq > canonicalLog.committedSeq) {
      const latest = [...canonicalLog.configurations.keys()].reduce((a, b) => Math.max(a, b), 0);
      canonicalLog.committedSeq = seq;
      if (latest > epoch) this.checkLatest(partition, canonicalLog, latest);
    }
  }

  private requestCommitted(
    partition: number,
    canonicalLog: PartitionTruth,
    epoch: number,
    seq: number,
  ): void {
    const { idempotencyKey } = canonicalLog.entries.get(`${epoch}-${seq}`) ?? { idempotencyKey: '' };
    if (idempotencyKey === '') return;
    const first = canonicalLog.requests.get(idempotencyKey);
    if (first !== undefined && !this.mayRepeat(idempotencyKey))
      fail(`partition ${partition}: ${idempotencyKey} is committed at ${first} and at ${seq}`);
    canonicalLog.requests.set(idempotencyKey, seq);
  }

  /** Records a replica restored from a backup. All its entries count as committed in the restore epoch. */
  restored(storeId: string, partition: number, view: LogView | null): void {
    if (view === null) return;
    const { syncedEpoch, lastSeq } = view;
    const canonicalLog = this.canonicalLog(partition);
    canonicalLog.committedSeq = lastSeq;
    for (let seq = 1; seq <= lastSeq; seq += 1) canonicalLog.committedEpochs.set(seq, syncedEpoch);
    this.logWritten(storeId, partition, view, []);
  }

  /** Checks a replica deletion based on a record of `recordEpoch`. Call before `logWritten`. */
  deleted(storeId: string, partition: number, recordEpoch: number): void {
    const promised = this.stores.get(storeId)?.get(partition)?.promisedEpoch ?? 0;
    if (promised > recordEpoch) {
      fail(
        `partition ${partition} of store ${storeId}: deleted by epoch ${recordEpoch} below its promise ${promised}`,
      );
    }
  }

  /** Checks that the latest configuration holds the entries that were just committed in an older epoch. */
  private checkLatest(partition: number, canonicalLog: PartitionTruth, epoch: number): void {
    const record = present(canonicalLog.configurations.get(epoch));
    const seq = canonicalLog.committedSeq;
    const holders = record.voters.filter(
      ({ storeId }) => (canonicalLog.held.get(epoch)?.get(storeId) ?? -1) >= seq,
    ).length;
    const starts = canonicalLog.starts.get(epoch);
    const differs = starts !== undefined && epochAt(starts, seq) !== canonicalLog.committedEpochs.get(seq);
    if (holders < Math.floor(record.voters.length / 2) + 1 || differs) {
      fail(
        `partition ${partition}: ${seq} was committed in an epoch before ${epoch}, which does not hold it`,
      );
    }
  }

  /** Checks that entries about to be applied to a table are committed. */
  applied(storeId: string, partition: number, entries: readonly Entry[]): void {
    const canonicalLog = this.canonicalLog(partition);
    if (
      (this.stores.get(storeId)?.get(partition)?.syncedEpoch ?? canonicalLog.startPosition) <
      canonicalLog.startPosition
    )
      return;
    for (const { epoch, seq } of entries) {
      if (canonicalLog.committedEpochs.get(seq) === epoch) continue;
      fail(`partition ${partition} of store ${storeId}: applied ${epoch}-${seq}, which is not committed`);
    }
  }

  /** Checks the in-memory state of a replica after a step of its worker process. */
  observeMemoryState(run: RunIdentity, state: ReplicaMemoryState): void {
    const canonicalLog = this.canonicalLog(state.partition);
    if (state.syncedEpoch < canonicalLog.startPosition) return;
    if (state.commitSeq > canonicalLog.committedSeq) {
      fail(
        `partition ${state.partition} of ${run.id}: commit position is ${state.commitSeq}, but only ${canonicalLog.committedSeq} is committed`,
      );
    }
    if (state.appliedSeq > state.commitSeq) {
      fail(
        `partition ${state.partition} of ${run.id}: applied ${state.appliedSeq} beyond the commit position ${state.commitSeq}`,
      );
    }
    if (state.servingEpoch > 0) this.serves(run, state, canonicalLog);
  }

  private serves(run: RunIdentity, state: ReplicaMemoryState, canonicalLog: PartitionTruth): void {
    const { partition, servingEpoch } = state;
    const owner = canonicalLog.serving.get(servingEpoch);
    if (owner === run.bootId) {
      if (state.promisedEpoch > servingEpoch)
        fail(`partition ${partition} of ${run.id}: serves below its promise`);
      return;
    }
    if (owner !== undefined) fail(`partition ${partition}: two primaries serve in epoch ${servingEpoch}`);
    const record = canonicalLog.configurations.get(servingEpoch);
    const { primary } = record ?? {};
    if (primary === undefined)
      fail(`partition ${partition} of ${run.id}: serves in an epoch that is not in the ring`);
    if (primary.id !== run.id || primary.storeId !== run.storeId || primary.bootCount !== run.bootCount) {
      fail(
        `partition ${partition} of ${run.id}: serves in epoch ${servingEpoch}, which has a different primary`,
      );
    }
    if (state.promisedEpoch > servingEpoch)
      fail(`partition ${partition} of ${run.id}: serves below its promise`);
    canonicalLog.serving.set(servingEpoch, run.bootId);
  }

  /** Records log corruption: the replica may lose entries, but must keep its promise. */
  logCorrupted(storeId: string, partition: number): void {
    const replicas = this.stores.get(storeId);
    const before = replicas?.get(partition);
    if (before !== undefined) replicas?.set(partition, { ...before, syncedEpoch: 0, lastSeq: 0 });
  }

  /** Records a disk rollback, after which the store's promises and positions may decrease. */
  storeRestored(storeId: string): void {
    this.stores.delete(storeId);
  }

  /** Returns a snapshot of the checker's state for `restore`. */
  image(): unknown {
    const { partitions, stores } = this;
    return structuredClone({ partitions, stores });
  }

  /** Restores a snapshot from `image` after the whole cluster was rolled back to that time. */
  restore(image: unknown): void {
    const { partitions, stores } = image as { partitions: KnownPartitions; stores: KnownStores };
    this.partitions = partitions;
    this.stores = stores;
  }

  private canonicalLog(partition: number): PartitionTruth {
    let canonicalLog = this.partitions.get(partition);
    if (canonicalLog === undefined) {
      canonicalLog = {
        configurations: new Map(),
        starts: new Map(),
        held: new Map(),
        entries: new Map(),
        requests: new Map(),
        committedSeq: 0,
        committedEpochs: new Map(),
        serving: new Map(),
        startPosition: 0,
      };
      this.partitions.set(partition, canonicalLog);
    }
    return canonicalLog;
  }
}
