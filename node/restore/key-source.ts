/** Reads the keys of a backup in batches, for restoring them into a running cluster. */
import { Buffer } from 'node:buffer';
import type { WantedInstant } from '../../core/backup/choose-backup.js';
import type { Manifest } from '../../core/backup/manifest.js';
import { formatInstant } from '../../core/backup/restorable.js';
import type { Instant } from '../../core/backup/restorable.js';
import { parseTarget } from '../../core/backup/target-spec.js';
import type { TargetSpec } from '../../core/backup/target-spec.js';
import { hasTag, partitionOf } from '../../core/ring/hash.js';
import type { FoundSource, KeyPart, KeyReaderTask, ReturnedRow } from '../../platform/restore/key-reader.js';
import { BackupCatalog } from '../backup/backup-catalog.js';
import { openTarget } from '../backup/open-target.js';
import { StoreAt } from '../backup/store-at.js';
import { returnedRows } from './returned-rows.js';

/**
 * Maximum number of rows per batch. Batches are small, so that decoding one does not delay a worker's
 * clients.
 */
const rowsMax = 500;
const lengthMax = 2 ** 18;

export class KeySource {
  private constructor(
    private readonly catalog: BackupCatalog,
    private readonly instant: Instant,
    private readonly store: StoreAt,
    private readonly task: KeyReaderTask,
    private readonly partitions: readonly number[],
    private readonly wall: () => number,
  ) {}

  /**
   * Selects and opens the recovery point of a task.
   *
   * @param wall - Returns the time in milliseconds since the Unix epoch.
   * @throws `DamagedBackup`, `TargetFailure`, or an `Error` with a message for the user.
   */
  static async open(task: KeyReaderTask, wall: () => number): Promise<KeySource> {
    const target = await openTarget(specOf(task.target));
    const catalog = await BackupCatalog.open(target);
    const needed = ({ backup }: Instant) => partitionsOf(backup.manifest, Buffer.from(task.prefix));
    const instant = await catalog.selectIntact(requestOf(task), async (point) => {
      if (task.checksFirst !== true) return;
      await catalog.checkKeys(point);
      await catalog.checkFiles(point, needed(point));
    });
    const partitions = needed(instant);
    const store = await StoreAt.open(target, formatInstant(instant), task.workFolder, { partitions });
    return new KeySource(catalog, instant, store, task, partitions, wall);
  }

  get found(): FoundSource {
    const { id, clusterId, mark } = this.store.manifest;
    const instantMs = mark === null ? null : this.store.instantMs;
    const [folder, hasLog] = [this.instant.backup.folder, this.instant.mark !== null];
    return { id, clusterId, instantMs, folder, hasLog, partitions: this.partitions.length };
  }

  /**
   * Yields the keys in batches, at least one per partition to report progress.
   *
   * @throws `DamagedBackup` if the backup is corrupt.
   */
  async *parts(): AsyncGenerator<KeyPart, void, undefined> {
    try {
      yield* this.readParts();
    } catch (error) {
      throw await this.catalog.explain(error, requestOf(this.task), formatInstant(this.instant));
    }
  }

  private async *readParts(): AsyncGenerator<KeyPart, void, undefined> {
    let ended = 0;
    for (const [index, partition] of this.partitions.entries()) {
      if (index < this.task.from) continue;
      const source = await this.store.partition(partition);
      const wanted = {
        prefix: Buffer.from(this.task.prefix),
        // Measured per partition, so that the duration of a restore does not extend TTLs.
        passedMs: Math.max(0, this.wall() - this.store.instantMs),
        wallMs: this.wall(),
        ended: () => void (ended += 1),
      };
      try {
        let rows: ReturnedRow[] = [];
        let length = 0;
        for (const row of returnedRows(source, wanted)) {
          rows.push(row);
          length += row.key.length + (row.value ?? row.valueBase64 ?? '').length;
          if (rows.length < rowsMax && length < lengthMax) continue;
          yield { rows, done: index, ended };
          [rows, length, ended] = [[], 0, 0];
        }
        yield { rows, done: index + 1, ended };
        ended = 0;
      } finally {
        source.close();
      }
    }
  }

  close(): Promise<void> {
    return this.store.close();
  }
}

/** Parses a backup target. Throws an `Error` with a message for the user if it is invalid. */
function specOf(target: KeyReaderTask['target']): TargetSpec {
  const spec = typeof target === 'string' ? parseTarget(target) : target;
  if (spec !== null) return spec;
  throw new Error(`'${target as string}' is no folder and no address such as s3://BUCKET/PREFIX`);
}

function requestOf({
  store,
  defaultStore = '',
  backup,
  atMs,
  isFullRestore = false,
}: KeyReaderTask): WantedInstant {
  return {
    store,
    defaultStore,
    backup,
    isPrefixRestore: !isFullRestore,
    ...(atMs === null ? {} : { at: atMs }),
  };
}

/**
 * Returns the partitions that can contain keys with a prefix. A prefix with a hash tag maps to a single
 * partition.
 */
function partitionsOf({ partitions, partitionCount }: Manifest, prefix: Uint8Array): number[] {
  const all = partitions.map(({ partition }) => partition);
  if (!hasTag(prefix)) return all;
  const only = partitionOf(prefix, partitionCount);
  return all.filter((partition) => partition === only);
}
