/**
 * The row cache of a worker's primaries: versions of recently written keys, and rows of recently read keys. A
 * table lookup costs more than all other work that a primary does for a write.
 *
 * The cache is never older than the table. Newer entries are found first in the leader's index of unapplied
 * entries, and an entry updates the cache when it is applied and leaves that index. Each leader starts a new,
 * empty generation; entries of earlier generations are unreachable and age out.
 *
 * Rows are inserted into a young map. When it is full, it replaces the old map. This avoids evicting the
 * oldest key of a single `Map`, which has to skip all previously deleted slots. Versions are far more
 * numerous and are stored in typed arrays ({@link VersionCache}).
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
/** Memory per character of a content type. A string built by concatenation may be stored as a rope. */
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
   * Records a change that was applied to the table. `row` is called only if the key's row is already cached.
   */
  applied(generation: RowCacheGeneration, key: string, version: Version | null, row: () => Row): void {
    // Update the version even if the row is cached, so that evicting the row cannot expose an older version.
    this.versions.put(generation.number, key, version);
    if (rowIn(generation, key) !== undefined) this.putRow(generation, key, version === null ? null : row());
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
