/**
 * Controller-side state machine for the log archive. It assigns each partition's committed entries to a
 * worker for archiving, and periodically writes a restore point to which a backup can be rolled forward. It
 * performs no I/O: the caller sends its commands and delivers the reports.
 *
 *   find the latest restore point ─▶ gathering (files written for the previous controller) ─▶ resting
 *
 *   resting ──every interval──▶ taking ──▶ reaching ──▶ writing ──▶ resting
 *      ▲                          │            │ the cut falls into a gap
 *      └──── no consistent cut ───┴────────────┘
 *
 * A worker whose log was compacted before it was archived reports a gap, which the next restore point
 * records.
 */
import { hasCapability } from '../protocol/model/boot-id.js';
import { highestRingCounter } from '../ring/epoch-bounds.js';
import type { RingRecord, WorkerId } from '../ring/ring-record.js';
import type { ConsistentCutProvider } from './backup-machine.js';
import { LogArchiveAssignment } from './log-archive-assignment.js';
import { ArchivedPositionTracker, type RestorePointDraft } from './archived-positions.js';
import { encodeRestorePoint, restorePointFormat, type RestorePoint } from './restore-point.js';
import type {
  LogArchiveCommand,
  LogArchiveReport,
  LogArchiveReportOf,
  LatestRestorePoint,
} from './log-archive-message.js';
import type { ConsistentCut } from './consistent-cut.js';
import { canRunBackup, type SourceSelectionInput } from './source-selection.js';

export interface LogArchiveOptions {
  /** Unique ID of this archiving session. */
  run: string;
  /** The backup target: a `TargetSpec` serialized as ASCII JSON. */
  target: string;
  /** Directory of this cluster incarnation, relative to the target. */
  folder: string;
  release: string;
  /** Timeline number. See `RestorePoint.branch`. */
  branch: number;
  /**
   * The recovery point objective: each restore point should be written before the previous one is this old.
   */
  everyMs: number;
  mark: ConsistentCutProvider;
}

/** A log archive command and the worker to send it to. */
export interface AddressedLogArchiveCommand {
  worker: WorkerId;
  order: LogArchiveCommand;
}

type Row = Pick<RestorePoint, 'number' | 'first' | 'sinceMs' | 'fromEpoch' | 'wallMs'>;

interface Writing {
  mark: RestorePoint;
  draft: RestorePointDraft;
  worker: WorkerId | null;
  /** Monotonic time at which the command is sent again if there has been no response. */
  askAt: number;
}

type Step =
  /** `told` holds the workers that have reported all their files. */
  | { type: 'gathering'; asked: Set<WorkerId>; told: Set<WorkerId>; until: number }
  | { type: 'resting' }
  | { type: 'taking' }
  /** `asked` holds the workers that were sent a `seal` command for this cut. */
  | { type: 'reaching'; mark: ConsistentCut; asked: Set<WorkerId>; since: number }
  | ({ type: 'writing' } & Writing);

const restMs = 5_000;
/** Time after which a restore point stops waiting for a replica that is out of sync. */
const laggingMs = 5_000;
const silenceMs = 120_000;
/**
 * Time limit for gathering. It is exceeded only if the target is unreachable, and the entries are then read
 * from the logs again.
 */
const gatherMs = 15_000;

/** Coordinates continuous log archiving for one controller. */
export class LogArchive {
  private assignment = new LogArchiveAssignment(0);
  /** Archived positions, or null until the latest restore point has been looked up. */
  private positions: ArchivedPositionTracker | null = null;
  /** The current contiguous log range, as recorded in the latest restore point. */
  private row: Row = { number: 0, first: 0, sinceMs: 0, fromEpoch: 0, wallMs: 0 };
  private looker: WorkerId | null = null;
  private lookAt = -Infinity;
  private step: Step = { type: 'resting' };
  private markAt = -Infinity;
  private orders: AddressedLogArchiveCommand[] = [];
  private readonly involved = new Set<WorkerId>();
  /** Message that describes the latest problem, or '' if there is none. */
  reason = '';
  /** ID of the latest base backup, which is checked with every restore point, or '' if none is known. */
  baseId = '';
  /** Monotonic time since which every consistent cut has failed; null if the last one succeeded. */
  refusedSince: number | null = null;
  private startedAt = 0;
  /** Calls of `requestMark`: in total, before the current restore point, and before the last written one. */
  private readonly requests = { made: 0, started: 0, served: 0 };
  private breakCount = 0;

  constructor(private readonly options: LogArchiveOptions) {}

  /** Wall-clock time of the latest restore point, or 0 if there is none. */
  get markedMs(): number {
    return this.row.wallMs;
  }

  /**
   * Start time of the current contiguous log range, or 0 if there is no restore point. Older backups cannot
   * be rolled forward to the latest restore point.
   */
  get sinceMs(): number {
    return this.row.sinceMs;
  }

  /** Number of gaps in the archive, caused by log compaction or by a restore point that disappeared. */
  get lossCount(): number {
    return (this.positions?.lossCount ?? 0) + this.breakCount;
  }

  /**
   * Requests a restore point that includes every write acknowledged so far, without waiting for the interval.
   */
  requestMark(): void {
    this.requests.made += 1;
  }

  get hasPendingRequest(): boolean {
    return this.requests.served < this.requests.made;
  }

  /**
   * Advances the state machine and returns the commands to send. Call it a few times per second.
   *
   * @param facts - The cluster state, or null if the controller has no usable ring.
   */
  tick(now: number, facts: SourceSelectionInput | null): AddressedLogArchiveCommand[] {
    if (facts !== null) {
      if (this.positions === null) this.look(now, facts);
      else this.goOn(this.positions, now, facts);
    }
    return this.orders.splice(0);
  }

  private get place() {
    const { run, target, folder, branch } = this.options;
    return { run, target, folder, branch };
  }

  private send(worker: WorkerId, order: LogArchiveCommand): void {
    this.involved.add(worker);
    this.orders.push({ worker, order });
  }

  private look(now: number, facts: SourceSelectionInput): void {
    if (now < this.lookAt) return;
    const worker = facts.workers.all().find((one) => canRunBackup(one))?.id;
    if (worker === undefined) return;
    this.looker = worker;
    this.lookAt = now + silenceMs;
    this.assignment = new LogArchiveAssignment(facts.record.partitionCount);
    this.send(worker, { type: 'look', ...this.place });
  }

  private goOn(positions: ArchivedPositionTracker, now: number, facts: SourceSelectionInput): void {
    const { step } = this;
    if (step.type === 'gathering') return this.gather(step, now, facts);
    this.assign(positions, now, facts);
    const { mark } = this.options;
    switch (step.type) {
      case 'resting':
        if (now < this.markAt && this.requests.started === this.requests.made) return;
        this.requests.started = this.requests.made;
        this.startedAt = now;
        this.step = { type: 'taking' };
        return mark.begin(now);
      case 'taking':
        return this.take(mark.tick(now), now);
      case 'reaching':
        return this.reach(positions, step, now, facts);
      case 'writing':
        return this.write(step, now, facts);
    }
  }

  private gather(
    { asked, told, until }: Extract<Step, { type: 'gathering' }>,
    now: number,
    { record, workers }: SourceSelectionInput,
  ): void {
    for (const facts of workers.all()) {
      if (!canRunBackup(facts) || asked.has(facts.id)) continue;
      asked.add(facts.id);
      this.send(facts.id, { type: 'gather', ...this.place });
    }
    const areAllDone = record.partitions.every(({ voters }) => voters.every(({ id }) => told.has(id)));
    if (areAllDone || now >= until) this.step = { type: 'resting' };
  }

  private assign(positions: ArchivedPositionTracker, now: number, facts: SourceSelectionInput): void {
    for (const [worker, assigned] of this.assignment.assign(now, facts)) {
      const items = assigned.map(({ partition, isLastResort }) => {
        const takesGap = isLastResort || !positions.isKnown(partition);
        return { partition, seq: positions.throughOf(partition), takesGap };
      });
      this.send(worker, { type: 'follow', ...this.place, items });
      if (this.step.type === 'reaching') this.step.asked.delete(worker);
    }
  }

  private take(found: ReturnType<ConsistentCutProvider['tick']>, now: number): void {
    if (found === 'waiting') return;
    if ('positions' in found) {
      this.step = { type: 'reaching', mark: found, asked: new Set(), since: now };
      this.refusedSince = null;
      return;
    }
    // Even without a cut, have the workers store the entries that they have buffered.
    this.reason = `There is no mark: ${found.refused}.`;
    this.refusedSince ??= this.startedAt;
    const { run, everyMs } = this.options;
    this.rest(now + Math.min(restMs, everyMs));
    for (const worker of this.assignment.workers) this.send(worker, { type: 'seal', run, items: [] });
  }

  private reach(
    positions: ArchivedPositionTracker,
    { mark, asked, since }: Extract<Step, { type: 'reaching' }>,
    now: number,
    facts: SourceSelectionInput,
  ): void {
    const state = positions.reach(mark);
    if (state === 'passed') return this.rest(now + Math.min(restMs, this.options.everyMs));
    if (state === 'waiting') {
      const late = now - since < laggingMs ? [] : mark.positions.filter((at) => positions.isBehind(at));
      for (const { partition } of late) this.assignment.releaseIfLagging(partition, now, facts);
      return this.askBehind(positions, mark, asked);
    }
    const draft = positions.draft(mark);
    const written = this.markOf(mark, draft, facts.record);
    this.step = { type: 'writing', mark: written, draft, worker: null, askAt: now };
  }

  private askBehind(positions: ArchivedPositionTracker, mark: ConsistentCut, asked: Set<WorkerId>): void {
    const behind = new Set<WorkerId>();
    for (const position of mark.positions) {
      const worker = this.assignment.workerOf(position.partition);
      if (worker !== null && !asked.has(worker) && positions.isBehind(position)) behind.add(worker);
    }
    for (const worker of behind) {
      asked.add(worker);
      const own = mark.positions.filter(({ partition }) => this.assignment.workerOf(partition) === worker);
      const items = own.map(({ partition, seq }) => ({ partition, seq }));
      this.send(worker, { type: 'seal', run: this.options.run, items });
    }
  }

  private markOf(
    { wallMs }: ConsistentCut,
    { partitions, files, isFirst }: RestorePointDraft,
    record: RingRecord,
  ): RestorePoint {
    const { release, branch } = this.options;
    const number = this.row.number + 1;
    const highestEpoch = highestRingCounter(record);
    const { first, sinceMs } = isFirst ? { first: number, sinceMs: wallMs } : this.row;
    // A new archive excludes backups from earlier epochs, which may predate an accepted data loss.
    const fromEpoch = this.row.fromEpoch === 0 ? highestEpoch : this.row.fromEpoch;
    return {
      ...{ format: restorePointFormat, release, number, first, sinceMs, fromEpoch, branch, wallMs },
      ...{ dataFormat: record.formatVersion, highestEpoch, partitions, files },
    };
  }

  private write(
    step: Extract<Step, { type: 'writing' }>,
    now: number,
    { workers }: SourceSelectionInput,
  ): void {
    if (now < step.askAt) return;
    const staying = workers.all().filter((facts) => canRunBackup(facts));
    // When the whole cluster shuts down, a worker that is leaving has to write the final restore point.
    const able =
      staying.length > 0
        ? staying
        : workers.all().filter((facts) => canRunBackup({ ...facts, leaving: false }));
    const writer = able.find(({ id }) => this.involved.has(id)) ?? able[0];
    if (writer === undefined) return;
    const worker = writer.id;
    step.worker = worker;
    step.askAt = now + silenceMs;
    const { number, first, wallMs } = step.mark;
    const content = encodeRestorePoint(step.mark, this.options.folder);
    const order = { ...this.place, number, wallMs, content };
    if (!hasCapability(writer.runId, 'rpo')) return this.send(worker, { type: 'mark', ...order });
    this.send(worker, { type: 'checkedMark', ...order, continues: first < number, base: this.baseId });
  }

  reported(
    worker: WorkerId,
    report: LogArchiveReport,
    now: number,
    facts: SourceSelectionInput | null,
  ): void {
    if (report.run !== this.options.run) return;
    switch (report.type) {
      case 'looked':
        return this.looked(worker, report, now, facts);
      case 'following':
        for (const { partition, seq } of report.items) {
          this.positions?.begun(partition, seq);
          this.assignment.confirm(partition);
        }
        return;
      case 'short':
        return report.partitions.forEach((partition) => this.assignment.release(partition, worker, now));
      case 'stored':
        return this.positions?.stored(report);
      case 'delayed':
        this.reason = report.reason;
        return;
      case 'lost':
        this.reason = report.reason;
        return report.partitions.forEach((partition) =>
          this.assignment.release(partition, worker, now + restMs),
        );
      case 'marked':
        return this.marked(report, now);
      case 'broken':
        return this.broken(report, now);
      case 'unusableBase':
        return;
      case 'gathered':
        if (this.step.type === 'gathering') this.step.told.add(worker);
        return;
    }
  }

  private looked(
    worker: WorkerId,
    { reason, number, newest }: LogArchiveReportOf<'looked'>,
    now: number,
    facts: SourceSelectionInput | null,
  ): void {
    if (worker !== this.looker || this.positions !== null) return;
    if (reason !== '' || facts === null) {
      this.reason = reason;
      this.lookAt = now + restMs;
      return;
    }
    const marked = newest !== null && this.isOfThisBranch(newest, facts) ? newest : null;
    this.row = { first: 0, sinceMs: 0, fromEpoch: 0, wallMs: 0, ...marked, number };
    this.positions = new ArchivedPositionTracker(this.assignment.partitionCount, marked?.partitions ?? null);
    this.step = { type: 'gathering', asked: new Set(), told: new Set(), until: now + gatherMs };
  }

  /**
   * Returns whether the restore point belongs to the current timeline. If it is beyond the end of a primary's
   * log, it was written before the cluster was rolled back to an earlier state.
   */
  private isOfThisBranch(
    { branch, partitions }: LatestRestorePoint,
    { record, workers }: SourceSelectionInput,
  ): boolean {
    if (branch !== this.options.branch || partitions.length !== record.partitionCount) return false;
    return partitions.every(({ seq }, partition) => {
      const { primary } = record.partitions[partition] ?? {};
      const replica = workers.get(primary?.id ?? '')?.replicas.get(partition);
      return replica === undefined || seq <= replica.lastSeq;
    });
  }

  private marked({ number, reason }: LogArchiveReportOf<'marked'>, now: number): void {
    const { step } = this;
    if (step.type !== 'writing' || step.mark.number !== number) return;
    this.reason = reason;
    if (reason !== '') {
      step.askAt = now + restMs;
      return;
    }
    this.row = step.mark;
    this.positions?.named(step.draft);
    this.requests.served = this.requests.started;
    // Start the next restore point early enough to store it within the interval, even if it takes twice as
    // long.
    const { everyMs } = this.options;
    const leadMs = Math.min(everyMs / 2, Math.max(everyMs / 10, 2 * (now - this.startedAt)));
    this.rest(this.startedAt + everyMs - leadMs);
  }

  /** Starts a new log range: the target has lost the previous restore point, and possibly everything else. */
  private broken({ number }: LogArchiveReportOf<'broken'>, now: number): void {
    if (this.step.type !== 'writing' || this.step.mark.number !== number) return;
    this.reason = 'The latest restore point has disappeared from the target.';
    this.positions?.beginAnew();
    this.breakCount += 1;
    this.row = { ...this.row, sinceMs: 0, wallMs: 0 };
    this.rest(now);
  }

  private rest(untilMs: number): void {
    this.step = { type: 'resting' };
    this.markAt = untilMs;
  }

  /** Handles a closed connection. Entries that the worker had not yet stored must be archived again. */
  disconnected(worker: WorkerId, now: number): void {
    this.assignment.releaseAll(worker, now);
    if (this.step.type === 'gathering') this.step.asked.delete(worker);
    if (this.looker === worker) this.lookAt = now;
    if (this.step.type === 'writing' && this.step.worker === worker) this.step.askAt = now;
    if (this.step.type === 'reaching') this.step.asked.delete(worker);
  }

  /** Returns the commands that stop archiving on all workers involved. */
  end(): AddressedLogArchiveCommand[] {
    const { run } = this.options;
    return [...this.involved].map((worker) => ({ worker, order: { type: 'end', run } }));
  }
}
