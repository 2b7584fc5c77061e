/**
 * The store as it was at one instant: a backup, and what the archived log says from there on. Whoever
 * restores something begins here.
 */
import type Database from 'better-sqlite3';
import type { WantedInstant } from '../../core/backup/choose-backup.js';
import type { LogMark } from '../../core/backup/log-mark.js';
import type { Manifest } from '../../core/backup/manifest.js';
import * as restorable from '../../core/backup/restorable.js';
import { BackupCatalog } from './backup-catalog.js';
import { BackupReader } from './backup-reader.js';
import { closeFolded, foldLog } from './folded-log.js';
import { findMarks, marksAfter, requireMark } from './log-marks.js';
import type { RestoredPartition } from './restored-partition.js';
import type { Target } from './target.js';

export type { WantedInstant };

export interface StoreAtOptions {
  /** Those that will be read; all if it is left out. */
  partitions?: readonly number[];
  /** Answers to idempotency keys count for so long. */
  rememberMs?: number;
}

const usualRememberMs = 3_600_000;

export class StoreAt {
  private folded: Promise<Database.Database> | null = null;

  private constructor(
    private readonly reader: BackupReader,
    /** Up to which the log is read; null where the backup shows the instant itself. */
    private readonly mark: LogMark | null,
    private readonly fold: (to: LogMark) => Promise<Database.Database>,
  ) {}

  /** `instant`: as `formatInstant` writes it. @throws DamagedBackup, TargetFailure */
  static async open(
    target: Target,
    instant: string,
    workFolder: string,
    { partitions, rememberMs = usualRememberMs }: StoreAtOptions = {},
  ): Promise<StoreAt> {
    const { folder, mark: name } = restorable.parseInstant(instant);
    const reader = await BackupReader.open(target, folder, workFolder);
    const { manifest: backup } = reader;
    const life = restorable.lifeOf(folder);
    const read = (mark: { name: string }) => requireMark(target, mark);
    const chain =
      name === null ? [] : await marksAfter(backup, { name }, await findMarks(target, life), read);
    const marks = chain.map(({ content }) => content);
    return new StoreAt(reader, marks[0] ?? null, (to) => {
      const wanted = partitions === undefined ? null : new Set(partitions);
      return foldLog(target, { folder: life, to, marks, backup, partitions: wanted, rememberMs }, workFolder);
    });
  }

  get instantMs(): number {
    const { mark, endedAtMs } = this.manifest;
    return this.mark?.wallMs ?? mark?.wallMs ?? endedAtMs;
  }

  /** No epoch that was given before is above it. */
  get highestEpoch(): number {
    return Math.max(this.manifest.highestEpoch, this.mark?.highestEpoch ?? 0);
  }

  /** Of the backup below it. */
  get manifest(): Manifest {
    return this.reader.manifest;
  }

  /** To be closed by the caller: then its rows leave the disk. @throws DamagedBackup, TargetFailure */
  async partition(partition: number): Promise<RestoredPartition> {
    const { mark } = this;
    if (mark === null) return this.reader.partition(partition);
    this.folded ??= this.fold(mark);
    const tail = await this.folded;
    const [epoch = 0, seq = 0] = mark.partitions[partition] ?? [];
    return this.reader.partition(partition, { position: { partition, epoch, seq }, tail });
  }

  async close(): Promise<void> {
    await this.folded?.then(closeFolded, () => undefined);
    await this.reader.close();
  }
}

/**
 * Selects a recovery point, checks its files and opens it.
 *
 * @throws RefusedSelection, DamagedBackup, TargetFailure
 */
export async function openStoreAt(
  target: Target,
  wanted: WantedInstant,
  workFolder: string,
  options: StoreAtOptions = {},
): Promise<StoreAt> {
  const instant = await (await BackupCatalog.open(target)).selectIntact(wanted);
  return StoreAt.open(target, restorable.formatInstant(instant), workFolder, options);
}
