/**
 * Creates the initial ring of a cluster that is restored from a backup.
 *
 * Once all workers report that they have neither a ring nor data, each is commanded to build a new local
 * store from its part of the backup, alongside the empty store that it runs with. Nothing is served or
 * decided until all new stores are complete. One compare-and-swap then creates the ring, which lists only
 * these stores. A worker that finds its new store in the ring restarts with it.
 *
 *   locate the backup ─▶ each worker loads its part ─▶ the ring lists the new stores ─▶ workers switch to them
 *
 * An empty store therefore cannot become a voter, no matter which process is killed when: every store in the
 * ring was created with its data. Each step follows from the workers' reports, so another controller can
 * resume the restore.
 */
import { parseRecoveryPoint } from '../../backup/recovery-window.js';
import {
  isPermanentRestoreFailure,
  isSameRestoreCommand,
  parseRestoreFailure,
  type RestoreFailure,
  type RestoreSourceBackup,
  type RestoreCommand,
  type RestoreReport,
} from '../../backup/restore-message.js';
import { wallClockToEpoch, epochsPerSecond } from '../../ring/epoch-bounds.js';
import type { RingRecord, WorkerId } from '../../ring/ring-record.js';
import { isRuleEnabled } from '../../safety-rules.js';
import type { EffectEmitter } from '../control-event.js';
import type { WorkerDirectory, WorkerRecord } from '../workers/worker-directory.js';
import { initialEpochAfterRestore } from './epoch-clock.js';
import { latestCommonDataFormat } from './data-format-upgrade-gate.js';
import { buildInitialRing, type ClusterTopology } from './ring-bootstrap.js';

export type RingRestoreStep =
  { type: 'wait'; waitingFor: string; failure?: RestoreFailure } | { type: 'create'; record: RingRecord };

interface Plan {
  backup: RestoreSourceBackup;
  epoch: number;
  /** The planned ring. It lists the workers, but not yet their new stores. */
  ring: RingRecord;
  commands: ReadonlyMap<WorkerId, RestoreCommand>;
  /** Comma-separated IDs of the workers that the restore was planned for. It is replanned if they change. */
  workers: string;
}

interface WorkerResponse extends RestoreReport {
  /** ID of the worker boot that sent the response. */
  bootId: string;
}

const requestIntervalMs = 1_000;
/**
 * Allowed clock skew when a backup is restored, in milliseconds. The restore waits if the controller's clock
 * is earlier than the backup's completion time by more than this amount.
 */
const clockSlackMs = 60_000;
/**
 * Number of epochs that correspond to one day. Epoch numbers are derived from the wall clock, so they also
 * indicate when a restore from a backup began.
 *
 * An unfinished restore that is older than one day starts over with a new epoch, because the backed-up
 * cluster may have used higher epochs in the meantime.
 */
const epochsPerDay = 86_400 * epochsPerSecond;

export class RestoredRingBuilder {
  private readonly responses = new Map<WorkerId, WorkerResponse>();
  private plan: Plan | null = null;
  private requestedAt = -Infinity;
  private requestId = 0;

  constructor(
    /** The restore source: a `RestoreSpec` as JSON. */
    private readonly wanted: string,
    private readonly topology: ClusterTopology,
    private readonly workers: WorkerDirectory,
    private readonly emit: EffectEmitter,
  ) {}

  handleResponse(worker: WorkerId, report: RestoreReport): void {
    const bootId = this.workers.get(worker)?.bootId ?? '';
    this.responses.set(worker, { ...report, bootId });
  }

  /** Advances the restore. Call it while there is no persisted ring and no worker has data. */
  step(now: number, wall: number): RingRestoreStep {
    const expected = this.workers.all().filter((worker) => worker.expected !== null);
    const unreported = expected.filter((worker) => !worker.complete || worker.liveness !== 'alive');
    if (expected.length === 0 || unreported.length > 0)
      return wait(`${namesOf(unreported)} to report their replicas`);
    this.sendRequests(expected, now);
    const responses = expected.flatMap((worker) => this.responseOf(worker) ?? []);
    const failures = expected.map((one) => ({ id: one.id, text: this.responseOf(one)?.failed ?? '' }));
    const failure =
      failures.find(({ text }) => isPermanentRestoreFailure(text)) ??
      failures.find(({ text }) => text !== '');
    if (failure !== undefined) {
      const waitingFor = `the backup to be restored; ${failure.id} reports: ${failure.text}`;
      return { type: 'wait', waitingFor, failure: parseRestoreFailure(failure.text) };
    }
    if (responses.length < expected.length || responses.some(({ found }) => found === null))
      return wait('the workers to locate the backup to restore');
    const plan = this.planFor(expected, responses, wall);
    if (typeof plan === 'string') return wait(plan);
    if (this.plan !== plan) {
      this.plan = plan;
      this.requestedAt = -Infinity;
      this.sendRequests(expected, now);
    }
    return this.proceed(plan, expected);
  }

  private sendRequests(workers: readonly WorkerRecord[], now: number): void {
    if (now - this.requestedAt < requestIntervalMs) return;
    this.requestedAt = now;
    this.requestId += 1;
    const { requestId, wanted } = this;
    for (const { id } of workers) {
      const order = this.plan?.commands.get(id) ?? null;
      const request = { type: 'restore', requestId, wanted, order } as const;
      this.emit({ type: 'send', worker: id, via: null, request });
    }
  }

  /**
   * Returns the worker's latest response to a restore request, or null if it has not responded since it last
   * started.
   */
  private responseOf({ id, bootId }: WorkerRecord): WorkerResponse | null {
    const response = this.responses.get(id);
    return response?.bootId === bootId ? response : null;
  }

  /**
   * Plans the restore of the cluster from a backup: which worker loads which partitions, and in which epoch.
   * If workers report unfinished restores, the plan continues the latest one, even if another controller
   * started it.
   *
   * Returns a status message instead of a plan if the backup has not been located yet, or if the controller's
   * clock is wrong.
   */
  private planFor(
    expected: readonly WorkerRecord[],
    responses: readonly WorkerResponse[],
    wall: number,
  ): Plan | string {
    const workers = expected.map(({ id }) => id).join();
    const recently = wallClockToEpoch(wall) - epochsPerDay;
    const started = responses
      .filter(({ made }) => made !== null && made.epoch > recently)
      .sort((a, b) => (b.made?.epoch ?? 0) - (a.made?.epoch ?? 0))[0];
    const isNewest = (started?.made?.epoch ?? 0) <= (this.plan?.epoch ?? 0);
    if (this.plan?.workers === workers && isNewest) return this.plan;
    const backup = (started ?? responses[0])?.found ?? null;
    if (backup === null) return 'the workers to locate the backup to restore';
    if (wall < backup.endedAtMs - clockSlackMs) {
      return 'the controller clock to be corrected: it is earlier than the completion time of the backup';
    }
    const epoch = started?.made?.epoch ?? initialEpochAfterRestore(backup.highestEpoch, wall);
    const { clusterId, replicationFactor } = this.topology;
    const topology = { clusterId, replicationFactor, partitionCount: backup.partitionCount };
    const ring = buildInitialRing(topology, { version: epoch, epoch }, expected, expected);
    const commands = new Map<WorkerId, RestoreCommand>();
    for (const { id } of expected) {
      const partitions = ring.partitions.flatMap(({ voters }, partition) =>
        voters.some((voter) => voter.id === id) ? [partition] : [],
      );
      commands.set(id, { folder: backup.folder, epoch, partitions });
    }
    return { backup, epoch, ring, commands, workers };
  }

  private proceed(plan: Plan, expected: readonly WorkerRecord[]): RingRestoreStep {
    const stores = new Map<WorkerId, string>();
    let loaded = 0;
    let wanted = 0;
    for (const worker of expected) {
      const order = plan.commands.get(worker.id);
      const { made = null, found = null } = this.responseOf(worker) ?? {};
      wanted += order?.partitions.length ?? 0;
      if (order === undefined || made === null || !isSameRestoreCommand(order, made)) continue;
      if (found?.folder !== order.folder) continue;
      loaded += made.loaded;
      if (made.storeId !== '') stores.set(worker.id, made.storeId);
    }
    if (!isRuleEnabled('restored-before-ring')) {
      for (const { id, storeId } of expected) if (!stores.has(id)) stores.set(id, storeId);
    }
    if (stores.size < expected.length) {
      const share = Math.floor((100 * loaded) / Math.max(1, wanted));
      const id = parseRecoveryPoint(plan.backup.folder).directory.split('/').at(-1) ?? '';
      return wait(`backup ${id} to load (${share}% done)`);
    }
    const record = { ...buildRestoredRing(plan, stores), formatVersion: latestCommonDataFormat(expected) };
    return { type: 'create', record };
  }
}

/**
 * Builds the ring configuration of a restored cluster, in which all restored replicas are in sync in the same
 * epoch. A regular failover then elects the primaries.
 */
function buildRestoredRing({ ring, epoch }: Plan, stores: ReadonlyMap<WorkerId, string>): RingRecord {
  const partitions = ring.partitions.map(({ voters: wanted }) => {
    const voters = wanted.map(({ id }) => ({ id, storeId: stores.get(id) ?? '' }));
    const [first = { id: '', storeId: '' }] = voters;
    return { epoch, attempt: epoch, primary: { ...first, bootCount: 0 }, voters, learners: [] };
  });
  return { ...ring, partitions };
}

function wait(waitingFor: string): RingRestoreStep {
  return { type: 'wait', waitingFor };
}

function namesOf(workers: readonly WorkerRecord[]): string {
  return workers.length === 0 ? 'workers' : workers.map(({ id }) => id).join(', ');
}
