/**
 * Runs the key restores that controllers assign to this worker. A child process reads the keys from the
 * backup, and this worker writes them like client writes. A restore stops when its controller disconnects,
 * and the next controller resumes from the reported progress.
 */
import { sanitizeFailureReason } from '../../../core/backup/backup-message.js';
import {
  maxReportedSampleKeys,
  emptyKeyRestoreCounts,
  type KeyRestoreCommand,
  type KeyRestoreReport,
  type KeyRestoreTask,
} from '../../../core/backup/key-restore-message.js';
import { parseRestoreSpec } from '../../../core/backup/restore-spec.js';
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import { BackupKeyReader } from './backup-key-reader.js';
import {
  KeyReaderError,
  restoreKeys,
  type RestoredRowBatch,
  type RestoredRow,
} from '../../../backup/restore-keys.js';
import { SystemClock } from '../../../platform/time/clock.js';
import { parseImportRow, describeRowError, type ImportRow } from '../../service/import/import-row.js';
import { ImportRowWriter } from '../../service/import/row-writer.js';
import type { KeyRestoreHandler, KvBackend } from '../../ports.js';

export type KeyBatchReader = Pick<BackupKeyReader, 'begin' | 'next' | 'end'>;

export interface KeyRestoreSupervisorOptions {
  store: () => KvBackend;
  limits: Limits;
  /** Directory for backup files while they are being read. */
  workDirectory: string;
  report: (controller: string, report: KeyRestoreReport) => void;
  /** Creates the object that reads keys from the backup. By default, a child process reads them. */
  startReader?: () => KeyBatchReader;
}

interface SessionEntry {
  controller: string;
  reader: KeyBatchReader;
  report: KeyRestoreReport;
  /** Sends `report` to the controller periodically. */
  timer: NodeJS.Timeout;
  isActive: boolean;
}

const reportIntervalMs = 1_000;
const maxSessions = 2;

export class KeyRestoreSupervisor implements KeyRestoreHandler {
  private readonly sessions = new Map<string, SessionEntry>();

  constructor(private readonly options: KeyRestoreSupervisorOptions) {}

  handleCommand(controller: string, command: KeyRestoreCommand): void {
    if (command.type === 'end') return this.end(command.run);
    if (this.sessions.has(command.run)) return;
    const report = initialReport(command);
    if (this.sessions.size >= maxSessions) {
      const reason = 'This worker is already running the maximum number of key restores.';
      return this.options.report(controller, { ...report, state: 'waiting', reason });
    }
    const reader = this.options.startReader?.() ?? new BackupKeyReader();
    const timer = setInterval(() => this.options.report(controller, entry.report), reportIntervalMs);
    const entry: SessionEntry = { controller, reader, report, timer, isActive: true };
    this.sessions.set(command.run, entry);
    void this.restore(entry, command).then(
      () => this.finish(entry, { state: 'done', reason: '' }),
      (error: unknown) => this.finish(entry, toFailureReport(error)),
    );
  }

  private async restore(entry: SessionEntry, command: KeyRestoreTask): Promise<void> {
    const { store, limits, workDirectory } = this.options;
    const { existing, isDryRun, atMs, from } = command;
    const spec = parseRestoreSpec(command.wanted);
    if (spec === null) throw new KeyReaderError('The restore request is malformed.', false);
    const prefix = Buffer.from(command.prefix).toString('utf8');
    const task = { ...spec, atMs, prefix, skipPartitions: from, workDirectory };
    const { id, instantMs, partitions } = await entry.reader.begin(task);
    entry.report = { ...entry.report, id, instantMs, partitions };
    await restoreKeys(readBatches(entry), {
      async write(rows) {
        const writer = new ImportRowWriter({
          store: store(),
          clock: new SystemClock(),
          limits,
          onConflict: existing === 'keep' ? 'skip' : 'overwrite',
          isDryRun,
        });
        await writer.write(rows.map((row) => toImportRow(row, limits)));
        return { ...writer.counts, sampleKeys: writer.samples };
      },
      onProgress({ counts, samples }, done) {
        const encode = (keys: readonly string[]) =>
          keys.slice(0, maxReportedSampleKeys).map((key) => Buffer.from(key));
        const changed = encode([...samples.created, ...samples.replaced]);
        entry.report = { ...entry.report, done, counts, changed, kept: encode(samples.skipped) };
      },
    });
  }

  private finish(entry: SessionEntry, end: Pick<KeyRestoreReport, 'state' | 'reason'>): void {
    if (!entry.isActive) return;
    this.options.report(entry.controller, { ...entry.report, ...end });
    this.end(entry.report.run);
  }

  private end(run: string): void {
    const entry = this.sessions.get(run);
    if (entry === undefined) return;
    entry.isActive = false;
    entry.reader.end();
    clearInterval(entry.timer);
    this.sessions.delete(run);
  }

  controllerDisconnected(controller: string): void {
    for (const [run, entry] of this.sessions) if (entry.controller === controller) this.end(run);
  }
}

/** Yields the batches of a restore until the backup is exhausted or the restore is stopped. */
async function* readBatches(entry: SessionEntry): AsyncGenerator<RestoredRowBatch> {
  while (entry.isActive) {
    const batch = await entry.reader.next();
    if (batch === null) return;
    yield batch;
  }
}

/**
 * Converts a restored key to an import row.
 *
 * @throws Error if the cluster does not accept the row, for example because it exceeds a limit.
 */
function toImportRow(row: RestoredRow, limits: Limits): ImportRow {
  const context = 'The restore stopped at a key that the cluster rejects';
  try {
    return parseImportRow({ ...row }, context, limits, Date.now());
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    const problem = describeRowError({ ...row }, error);
    throw new Error(`${problem}. Keys that were already restored are kept.`, { cause: error });
  }
}

function initialReport({ run, from }: KeyRestoreTask): KeyRestoreReport {
  const progress = { id: '', instantMs: null, partitions: 0, done: from, counts: emptyKeyRestoreCounts };
  return { run, state: 'working', reason: '', ...progress, changed: [], kept: [] };
}

function toFailureReport(error: unknown): Pick<KeyRestoreReport, 'state' | 'reason'> {
  const isTransient =
    (error instanceof KeyReaderError && error.isTransient) ||
    (error instanceof KvorumError && error.code === 'import-interrupted');
  const text = error instanceof KvorumError ? error.detail : (error as Error).message;
  return { state: isTransient ? 'waiting' : 'failed', reason: sanitizeFailureReason(text) };
}
