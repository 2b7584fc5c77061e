/**
 * Fixture for planner tests: the planner input for one partition and its workers, which each test modifies.
 */
import type { FailoverState } from '../../../core/control/planning/plan-failover.js';
import type { PlannerInput } from '../../../core/control/planning/planner-input.js';
import {
  recordWorkerContact,
  WorkerDirectory,
  type WorkerRecord,
} from '../../../core/control/workers/worker-directory.js';
import { defaultLimits } from '../../../core/limits.js';
import type { ReplicaReport } from '../../../core/protocol/messages/control-message.js';
import type { PartitionRecord, RingRecord } from '../../../core/ring/ring-record.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';
import { latestReportedAttempt } from '../../../core/control/ring/reserved-epochs.js';

const now = 1_000_000;
const epoch = 5;

/**
 * One partition with in-sync voters `a` (the primary), `b` and `c`, and a spare worker `d`. The `change`
 * callback modifies this initial state.
 */
export class PlannerFixture {
  readonly workers = new WorkerDirectory();
  readonly partition: PartitionRecord = {
    epoch,
    attempt: epoch,
    primary: { id: 'a', storeId: 'sa', bootCount: 1 },
    voters: ['a', 'b', 'c'].map((id) => ({ id, storeId: `s${id}` })),
    learners: [],
  };
  desired = { voters: ['a', 'b', 'c'], primary: 'a' };
  lasts = Infinity;
  unsettled = false;
  hasLoss = false;
  aboutToServe = false;
  unserved = '';
  lostData = false;
  replicationFactor = 3;
  ownAttempt = 0;
  publishedVersion = 0;

  constructor(change: (fixture: PlannerFixture) => void = () => undefined) {
    const port = {
      host: 'h',
      peerPort: 1,
      clientPort: 2,
      zone: 'z',
      node: '',
      ready: null,
      desiredState: 'stay',
    } as const;
    this.workers.expect(
      ['a', 'b', 'c', 'd'].map((id) => ({ id, ...port })),
      now,
    );
    for (const worker of this.workers.all()) {
      Object.assign(worker, {
        storeId: `s${worker.id}`,
        bootCount: 1,
        connected: true,
        complete: true,
        compared: true,
      });
      worker.store = confirmedStore(worker);
      recordWorkerContact(worker, null, now);
      worker.peersAt = now;
      if (worker.id !== 'd') worker.replicas.set(0, report(worker.id === 'a'));
    }
    change(this);
  }

  worker(id: string): WorkerRecord {
    const worker = this.workers.get(id);
    if (worker === undefined) throw new Error(`no ${id}`);
    return worker;
  }

  dead(id: string, sinceMs: number): void {
    Object.assign(this.worker(id), {
      liveness: 'dead',
      lostBy: 'silence',
      deadAt: now - sinceMs,
      replicas: new Map(),
    });
  }

  wiped(id: string): void {
    Object.assign(this.worker(id), { storeId: `new-${id}`, replicas: new Map() });
  }

  learner(id: string, storeId: string, caughtUp: boolean): void {
    this.partition.learners.push({ id, storeId });
    this.worker('a').replicas.get(0)?.followers.push({ id, storeId, caughtUp, lag: 0 });
  }

  cut(id: string, ...others: string[]): void {
    for (const other of others) {
      this.worker(id).peers.set(other, false);
      this.worker(other).peers.set(id, false);
    }
  }

  connect(id: string, other: string): void {
    this.worker(id).peers.set(other, true);
  }

  view(): PlannerInput {
    const member = { host: 'h', peerPort: 1, clientPort: 2, zone: 'z', node: '', state: 'active' } as const;
    const record: RingRecord = {
      formatVersion: oldestDataFormat,
      clusterId: 'cluster',
      version: 9,
      epochCounter: 20,
      partitionCount: 1,
      replicationFactor: this.replicationFactor,
      members: Object.fromEntries(this.workers.all().map(({ id }) => [id, member])),
      partitions: [this.partition],
    };
    return {
      now,
      limits: defaultLimits,
      record,
      workers: this.workers,
      desired: [this.desired],
      unsettled: this.unsettled,
      hasLoss: this.hasLoss,
      moveFailures: () => 0,
      isBusy: () => false,
      archivedSeq: () => Infinity,
      isSettling: () => false,
      isAboutToServe: () => this.aboutToServe,
      unavailableReason: () => this.unserved,
      hasLostData: () => this.lostData,
      lastsMs: () => this.lasts,
    };
  }

  memory(): FailoverState {
    return {
      isOwnAttempt: (_partition, attempt) => attempt === this.ownAttempt,
      isInBackoff: () => false,
      excluded: () => new Set(),
      graceMs: 2_000,
      latestAttempt: (partition) => latestReportedAttempt(this.view().record, this.workers, partition),
      hasPublishedRing: ({ ringVersion }) => ringVersion >= this.publishedVersion,
    };
  }
}

function confirmedStore({ storeId, bootCount, bootId }: WorkerRecord): WorkerRecord['store'] {
  const state = { home: '', position: 0, runs: [], votes: true, distrustReason: '', hasDiskPressure: false };
  return {
    report: { type: 'store', retirement: '', storeId, bootCount, bootId, ...state, quarantined: [] },
    lastSeenAt: now,
  };
}

/** Builds the report of an in-sync replica: the primary if `serving` is true, otherwise a follower. */
export function report(serving: boolean): ReplicaReport {
  const followers = ['b', 'c'].map((id) => ({ id, storeId: `s${id}`, caughtUp: true, lag: 0 }));
  return {
    partition: 0,
    promisedEpoch: epoch,
    syncedEpoch: epoch,
    lastSeq: 10,
    commitSeq: 10,
    appliedSeq: 10,
    serving,
    followers: serving ? followers : [],
    corrupt: false,
    copying: false,
    baseSeq: 0,
    epochStarts: [],
  };
}
