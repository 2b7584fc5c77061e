/**
 * Test harness for full backups: a worker's table, its committed log entries, and the archiver that reads
 * them. In production the archiver is a separate process; here it runs in-process, and messages are delivered
 * asynchronously.
 */
import path from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { defaultLimits } from '../../../core/limits.js';
import type { BackupReport, BackupReportOf } from '../../../core/backup/backup-message.js';
import type { BackupFile, Manifest } from '../../../core/backup/manifest.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type {
  LogRangeReadOutcome,
  LogRangeReadRequest,
} from '../../../core/protocol/messages/history-message.js';
import type { Replica } from '../../../core/replication/state/replica.js';
import type { BackupWriterCommand } from '../../../node/backup/snapshot/backup-ipc.js';
import { BackupWriter } from '../../../node/backup/snapshot/backup-writer.js';
import { BackupSession, type BackupReplicaSource } from '../../../node/backup/snapshot/backup-session.js';
import { DirectoryTarget } from '../../../backup/targets/directory-target.js';
import { loadEncryptionKeys, withBackupEncryption } from '../../../backup/targets/encrypted-target.js';
import type { BackupTarget } from '../../../backup/targets/target.js';
import { TableFile } from '../../../node/storage/table/table-file.js';
import { entry, type EntryFields } from '../local-store/entries.js';
import { createTempDirectory, removeTempDirectory } from '../local-store/temp-directory.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

const place = { run: 'r', target: '', directory: 'c/life', id: '2026-12-18T03-17-02Z' };
const epoch = 5;

export class BackupHarness implements BackupReplicaSource {
  readonly directory = createTempDirectory('memory');
  readonly target: BackupTarget;
  readonly tablePath = path.join(this.directory, 'table.db');
  readonly table = new TableFile(this.tablePath, { newStoreId: 'a1', limits: defaultLimits });
  /** All committed entries, by partition. */
  readonly logs = new Map<number, Entry[]>();
  /** Sequence number through which the log has been compacted, by partition. */
  readonly trimmed = new Map<number, number>();
  readonly reports: BackupReport[] = [];
  readonly damaged: (number | null)[] = [];
  readonly run: BackupSession;

  /**
   * @param recipients - age public keys to encrypt backups to.
   * @param bucket - The backup target. Defaults to a temporary directory.
   */
  constructor(fileBytes?: number, recipients: readonly string[] = [], bucket?: BackupTarget) {
    const target = bucket ?? new DirectoryTarget(path.join(this.directory, 'backups'));
    this.target = withBackupEncryption(target, loadEncryptionKeys(recipients, {}));
    const later = (act: () => void) => void nextTurn().then(act);
    const archiver = new BackupWriter({
      ...{ location: place, worker: 'w', tablePath: this.tablePath, target: this.target, attempt: 'abc123' },
      ...(fileBytes === undefined ? {} : { fileBytes }),
      send: (message) => later(() => this.run.onMessage(message)),
    });
    const child = {
      send(message: BackupWriterCommand) {
        if (message.type !== 'begin' && message.type !== 'pruneAndList')
          later(() => archiver.handle(message));
      },
      end: () => undefined,
    };
    this.run = new BackupSession('r', this, child, (report) => this.reports.push(report));
  }

  write(partition: number, parts: EntryFields): void {
    const log = this.logs.get(partition) ?? [];
    log.push(entry(epoch, log.length + 1, parts));
    this.logs.set(partition, log);
  }

  /** Applies committed entries to the table. `dataFormat` is the format version that the ring allows. */
  apply(partition: number, throughSeq = Infinity, dataFormat = oldestDataFormat): void {
    const entries = (this.logs.get(partition) ?? []).filter(({ seq }) => seq <= throughSeq);
    this.table.apply([{ partition, entries }], dataFormat);
  }

  inspect(): Replica[] {
    return [...this.logs].map(([partition, entries]) => {
      const appliedSeq = this.table.replica(partition)?.appliedSeq ?? 0;
      const epochStarts = [{ epoch, firstSeq: 1 }];
      const durable = { baseSeq: this.trimmed.get(partition) ?? 0 };
      const log = { appliedSeq, durableCommitSeq: entries.length, syncedEpoch: epoch, epochStarts, durable };
      return { partition, log } as unknown as Replica;
    });
  }

  readHistory(
    partition: number,
    { fromSeq, bytesMax }: LogRangeReadRequest,
    done: (outcome: LogRangeReadOutcome) => void,
  ): void {
    const log = this.logs.get(partition) ?? [];
    const baseSeq = this.trimmed.get(partition) ?? 0;
    let bytes = 0;
    const entries = log
      .slice(Math.max(fromSeq - 1, baseSeq))
      .filter((found, at) => (bytes += found.bytes.length) <= bytesMax || at === 0);
    void nextTurn().then(() => done({ type: 'found', entries, baseSeq, lastSeq: log.length }));
  }

  foundCorruption(partition: number | null): void {
    this.damaged.push(partition);
  }

  async report<T extends BackupReport['type']>(type: T, count = 1): Promise<BackupReportOf<T>[]> {
    const found = () => this.reports.filter((report): report is BackupReportOf<T> => report.type === type);
    while (found().length < count) {
      this.run.feed();
      await nextTurn();
    }
    return found();
  }

  /** Builds the manifest that the controller would write for the given position of each partition. */
  manifest(positions: ReadonlyMap<number, number>, tail: readonly BackupFile[]): Manifest {
    const rows = this.reports.flatMap((report) => (report.type === 'archived' ? report.files : []));
    return {
      ...{ format: 1, release: '0', clusterId: 'c', life: 'life', id: place.id, outcome: 'good', reason: '' },
      ...{
        startedAtMs: 1,
        endedAtMs: 2,
        keepUntilMs: 0,
        dataFormat: oldestDataFormat,
        partitionCount: this.logs.size,
      },
      ...{ highestEpoch: epoch, mark: { wallMs: 1 } },
      partitions: [...positions].map(([partition, seq]) => ({ partition, epoch, seq })),
      files: [...rows, ...tail],
    };
  }

  get backupDirectory(): string {
    return `${place.directory}/backups/${place.id}`;
  }

  close(): void {
    this.run.end();
    this.table.close();
    removeTempDirectory(this.directory);
  }
}
