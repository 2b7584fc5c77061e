/**
 * Reserves epochs in advance and records elections afterwards, so that a failover or a handover does not wait for
 * the ring store. `docs/internals/reserved-epochs.md` explains why this is safe.
 */
import { maxReservationOwners, type RingRecord } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { ReconfigurationTask } from '../reconfiguration-task.js';
import { isConfirmedByVoters } from '../workers/local-store-registry.js';
import { isWorkerUp, type WorkerDirectory } from '../workers/worker-directory.js';
import { reservedEpochsPerController } from './epoch-clock.js';
import type { RingUpdater } from './ring-updater.js';

/** Fraction of a controller's share below which the reservation is renewed. */
const renewalThreshold = 0.75;
const retryMs = 500;

/** Returns the highest epoch that the ring has allocated for a partition, or that a live voter has promised. */
export function latestReportedAttempt(ring: RingRecord, workers: WorkerDirectory, partition: number): number {
  const record = ring.partitions[partition];
  let latest = record?.attempt ?? 0;
  for (const voter of record?.voters ?? []) {
    const worker = workers.get(voter.id);
    if (isWorkerUp(worker, voter))
      latest = Math.max(latest, worker?.replicas.get(partition)?.promisedEpoch ?? 0);
  }
  return latest;
}

export class ReservedEpochs {
  /** By partition, the highest epoch that this controller has used or has seen in a fence response. */
  private readonly spent = new Map<number, number>();
  private isWriting = false;
  private failedAt: number | null = null;

  constructor(
    private readonly controller: string,
    private readonly updater: RingUpdater,
    private readonly workers: WorkerDirectory,
    private readonly share = reservedEpochsPerController,
  ) {}

  /** Whether the ring store failed the last read, or the last write of a reservation or of elections. */
  get isStoreFailing(): boolean {
    return this.updater.unreadable !== '' || this.failedAt !== null;
  }

  /** Returns the highest epoch in which a reconfiguration of the partition is known to have started. */
  latestAttempt(ring: RingRecord, partition: number): number {
    return Math.max(latestReportedAttempt(ring, this.workers, partition), this.spent.get(partition) ?? 0);
  }

  /** Excludes the epochs up to `epoch` from later elections of the partition. */
  spend(partition: number, epoch: number): void {
    if (this.updater.record?.partitions[partition] === undefined || epoch > this.updater.record.epochCounter)
      return;
    this.spent.set(partition, Math.max(epoch, this.spent.get(partition) ?? 0));
  }

  /** Returns whether the task can run as an election. Otherwise it needs the ring store. */
  covers(ring: RingRecord, { partition, replacement }: ReconfigurationTask): boolean {
    const record = ring.partitions[partition];
    if (record === undefined || record.epoch === 0) return false;
    if (replacement !== null && isRuleEnabled('election-keeps-voters')) return false;
    // The pending attempt may still commit other voters, in an epoch below the reservation.
    if (record.attempt > record.epoch && isRuleEnabled('election-needs-settled-voters')) return false;
    return this.ownedAbove(ring, this.latestAttempt(ring, partition)).length > 0;
  }

  /** Consumes one reserved epoch for a batch. Returns null unless the reservation covers all its tasks. */
  take(ring: RingRecord, tasks: readonly ReconfigurationTask[]): number | null {
    const latest = Math.max(...tasks.map(({ partition }) => this.latestAttempt(ring, partition)));
    const [epoch] = this.ownedAbove(ring, isRuleEnabled('reserved-epoch-used-once') ? latest : latest - 1);
    if (epoch === undefined || !tasks.every((task) => this.covers(ring, task))) return null;
    for (const { partition } of tasks) this.spend(partition, epoch);
    return epoch;
  }

  /** Returns how many more elections this controller can run for every partition that has no pending attempt. */
  remaining(ring: RingRecord): number {
    const latest = ring.partitions.reduce(
      (highest, { epoch, attempt }, partition) =>
        attempt > epoch ? highest : Math.max(highest, this.latestAttempt(ring, partition)),
      0,
    );
    return this.ownedAbove(ring, latest).length;
  }

  /**
   * Writes unrecorded elections to the ring store, and renews the reservation if that is due.
   *
   * @param isActing - If false, the controller writes only to obtain a share of the reservation.
   */
  maintain(ring: RingRecord, isActing: boolean, now: number): void {
    if (this.isWriting || now - (this.failedAt ?? -Infinity) < retryMs) return;
    const apply = (current: RingRecord) => {
      if (!isActing && current.reservation?.owners.includes(this.controller) === true) return null;
      return this.renewed(current) ?? (isActing && this.updater.unrecorded > 0 ? current : null);
    };
    if (apply(ring) === null) {
      this.failedAt = null;
      return;
    }
    this.isWriting = true;
    this.updater.queue({
      apply,
      done: (outcome, _record, at) => {
        this.isWriting = false;
        this.failedAt = outcome === 'unknown' ? at : null;
      },
    });
  }

  /** Returns the ring with a new reservation, or null if none is due or allowed. */
  private renewed(ring: RingRecord): RingRecord | null {
    const { epochs } = this.updater;
    const size = this.share * maxReservationOwners;
    if (this.remaining(ring) >= renewalThreshold * this.share || !epochs.canReserve(ring.epochCounter, size))
      return null;
    // A higher epoch counter would hide the promises that reveal a rolled-back ring.
    if (!isConfirmedByVoters(ring, this.workers) && isRuleEnabled('reservation-needs-confirmed-ring'))
      return null;
    const others = ring.reservation?.owners.filter((id) => id !== this.controller) ?? [];
    const owners = [this.controller, ...others].slice(0, maxReservationOwners);
    const first = epochs.next(ring.epochCounter);
    const last = first + size - 1;
    return { ...ring, epochCounter: last, reservation: { first, last, owners } };
  }

  /** Returns this controller's reserved epochs above `floor`, in ascending order. */
  private ownedAbove({ reservation }: RingRecord, floor: number): number[] {
    const index = reservation?.owners.indexOf(this.controller) ?? -1;
    if (reservation === undefined || index < 0) return [];
    const first = reservation.first + (isRuleEnabled('reserved-epoch-has-one-owner') ? index : 0);
    const owned = Array.from({ length: this.share }, (_, at) => first + at * maxReservationOwners);
    return owned.filter((epoch) => epoch > floor && epoch <= reservation.last);
  }
}
