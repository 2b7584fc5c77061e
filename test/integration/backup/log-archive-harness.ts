/**
 * Test harness for the log archive: a worker's table and its log archiver, with messages delivered
 * asynchronously. It fills a target with full backups and archived log files.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { expect } from '@jest/globals';
import { encodeRestorePoint, type RestorePoint } from '../../../core/backup/restore-point.js';
import type {
  LatestRestorePoint,
  LogArchiveReport,
  LogArchiveReportOf,
} from '../../../core/backup/log-archive-message.js';
import { LogArchiver } from '../../../node/backup/log/log-archiver.js';
import type { LogArchiverCommand } from '../../../node/backup/log/log-archive-ipc.js';
import { LogArchiveSession } from '../../../node/backup/log/log-archive-session.js';
import { publishManifest } from '../../../backup/format/publish-manifest.js';
import { openPointInTime } from '../../support/backup-listing.js';
import type { BackupTarget } from '../../../backup/targets/target.js';
import { BackupHarness } from './backup-harness.js';
import { textOf } from '../local-store/entries.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';
import { encodeManifest, type Manifest } from '../../../core/backup/manifest.js';

const place = { run: 'r', target: '', directory: 'c/life', branch: 0 };

export class LogArchiveHarness {
  readonly source: BackupHarness;
  readonly reports: LogArchiveReport[] = [];
  readonly restorePoints: RestorePoint[] = [];
  run: LogArchiveSession;
  private readonly target: BackupTarget;
  private named = 0;
  private sessions = 0;

  /** @param recipients - age public keys to encrypt all files to. */
  constructor(
    private readonly fileBytes: number,
    other?: BackupTarget,
    recipients: readonly string[] = [],
  ) {
    this.source = new BackupHarness(undefined, recipients);
    this.target = other ?? this.source.target;
    this.run = this.startSession();
  }

  private startSession(): LogArchiveSession {
    const { target, fileBytes } = this;
    const later = (act: () => void) => void nextTurn().then(act);
    const archiver = new LogArchiver({
      ...{ location: place, worker: 'w', target, attempt: `abc${123 + this.sessions++}` },
      ...{ fileBytes, retryDelayMs: 1, wall: () => 1e12 },
      send: (message) => later(() => this.run.onMessage(message)),
    });
    const child = {
      send(message: LogArchiverCommand) {
        if (message.type !== 'begin') later(() => archiver.enqueue(message));
      },
      end: () => undefined,
    };
    return new LogArchiveSession('r', this.source, child, (report) => this.reports.push(report));
  }

  /** Replaces the archiving session, as a restart of the worker does. */
  restart(): void {
    this.run.end();
    this.run = this.startSession();
  }

  follow(...partitions: number[]): void {
    this.followAfter(0, ...partitions);
  }

  followAfter(seq: number, ...partitions: number[]): void {
    const items = partitions.map((partition) => ({ partition, seq, takesGap: true }));
    this.run.handleCommand({ type: 'follow', ...place, items });
  }

  async findLatest(): Promise<LatestRestorePoint | null | undefined> {
    const { length } = await this.waitForReports('latest', 0);
    this.run.handleCommand({ type: 'findLatest', ...place });
    return (await this.waitForReports('latest', length + 1)).at(-1)?.newest;
  }

  async waitForReports<T extends LogArchiveReport['type']>(
    type: T,
    count = 1,
  ): Promise<LogArchiveReportOf<T>[]> {
    const found = () =>
      this.reports.filter((report): report is LogArchiveReportOf<T> => report.type === type);
    while (found().length < count) {
      this.run.feed();
      await nextTurn();
    }
    return found();
  }

  positions(): { partition: number; seq: number }[] {
    return [...this.source.logs].map(([partition, log]) => ({ partition, seq: log.length }));
  }

  /** Archives all entries and writes a restore point at `cut`, as the controller would. Returns its time. */
  async takeRestorePoint(sinceSeq = 0, cut = this.positions()): Promise<number> {
    const items = this.positions();
    this.run.handleCommand({ type: 'seal', run: 'r', items });
    const isWritten = ({ partition, seq }: { partition: number; seq: number }) =>
      seq <= Math.max(0, ...this.rangesOf(partition).map(({ throughSeq }) => throughSeq));
    while (!items.every(isWritten)) await nextTurn();
    const stored = await this.waitForReports('stored', 0);
    const files = stored.slice(this.named).map(({ ranges, name, bytes, sha256, rows }) => {
      return {
        name,
        bytes,
        sha256,
        rows,
        partitions: [...new Set(ranges.map(({ partition }) => partition))],
      };
    });
    this.named = stored.length;
    const number = this.restorePoints.length + 1;
    const wallMs = 1_000_000 + number;
    const restorePoint: RestorePoint = {
      ...{ format: 1, release: '0', number, first: 1, sinceMs: 0, fromEpoch: 0, branch: 0, wallMs },
      ...{ dataFormat: oldestDataFormat, highestEpoch: 5, files, timeline: place.directory },
      partitions: cut.map(({ seq }) => [5, seq, sinceSeq]),
    };
    this.restorePoints.push(restorePoint);
    const content = encodeRestorePoint(restorePoint, crc32);
    this.run.handleCommand({
      type: 'writeRestorePoint',
      ...place,
      number,
      wallMs,
      content,
      continues: false,
      base: '',
    });
    const [response] = (await this.waitForReports('restorePointResult', number)).slice(-1);
    expect(response).toMatchObject({ number, reason: '' });
    return wallMs;
  }

  private rangesOf(partition: number) {
    const stored = this.reports.flatMap((report) => (report.type === 'stored' ? report.ranges : []));
    return stored.filter((range) => range.partition === partition);
  }

  /** Creates a full backup of the current state. There must be no concurrent writes. */
  async backUp(overrides: Partial<Manifest> = {}): Promise<void> {
    const { source } = this;
    const partitions = [...source.logs.keys()];
    source.run.handleCommand({ type: 'archive', run: 'r', target: '', directory: '', id: '', partitions });
    await source.report('archived', partitions.length);
    source.run.handleCommand({ type: 'finish', run: 'r', round: 1, items: this.positions() });
    const [finished] = await source.report('finished');
    const positions = new Map([...source.logs].map(([partition, log]) => [partition, log.length]));
    const manifest = source.manifest(positions, finished?.files ?? []);
    const content = encodeManifest({ ...manifest, ...overrides }, crc32);
    expect(await publishManifest(source.target, source.backupDirectory, content)).toBe('');
  }

  async restored(
    partition: number,
    at?: number,
    target = this.source.target,
  ): Promise<Record<string, string>> {
    const instant = at === undefined ? {} : { at };
    const desired = { store: '', backup: '', ...instant };
    const store = await openPointInTime(target, desired, this.source.directory, {
      partitions: [partition],
    });
    try {
      const restored = await store.partition(partition);
      const state = [...restored.rows()].map(({ key, seq, value }) => [
        textOf(key),
        `${seq} ${textOf(value)}`,
      ]);
      restored.close();
      return Object.fromEntries(state) as Record<string, string>;
    } finally {
      await store.close();
    }
  }

  close(): void {
    this.run.end();
    this.source.close();
  }
}
