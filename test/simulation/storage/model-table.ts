/**
 * A model of the key-value table: the rows and idempotency records of each partition, and incoming and
 * outgoing snapshots. Every change can be replayed, so that a power loss can keep only part of the page
 * cache.
 */
import { present } from '../present.js';
import {
  decodeLogEntryChanges,
  readEntryTransactionResult,
} from '../../../core/protocol/wire/log-entry-changes.js';
import { decodeEntryContent, isMultiKeyEntry, type Entry } from '../../../core/protocol/wire/log-entry.js';
import { idempotencyLookupId } from '../../../core/protocol/model/idempotency.js';
import type { Limits } from '../../../core/limits.js';
import {
  boolean,
  bytes,
  decode,
  encode,
  list,
  optional,
  safeIntegerCodec,
  struct,
  ascii,
  WireError,
} from '../../../core/protocol/wire/wire.js';
import { idempotencyRetentionMs } from '../../../core/replication/state/partition-clock.js';
import type { IdempotencyRecord } from '../../../node/ports.js';
import type { StagedChunk } from './storage-engine.js';
import { metadataCodec, type RowMetadata } from '../../../core/protocol/model/row-metadata.js';

export interface ModelRow {
  key: Uint8Array;
  epoch: number;
  seq: number;
  contentType: string;
  value: Uint8Array;
  metadata: RowMetadata | undefined;
  corrupt: boolean;
}

export interface ModelIdempotencyRecord extends IdempotencyRecord {
  logTime: number;
}

export interface ModelContents {
  rows: Map<string, ModelRow>;
  /** The idempotency records, in log order. */
  replies: Map<string, ModelIdempotencyRecord>;
  /** The log time of the latest entry. */
  logTime: number;
}

export interface ModelTablePartition extends ModelContents {
  appliedSeq: number;
  /** The number of the snapshot that the partition was installed from; 0 if none. */
  snapshotNumber: number;
  stage: (ModelContents & { number: number; atSeq: number; nextChunk: number; complete: boolean }) | null;
}

export interface ModelTableState {
  storeId: string;
  partitions: Map<number, ModelTablePartition>;
}

const packedCodec = struct({
  logTime: safeIntegerCodec,
  rows: list(
    struct({
      key: bytes(4_096),
      epoch: safeIntegerCodec,
      seq: safeIntegerCodec,
      contentType: ascii(255),
      value: bytes(24 * 1024 * 1024),
      metadata: metadataCodec,
      corrupt: boolean,
    }),
    1_000_000,
  ),
  replies: list(
    struct({
      idempotencyKey: ascii(255),
      epoch: safeIntegerCodec,
      seq: safeIntegerCodec,
      created: boolean,
      isPut: boolean,
      result: optional(bytes(65_536)),
      logTime: safeIntegerCodec,
    }),
    1_000_000,
  ),
});

export function keyText(key: Uint8Array): string {
  return String.fromCharCode(...key);
}

function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}

export function emptyPartition(): ModelTablePartition {
  return { rows: new Map(), replies: new Map(), logTime: 0, appliedSeq: 0, snapshotNumber: 0, stage: null };
}

export function copyTable(state: ModelTableState): ModelTableState {
  return {
    storeId: state.storeId,
    partitions: new Map(
      [...state.partitions].map(([number, partition]) => [
        number,
        {
          ...copyContents(partition),
          appliedSeq: partition.appliedSeq,
          snapshotNumber: partition.snapshotNumber,
          stage: partition.stage && { ...partition.stage, ...copyContents(partition.stage) },
        },
      ]),
    ),
  };
}

export function copyContents(contents: ModelContents): ModelContents {
  const { rows, replies, logTime } = contents;
  return { rows: new Map(rows), replies: new Map(replies), logTime };
}

export function partitionOfTable(state: ModelTableState, partition: number): ModelTablePartition {
  let found = state.partitions.get(partition);
  if (found === undefined) {
    found = emptyPartition();
    state.partitions.set(partition, found);
  }
  return found;
}

export function applyEntry(partition: ModelTablePartition, entry: Entry, limits: Limits): void {
  const content = decodeEntryContent(entry);
  for (const { kind, key, contentType, value, metadata } of decodeLogEntryChanges(entry)) {
    const { epoch, seq } = entry;
    const before = partition.rows.get(keyText(key));
    if (kind === 'delete') partition.rows.delete(keyText(key));
    else if (kind === 'put')
      partition.rows.set(keyText(key), { key, epoch, seq, contentType, value, metadata, corrupt: false });
    else if (before !== undefined) partition.rows.set(keyText(key), { ...before, metadata });
  }
  partition.appliedSeq = entry.seq;
  partition.logTime = content.logTime;
  if (content.idempotencyKey !== '') {
    partition.replies.delete(idempotencyLookupId(content.idempotencyKey));
    partition.replies.set(idempotencyLookupId(content.idempotencyKey), {
      idempotencyKey: content.idempotencyKey,
      version: content.version,
      created: content.created,
      kind: content.kind === 'delete' ? 'delete' : 'put',
      logTime: content.logTime,
      ...(isMultiKeyEntry(entry) ? { result: keyText(readEntryTransactionResult(entry)) } : {}),
    });
  }
  prune(partition, content.logTime, limits);
}

export function prune(partition: ModelTablePartition, logTime: number, limits: Limits): void {
  for (const [key, reply] of partition.replies) {
    if (logTime - reply.logTime <= idempotencyRetentionMs(partition.replies.size, limits)) break;
    partition.replies.delete(key);
  }
}

/**
 * Encodes the next snapshot chunk, starting at row `rowsFrom`. The last chunk includes the idempotency
 * records.
 */
export function packContents(
  contents: { rows: ModelRow[]; replies: ModelIdempotencyRecord[]; logTime: number },
  rowsFrom: number,
  bytesMax: number,
): { rows: Uint8Array; next: number; last: boolean } {
  const chosen: ModelRow[] = [];
  let size = 0;
  let next = rowsFrom;
  for (; next < contents.rows.length && size < bytesMax; next += 1) {
    const row = present(contents.rows[next]);
    chosen.push(row);
    size += row.value.length + row.key.length + 64;
  }
  const last = next >= contents.rows.length;
  const replies = last ? contents.replies : [];
  const packed = encode(packedCodec, {
    logTime: contents.logTime,
    rows: chosen,
    replies: replies.map((reply) => ({
      idempotencyKey: reply.idempotencyKey,
      epoch: reply.version.epoch,
      seq: reply.version.seq,
      created: reply.created,
      isPut: reply.kind === 'put',
      result: reply.result === undefined ? null : bytesOf(reply.result),
      logTime: reply.logTime,
    })),
  });
  return { rows: packed, next, last };
}

export function stageChunk(partition: ModelTablePartition, chunk: StagedChunk): 'staged' | 'malformed' {
  if (chunk.chunk === 0) {
    partition.stage = {
      number: chunk.number,
      atSeq: chunk.atSeq,
      nextChunk: 0,
      complete: false,
      rows: new Map(),
      replies: new Map(),
      logTime: 0,
    };
  }
  const stage = partition.stage;
  if (stage?.number !== chunk.number || stage.nextChunk !== chunk.chunk) return 'malformed';
  try {
    const packed = decode(packedCodec, chunk.rows);
    stage.logTime = packed.logTime;
    if (packed.rows.some((row) => row.corrupt)) return 'malformed';
    for (const row of packed.rows) stage.rows.set(keyText(row.key), row);
    for (const { epoch, seq, isPut, result, ...reply } of packed.replies) {
      const kind = isPut ? 'put' : 'delete';
      stage.replies.set(idempotencyLookupId(reply.idempotencyKey), {
        ...reply,
        kind,
        version: { epoch, seq },
        ...(result === null ? {} : { result: keyText(result) }),
      });
    }
  } catch (error) {
    if (error instanceof WireError) return 'malformed';
    throw error;
  }
  stage.nextChunk += 1;
  stage.complete = chunk.last;
  return 'staged';
}

/** Installs the staged snapshot if its number is `stageNumber`. */
export function installStagedSnapshot(partition: ModelTablePartition, stageNumber: number): void {
  const stage = partition.stage;
  if (stage?.number !== stageNumber) return;
  partition.rows = stage.rows;
  partition.replies = stage.replies;
  partition.logTime = stage.logTime;
  partition.appliedSeq = stage.atSeq;
  partition.snapshotNumber = stageNumber;
  partition.stage = null;
}

/** Returns the size of the rows and staged snapshots in bytes. Other contents are negligible. */
export function tableBytes({ partitions }: ModelTableState): number {
  let bytes = 0;
  for (const { rows, stage } of partitions.values()) {
    for (const { key, value } of rows.values()) bytes += key.length + value.length;
    for (const { key, value } of stage?.rows.values() ?? []) bytes += key.length + value.length;
  }
  return bytes;
}
