/**
 * Controller-side state machine for one full backup. It assigns partitions to workers, takes the consistent
 * cut and decides the outcome. It performs no I/O: the caller sends its commands and delivers the reports.
 *
 *   archiving --all rows written--> taking cut --cut--> finishing --written up to cut--> publishing --> Completed
 *       ^                               |                   |                                     \--> Partial
 *       +-- worker disconnects, or its log has a gap -------+           deadline, publish error: --> Failed
 *
 * `Completed`, `Partial` and `Failed` are final. Late reports are ignored, and the next backup starts from
 * scratch.
 */
import type { WorkerId } from '../ring/ring-record.js';
import { highestRingVersionOrEpoch } from '../ring/epoch-bounds.js';
import { isRuleEnabled } from '../safety-rules.js';
import {
  sanitizeFailureReason,
  type BackupCommand,
  type BackupReport,
  type BackupReportOf,
} from './backup-message.js';
import {
  totalBackupBytes,
  encodeManifest,
  manifestFormatVersion,
  type BackupFile,
  type Manifest,
} from './manifest.js';
import type { ConsistentCut, ConsistentCutPosition } from './consistent-cut.js';
import type { ConsistentCutOutcome } from './consistent-cut-coordinator.js';
import {
  listBackupSourceWorkers,
  assignBackupSources,
  avoidImpaired,
  hasBetterSource,
  isImpaired,
  type BackupSourceSelectionInput,
} from './select-source-workers.js';
import type { Crc32 } from './metadata-encoding.js';

/**
 * Takes a consistent cut: one log position per partition, all from the same moment. Call `begin` to start or
 * restart, then call `tick` periodically until it returns the cut or a failure.
 */
export interface ConsistentCutProvider {
  begin(now: number): void;
  tick(now: number): ConsistentCutOutcome;
}

export interface BackupMachineOptions {
  /** Backup ID. See `formatBackupId`. */
  id: string;
  /** Unique ID of this backup session. */
  run: string;
  /** The backup target: a `TargetSpec` serialized as ASCII JSON. */
  target: string;
  /** Directory in the backup target that contains this cluster's backups. See `timelineDirectory`. */
  directory: string;
  release: string;
  clusterId: string;
  life: string;
  startedAtMs: number;
  keepUntilMs: number;
  encryption?: Pick<Manifest, 'recipients'>;
  /** Monotonic time at which the backup fails if it has not completed, in milliseconds. */
  deadline: number;
  cut: ConsistentCutProvider;
  crc32: Crc32;
}

export type BackupPhase = 'Running' | 'Verifying' | 'Completed' | 'Partial' | 'Failed';

export interface BackupProgress {
  id: string;
  phase: BackupPhase;
  /** Message that describes the latest problem, or '' if there is none. */
  reason: string;
  startedAtMs: number;
  /** Wall-clock completion time, or 0 while the backup is in progress. */
  endedAtMs: number;
  /** Wall-clock time of the consistent cut, or null if none has been taken yet. */
  markMs: number | null;
  partitions: number;
  archived: number;
  bytes: number;
}

/** A backup command and the worker to send it to. */
export interface AddressedBackupCommand {
  worker: WorkerId;
  command: BackupCommand;
}

interface PartitionState {
  state: 'waiting' | 'asked' | 'archived' | 'finished' | 'missing';
  worker: WorkerId | null;
  waitingSince: number;
  /** Workers that have failed to back up this partition. */
  readonly failed: Set<WorkerId>;
  failures: number;
  /** Monotonic time of the first failure, or null if there was none. */
  failingSince: number | null;
  files: BackupFile[];
  position: ConsistentCutPosition | null;
  /**
   * True if the worker disconnected or failed after it had finished backing up this partition. Its files
   * remain valid, but it cannot add newer log entries. If the backup later needs such entries, the partition
   * is backed up again from scratch.
   */
  isDropped: boolean;
}

/**
 * Time to wait for a partition's primary. After that the partition is read from any replica, or omitted from
 * the backup if no replica is available.
 */
const primaryWaitMs = 60_000;
/**
 * Number of failed attempts to back up a partition that are tolerated before the partition is omitted from
 * the backup. Attempts still continue until `failingMs` has passed since the first failure, because the
 * backup storage may be only temporarily unavailable.
 */
const failuresMax = 8;
const failingMs = 1_800_000;
/** Number of immediate attempts, preferably on different workers, before exponential backoff starts. */
const immediateTries = 3;
const initialBackoffMs = 1_000;
const maxBackoffMs = 60_000;
/**
 * Time limit for a replica to back up its log through the consistent cut, in milliseconds. After that, the
 * replica is assumed to be disconnected or hung.
 */
const finishTimeoutMs = 600_000;

/** Coordinates one full backup from the first assignment to the manifest. */
export class BackupStateMachine {
  private readonly partitionStates: PartitionState[];
  private phase: BackupPhase = 'Running';
  private reason = '';
  private endedAtMs = 0;
  private isTakingCut = false;
  private cut: ConsistentCut | null = null;
  /**
   * The reason why the backup is partial, or '' if it is not. A backup is partial if it lacks partitions, or
   * if its partitions do not all reflect the same moment.
   */
  private noCutReason = '';
  /**
   * Whether the workers have been sent the `finish` command, which makes them back up their logs up to the
   * consistent cut.
   */
  private finishing = false;
  private finishingSince = 0;
  /**
   * Counter that is incremented each time the workers are instructed to finish the backup. Workers echo the value,
   * so that responses to earlier `finish` commands can be ignored.
   */
  private round = 0;
  private publisher: WorkerId | null = null;
  private manifest: Manifest | null = null;
  private readonly tails = new Map<WorkerId, BackupFile[]>();
  /** All workers that were sent a command in this session. */
  private readonly involved = new Set<WorkerId>();
  private commands: AddressedBackupCommand[] = [];

  constructor(
    private readonly options: BackupMachineOptions,
    partitionCount: number,
    now: number,
  ) {
    this.partitionStates = Array.from({ length: partitionCount }, () => ({
      ...{ state: 'waiting' as const, worker: null, waitingSince: now, failed: new Set<WorkerId>() },
      ...{ failures: 0, failingSince: null, files: [], position: null, isDropped: false },
    }));
  }

  get isFinished(): boolean {
    return this.endedAtMs > 0;
  }

  progress(): BackupProgress {
    const { id, startedAtMs } = this.options;
    return {
      ...{ id, phase: this.phase, reason: this.reason, startedAtMs, endedAtMs: this.endedAtMs },
      markMs: this.cut?.wallMs ?? null,
      partitions: this.partitionStates.length,
      archived: this.count('archived') + this.count('finished'),
      bytes: totalBackupBytes({ files: this.files() }),
    };
  }

  /**
   * Advances the backup and returns the commands to send. Call it a few times per second.
   *
   * @param cluster - The cluster state, or null if the controller has no usable ring.
   */
  tick(now: number, wallMs: number, cluster: BackupSourceSelectionInput | null): AddressedBackupCommand[] {
    if (this.isFinished) return [];
    if (now >= this.options.deadline) this.end('Failed', this.timeoutReason(), wallMs);
    else if (cluster !== null) this.advance(now, wallMs, cluster);
    return this.commands.splice(0);
  }

  private advance(now: number, wallMs: number, cluster: BackupSourceSelectionInput): void {
    this.leaveImpairedSources(now, cluster);
    this.assign(now, cluster);
    if (this.has('waiting') || this.has('asked') || this.publisher !== null) return;
    if (!this.has('archived') && !this.has('finished'))
      return this.end('Failed', `No partition could be backed up.${this.lastErrorText()}`, wallMs);
    if (this.has('missing'))
      this.noCutReason ||= `${this.count('missing')} partitions could not be backed up.${this.lastErrorText()}`;
    if (this.cut === null && this.noCutReason === '') return this.takeCut(now);
    if (!this.finishing) return this.sendFinish(now);
    if (now - this.finishingSince >= finishTimeoutMs && this.has('archived'))
      return this.failLatePartitions(now);
    if (!this.has('archived') || !isRuleEnabled('manifest-after-files')) this.publish(wallMs, cluster);
  }

  private leaveImpairedSources(now: number, cluster: BackupSourceSelectionInput): void {
    this.partitionStates.forEach(({ worker }, partition) => {
      if (
        worker !== null &&
        isImpaired(cluster.workers.get(worker)) &&
        hasBetterSource(cluster, partition, worker)
      )
        this.lost(partition, worker, now, `${worker} is degraded or out of disk space.`);
    });
  }

  private has(state: PartitionState['state']): boolean {
    return this.partitionStates.some((part) => part.state === state);
  }

  private count(state: PartitionState['state']): number {
    return this.partitionStates.filter((part) => part.state === state).length;
  }

  private assign(now: number, cluster: BackupSourceSelectionInput): void {
    const candidates = new Map<number, readonly (readonly WorkerId[])[]>();
    this.partitionStates.forEach((part, partition) => {
      if (part.state !== 'waiting' || now < part.waitingSince) return;
      const isUrgent = now - part.waitingSince >= primaryWaitMs;
      const groups = listBackupSourceWorkers(cluster, partition, isUrgent);
      const fresh = groups.map((group) => group.filter((worker) => !part.failed.has(worker)));
      const found = fresh.some((group) => group.length > 0) ? fresh : groups;
      if (found.some((group) => group.length > 0)) candidates.set(partition, found);
      else if (isUrgent) part.state = 'missing';
    });
    if (candidates.size === 0) return;
    const load = new Map<WorkerId, number>();
    for (const { state, worker } of this.partitionStates)
      if (state !== 'waiting' && worker !== null) load.set(worker, (load.get(worker) ?? 0) + 1);
    for (const [worker, partitions] of assignBackupSources(candidates, load)) {
      for (const part of partitions.flatMap((partition) => this.partitionStates[partition] ?? [])) {
        part.state = 'asked';
        part.worker = worker;
      }
      const { run, target, directory, id } = this.options;
      this.send(worker, { type: 'archive', run, target, directory, id, partitions });
    }
  }

  private send(worker: WorkerId, command: BackupCommand): void {
    this.involved.add(worker);
    this.commands.push({ worker, command });
  }

  private takeCut(now: number): void {
    const { cut } = this.options;
    if (!this.isTakingCut) cut.begin(now);
    this.isTakingCut = true;
    const found = cut.tick(now);
    if (found === 'waiting') return;
    this.isTakingCut = false;
    if ('refused' in found) this.noCutReason = found.refused;
    else this.cut = found;
  }

  /**
   * Sends each worker the `finish` command: back up the log entries of its partitions up to the consistent
   * cut.
   */
  private sendFinish(now: number): void {
    this.finishing = true;
    this.finishingSince = now;
    this.round += 1;
    const cutPositions = new Map(this.cut?.positions.map((position) => [position.partition, position]));
    const items = new Map<WorkerId, { partition: number; seq: number }[]>();
    this.partitionStates.forEach(({ state, worker }, partition) => {
      if (worker === null || state === 'missing') return;
      items.getOrInsert(worker, []).push({ partition, seq: cutPositions.get(partition)?.seq ?? 0 });
    });
    const { run } = this.options;
    for (const [worker, share] of items)
      this.send(worker, { type: 'finish', run, round: this.round, items: share });
  }

  private failLatePartitions(now: number): void {
    // Collect them first, because handling a failure resets the state of finished partitions.
    const late = this.partitionStates.flatMap(({ state, worker }, partition) =>
      state === 'archived' && worker !== null ? [{ partition, worker }] : [],
    );
    for (const { partition, worker } of late)
      this.lost(partition, worker, now, `${worker} did not catch up to the recovery point.`);
  }

  private publish(wallMs: number, cluster: BackupSourceSelectionInput): void {
    const { run, target, directory, id } = this.options;
    const involved = [...this.involved].flatMap((worker) => cluster.workers.get(worker) ?? []);
    const able = avoidImpaired(involved.filter(({ connected }) => connected)).map((worker) => worker.id);
    // A worker that has completed a partition is known to reach the target.
    const publisher =
      able.find((each) => this.partitionStates.some(({ worker }) => worker === each)) ?? able[0];
    if (publisher === undefined) return;
    this.phase = 'Verifying';
    this.publisher = publisher;
    this.manifest = this.buildManifest(wallMs, cluster);
    const manifest = encodeManifest(this.manifest, this.options.crc32);
    this.send(publisher, { type: 'publish', run, target, directory, id, manifest });
  }

  private buildManifest(wallMs: number, { record }: BackupSourceSelectionInput): Manifest {
    const { release, clusterId, life, id, startedAtMs, keepUntilMs, encryption } = this.options;
    const cutPositions = new Map(this.cut?.positions.map((position) => [position.partition, position]));
    const positions = this.partitionStates.flatMap(({ position }, partition) =>
      position === null ? [] : [cutPositions.get(partition) ?? position],
    );
    return {
      format: manifestFormatVersion,
      ...{ release, clusterId, life, id, ...encryption },
      outcome: this.noCutReason === '' ? 'good' : 'partial',
      reason: this.noCutReason,
      ...{ startedAtMs, endedAtMs: wallMs, keepUntilMs },
      dataFormat: record.formatVersion,
      partitionCount: record.partitionCount,
      highestEpoch: highestRingVersionOrEpoch(record),
      mark: this.cut === null ? null : { wallMs: this.cut.wallMs },
      partitions: positions,
      files: this.files(),
    };
  }

  /**
   * Returns the data files to list in the backup's manifest.
   *
   * A file of log entries can cover several partitions. Its manifest entry includes a partition only if the
   * worker that wrote the file also completed that partition's backup.
   */
  private files(): BackupFile[] {
    const finished = new Map<WorkerId, Set<number>>();
    this.partitionStates.forEach(({ worker, state }, partition) => {
      if (worker !== null && state === 'finished') finished.getOrInsert(worker, new Set()).add(partition);
    });
    const tails = [...finished].flatMap(([worker, counted]) =>
      (this.tails.get(worker) ?? []).map((file) => {
        return { ...file, partitions: file.partitions.filter((partition) => counted.has(partition)) };
      }),
    );
    const used = tails.filter(({ partitions }) => partitions.length > 0);
    return [...this.partitionStates.flatMap(({ files }) => files), ...used];
  }

  handleReport(worker: WorkerId, report: BackupReport, now: number, wallMs: number): void {
    if (this.isFinished || report.run !== this.options.run) return;
    switch (report.type) {
      case 'archived':
        return this.archived(worker, report);
      case 'lost':
        return report.partitions.forEach((partition) => this.lost(partition, worker, now, report.reason));
      case 'finished':
        return this.finished(worker, report);
      case 'published':
        return this.published(worker, report.reason, wallMs);
      case 'listed':
        return undefined;
    }
  }

  private archived(worker: WorkerId, { partition, files }: BackupReportOf<'archived'>): void {
    const part = this.partitionStates[partition];
    if (part?.worker !== worker || part.state !== 'asked') return;
    part.files = files;
    part.state = 'archived';
  }

  private finished(worker: WorkerId, { round, items, files }: BackupReportOf<'finished'>): void {
    if (round !== this.round || !this.finishing) return;
    this.tails.set(worker, files);
    for (const position of items) {
      const part = this.partitionStates[position.partition];
      if (part?.worker !== worker || part.state !== 'archived') continue;
      part.position = position;
      part.state = 'finished';
    }
  }

  private published(worker: WorkerId, reason: string, wallMs: number): void {
    if (this.publisher !== worker || this.manifest === null) return;
    if (reason !== '') this.end('Failed', reason, wallMs);
    else if (this.manifest.outcome === 'good') this.end('Completed', '', wallMs);
    else this.end('Partial', this.manifest.reason, wallMs);
  }

  /**
   * Handles a worker's disconnection during a backup. The worker discards its backup state when it
   * disconnects, so its unfinished partitions must be backed up again.
   */
  disconnected(worker: WorkerId, now: number): void {
    if (this.isFinished) return;
    // The manifest may or may not have been written. Another worker writes it again, which is safe.
    if (this.publisher === worker) this.publisher = null;
    this.partitionStates.forEach((_, partition) =>
      this.lost(partition, worker, now, `${worker} disconnected.`),
    );
  }

  private lost(partition: number, worker: WorkerId, now: number, reason: string): void {
    const part = this.partitionStates[partition];
    if (part?.worker !== worker) return;
    if (part.state === 'finished') {
      part.isDropped = true;
      return;
    }
    part.failed.add(worker);
    part.failures += 1;
    part.failingSince ??= now;
    this.reason = sanitizeFailureReason(reason);
    this.scheduleRetry(part, now);
    this.discardCut(now);
  }

  private scheduleRetry(part: PartitionState, now: number): void {
    const late = part.failures - immediateTries;
    const waitingSince = now + (late < 0 ? 0 : Math.min(initialBackoffMs * 2 ** late, maxBackoffMs));
    Object.assign(part, { worker: null, files: [], position: null, isDropped: false, waitingSince });
    const isExhausted = part.failures > failuresMax && now - (part.failingSince ?? now) >= failingMs;
    part.state = isExhausted ? 'missing' : 'waiting';
  }

  /**
   * Discards the log positions at which the backup was going to end, so that new ones are chosen. Call it
   * when a partition must be read again, because the rows read then may be newer than the old positions.
   */
  private discardCut(now: number): void {
    this.isTakingCut = false;
    this.cut = null;
    this.finishing = false;
    for (const part of this.partitionStates) {
      if (part.state !== 'finished') continue;
      if (part.isDropped) this.scheduleRetry(part, now);
      else part.state = 'archived';
    }
  }

  /** Fails the backup unless it has already completed, and returns the commands to send. */
  cancel(reason: string, wallMs: number): AddressedBackupCommand[] {
    if (!this.isFinished) this.end('Failed', reason, wallMs);
    return this.commands.splice(0);
  }

  private end(phase: BackupPhase, reason: string, wallMs: number): void {
    this.phase = phase;
    this.reason = reason;
    this.endedAtMs = wallMs;
    const { run } = this.options;
    for (const worker of this.involved) this.commands.push({ worker, command: { type: 'end', run } });
  }

  private timeoutReason(): string {
    const open = this.partitionStates.length - this.count('finished');
    const what = `${open} of ${this.partitionStates.length} partitions were incomplete.`;
    return `The backup timed out: ${what}${this.lastErrorText()}`;
  }

  private lastErrorText(): string {
    return this.reason === '' ? '' : ` Last error: ${this.reason}`;
  }
}
