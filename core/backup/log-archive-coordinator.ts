/**
 * Controller-side state machine for the log archive. It assigns each partition's committed entries to a
 * worker for archiving, and periodically writes a restore point to which a backup can be rolled forward. It
 * performs no I/O: the caller sends its commands and delivers the reports.
 *
 *   find the latest restore point ─▶ taking over (files written for the previous controller) ─▶ resting
 *
 *   resting ──every interval──▶ taking ──▶ reaching ──▶ writing ──▶ resting
 *      ▲                          │            │ the cut falls into a gap
 *      └──── no consistent cut ───┴────────────┘
 *
 * A worker whose log was compacted before it was archived reports a gap, which the next restore point
 * records.
 */
import type { WorkerId } from '../ring/ring-record.js';
import type { ConsistentCutProvider } from './backup-machine.js';
import { checkTimeline, lacksUnarchivedEntries } from './archive-continuity.js';
import { LogArchiveAssignment } from './log-archive-assignment.js';
import { ArchivedPositionTracker, type RestorePointDraft } from './archived-positions.js';
import { buildRestorePoint, type RangeState } from './build-restore-point.js';
import { encodeRestorePoint, type RestorePoint } from './restore-point.js';
import type { LogArchiveCommand, LogArchiveReport, LogArchiveReportOf } from './log-archive-message.js';
import type { ConsistentCut } from './consistent-cut.js';
import {
  avoidImpaired,
  canRunBackup,
  listBackupSourceWorkers,
  receivesCommands,
  TargetFailures,
  type BackupSourceSelectionInput,
} from './select-source-workers.js';
import type { Crc32 } from './metadata-encoding.js';

export interface LogArchiveOptions {
  /** Unique ID of this archiving session. */
  run: string;
  /** The backup target: a `TargetSpec` serialized as ASCII JSON. */
  target: string;
  /**
   * Directory that contains this cluster's backups and log archive, relative to the root of the backup
   * storage.
   */
  directory: string;
  release: string;
  /**
   * Number that changes whenever an administrator confirms a data loss. It keeps log entries archived before
   * and after the loss apart.
   */
  branch: number;
  /** Target interval between restore points, in milliseconds. This is the recovery point objective (RPO). */
  everyMs: number;
  cut: ConsistentCutProvider;
  crc32: Crc32;
}

/** A log archive command and the worker to send it to. */
export interface AddressedLogArchiveCommand {
  worker: WorkerId;
  command: LogArchiveCommand;
}

interface Writing {
  type: 'writing';
  restorePoint: RestorePoint;
  draft: RestorePointDraft;
  worker: WorkerId | null;
  /** Monotonic time at which the command is sent again if there has been no response. */
  resendAt: number;
}

/**
 * State of log archiving after a controller change: the new controller waits for the workers to report the
 * log files that they stored for the previous controller.
 */
interface TakingOver {
  type: 'takingOver';
  requested: Set<WorkerId>;
  /** The workers that have reported all their files. */
  completed: Set<WorkerId>;
  until: number;
}

/**
 * State of log archiving in which the controller waits before writing a restore point. The workers must first
 * archive each partition's log up to its position in `cut`.
 */
interface Reaching {
  type: 'reaching';
  cut: ConsistentCut;
  /** The workers that were instructed to close and upload their current log archive file. */
  requested: Set<WorkerId>;
  since: number;
  /** Time at which the partitions that are still not archived are offered to other workers. */
  offerAt: number;
}

type Step = TakingOver | { type: 'resting' } | { type: 'taking' } | Reaching | Writing;

const retryMs = 5_000;
/**
 * Time that a restore point waits for a partition's log to be archived, in milliseconds. After that, if the
 * archiving worker's replica is lagging, the partition is reassigned to an in-sync replica.
 */
const laggingMs = 5_000;
/** Time after which such a partition is offered to another replica in any case, in milliseconds. */
const stalledMs = 20_000;
const responseTimeoutMs = 120_000;
/**
 * Time limit for collecting the files that workers archived for the previous controller, in milliseconds. If
 * it is exceeded, those entries are archived again from the logs.
 */
const handOverMs = 15_000;

/** Coordinates continuous log archiving for one controller. */
export class LogArchiveCoordinator {
  private assignment = new LogArchiveAssignment(0);
  /** Archived positions, or null until the latest restore point has been looked up. */
  private positions: ArchivedPositionTracker | null = null;
  /**
   * The number and time of the latest restore point, and the point since which the log archive has had no
   * gaps.
   */
  private range: RangeState = { number: 0, first: 0, sinceMs: 0, fromEpoch: 0, wallMs: 0 };
  private lookupWorker: WorkerId | null = null;
  private lookupAt = -Infinity;
  /** The latest restore point on the target, or null until it has been looked up. */
  private lookup: LogArchiveReportOf<'latest'> | null = null;
  private step: Step = { type: 'resting' };
  private nextCutAt = -Infinity;
  private commands: AddressedLogArchiveCommand[] = [];
  private readonly involved = new Set<WorkerId>();
  private readonly failures = new TargetFailures();
  /** Message that describes the latest problem, or '' if there is none. */
  reason = '';
  /**
   * ID of the latest full backup on top of which the archived log can be replayed, or '' if none is known. A
   * worker checks that this backup is still usable whenever it writes a restore point.
   */
  baseId = '';
  /**
   * Monotonic time since which all attempts to take a consistent cut for a restore point have failed. Null if
   * the latest attempt succeeded.
   */
  refusedSince: number | null = null;
  private startedAt = 0;
  /**
   * Counters that track calls to `requestRestorePoint`:
   *
   * - `made`: total number of calls.
   * - `started`: value of `made` when work on the current restore point began.
   * - `served`: number of calls for which a restore point has been written.
   */
  private readonly requests = { made: 0, started: 0, served: 0 };
  private breakCount = 0;

  constructor(private options: LogArchiveOptions) {}

  /** Wall-clock time of the latest restore point, or 0 if there is none. */
  get latestRestorePointMs(): number {
    return this.range.wallMs;
  }

  /**
   * Time since which the log archive has had no gaps, in milliseconds since the Unix epoch, or 0 if there is
   * no restore point. The archived log cannot bring a backup from before this time up to date.
   */
  get sinceMs(): number {
    return this.range.sinceMs;
  }

  /**
   * Number of gaps in the log archive. A gap occurs when a log is compacted before it was archived, or when a
   * restore point disappears from the backup target.
   */
  get lossCount(): number {
    return (this.positions?.lossCount ?? 0) + this.breakCount;
  }

  /**
   * Requests a restore point that includes every write acknowledged so far, without waiting for the interval.
   */
  requestRestorePoint(): void {
    this.requests.made += 1;
  }

  /** Changes the interval between restore points, in milliseconds. A shorter one also applies to the next point. */
  setInterval(everyMs: number): void {
    if (everyMs < this.options.everyMs)
      this.nextCutAt = Math.min(this.nextCutAt, this.startedAt + everyMs / 2);
    this.options = { ...this.options, everyMs };
  }

  /** Returns the position through which a partition's log is stored on the target, or 0 if it is unknown. */
  archivedSeq(partition: number): number {
    return this.positions?.resumePosition(partition) ?? 0;
  }

  get hasPendingRequest(): boolean {
    return this.requests.served < this.requests.made;
  }

  /**
   * Advances the state machine and returns the commands to send. Call it a few times per second.
   *
   * @param cluster - The cluster state, or null if the controller has no usable ring.
   */
  tick(now: number, cluster: BackupSourceSelectionInput | null): AddressedLogArchiveCommand[] {
    if (cluster !== null) {
      if (this.positions !== null) this.advance(this.positions, now, cluster);
      else if (this.lookup !== null) this.resume(this.lookup, now, cluster);
      else this.lookUpLatest(now, cluster);
    }
    return this.commands.splice(0);
  }

  private get location() {
    const { run, target, directory, branch } = this.options;
    return { run, target, directory, branch };
  }

  private send(worker: WorkerId, command: LogArchiveCommand): void {
    this.involved.add(worker);
    this.commands.push({ worker, command });
  }

  private lookUpLatest(now: number, cluster: BackupSourceSelectionInput): void {
    if (now < this.lookupAt) return;
    const worker = this.failures.select(avoidImpaired(cluster.workers.all().filter(canRunBackup)), now);
    if (worker === undefined) return;
    this.lookupWorker = worker;
    this.lookupAt = now + responseTimeoutMs;
    this.assignment = new LogArchiveAssignment(cluster.record.partitionCount);
    this.send(worker, { type: 'findLatest', ...this.location });
  }

  private advance(
    positions: ArchivedPositionTracker,
    now: number,
    cluster: BackupSourceSelectionInput,
  ): void {
    const { step } = this;
    if (step.type === 'takingOver') return this.takeOver(step, now, cluster);
    this.assign(positions, now, cluster);
    const { cut } = this.options;
    switch (step.type) {
      case 'resting':
        if (!this.isCutDue(now, cluster)) return;
        this.requests.started = this.requests.made;
        this.startedAt = now;
        this.step = { type: 'taking' };
        return cut.begin(now);
      case 'taking':
        return this.take(cut.tick(now), now);
      case 'reaching':
        return this.reach(positions, step, now, cluster);
      case 'writing':
        return this.write(step, now, cluster);
    }
  }

  /** Returns whether to start a restore point. It starts early if a voter lacks entries that are not archived yet. */
  private isCutDue(now: number, cluster: BackupSourceSelectionInput): boolean {
    if (now >= this.nextCutAt || this.requests.started < this.requests.made) return true;
    return (
      now >= this.startedAt + retryMs &&
      lacksUnarchivedEntries(cluster, (partition) => this.archivedSeq(partition))
    );
  }

  private takeOver(step: TakingOver, now: number, { record, workers }: BackupSourceSelectionInput): void {
    const { requested, completed, until } = step;
    for (const worker of workers.all()) {
      if (!canRunBackup(worker) || requested.has(worker.id)) continue;
      requested.add(worker.id);
      this.send(worker.id, { type: 'handOver', ...this.location });
    }
    // Nothing protects the unarchived entries from compaction during this step, so it does not wait for dead workers.
    const isDone = (id: WorkerId) => completed.has(id) || workers.get(id)?.liveness === 'dead';
    const areAllDone = record.partitions.every(({ voters }) => voters.every(({ id }) => isDone(id)));
    if (areAllDone || now >= until) this.step = { type: 'resting' };
  }

  private assign(positions: ArchivedPositionTracker, now: number, cluster: BackupSourceSelectionInput): void {
    for (const [worker, assigned] of this.assignment.assign(now, cluster)) {
      const items = assigned.map(({ partition, isLastResort }) => {
        const takesGap = isLastResort || !positions.isKnown(partition);
        return { partition, seq: positions.resumePosition(partition), takesGap };
      });
      this.send(worker, { type: 'follow', ...this.location, items });
      if (this.step.type === 'reaching') this.step.requested.delete(worker);
    }
  }

  private take(found: ReturnType<ConsistentCutProvider['tick']>, now: number): void {
    if (found === 'waiting') return;
    if ('positions' in found) {
      this.step = {
        type: 'reaching',
        cut: found,
        requested: new Set(),
        since: now,
        offerAt: now + stalledMs,
      };
      this.refusedSince = null;
      return;
    }
    // Even without a cut, have the workers store the entries that they have buffered.
    this.reason = `Cannot create a restore point: ${found.refused}.`;
    this.refusedSince ??= this.startedAt;
    const { run, everyMs } = this.options;
    this.waitUntil(now + Math.min(retryMs, everyMs));
    for (const worker of this.assignment.workers) this.send(worker, { type: 'seal', run, items: [] });
  }

  private reach(
    positions: ArchivedPositionTracker,
    step: Reaching,
    now: number,
    cluster: BackupSourceSelectionInput,
  ): void {
    const { cut, since } = step;
    const state = positions.checkCut(cut);
    if (state === 'passed') return this.waitUntil(now + Math.min(retryMs, this.options.everyMs));
    if (state === 'waiting') {
      const late = now - since < laggingMs ? [] : cut.positions.filter((at) => positions.isBehind(at));
      for (const { partition } of late) {
        const released = this.assignment.releaseIfLagging(partition, now, cluster);
        // That worker needs a new request, because the previous one also waits for this partition.
        if (released !== null) step.requested.delete(released);
      }
      if (now >= step.offerAt) this.offerStalled(positions, step, now, cluster);
      return this.sealLaggingWorkers(positions, step);
    }
    this.assignment.forgetFailures();
    const draft = positions.draft(cut);
    const written = buildRestorePoint(this.range, cut, draft, cluster.record, this.options);
    this.step = { type: 'writing', restorePoint: written, draft, worker: null, resendAt: now };
  }

  /** Offers the late partitions to workers that are not late themselves, as all would be in an outage of the target. */
  private offerStalled(
    positions: ArchivedPositionTracker,
    step: Reaching,
    now: number,
    cluster: BackupSourceSelectionInput,
  ): void {
    const { assignment, failures } = this;
    const late = step.cut.positions.filter((at) => positions.isBehind(at));
    for (const { partition } of late) {
      const worker = assignment.workerOf(partition);
      if (worker !== null) failures.record(worker, now);
    }
    for (const { partition } of late) {
      const sources = listBackupSourceWorkers(cluster, partition, false).flat();
      const worker = assignment.offer(
        partition,
        sources.filter((id) => failures.lastAt(id) < step.since),
      );
      const items = [{ partition, seq: positions.resumePosition(partition), takesGap: false }];
      if (worker !== null) this.send(worker, { type: 'follow', ...this.location, items });
    }
    step.offerAt = now + stalledMs;
  }

  private sealLaggingWorkers(positions: ArchivedPositionTracker, { cut, requested }: Reaching): void {
    const behind = new Set<WorkerId>();
    for (const position of cut.positions) {
      const worker = this.assignment.workerOf(position.partition);
      if (worker !== null && !requested.has(worker) && positions.isBehind(position)) behind.add(worker);
    }
    for (const worker of behind) {
      requested.add(worker);
      const own = cut.positions.filter(({ partition }) => this.assignment.workerOf(partition) === worker);
      const items = own.map(({ partition, seq }) => ({ partition, seq }));
      this.send(worker, { type: 'seal', run: this.options.run, items });
    }
  }

  private write(step: Writing, now: number, { workers }: BackupSourceSelectionInput): void {
    if (now < step.resendAt) return;
    const staying = avoidImpaired(workers.all().filter(canRunBackup));
    // When the whole cluster shuts down, a worker that is leaving has to write the final restore point.
    const able = staying.length > 0 ? staying : workers.all().filter(receivesCommands);
    const worker = this.failures.select([...able.filter(({ id }) => this.involved.has(id)), ...able], now);
    if (worker === undefined) return;
    step.worker = worker;
    step.resendAt = now + responseTimeoutMs;
    const { number, first, wallMs } = step.restorePoint;
    const content = encodeRestorePoint(step.restorePoint, this.options.crc32);
    const command = { ...this.location, number, wallMs, content, continues: first < number };
    this.send(worker, { type: 'writeRestorePoint', ...command, base: this.baseId });
  }

  handleReport(
    worker: WorkerId,
    report: LogArchiveReport,
    now: number,
    cluster: BackupSourceSelectionInput | null,
  ): void {
    if (report.run !== this.options.run) return;
    switch (report.type) {
      case 'latest':
        if (report.reason === '') this.failures.clear(worker);
        return this.handleLookup(worker, report, now, cluster);
      case 'following':
        return this.handleFollowing(worker, report);
      case 'entriesCompacted':
        return report.partitions.forEach((partition) => this.assignment.release(partition, worker, now));
      case 'stored':
        return this.handleStored(worker, report);
      case 'delayed':
        this.reason = report.reason;
        return;
      case 'lost':
        this.reason = report.reason;
        for (const partition of report.partitions) this.assignment.release(partition, worker, now + retryMs);
        return;
      case 'restorePointResult':
        if (report.reason === '') this.failures.clear(worker);
        return this.restorePointResult(report, now);
      case 'previousPointMissing':
        return this.previousPointMissing(report, now);
      case 'unusableBase':
        return;
      case 'handedOver':
        if (this.step.type === 'takingOver') this.step.completed.add(worker);
        return;
    }
  }

  private handleFollowing(worker: WorkerId, { items }: LogArchiveReportOf<'following'>): void {
    const { assignment, step } = this;
    for (const { partition, seq } of items) {
      if (assignment.confirm(partition, worker) && step.type === 'reaching') step.requested.delete(worker);
      if (!this.isReplaced(partition, worker)) this.positions?.recordStart(partition, seq);
    }
  }

  private handleStored(worker: WorkerId, report: LogArchiveReportOf<'stored'>): void {
    const { positions } = this;
    if (positions === null) return;
    this.failures.clear(worker);
    // A file of the previous controller can start after its last restore point. The logs may still have the rest.
    const isHandedOver = this.step.type === 'takingOver';
    positions.recordFile(report, (partition) => !isHandedOver && !this.isReplaced(partition, worker));
  }

  /** Returns whether another worker archives the partition, so that the entries that `worker` skips are no gap. */
  private isReplaced(partition: number, worker: WorkerId): boolean {
    return (this.assignment.workerOf(partition) ?? worker) !== worker;
  }

  private handleLookup(
    worker: WorkerId,
    report: LogArchiveReportOf<'latest'>,
    now: number,
    cluster: BackupSourceSelectionInput | null,
  ): void {
    if (worker !== this.lookupWorker || this.lookup !== null) return;
    if (report.reason !== '' || cluster === null) {
      this.reason = report.reason;
      this.lookupAt = now + retryMs;
      return;
    }
    this.lookup = report;
    this.resume(report, now, cluster);
  }

  /** Continues the archive or starts a new one, once the primaries have shown whether their logs match it. */
  private resume(
    { number, newest }: LogArchiveReportOf<'latest'>,
    now: number,
    cluster: BackupSourceSelectionInput,
  ): void {
    const timeline = newest === null ? 'diverged' : checkTimeline(newest, cluster, this.options.branch);
    const latest = timeline === 'diverged' ? null : newest;
    this.range = { first: 0, sinceMs: 0, fromEpoch: 0, wallMs: 0, ...latest, number };
    if (timeline === 'unknown') {
      // A partition without a primary prevents a cut too. A short wait is normal after a restart.
      this.refusedSince ??= now;
      if (now >= this.refusedSince + retryMs)
        this.reason = 'Cannot create a restore point: a partition has no primary.';
      return;
    }
    this.refusedSince = null;
    this.reason = '';
    this.positions = new ArchivedPositionTracker(this.assignment.partitionCount, latest?.partitions ?? null);
    this.step = { type: 'takingOver', requested: new Set(), completed: new Set(), until: now + handOverMs };
  }

  private restorePointResult(
    { number, reason }: LogArchiveReportOf<'restorePointResult'>,
    now: number,
  ): void {
    const { step } = this;
    if (step.type !== 'writing' || step.restorePoint.number !== number) return;
    this.reason = reason;
    if (reason !== '') {
      step.resendAt = now + retryMs;
      return;
    }
    this.range = step.restorePoint;
    this.positions?.commitDraft(step.draft);
    this.requests.served = this.requests.started;
    // Start the next restore point early enough to store it within the interval, even if it takes twice as
    // long.
    const { everyMs } = this.options;
    const leadMs = Math.min(everyMs / 2, Math.max(everyMs / 10, 2 * (now - this.startedAt)));
    this.waitUntil(this.startedAt + everyMs - leadMs);
  }

  /**
   * Handles a worker's report that the previous restore point has disappeared from the backup storage.
   * Archived log files may have disappeared too, so the log archive is restarted and future restore points do
   * not depend on older files.
   */
  private previousPointMissing({ number }: LogArchiveReportOf<'previousPointMissing'>, now: number): void {
    if (this.step.type !== 'writing' || this.step.restorePoint.number !== number) return;
    this.reason = 'The latest restore point has disappeared from the target.';
    this.positions?.restart();
    this.breakCount += 1;
    this.range = { ...this.range, sinceMs: 0, wallMs: 0 };
    this.waitUntil(now);
  }

  private waitUntil(untilMs: number): void {
    this.step = { type: 'resting' };
    this.nextCutAt = untilMs;
  }

  /** Handles a closed connection. Entries that the worker had not yet stored must be archived again. */
  disconnected(worker: WorkerId, now: number): void {
    this.assignment.releaseAll(worker, now);
    this.failures.clear(worker);
    if ('requested' in this.step) this.step.requested.delete(worker);
    if (this.lookupWorker === worker) this.lookupAt = now;
    if (this.step.type === 'writing' && this.step.worker === worker) this.step.resendAt = now;
  }

  /** Returns the commands that stop archiving on all workers involved. */
  end(): AddressedLogArchiveCommand[] {
    const { run } = this.options;
    return [...this.involved].map((worker) => ({ worker, command: { type: 'end', run } }));
  }
}
