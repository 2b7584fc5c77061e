/**
 * In-memory index from the hash of an idempotency key to the blocks that may contain its record. Almost every
 * key is new, which the index establishes without reading the table. It is built on the first lookup in a
 * partition, so normally only on its primary, and is updated lazily after the table has changed.
 */
import type Database from 'better-sqlite3';

interface PartitionIndex {
  /** The partition's slot, or 0 if the table has no data of it. */
  slot: number;
  /** Value of the change counter when the index was last updated. */
  upToDateAt: number;
  /** The indexed blocks, in log order. */
  blocks: { lastSeq: number; hashes: Int32Array }[];
  /** Maps a key's hash to the distinct `lastSeq` values of its blocks. There is almost always just one. */
  places: Map<number, number | number[]>;
}

/** Number of table changes after which an unused index is evicted. */
const keptFor = 256;

export class IdempotencyIndex {
  private readonly partitions = new Map<number, PartitionIndex>();
  private changes = 1;
  private readonly slotOf;
  private readonly newer;
  private readonly oldest;

  constructor(database: Database.Database) {
    this.slotOf = database.prepare<[number], number>('SELECT slot FROM replicas WHERE partition = ?').pluck();
    this.newer = database
      .prepare<[number, number], [lastSeq: number, hashes: Uint8Array]>(
        'SELECT last_seq, hashes FROM reply_blocks WHERE slot = ? AND last_seq > ? ORDER BY last_seq',
      )
      .raw();
    this.oldest = database
      .prepare<[number], number | null>('SELECT min(last_seq) FROM reply_blocks WHERE slot = ?')
      .pluck();
  }

  /** Records that the table has been written to. */
  changed(): void {
    this.changes += 1;
    if (this.changes % keptFor !== 0) return;
    for (const [partition, { upToDateAt }] of this.partitions)
      if (upToDateAt <= this.changes - keptFor) this.partitions.delete(partition);
  }

  /** Returns the partition's slot, and the blocks that may contain a key with this hash, oldest first. */
  find(partition: number, hash: number): { slot: number; lastSeqs: readonly number[] } {
    const { slot, places } = this.upToDate(partition);
    return { slot, lastSeqs: placesOf(places, hash) };
  }

  private upToDate(partition: number): PartitionIndex {
    const known = this.partitions.get(partition);
    if (known?.upToDateAt === this.changes) return known;
    const slot = this.slotOf.get(partition) ?? 0;
    const index = known?.slot === slot ? known : { slot, upToDateAt: 0, blocks: [], places: new Map() };
    this.update(index);
    this.partitions.set(partition, index);
    return index;
  }

  private update(index: PartitionIndex): void {
    const { slot, blocks, places } = index;
    index.upToDateAt = this.changes;
    for (const [lastSeq, bytes] of this.newer.all(slot, blocks.at(-1)?.lastSeq ?? 0)) {
      const hashes = new Int32Array(new Uint8Array(bytes).buffer);
      blocks.push({ lastSeq, hashes });
      for (const hash of hashes) addPlace(places, hash, lastSeq);
    }
    const oldest = this.oldest.get(slot) ?? Infinity;
    const gone = blocks.findIndex(({ lastSeq }) => lastSeq >= oldest);
    for (const { lastSeq, hashes } of blocks.splice(0, gone < 0 ? blocks.length : gone))
      for (const hash of hashes) removePlace(places, hash, lastSeq);
  }
}

function placesOf(places: PartitionIndex['places'], hash: number): number[] {
  const found = places.get(hash) ?? [];
  return typeof found === 'number' ? [found] : found;
}

function addPlace(places: PartitionIndex['places'], hash: number, lastSeq: number): void {
  if (!places.has(hash)) places.set(hash, lastSeq);
  else places.set(hash, [...new Set([...placesOf(places, hash), lastSeq])]);
}

function removePlace(places: PartitionIndex['places'], hash: number, lastSeq: number): void {
  const left = placesOf(places, hash).filter((place) => place !== lastSeq);
  const [only] = left;
  if (only === undefined) places.delete(hash);
  else places.set(hash, left.length === 1 ? only : left);
}
