/**
 * Runs the key restores that controllers assign to this worker. A child process reads the keys from the
 * backup, and this worker writes them like client writes. A restore stops when its controller disconnects,
 * and the next controller resumes from the reported progress.
 */
import { sanitizeReason } from '../../../core/backup/backup-message.js';
import {
  maxSampleKeys,
  emptyKeyRestoreCounts,
  type KeyRestoreCommand,
  type KeyRestoreReport,
  type KeyRestoreTask,
} from '../../../core/backup/key-restore-message.js';
import { parseRestoreSpec } from '../../../core/backup/restore-spec.js';
import { KvorumError } from '../../../core/errors.js';
import type { Limits } from '../../../core/limits.js';
import { KeyReader } from './key-reader.js';
import {
  KeyReaderFailure,
  restoreKeys,
  type KeyPart,
  type RestoredRow,
} from '../../../backup/restore-keys.js';
import { SystemClock } from '../../../platform/time/clock.js';
import { parseImportRow, describeRowError, type ImportRow } from '../../service/import/import-row.js';
import { RowWriter } from '../../service/import/row-writer.js';
import type { KeyRestoreHandler, KvBackend } from '../../ports.js';

export type KeyRows = Pick<KeyReader, 'begin' | 'next' | 'end'>;

export interface KeyRestoreSupervisorOptions {
  store: () => KvBackend;
  limits: Limits;
  /** Directory for backup files while they are being read. */
  workFolder: string;
  report: (controller: string, report: KeyRestoreReport) => void;
  /** Creates the reader. Defaults to a child process. */
  startReader?: () => KeyRows;
}

interface Hosted {
  controller: string;
  reader: KeyRows;
  report: KeyRestoreReport;
  isWanted: boolean;
}

const reportMs = 1_000;
const runsMax = 2;

export class KeyRestoreSupervisor implements KeyRestoreHandler {
  private readonly runs = new Map<string, Hosted>();
  private timer: NodeJS.Timeout | null = null;

  constructor(private readonly options: KeyRestoreSupervisorOptions) {}

  handleCommand(controller: string, order: KeyRestoreCommand): void {
    if (order.type === 'end') return this.end(order.run);
    if (this.runs.has(order.run)) return;
    const report = begunReport(order);
    if (this.runs.size >= runsMax) {
      const reason = 'This worker brings keys back for others already.';
      return this.options.report(controller, { ...report, state: 'waiting', reason });
    }
    const reader = this.options.startReader?.() ?? new KeyReader();
    const hosted: Hosted = { controller, reader, report, isWanted: true };
    this.runs.set(order.run, hosted);
    this.timer ??= setInterval(() => this.reportAll(), reportMs);
    void this.work(hosted, order).then(
      () => this.over(hosted, { state: 'done', reason: '' }),
      (error: unknown) => this.over(hosted, failureOf(error)),
    );
  }

  private async work(hosted: Hosted, order: KeyRestoreTask): Promise<void> {
    const { store, limits, workFolder } = this.options;
    const { existing, isDryRun, atMs, from } = order;
    const wanted = parseRestoreSpec(order.wanted);
    if (wanted === null) throw new KeyReaderFailure('The backup is not described.', false);
    const prefix = Buffer.from(order.prefix).toString('utf8');
    const { reader } = hosted;
    const { id, instantMs, partitions } = await reader.begin({ ...wanted, atMs, prefix, from, workFolder });
    hosted.report = { ...hosted.report, id, instantMs, partitions };
    await restoreKeys(partsOf(hosted), {
      async write(rows) {
        const writer = new RowWriter({
          store: store(),
          clock: new SystemClock(),
          limits,
          onConflict: existing,
          isDryRun,
        });
        const ownerless = await writer.write(rows.map((row) => importRowOf(row, limits)));
        return { counts: { ...writer.counts, ownerless: ownerless.length }, samples: writer.samples };
      },
      onProgress({ counts, samples }, done) {
        const encode = (keys: readonly string[]) =>
          keys.slice(0, maxSampleKeys).map((key) => Buffer.from(key));
        const changed = encode([...samples.created, ...samples.replaced]);
        hosted.report = { ...hosted.report, done, counts, changed, kept: encode(samples.kept) };
      },
    });
  }

  private over(hosted: Hosted, end: Pick<KeyRestoreReport, 'state' | 'reason'>): void {
    hosted.reader.end();
    if (!hosted.isWanted) return;
    hosted.report = { ...hosted.report, ...end };
    this.options.report(hosted.controller, hosted.report);
    this.end(hosted.report.run);
  }

  private reportAll(): void {
    for (const { controller, report } of this.runs.values()) this.options.report(controller, report);
  }

  private end(run: string): void {
    const hosted = this.runs.get(run);
    if (hosted !== undefined) {
      hosted.isWanted = false;
      hosted.reader.end();
    }
    this.runs.delete(run);
    if (this.runs.size > 0 || this.timer === null) return;
    clearInterval(this.timer);
    this.timer = null;
  }

  controllerDisconnected(controller: string): void {
    for (const [run, hosted] of this.runs) if (hosted.controller === controller) this.end(run);
  }
}

/** Yields the batches of a restore until the backup is exhausted or the restore is stopped. */
async function* partsOf(hosted: Hosted): AsyncGenerator<KeyPart> {
  while (hosted.isWanted) {
    const part = await hosted.reader.next();
    if (part === null) return;
    yield part;
  }
}

/**
 * Converts a restored key to an import row.
 *
 * @throws Error if the cluster does not accept the row, for example because it exceeds a limit.
 */
function importRowOf(row: RestoredRow, limits: Limits): ImportRow {
  try {
    return parseImportRow(
      { ...row },
      'The restore stopped at a key that the cluster rejects',
      limits,
      Date.now(),
    );
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    throw new Error(`${describeRowError({ ...row }, error)}. Keys restored before it remain.`, {
      cause: error,
    });
  }
}

function begunReport({ run, from }: KeyRestoreTask): KeyRestoreReport {
  const progress = { id: '', instantMs: null, partitions: 0, done: from, counts: emptyKeyRestoreCounts };
  return { run, state: 'working', reason: '', ...progress, changed: [], kept: [] };
}

function failureOf(error: unknown): Pick<KeyRestoreReport, 'state' | 'reason'> {
  const mayPass =
    (error instanceof KeyReaderFailure && error.mayPass) ||
    (error instanceof KvorumError && error.code === 'import-interrupted');
  const text = error instanceof KvorumError ? error.detail : (error as Error).message;
  return { state: mayPass ? 'waiting' : 'failed', reason: sanitizeReason(text) };
}
