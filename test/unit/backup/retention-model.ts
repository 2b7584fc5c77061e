/**
 * A simulated cluster that writes backups and log files to an in-memory target, and records everything
 * that it wrote. Retention runs through the production code: `retentionPolicy` and `pruneBackups`.
 */
import { Readable } from 'node:stream';
import { crc32 } from 'node:zlib';
import { encodeRestorePoint, type RestorePoint } from '../../../core/backup/restore-point.js';
import { encodeManifest, type Manifest } from '../../../core/backup/manifest.js';
import { formatBackupId, restorePointFileName } from '../../../core/backup/target-layout.js';
import type { RetentionCounts } from '../../../core/backup/retention.js';
import { pruneBackups } from '../../../backup/retention/prune-backups.js';
import { TargetError, type StoredFile, type BackupTarget } from '../../../backup/targets/target.js';
import { retentionPolicy } from '../../../operator/kubernetes/backups/plan-backups.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

export class MemoryTarget implements BackupTarget {
  readonly description = 'memory';
  readonly files = new Map<string, { content: Uint8Array; changedAtMs: number }>();
  readonly deleted: string[] = [];

  constructor(public wallMs: number) {}

  write(name: string, content: Uint8Array = new Uint8Array()): void {
    this.files.set(name, { content, changedAtMs: this.wallMs });
  }

  put(name: string, content: Uint8Array): Promise<void> {
    this.write(name, content);
    return Promise.resolve();
  }

  get(name: string): Promise<Readable> {
    const file = this.files.get(name);
    if (file === undefined) return Promise.reject(new TargetError('missing', name));
    return Promise.resolve(Readable.from([file.content]));
  }

  async *list(prefix: string): AsyncIterable<StoredFile> {
    for (const [name, { content, changedAtMs }] of await Promise.resolve(this.files))
      if (name.startsWith(prefix)) yield { name, bytes: content.length, changedAtMs };
  }

  delete(name: string): Promise<void> {
    this.files.delete(name);
    this.deleted.push(name);
    return Promise.resolve();
  }
}

export interface WrittenBackup {
  id: string;
  atMs: number;
  seq: number;
  isGood: boolean;
  /**
   * The name of a schedule, '' for a manual backup, or null for an automatic one, which has no KvorumBackup.
   */
  owner: string | null;
  keepUntilMs: number;
  files: string[];
}

export interface WrittenRestorePoint {
  atMs: number;
  seq: number;
  /** Number of the first restore point of its log range. The range is complete after position `sinceSeq`. */
  first: number;
  sinceSeq: number;
  /** The file of the restore point and the segments that it lists. */
  files: string[];
}

const minuteMs = 60_000;
const digest = { bytes: 0, sha256: '0'.repeat(64), rows: 1, partitions: [0] };

export class ModelCluster {
  readonly backups: WrittenBackup[] = [];
  readonly restorePoints: WrittenRestorePoint[] = [];
  /** The backups that still have a KvorumBackup object. */
  private objects: WrittenBackup[] = [];
  private seq = 0;
  private range = { first: 1, sinceSeq: 0 };
  private segments: string[] = [];
  lastLogWriteMs = 0;

  constructor(
    readonly target: MemoryTarget,
    readonly directory: string,
  ) {}

  writeSegment(): void {
    this.seq += 1;
    const name = `day/${this.seq}.sqlite.gz`;
    this.target.write(`${this.directory}/log/${name}`);
    this.segments.push(name);
    this.lastLogWriteMs = this.target.wallMs;
  }

  loseLog(): void {
    this.seq += 1;
    this.range = { first: this.restorePoints.length + 1, sinceSeq: this.seq };
  }

  writeRestorePoint(): WrittenRestorePoint {
    const { target, directory, seq, range } = this;
    const wallMs = (target.wallMs += minuteMs);
    const number = this.restorePoints.length + 1;
    const segments = this.segments.splice(0);
    const restorePoint: RestorePoint = {
      ...{ format: 1, release: '0', number, first: range.first, sinceMs: 0, fromEpoch: 1, branch: 0, wallMs },
      ...{
        dataFormat: oldestDataFormat,
        timeline: directory,
        highestEpoch: 1,
        files: segments.map((name) => ({ name, ...digest })),
      },
      partitions: [[1, seq, range.sinceSeq]],
    };
    const name = restorePointFileName(number, new Date(wallMs).toISOString(), 'a');
    target.write(`${directory}/log/${name}`, Buffer.from(encodeRestorePoint(restorePoint, crc32)));
    const files = [name, ...segments].map((file) => `${directory}/log/${file}`);
    const written = { atMs: wallMs, seq, ...range, files };
    this.restorePoints.push(written);
    this.lastLogWriteMs = wallMs;
    return written;
  }

  backUp(owner: string | null, isSuccessful: boolean, keepUntilMs = 0): void {
    const { target } = this;
    const startedAtMs = (target.wallMs += minuteMs);
    const atMs = (target.wallMs += minuteMs);
    const seq = (this.seq += 1);
    const id = formatBackupId(new Date(startedAtMs).toISOString());
    const manifest: Manifest = {
      ...{ format: 1, release: '0', clusterId: 'c', life: 'l', id, reason: '', startedAtMs, endedAtMs: atMs },
      ...{ keepUntilMs, dataFormat: oldestDataFormat, partitionCount: 1, highestEpoch: 1 },
      outcome: isSuccessful ? 'good' : 'partial',
      mark: isSuccessful ? { wallMs: atMs } : null,
      partitions: [{ partition: 0, epoch: 1, seq }],
      files: [{ name: 'rows', kind: 'partition', seq, ...digest }],
    };
    const [rows, manifestFile] = [
      `${this.directory}/backups/${id}/rows`,
      `${this.directory}/backups/${id}/manifest.json`,
    ];
    target.write(rows);
    target.write(manifestFile, encodeManifest(manifest, crc32));
    const backup = { id, atMs, seq, isGood: isSuccessful, owner, keepUntilMs, files: [rows, manifestFile] };
    this.backups.push(backup);
    if (owner !== null) this.objects.push(backup);
  }

  async applyRetention(
    schedules: readonly { name: string; keep: RetentionCounts | null }[],
    logMs: number,
  ): Promise<void> {
    const { target, directory } = this;
    const { wallMs } = target;
    const objects = this.objects.map(({ id, owner, keepUntilMs }) => {
      return { schedule: owner ?? '', keepUntilMs, status: { id } };
    });
    const keep = retentionPolicy(
      schedules.map(({ name, keep: retention }) => ({ name, retention })),
      objects,
      wallMs,
    );
    const { reason, expired } = await pruneBackups(target, {
      run: 'r',
      directory,
      wallMs,
      busy: '',
      keep,
      logMs,
    });
    if (reason !== '') throw new Error(reason);
    this.objects = this.objects.filter(({ id, owner }) => owner === '' || !expired.includes(id));
  }

  has({ files }: { files: readonly string[] }): boolean {
    return files.every((name) => this.target.files.has(name));
  }
}
