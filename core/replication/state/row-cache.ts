/**
 * In-memory cache that saves a primary from reading the table, which is the most expensive part of a write.
 * It holds the versions of recently written keys and the full rows of recently read keys.
 *
 * The cache is updated whenever a log entry is applied to the table, so it is never stale relative to the
 * table. Callers must check the unapplied log entries first. Each new leader starts with an empty section of
 * the cache, called a generation.
 *
 * Rows are kept in two maps. New rows go into the young map. When that is full, it becomes the old map and
 * the previous old map is dropped. This is faster than evicting keys one by one from a single `Map`. Versions
 * are far more numerous, so they are stored in typed arrays ({@link VersionCache}).
 */
import type { Row, Version } from '../../protocol/model/operation.js';
import { VersionCache } from './version-cache.js';

/**
 * The cached state of a key. Both fields are null if the key does not exist. If only `row` is null, the value
 * is not cached.
 */
export interface CachedRow {
  version: Version | null;
  row: Row | null;
}

/** Approximate memory overhead per cached row, in bytes. */
const bytesPerRow = 500;
/**
 * Estimated memory use per character of a cached row's content type, in bytes. The estimate is high because
 * V8 may store a concatenated string as a tree of small objects.
 */
const bytesPerTextCharacter = 32;
/**
 * Largest value that is cached. Reading a larger one from the table costs little compared with sending it.
 */
const valueBytesMax = 64 * 1024;
/** Maximum fraction of the memory for cached rows that one value may use. */
const valueShareMax = 1 / 4;

/**
 * The part of the row cache that belongs to one leader of one partition. A new leader gets a new, empty
 * generation, because the rows that an earlier leader cached may be stale.
 */
export interface RowCacheGeneration {
  /** Unique number that separates this leader's cached versions from those of other leaders. */
  number: number;
  young: Map<string, HeldRow>;
  old: Map<string, HeldRow>;
}

interface HeldRow {
  version: Version;
  row: Row;
}

export class RowCache {
  private readonly versions: VersionCache;
  private readonly rowBytesMax: number;
  /** The cache generations (one per leader) whose `young` map contains rows. */
  private readonly withYoungRows = new Set<RowCacheGeneration>();
  /** The cache generations (one per leader) whose `old` map contains rows. */
  private withOldRows: RowCacheGeneration[] = [];
  private youngBytes = 0;
  private generations = 0;

  /** @param bytesMax - Total memory budget, split equally between rows and versions. */
  constructor(bytesMax: number) {
    this.rowBytesMax = bytesMax / 2;
    this.versions = new VersionCache(bytesMax / 2);
  }

  newGeneration(): RowCacheGeneration {
    this.generations += 1;
    return { number: this.generations, young: new Map(), old: new Map() };
  }

  get(generation: RowCacheGeneration, key: string): CachedRow | undefined {
    const known = rowIn(generation, key);
    if (known !== undefined) return known;
    const version = this.versions.get(generation.number, key);
    return version === undefined ? undefined : { version, row: null };
  }

  /**
   * Updates the cache after a write to `key` was applied to the table.
   *
   * @param version - The key's new version, or null if the key was deleted.
   * @param row - Builds the new row. Called only if the cache already holds a row for the key.
   */
  applied(generation: RowCacheGeneration, key: string, version: Version | null, row: () => Row): void {
    // Update the version even if the row is cached, so that evicting the row cannot expose an older version.
    this.versions.put(generation.number, key, version);
    if (rowIn(generation, key) !== undefined) this.putRow(generation, key, version === null ? null : row());
  }

  /** Evicts the row of a key after a renewal was applied to the table. A cached version stays valid. */
  renewed(generation: RowCacheGeneration, key: string): void {
    this.putRow(generation, key, null);
  }

  /**
   * Caches a row that was read from the table. The caller must ensure that the log has no newer committed
   * entry for the key.
   */
  read(generation: RowCacheGeneration, key: string, row: Row | null): void {
    if (row !== null && rowIn(generation, key)?.row === row) return;
    if (!this.putRow(generation, key, row)) this.versions.put(generation.number, key, row?.version ?? null);
  }

  /** Caches a row. If it is null or too large, evicts the key's row instead and returns false. */
  private putRow(generation: RowCacheGeneration, key: string, row: Row | null): boolean {
    const { young, old } = generation;
    const before = young.get(key);
    if (before !== undefined) this.youngBytes -= sizeOf(key, before.row);
    if (row === null || row.value.length > Math.min(valueBytesMax, valueShareMax * this.rowBytesMax)) {
      young.delete(key);
      old.delete(key);
      return false;
    }
    if (young.size === 0) this.withYoungRows.add(generation);
    young.set(key, { version: row.version, row });
    this.youngBytes += sizeOf(key, row);
    if (this.youngBytes > this.rowBytesMax / 2) this.age();
    return true;
  }

  private age(): void {
    for (const generation of this.withOldRows) generation.old = new Map();
    this.withOldRows = [...this.withYoungRows];
    this.withYoungRows.clear();
    for (const generation of this.withOldRows) {
      generation.old = generation.young;
      generation.young = new Map();
    }
    this.youngBytes = 0;
  }
}

function rowIn({ young, old }: RowCacheGeneration, key: string): HeldRow | undefined {
  return young.get(key) ?? old.get(key);
}

function sizeOf(key: string, { contentType, value }: Row): number {
  return bytesPerRow + key.length + bytesPerTextCharacter * contentType.length + value.length;
}
