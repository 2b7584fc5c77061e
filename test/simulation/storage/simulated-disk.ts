/**
 * The disk of one worker: a storage engine behind the `ReplicationLogStore` and `KeyValueTable` ports, with simulated latency and
 * disk faults. It outlives the processes that use it.
 *
 * Commits run one at a time, each including all waiting commands (group commit). At a crash, the commit in
 * flight is applied either fully or not at all.
 */
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type {
  LogWriterCommand,
  LogWriterResult,
} from '../../../core/protocol/messages/log-writer-command.js';
import type { DiskSpace } from '../../../core/replication/state/disk-pressure.js';
import type { ReplicationLogStore, KeyValueTable } from '../../../node/ports.js';
import type { Coverage } from '../coverage.js';
import type { SimulatedProcess } from '../machine.js';
import type { Random } from '../random.js';
import type { Scheduler } from '../scheduler.js';
import { DiskFiles } from './disk-files.js';
import type { Ending, StorageEngine } from './storage-engine.js';
import { scanJobs } from '../../support/scan-jobs.js';

export interface DiskProfile {
  /** The capacity in bytes; null for unlimited. */
  totalBytes: number | null;
  commitMs: number;
  commitJitterMs: number;
  tableMs: number;
  /** The probability that the process hangs in a read, for up to `hangMsMax`. */
  hangChance: number;
  hangMsMax: number;
}

/** A class of disk operations. `table` is the thread that writes the table; `tableReads` block their process. */
type DiskQueue = 'syncs' | 'logReads' | 'table' | 'tableReads';

interface Submission {
  commands: LogWriterCommand[];
  done: (results: LogWriterResult[]) => void;
}

/** The size that an unlimited disk reports. */
const plentyBytes = 1e9;
/** Free fraction of a nearly full disk: below the 5% reserve, but above the minimum that deletions need. */
const lowSpace = 0.04;

/** Called after each durable commit. */
export type DiskObserver = (commands: LogWriterCommand[], results: LogWriterResult[]) => void;

export class SimulatedDisk {
  full = false;
  /** Whether the disk is nearly full. Small writes still fit. */
  low = false;
  /** Whether the next commit fails with an I/O error. */
  failNextCommit = false;
  /** Extra duration of each log commit. */
  syncDelayMs = 0;
  /** The operations that do not complete until the disk is healed. */
  stalled: DiskQueue | null = null;
  onCommit: DiskObserver = () => undefined;
  onApply: (batches: { partition: number; entries: readonly Entry[] }[]) => void = () => undefined;
  /** Callbacks that complete the stalled operations. */
  private readonly held: (() => void)[] = [];
  private detached = false;
  private inFlight: Submission[] = [];
  private waiting: Submission[] = [];
  private files: DiskFiles | null;
  private tableAt = 0;
  private logReadAt = 0;

  constructor(
    private readonly scheduler: Scheduler,
    readonly engine: StorageEngine,
    readonly profile: DiskProfile,
    private readonly random: Random,
    private readonly coverage: Coverage,
  ) {
    this.files = profile.totalBytes === null ? null : new DiskFiles(profile.totalBytes, engine);
  }

  /** Returns the disk space as the worker measures it. */
  space(): DiskSpace {
    const nothing = { emptyInTableBytes: 0, emptyInLogBytes: 0, keptInLogBytes: 0, quarantined: [] };
    const space = this.files?.space() ?? { freeBytes: plentyBytes, totalBytes: plentyBytes, ...nothing };
    if (!this.full && !this.low) return space;
    const freeBytes = this.full ? 0 : lowSpace * space.totalBytes;
    return { ...space, ...nothing, freeBytes: Math.min(space.freeBytes, freeBytes) };
  }

  /** Ends all faults and removes the capacity limit. */
  heal(): void {
    this.full = this.low = this.failNextCommit = false;
    this.files = this.stalled = null;
    this.syncDelayMs = 0;
    for (const complete of this.held.splice(0)) complete();
  }

  get hasStalledOperation(): boolean {
    return this.held.length > 0;
  }

  /** Completes an asynchronous operation after `delayMs`, or when its queue is no longer stalled. */
  perform(
    queue: DiskQueue,
    process: SimulatedProcess,
    delayMs: number,
    label: string,
    complete: () => void,
  ): void {
    process.later(delayMs, label, () => {
      if (this.stalled === queue) this.held.push(() => process.enter(complete));
      else complete();
    });
  }

  private takes(what: 'rows' | 'commands', fits: boolean | undefined): boolean {
    if (fits === false) this.coverage.count(`no space for ${what}`);
    return !this.full && fits !== false;
  }

  /** Whether a log commit is in flight. */
  get isCommitting(): boolean {
    return this.inFlight.length > 0;
  }

  /** Detaches the volume from a running process, whose writes then never complete. */
  detach(): void {
    this.detached = true;
    this.inFlight = [];
    this.waiting = [];
  }

  /** Handles the termination of the process that used the disk. */
  end(ending: Ending): void {
    if (this.inFlight.length > 0) {
      const happened = this.random.chance(0.5) && !this.full;
      this.coverage.count(`commit in flight at a crash: ${happened ? 'done' : 'not done'}`);
      if (happened) this.execute(this.inFlight);
    }
    this.inFlight = [];
    this.waiting = [];
    const lost = this.engine.end(ending, this.random);
    if (lost !== null) this.coverage.count(`unsynced table writes ${lost}`);
  }

  /** Returns the `ReplicationLogStore` port. A commit error calls `onFailure`, which must terminate the process. */
  log(process: SimulatedProcess, onFailure: () => void): ReplicationLogStore {
    const { engine } = this;
    return {
      get position() {
        return engine.position;
      },
      submit: (commands, done) => {
        if (!process.alive || this.detached) return;
        this.waiting.push({ commands, done });
        this.commitNext(process, onFailure);
      },
      read: (partition, fromSeq, bytesMax, done) => {
        this.logReadAt = Math.max(this.logReadAt, this.scheduler.now) + this.tableDelay();
        this.perform('logReads', process, this.logReadAt - this.scheduler.now, 'log read', () =>
          done(this.engine.readLog(partition, fromSeq, bytesMax)),
        );
      },
    };
  }

  table(process: SimulatedProcess): KeyValueTable {
    const { engine } = this;
    // A single thread runs all table operations in order.
    const later = (label: string, run: () => void) => {
      this.tableAt = Math.max(this.tableAt, this.scheduler.now) + this.tableDelay();
      this.perform('table', process, this.tableAt - this.scheduler.now, label, () => {
        if (!this.detached) run();
      });
    };
    // The synchronous reads check `alive`, because the process may have been killed while it hung in an earlier one.
    return {
      get: (partition, key, headOnly) => {
        const row = process.alive ? engine.get(partition, key, headOnly) : null;
        this.maybeHang(process);
        return row;
      },
      has: (partition, key) => {
        const found = process.alive && engine.has(partition, key);
        this.maybeHang(process);
        return found;
      },
      readDeadlines: (partition, read) => (process.alive ? engine.readDeadlines(partition, read) : []),
      readJobs: (partition, read) => (process.alive ? engine.readJobs(partition, read) : read(scanJobs([]))),
      valueBytes: (partition, key) => (process.alive ? engine.valueBytes(partition, key) : 0),
      readRange: (partitions, read) => {
        this.blockIfStalled(process);
        return engine.readRange(partitions, read);
      },
      getIdempotencyRecord: (partition, idempotencyKey) =>
        process.alive ? engine.getIdempotencyRecord(partition, idempotencyKey) : null,
      apply: (batches, { formatVersion }, done) =>
        later('apply', () => {
          const bytes = batches
            .flatMap(({ entries }) => entries)
            .reduce((sum, { bytes }) => sum + bytes.length, 0);
          if (!this.takes('rows', this.files?.takeRows(bytes))) return done('full');
          this.onApply(batches);
          engine.apply(batches, formatVersion);
          done('applied');
        }),
      checkpoint: (done) => later('checkpoint', () => done(engine.checkpoint())),
      openSnapshot: (partition, done) => later('snapshot open', () => done(engine.openSnapshot(partition))),
      readSnapshot: (handle, bytesMax, done) =>
        later('snapshot read', () => done(engine.readSnapshot(handle, bytesMax))),
      closeSnapshot: (handle) => later('snapshot close', () => engine.closeSnapshot(handle)),
      stage: (partition, stage, done) =>
        later('stage', () => {
          const fits = this.takes('rows', this.files?.takeRows(stage.rows.length));
          done(fits ? engine.stage(partition, stage) : 'full');
        }),
      installSnapshot: (partition, stageNumber, done) =>
        later('adopt', () => {
          done(engine.installSnapshot(partition, stageNumber));
        }),
      cleanUp: (cleanup, done) =>
        later('cleanup', () => {
          engine.cleanUp(cleanup);
          done(0);
        }),
      drop: (partition, done) =>
        later('drop', () => {
          engine.drop(partition);
          done();
        }),
    };
  }

  private commitNext(process: SimulatedProcess, onFailure: () => void): void {
    if (this.inFlight.length > 0 || this.waiting.length === 0) return;
    this.inFlight = this.waiting;
    this.waiting = [];
    const { commitMs, commitJitterMs } = this.profile;
    const delayMs = commitMs + this.random.between(0, commitJitterMs) + this.syncDelayMs;
    this.perform('syncs', process, delayMs, 'commit', () => {
      if (this.detached) return;
      if (this.failNextCommit) {
        this.failNextCommit = false;
        this.coverage.count('I/O error on commit');
        onFailure();
        return;
      }
      const submissions = this.inFlight;
      const all = submissions.flatMap(({ commands }) => commands);
      const fits = this.takes('commands', this.files?.takeCommands(all));
      const results = fits ? this.execute(submissions) : null;
      this.inFlight = [];
      let at = 0;
      for (const { commands, done } of submissions) {
        const own =
          results?.slice(at, at + commands.length) ?? commands.map(() => ({ status: 'full' as const }));
        at += commands.length;
        if (process.alive) done(own);
      }
      if (process.alive) this.commitNext(process, onFailure);
    });
  }

  private execute(submissions: Submission[]): LogWriterResult[] {
    const commands = submissions.flatMap((submission) => submission.commands);
    const results = this.engine.execute(commands);
    this.onCommit(commands, results);
    return results;
  }

  /** Blocks the event loop after the current event. A hang inside the call would also stop the applications. */
  private blockIfStalled(process: SimulatedProcess): void {
    if (this.stalled !== 'tableReads') return;
    process.pause(Infinity, 'process');
    this.held.push(() => process.resume());
  }

  private maybeHang(process: SimulatedProcess): void {
    this.blockIfStalled(process);
    if (!this.random.chance(this.profile.hangChance)) return;
    this.coverage.count('hang inside a call');
    process.hang(this.random.between(1, this.profile.hangMsMax));
  }

  private tableDelay(): number {
    return this.random.between(0.05, this.profile.tableMs);
  }
}
