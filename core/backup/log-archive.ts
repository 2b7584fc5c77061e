/**
 * The archive of the log, as the controller keeps it up: who writes what is committed in which partition, and
 * once a minute a mark, up to which a backup can be brought. It decides alone; its shell sends the orders and
 * brings the reports.
 *
 *   looking for the newest mark ─▶ gathering what workers still have for the controller before ─▶ resting
 *
 *   resting ──every minute──▶ taking ──▶ reaching ──▶ writing ──▶ resting
 *      ▲                        │            │ the mark lies in a gap
 *      └──── there is none ─────┴────────────┘
 *
 * A worker whose log was compacted before it was archived reports a gap, and the next mark records it.
 */
import { isAble } from '../protocol/run-id.js';
import { highestCount } from '../ring/epoch-values.js';
import type { RingRecord, WorkerId } from '../ring/ring-record.js';
import type { MarkTaker } from './backup-run.js';
import { LogAssignment } from './log-assignment.js';
import { LoggedPositions } from './logged-positions.js';
import type { MarkDraft } from './logged-positions.js';
import { encodeLogMark, logMarkFormat } from './log-mark.js';
import type { LogMark } from './log-mark.js';
import type { LogOrder, LogReport, LogReportOf, NewestMark } from './log-message.js';
import type { Mark } from './mark.js';
import { canTakePart } from './sources.js';
import type { SourceFacts } from './sources.js';

export interface LogArchiveOptions {
  /** Differs from that of any other. */
  run: string;
  /** A `TargetSpec` as JSON in ASCII. */
  target: string;
  /** Of this life of the store. */
  folder: string;
  release: string;
  /** See `LogMark`. */
  branch: number;
  /** The recovery point objective: each mark should be written before the previous one is this old. */
  everyMs: number;
  mark: MarkTaker;
}

export interface SentLogOrder {
  worker: WorkerId;
  order: LogOrder;
}

type Row = Pick<LogMark, 'number' | 'first' | 'sinceMs' | 'fromEpoch' | 'wallMs'>;

interface Writing {
  mark: LogMark;
  draft: MarkDraft;
  worker: WorkerId | null;
  /** Asked again after this, if nobody has answered. */
  askAt: number;
}

type Step =
  /** `told`: who has nothing more. */
  | { type: 'gathering'; asked: Set<WorkerId>; told: Set<WorkerId>; until: number }
  | { type: 'resting' }
  | { type: 'taking' }
  /** `asked`: who is to end a file once it goes so far. */
  | { type: 'reaching'; mark: Mark; asked: Set<WorkerId>; since: number }
  | ({ type: 'writing' } & Writing);

const restMs = 5_000;
/** After this time a mark stops waiting for a replica that is out of sync. */
const laggingMs = 5_000;
const silenceMs = 120_000;
/** Longer only where a target is away: then the logs are read again. */
const gatherMs = 15_000;

export class LogArchive {
  private assignment = new LogAssignment(0);
  /** Null until it is known where the newest mark stands. */
  private positions: LoggedPositions | null = null;
  /** As the newest mark says. */
  private row: Row = { number: 0, first: 0, sinceMs: 0, fromEpoch: 0, wallMs: 0 };
  private looker: WorkerId | null = null;
  private lookAt = -Infinity;
  private step: Step = { type: 'resting' };
  private markAt = -Infinity;
  private orders: SentLogOrder[] = [];
  private readonly involved = new Set<WorkerId>();
  /** The last thing that was in the way, as a sentence. */
  reason = '';
  /** The ID of the newest base backup, which is checked with every mark; '' if none is known. */
  baseId = '';
  /** Monotonic time since which every consistent cut has failed; null if the last one succeeded. */
  refusedSince: number | null = null;
  private startedAt = 0;
  /** Calls of `requestMark`: in total, before the mark in progress, and before the last written mark. */
  private readonly requests = { made: 0, started: 0, served: 0 };
  private breakCount = 0;

  constructor(private readonly options: LogArchiveOptions) {}

  /** The instant of the newest mark; 0 if there is none. */
  get markedMs(): number {
    return this.row.wallMs;
  }

  /** Backups of an earlier instant do not reach the newest mark; 0 if there is none. */
  get sinceMs(): number {
    return this.row.sinceMs;
  }

  /** So often the log had gone on without the archive. */
  get lossCount(): number {
    return (this.positions?.lossCount ?? 0) + this.breakCount;
  }

  /** Requests a mark that includes every write acknowledged so far, without waiting for the interval. */
  requestMark(): void {
    this.requests.made += 1;
  }

  get hasPendingRequest(): boolean {
    return this.requests.served < this.requests.made;
  }

  /** To be called a few times a second. `facts`: null while there is no ring that can be acted on. */
  tick(now: number, facts: SourceFacts | null): SentLogOrder[] {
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

  private send(worker: WorkerId, order: LogOrder): void {
    this.involved.add(worker);
    this.orders.push({ worker, order });
  }

  private look(now: number, facts: SourceFacts): void {
    if (now < this.lookAt) return;
    const worker = facts.workers.all().find((one) => canTakePart(one))?.id;
    if (worker === undefined) return;
    this.looker = worker;
    this.lookAt = now + silenceMs;
    this.assignment = new LogAssignment(facts.record.partitionCount);
    this.send(worker, { type: 'look', ...this.place });
  }

  private goOn(positions: LoggedPositions, now: number, facts: SourceFacts): void {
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
    { record, workers }: SourceFacts,
  ): void {
    for (const facts of workers.all()) {
      if (!canTakePart(facts) || asked.has(facts.id)) continue;
      asked.add(facts.id);
      this.send(facts.id, { type: 'gather', ...this.place });
    }
    const areAllDone = record.partitions.every(({ voters }) => voters.every(({ id }) => told.has(id)));
    if (areAllDone || now >= until) this.step = { type: 'resting' };
  }

  private assign(positions: LoggedPositions, now: number, facts: SourceFacts): void {
    for (const [worker, assigned] of this.assignment.assign(now, facts)) {
      const items = assigned.map(({ partition, isLastResort }) => {
        const takesGap = isLastResort || !positions.isKnown(partition);
        return { partition, seq: positions.throughOf(partition), takesGap };
      });
      this.send(worker, { type: 'follow', ...this.place, items });
      if (this.step.type === 'reaching') this.step.asked.delete(worker);
    }
  }

  private take(found: ReturnType<MarkTaker['tick']>, now: number): void {
    if (found === 'waiting') return;
    if ('positions' in found) {
      this.step = { type: 'reaching', mark: found, asked: new Set(), since: now };
      this.refusedSince = null;
      return;
    }
    // What there is goes out all the same.
    this.reason = `There is no mark: ${found.refused}.`;
    this.refusedSince ??= this.startedAt;
    const { run, everyMs } = this.options;
    this.rest(now + Math.min(restMs, everyMs));
    for (const worker of this.assignment.workers) this.send(worker, { type: 'seal', run, items: [] });
  }

  private reach(
    positions: LoggedPositions,
    { mark, asked, since }: Extract<Step, { type: 'reaching' }>,
    now: number,
    facts: SourceFacts,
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

  private askBehind(positions: LoggedPositions, mark: Mark, asked: Set<WorkerId>): void {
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

  private markOf({ wallMs }: Mark, { partitions, files, isFirst }: MarkDraft, record: RingRecord): LogMark {
    const { release, branch } = this.options;
    const number = this.row.number + 1;
    const highestEpoch = highestCount(record);
    const { first, sinceMs } = isFirst ? { first: number, sinceMs: wallMs } : this.row;
    // Of a log that begins: what was backed up before may be from before a loss.
    const fromEpoch = this.row.fromEpoch === 0 ? highestEpoch : this.row.fromEpoch;
    return {
      ...{ format: logMarkFormat, release, number, first, sinceMs, fromEpoch, branch, wallMs },
      ...{ dataFormat: record.formatVersion, highestEpoch, partitions, files },
    };
  }

  private write(step: Extract<Step, { type: 'writing' }>, now: number, { workers }: SourceFacts): void {
    if (now < step.askAt) return;
    const staying = workers.all().filter((facts) => canTakePart(facts));
    // When the whole cluster shuts down, a worker that is leaving has to write the final mark.
    const able =
      staying.length > 0
        ? staying
        : workers.all().filter((facts) => canTakePart({ ...facts, leaving: false }));
    const writer = able.find(({ id }) => this.involved.has(id)) ?? able[0];
    if (writer === undefined) return;
    const worker = writer.id;
    step.worker = worker;
    step.askAt = now + silenceMs;
    const { number, first, wallMs } = step.mark;
    const content = encodeLogMark(step.mark, this.options.folder);
    const order = { ...this.place, number, wallMs, content };
    if (!isAble(writer.runId, 'rpo')) return this.send(worker, { type: 'mark', ...order });
    this.send(worker, { type: 'checkedMark', ...order, continues: first < number, base: this.baseId });
  }

  reported(worker: WorkerId, report: LogReport, now: number, facts: SourceFacts | null): void {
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
    { reason, number, newest }: LogReportOf<'looked'>,
    now: number,
    facts: SourceFacts | null,
  ): void {
    if (worker !== this.looker || this.positions !== null) return;
    if (reason !== '' || facts === null) {
      this.reason = reason;
      this.lookAt = now + restMs;
      return;
    }
    const marked = newest !== null && this.isOfThisBranch(newest, facts) ? newest : null;
    this.row = { first: 0, sinceMs: 0, fromEpoch: 0, wallMs: 0, ...marked, number };
    this.positions = new LoggedPositions(this.assignment.partitionCount, marked?.partitions ?? null);
    this.step = { type: 'gathering', asked: new Set(), told: new Set(), until: now + gatherMs };
  }

  /** What is marked beyond the end of a log was written before the store went back to an earlier state. */
  private isOfThisBranch({ branch, partitions }: NewestMark, { record, workers }: SourceFacts): boolean {
    if (branch !== this.options.branch || partitions.length !== record.partitionCount) return false;
    return partitions.every(({ seq }, partition) => {
      const { primary } = record.partitions[partition] ?? {};
      const replica = workers.get(primary?.id ?? '')?.replicas.get(partition);
      return replica === undefined || seq <= replica.lastSeq;
    });
  }

  private marked({ number, reason }: LogReportOf<'marked'>, now: number): void {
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
    // The next mark starts early enough to be stored within the interval, even if it takes twice as long.
    const { everyMs } = this.options;
    const leadMs = Math.min(everyMs / 2, Math.max(everyMs / 10, 2 * (now - this.startedAt)));
    this.rest(this.startedAt + everyMs - leadMs);
  }

  /** Starts a new log range: the target has lost the previous mark, and possibly everything else. */
  private broken({ number }: LogReportOf<'broken'>, now: number): void {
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

  /** Its stream has ended: it has forgotten all that it had not stored. */
  disconnected(worker: WorkerId, now: number): void {
    this.assignment.releaseAll(worker, now);
    if (this.step.type === 'gathering') this.step.asked.delete(worker);
    if (this.looker === worker) this.lookAt = now;
    if (this.step.type === 'writing' && this.step.worker === worker) this.step.askAt = now;
    if (this.step.type === 'reaching') this.step.asked.delete(worker);
  }

  /** Nobody wants it any more. */
  end(): SentLogOrder[] {
    const { run } = this.options;
    return [...this.involved].map((worker) => ({ worker, order: { type: 'end', run } }));
  }
}
