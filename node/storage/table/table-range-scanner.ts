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
import { headColumnsSql, parseHeadColumns, type HeadColumns } from '../../../platform/row-columns.js';
import type { ReplicaPositions } from './replica-positions.js';

const noBytes = new Uint8Array(0);

// Numbers are bound as floats. With a bare parameter as its limit, SQLite would also compile a statement again
// for every execution.
const integer = 'CAST(? AS INTEGER)';
const inSlot = `rows WHERE slot = ${integer} AND key >= @start AND key < @end`;
const countSql = `SELECT count(*) FROM (SELECT 1 FROM ${inSlot} LIMIT @limit + 0)`;
const nextUncountedSql = `SELECT key FROM ${inSlot} ORDER BY key LIMIT 1 OFFSET @limit + 0`;

/** The extra row shows whether the range continues. The outer join reveals an index entry that has no row. */
function mergeSql(slots: number, isReverse: boolean): string {
  const scans = Array.from({ length: slots }, () => `SELECT key, id FROM ${inSlot}`).join(' UNION ALL ');
  return `(${scans} ORDER BY key ${isReverse ? 'DESC' : 'ASC'} LIMIT @limit + 1) AS page LEFT JOIN rows USING (id)`;
}

/** Selects {@link KeyColumns}. Its first parameters are pairs of a slot and its log time. */
function keysSql(slots: number, isReverse: boolean): string {
  const logTime = `CASE slot ${`WHEN ? THEN ${integer} `.repeat(slots)} END`;
  return `SELECT count(*), count(slot), CAST(group_concat(concat(
      iif(expires_at, max(0, expires_at - ${logTime}), NULL), ',,,', octet_length(page.key), ',',
      octet_length(content_type), ',,', epoch, '-', seq, ',', page.key, content_type), '') AS BLOB)
    FROM ${mergeSql(slots, isReverse)}`;
}
type KeyColumns = [indexed: number, count: number, packed: Uint8Array | null];

function valuesSql(slots: number, isReverse: boolean): string {
  return `SELECT slot, id, page.key, value, checksum, ${headColumnsSql} FROM ${mergeSql(slots, isReverse)}`;
}
type ValueColumns = [
  slot: number,
  id: number,
  key: Uint8Array,
  value: Uint8Array | null,
  checksum: number,
  ...HeadColumns,
];

export class TableRangeScanner {
  private readonly countStatement;
  private readonly nextUncountedStatement;
  private readonly largeValueStatement;
  private readonly merges = new Map<string, Database.Statement>();

  constructor(
    private readonly database: Database.Database,
    private readonly positions: ReplicaPositions,
  ) {
    const prepare = <Column>(sql: string) => database.prepare<unknown[], Column>(sql).pluck();
    this.countStatement = prepare<number>(countSql);
    this.nextUncountedStatement = prepare<Uint8Array>(nextUncountedSql);
    this.largeValueStatement = prepare<Uint8Array>('SELECT value FROM large_values WHERE id = ?');
  }

  /** Implements `KeyValueTable.readRange`. Must be called inside a read transaction. */
  read(partitions: readonly number[], read: PartitionRangeRead): TableRangeResult | 'corrupt' {
    const positions = this.positions.of(partitions);
    const slots = positions.map(({ slot }) => slot);
    // Padding with slot 0, which has no rows, limits the number of prepared statements.
    while (slots.length > 16 && slots.length % 16 !== 0) slots.push(0);
    const chunk =
      read.wanted === 'count'
        ? this.count(slots, read)
        : read.wanted === 'keys'
          ? this.readKeys(slots, read)
          : this.readValues(partitions, slots, read);
    if (chunk === 'corrupt') return chunk;
    const { packed, count, next } = chunk;
    return { packed, count, next, appliedSeqs: positions.map(({ appliedSeq }) => appliedSeq) };
  }

  private mergeStatement(slots: number, { wanted, isReverse }: PartitionRangeRead): Database.Statement {
    const name = `${wanted} ${slots} ${isReverse}`;
    const sql = wanted === 'keys' ? keysSql : valuesSql;
    const statement = this.merges.get(name) ?? this.database.prepare(sql(slots, isReverse)).raw();
    this.merges.set(name, statement);
    return statement;
  }

  private count(slots: number[], read: PartitionRangeRead): RangeChunk {
    assert(slots.length === 1, 'keys must be counted in one partition at a time');
    const count = this.countStatement.get(slots, boundsOf(read)) ?? 0;
    const next = count < read.limit ? null : this.nextUncountedStatement.get(slots, boundsOf(read));
    return { packed: noBytes, count, next: next ?? null };
  }

  private readKeys(slots: number[], read: PartitionRangeRead): RangeChunk | 'corrupt' {
    const { limit, isReverse, logTimes } = read;
    const times: (number | null)[] = [];
    slots.forEach((slot, at) => times.push(slot, logTimes?.[at] ?? null));
    const statement = this.mergeStatement(slots.length, read);
    const [indexed, count, packed] = statement.get(times, slots, boundsOf(read)) as KeyColumns;
    if (indexed !== count) return 'corrupt';
    if (packed === null || count <= limit) return { packed: packed ?? noBytes, count, next: null };
    const last = new RowCursor(packed);
    for (let left = limit; left > 0; left -= 1) last.advance();
    return { packed: packed.subarray(0, last.end), count: limit, next: resumeBound(last.key, isReverse) };
  }

  /** Steps through the merge, to verify the checksum of each row and to stop at the size limit. */
  private readValues(
    partitions: readonly number[],
    slots: number[],
    read: PartitionRangeRead,
  ): RangeChunk | 'corrupt' {
    const output = new ByteBuilder();
    let [count, valueBytes] = [0, 0];
    let lastKey: Uint8Array = noBytes;
    for (const columns of this.mergeStatement(slots.length, read).iterate(slots, boundsOf(read))) {
      if (count >= read.limit || valueBytes >= read.bytesMax)
        return { packed: output.built, count, next: resumeBound(lastKey, read.isReverse) };
      const [slot, id, key, smallValue, checksum, ...headColumns] = columns as ValueColumns;
      const at = slots.indexOf(slot);
      const partition = partitions[at];
      if (partition === undefined) return 'corrupt';
      const head = parseHeadColumns(key, headColumns);
      const isGrouped = groupLength(read, key) > 0;
      const value = isGrouped ? noBytes : (smallValue ?? this.largeValueStatement.get(id) ?? noBytes);
      if (!isGrouped && rowChecksum(partition, head, value) !== checksum) return 'corrupt';
      const { contentType, metadata } = head;
      packRow(output, key, { version: head, contentType, value, metadata }, read.logTimes?.[at] ?? null);
      count += 1;
      valueBytes += value.length;
      lastKey = key;
    }
    return { packed: output.built, count, next: null };
  }
}

function boundsOf({ range: { start, end }, limit }: PartitionRangeRead) {
  return { start, end: end ?? keyspaceEnd, limit };
}
