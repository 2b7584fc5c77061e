/**
 * The log archive of the simulated cluster. The controller and workers run production code; the child process
 * and the backup target are simulated here. Each restore point is validated against the committed log: it
 * must have no gaps and no uncommitted entries.
 */
import { crc32 } from 'node:zlib';
import { summarizeRestorePoint } from '../../core/backup/archive-continuity.js';
import { parseRestorePoint, type RestorePoint } from '../../core/backup/restore-point.js';
import type { LogArchiveReport, LogArchiveReportOf } from '../../core/backup/log-archive-message.js';
import type { WorkerReport } from '../../core/protocol/messages/control-message.js';
import type { Version } from '../../core/protocol/model/operation.js';
import { LogArchiveSupervisor } from '../../node/backup/log/log-archive-supervisor.js';
import type { LogArchiverReport, LogArchiverCommand } from '../../node/backup/log/log-archive-ipc.js';
import type { BackupHandlers } from '../../node/ports.js';
import { unpackEntryGroups } from '../../node/storage/entry-batch.js';
import type { LogArchiveSpec } from '../../operator/backup/log-archive-runner.js';
import { createLogger } from '../../platform/logger.js';
import { superviseBackups } from './backup-writer.js';
import type { SimulatedProcess } from './machine.js';
import { SimulationFailure } from './scheduler.js';
import type { WorkerRun } from './worker-node.js';
import type { World } from './world.js';

type Ranges = LogArchiveReportOf<'stored'>['ranges'];

interface ArchivedEntry extends Version {
  partition: number;
}

const logger = createLogger({ level: 'silent', format: 'json', fields: {} });

export class SimulatedLogArchive {
  /** Time that the child process takes for each command. */
  delayMs = 5;
  private readonly restorePoints: RestorePoint[] = [];
  /** The archived entries, by file name. */
  private readonly files = new Map<string, readonly ArchivedEntry[]>();

  constructor(private readonly world: World) {}

  /**
   * The log archive settings, or null if disabled. Seeds with a restore from a backup or accepted data loss
   * disable it, because those start a new timeline, and the simulated target stores only one.
   */
  get spec(): LogArchiveSpec | null {
    const { logEveryMs, fromBackup, losesMost } = this.world.profile;
    if (logEveryMs === 0 || fromBackup || losesMost) return null;
    return { target: { folder: 'archive' }, everyMs: logEveryMs, keepMs: 1 };
  }

  hostOf(run: WorkerRun, send: (controller: string, report: WorkerReport) => void): BackupHandlers {
    const repeat = (everyMs: number, act: () => void) => repeated(run.process, everyMs, act);
    const shared = { worker: run.name, replicas: () => run.worker, logger };
    const backups = superviseBackups(this.world, run, {
      ...shared,
      report: (controller, report) => send(controller, { type: 'backup', report }),
    });
    const host = new LogArchiveSupervisor({
      ...shared,
      repeat,
      report: (controller, report) => send(controller, { type: 'log', report }),
      startChild: (onReport) => new SimulatedChild(this, run.process, onReport),
    });
    return {
      ...backups,
      handleLogCommand: (controller, order) => host.handleCommand(controller, order),
      controllerDisconnected: (controller) => {
        backups.controllerDisconnected(controller);
        host.controllerDisconnected(controller);
      },
    };
  }

  store(entries: readonly ArchivedEntry[]): string {
    const name = `file-${this.files.size}`;
    this.files.set(name, entries);
    return name;
  }

  get latest(): RestorePoint | undefined {
    return this.restorePoints.at(-1);
  }

  write(restorePoint: RestorePoint): void {
    this.world.coverage.count(
      restorePoint.number > restorePoint.first ? 'restore point written' : 'log archive restarted',
    );
    this.restorePoints.push(restorePoint);
    this.restorePoints.sort((a, b) => a.number - b.number || a.wallMs - b.wallMs);
    this.world.transactions.cutTaken(restorePoint.partitions.map(([, seq]) => seq));
    for (const [partition, [epoch, seq]] of restorePoint.partitions.entries())
      if (seq > 0 && !this.world.invariants.isCommitted(partition, { epoch, seq }))
        throw new SimulationFailure(
          'log archive',
          `position ${epoch}-${seq} of partition ${partition} is not committed`,
        );
    const own = this.restorePoints.filter(
      ({ number }) => number >= restorePoint.first && number <= restorePoint.number,
    );
    const names = new Set(own.flatMap(({ files }) => files.map(({ name }) => name)));
    const found = restorePoint.partitions.map(() => new Set<number>());
    // As in a restore, the newest file that has a position supplies its entry.
    for (const { partition, epoch, seq } of [...names]
      .reverse()
      .flatMap((name) => this.files.get(name) ?? [])) {
      if (found[partition]?.has(seq) === true) continue;
      const [, markedSeq = 0] = restorePoint.partitions[partition] ?? [];
      if (seq <= markedSeq && !this.world.invariants.isCommitted(partition, { epoch, seq }))
        throw new SimulationFailure(
          'log archive',
          `entry ${epoch}-${seq} of partition ${partition} is not committed`,
        );
      found[partition]?.add(seq);
    }
    for (const [partition, [, markedSeq, sinceSeq]] of restorePoint.partitions.entries())
      for (let seq = sinceSeq + 1; seq <= markedSeq; seq += 1)
        if (found[partition]?.has(seq) !== true)
          throw new SimulationFailure('log archive', `entry ${seq} of partition ${partition} is missing`);
  }
}

function repeated(process: SimulatedProcess, everyMs: number, act: () => void): () => void {
  const state = { isOver: false };
  const next = () =>
    process.later(everyMs, 'log fed', () => {
      if (state.isOver) return;
      act();
      next();
    });
  next();
  return () => void (state.isOver = true);
}

/** Simulates the responses of `LogArchiver`. It terminates with its worker. */
class SimulatedChild {
  private entries: ArchivedEntry[] = [];
  private run = '';
  private isOver = false;

  constructor(
    private readonly log: SimulatedLogArchive,
    private readonly process: SimulatedProcess,
    private readonly output: (message: LogArchiverReport) => void,
  ) {}

  send(message: LogArchiverCommand): void {
    this.process.later(this.log.delayMs, 'log child', () => {
      if (!this.isOver) this.take(message);
    });
  }

  end(): void {
    this.isOver = true;
  }

  private report(report: LogArchiveReport): void {
    this.output({ type: 'report', report });
  }

  private take(message: LogArchiverCommand): void {
    const { run } = this;
    switch (message.type) {
      case 'begin':
        this.run = message.location.run;
        return;
      case 'entries':
        for (const { partition, entries } of unpackEntryGroups(new Uint8Array(message.packed).buffer))
          for (const { epoch, seq } of entries) this.entries.push({ partition, epoch, seq });
        return this.output({ type: 'taken', bytes: message.packed.length });
      case 'seal':
        return this.endFile();
      case 'handOver':
        this.endFile();
        return this.report({ type: 'handedOver', run });
      case 'writeRestorePoint': {
        const { number, content } = message.command;
        this.log.write(parseRestorePoint(Buffer.from(content).toString(), crc32));
        return this.report({ type: 'restorePointResult', run, number, reason: '' });
      }
      case 'findLatest':
        return this.poll();
    }
  }

  private endFile(): void {
    const { entries, run } = this;
    if (entries.length === 0) return;
    this.entries = [];
    const name = this.log.store(entries);
    const about = { bytes: 1, sha256: '0'.repeat(64), rows: entries.length };
    this.report({ type: 'stored', run, name, ...about, ranges: rangesOf(entries) });
  }

  private poll(): void {
    const { run } = this;
    const { latest } = this.log;
    const report = latest === undefined ? null : summarizeRestorePoint(latest, []);
    this.report({ type: 'latest', run, reason: '', number: latest?.number ?? 0, newest: report });
  }
}

function rangesOf(entries: readonly ArchivedEntry[]): Ranges {
  const ranges: Ranges = [];
  for (const { partition, seq } of entries) {
    const latest = ranges.findLast((range) => range.partition === partition);
    if (latest?.throughSeq === seq - 1) latest.throughSeq = seq;
    else ranges.push({ partition, afterSeq: seq - 1, throughSeq: seq });
  }
  return ranges;
}
