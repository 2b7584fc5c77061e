/**
 * Scans key ranges in the table file.
 *
 * Rows are indexed by partition and key, so the first keys of a range are spread over all partitions. SQLite runs
 * an ordered `UNION ALL` of the partitions as a streaming merge of the index, so it reads only the returned rows.
 *
 * There is deliberately no index on the key alone: a snapshot transfer would rewrite most of it for every
 * partition. See `docs/internals/storage.md`.
 */
import type Database from 'better-sqlite3';
import { assert } from '../../../core/assert.js';
import type { PartitionRangeRead, TableRangeResult } from '../../../core/protocol/messages/range-read.js';
import { keyspaceEnd, resumeBound } from '../../../core/protocol/model/key-range.js';
import { groupLength } from '../../../core/protocol/model/range-query.js';
import { ByteBuilder } from '../../../core/protocol/wire/byte-builder.js';
import { packRow, RowCursor, type RangeChunk } from '../../../core/protocol/wire/packed-rows.js';
import { rowChecksum } from '../../../platform/row-checksum.js';
import type { KeyIndexCheck } from './key-index-check.js';
import type { ReplicaPositions } from './replica-positions.js';
import type { Row } from '../../../core/protocol/model/operation.js';
import { createMetadata } from '../../../core/protocol/model/row-metadata.js';
import { readLatin1 } from '../../../core/protocol/wire/wire.js';

const noBytes = new Uint8Array(0);

// Numbers are bound as floats. With a bare parameter as its limit, SQLite would also compile a statement again
// for every execution.
const integer = 'CAST(? AS INTEGER)';
const inSlot = `rows WHERE slot = ${integer} AND key >= @start AND key < @end`;
const countSql = `SELECT count(*) FROM (SELECT 1 FROM ${inSlot} LIMIT @limit + 0)`;
const nextUncountedSql = `SELECT key FROM ${inSlot} ORDER BY key LIMIT 1 OFFSET @limit + 0`;

/**
 * Returns the statement that selects a page. Its parameters are pairs of a slot and its log time, and then the slots.
 *
 * An extra row shows whether the range continues, and the outer join reveals an index entry that has no row.
 * An aggregate cannot stop at a total size, so it packs only the values that are within their share of the limit.
 */
function pageSql(slots: number, hasValues: boolean, isReverse: boolean): string {
  const scans = Array.from({ length: slots }, () => `SELECT key, id FROM ${inSlot}`).join(' UNION ALL ');
  const logTime = `CASE slot ${`WHEN ? THEN ${integer} `.repeat(slots)} END`;
  const ifPacked = (sql: string) =>
    hasValues
      ? `iif(octet_length(value) <= @share AND release_at = 0 AND job IS NULL, ${sql}, NULL)`
      : 'NULL';
  const row = `concat(iif(expires_at, max(0, expires_at - ${logTime}), NULL), ',,,',
    octet_length(page.key), ',', octet_length(content_type), ',', ${ifPacked('octet_length(value)')}, ',',
    epoch, '-', seq, ',', page.key, content_type, ${ifPacked('value')})`;
  const checks = `group_concat(format('%d,%d,%d,%d,%d', slot, checksum, epoch, seq, expires_at))`;
  return `SELECT count(*), count(slot), CAST(group_concat(${row}, '') AS BLOB), ${hasValues ? checks : 'NULL'}
    FROM (${scans} ORDER BY key ${isReverse ? 'DESC' : 'ASC'} LIMIT @limit + 1) AS page LEFT JOIN rows USING (id)`;
}
/** `checks` lists the numbers that are needed to verify the rows. */
type PageColumns = [indexed: number, count: number, packed: Uint8Array | null, checks: string | null];

export class TableRangeScanner {
  private readonly countStatement;
  private readonly nextUncountedStatement;
  private readonly merges = new Map<string, Database.Statement>();

  constructor(
    private readonly database: Database.Database,
    private readonly positions: ReplicaPositions,
    private readonly checkIndex: KeyIndexCheck,
    private readonly readRow: (partition: number, key: Uint8Array) => Row | null | 'corrupt',
  ) {
    const prepare = <Column>(sql: string) => database.prepare<unknown[], Column>(sql).pluck();
    this.countStatement = prepare<number>(countSql);
    this.nextUncountedStatement = prepare<Uint8Array>(nextUncountedSql);
  }

  /** Implements `KeyValueTable.readRange`. Must be called inside a read transaction. */
  read(partitions: readonly number[], read: PartitionRangeRead): TableRangeResult | 'corrupt' {
    const positions = this.positions.of(partitions);
    const slots = positions.map(({ slot }) => slot);
    // Padding with slot 0, which has no rows, limits the number of prepared statements.
    while (slots.length > 16 && slots.length % 16 !== 0) slots.push(0);
    const chunk = read.wanted === 'count' ? this.count(slots, read) : this.readPage(partitions, slots, read);
    if (chunk === 'corrupt') return chunk;
    const { packed, count, next } = chunk;
    return { packed, count, next, appliedSeqs: positions.map(({ appliedSeq }) => appliedSeq) };
  }

  private mergeStatement(slots: number, { wanted, isReverse }: PartitionRangeRead): Database.Statement {
    const name = `${wanted} ${slots} ${isReverse}`;
    const statement =
      this.merges.get(name) ?? this.database.prepare(pageSql(slots, wanted === 'values', isReverse)).raw();
    this.merges.set(name, statement);
    return statement;
  }

  private count(slots: number[], read: PartitionRangeRead): RangeChunk {
    assert(slots.length === 1, 'keys must be counted in one partition at a time');
    const count = this.countStatement.get(slots, boundsOf(read)) ?? 0;
    const next = count < read.limit ? null : this.nextUncountedStatement.get(slots, boundsOf(read));
    return { packed: noBytes, count, next: next ?? null };
  }

  private readPage(
    partitions: readonly number[],
    slots: number[],
    read: PartitionRangeRead,
  ): RangeChunk | 'corrupt' {
    const { limit, isReverse, logTimes } = read;
    const times: (number | null)[] = [];
    slots.forEach((slot, at) => times.push(slot, logTimes?.[at] ?? null));
    const statement = this.mergeStatement(slots.length, read);
    const [indexed, count, packed, checks] = statement.get(times, slots, boundsOf(read)) as PageColumns;
    if (indexed !== count) return 'corrupt';
    if (read.wanted === 'values')
      return this.completeValues(packed ?? noBytes, checks ?? '', partitions, slots, read);
    if (packed === null || count <= limit) return { packed: packed ?? noBytes, count, next: null };
    const last = new RowCursor(packed);
    for (let left = limit; left > 0; left -= 1) last.advance();
    return { packed: packed.subarray(0, last.end), count: limit, next: resumeBound(last.key, isReverse) };
  }

  /** Verifies the packed values and reads the others, up to the size limit. Also verifies that no row was skipped. */
  private completeValues(
    packed: Uint8Array,
    checks: string,
    partitions: readonly number[],
    slots: number[],
    read: PartitionRangeRead,
  ): RangeChunk | 'corrupt' {
    const numbers = (JSON.parse(`[${checks}]`) as number[]).values();
    const nextNumber = () => numbers.next().value ?? 0;
    const output = new ByteBuilder();
    output.reserve(packed.length);
    let [count, valueBytes] = [0, 0];
    let key: Uint8Array = noBytes;
    let next: Uint8Array | null = null;
    const lastKeys = new Map<number, Uint8Array>();
    // Views of a plain array are cheaper than those of a `Buffer`.
    const bytes = new Uint8Array(packed.buffer, packed.byteOffset, packed.length);
    for (const row = new RowCursor(bytes); row.advance(); count += 1) {
      if (count >= read.limit || valueBytes >= read.bytesMax) {
        next = resumeBound(key, read.isReverse);
        break;
      }
      key = row.key;
      const slot = nextNumber();
      lastKeys.set(slot, key);
      const at = slots.indexOf(slot);
      const checksum = nextNumber();
      const contentType = readLatin1(bytes, row.typeAt, row.valueAt - row.typeAt);
      const head = {
        key,
        epoch: nextNumber(),
        seq: nextNumber(),
        metadata: createMetadata(nextNumber()),
        contentType,
      };
      const partition = partitions[at];
      if (partition === undefined) return 'corrupt';
      if (groupLength(read, key) > 0) {
        output.append(bytes, row.start, row.end);
      } else if (row.end > row.valueAt) {
        if (rowChecksum(partition, head, bytes.subarray(row.valueAt, row.end)) !== checksum) return 'corrupt';
        output.append(bytes, row.start, row.end);
        valueBytes += row.end - row.valueAt;
      } else {
        const stored = this.readRow(partition, key);
        if (stored === null || stored === 'corrupt') return 'corrupt';
        packRow(output, key, stored, read.logTimes?.[at] ?? null);
        valueBytes += stored.value.length;
      }
    }
    const { start, end } = boundsOf(read);
    for (const slot of slots) if (slot !== 0) this.checkIndex(slot, read.isReverse ? end : start);
    for (const [slot, lastKey] of lastKeys) this.checkIndex(slot, lastKey);
    return { packed: output.built, count, next };
  }
}

function boundsOf({ range: { start, end }, limit, bytesMax }: PartitionRangeRead) {
  return { start, end: end ?? keyspaceEnd, limit, share: bytesMax / limit };
}
