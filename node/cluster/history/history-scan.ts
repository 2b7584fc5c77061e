/**
 * Reads a key's version history from the local replica's log: either one specific version, or the latest
 * versions, found by scanning the log backward in chunks.
 */
import { decodeLogEntryChanges } from '../../../core/protocol/wire/log-entry-changes.js';
import {
  readEntryKey,
  isMultiKeyEntry,
  toKeyString,
  type Entry,
} from '../../../core/protocol/wire/log-entry.js';
import type {
  HistoryResponse,
  HistoryRequest,
  HistoricalVersion,
  LogRangeReadOutcome,
} from '../../../core/protocol/messages/history-message.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import type { LocalReplicas } from '../../ports.js';

export type HistoryCallback = (response: HistoryResponse) => void;

/**
 * Number of log entries that one history request scans before it returns a position from which to continue.
 */
const entriesMax = 16_384;
const minChunkEntries = 64;
const maxChunkEntries = 1_024;
const maxChunkBytes = 1024 * 1024;
const noValue = new Uint8Array(0);
const emptyResponse: HistoryResponse = { state: 'found', changes: [], nextSeq: 0, detail: '' };

export function scanHistory(local: LocalReplicas, request: HistoryRequest, done: HistoryCallback): void {
  const { partition, epoch, version, throughSeq } = request;
  if (version !== null) return readVersion(local, request, version, done);
  if (throughSeq > 0) return new BackwardScan(local, request, throughSeq, done).step();
  // Start at the commit position, to cover every write acknowledged before this request.
  local.readChanges(partition, epoch, { after: null, bytesMax: 0 }, (latest) => {
    if (latest.type !== 'found')
      return done(rejected(latest.type === 'gone' ? 'the log has been compacted' : latest.detail));
    new BackwardScan(local, request, latest.through.seq, done).step();
  });
}

function rejected(detail: string): HistoryResponse {
  return { ...emptyResponse, state: 'refused', detail };
}

function readVersion(local: LocalReplicas, request: HistoryRequest, version: Version, done: HistoryCallback) {
  const { partition } = request;
  const { epoch, seq } = version;
  local.readHistory(partition, { fromSeq: seq, throughSeq: seq, bytesMax: 1 }, (outcome) => {
    if (outcome.type === 'notApplied') return done(rejected(outcome.detail));
    const [entry] = outcome.entries;
    if (entry !== undefined) return done({ ...emptyResponse, changes: changesIn(entry, request, epoch) });
    if (seq <= outcome.lastSeq) return done({ ...emptyResponse, state: 'gone' });
    // The version either does not exist or has not reached this replica. Only a confirmed primary can decide.
    local.readChanges(partition, request.epoch, { after: null, bytesMax: 0 }, (latest) => {
      const isUnknown = latest.type === 'found' && latest.through.seq < seq;
      done(isUnknown ? emptyResponse : rejected('this replica has not received that version yet'));
    });
  });
}

class BackwardScan {
  private readonly changes: HistoricalVersion[] = [];
  private bytes = 0;
  private scanned = 0;
  private chunkEntries = minChunkEntries;

  constructor(
    private readonly local: LocalReplicas,
    private readonly request: HistoryRequest,
    /** Log position at which the backward scan continues: the highest one that has not been scanned yet. */
    private nextSeq: number,
    private readonly done: HistoryCallback,
  ) {}

  step(): void {
    const throughSeq = this.nextSeq;
    const fromSeq = Math.max(1, throughSeq - this.chunkEntries + 1);
    const read = { fromSeq, throughSeq, bytesMax: maxChunkBytes };
    this.local.readHistory(this.request.partition, read, (outcome) => this.onChunk(fromSeq, outcome));
  }

  private onChunk(fromSeq: number, outcome: LogRangeReadOutcome): void {
    if (outcome.type === 'notApplied') return this.done(rejected(outcome.detail));
    const { entries, baseSeq, lastSeq } = outcome;
    if (this.nextSeq > lastSeq) {
      if (this.request.isContinuation) return this.respond(this.nextSeq, 'gone');
      this.nextSeq = lastSeq;
      return this.step();
    }
    const isTruncated = (entries.at(-1)?.seq ?? 0) < this.nextSeq;
    if (this.nextSeq <= baseSeq || (isTruncated && this.chunkEntries === 1))
      return this.respond(this.nextSeq, 'gone');
    if (isTruncated) {
      this.chunkEntries = Math.max(1, Math.floor(this.chunkEntries / 8));
      return this.step();
    }
    for (const entry of entries.toReversed()) {
      for (const change of changesIn(entry, this.request, entry.epoch)) {
        this.changes.push(change);
        this.bytes += change.value.length;
      }
      const isFull = this.changes.length >= this.request.limit || this.bytes >= this.request.bytesMax;
      if (isFull) return this.respond(entry.seq - 1);
    }
    this.scanned += entries.length;
    this.nextSeq = (entries[0]?.seq ?? fromSeq) - 1;
    if (this.nextSeq <= baseSeq) return this.respond(this.nextSeq, 'gone');
    if (this.scanned >= entriesMax) return this.respond(this.nextSeq);
    this.chunkEntries = Math.min(maxChunkEntries, this.chunkEntries * 4);
    this.step();
  }

  private respond(nextSeq: number, state: 'found' | 'gone' = 'found'): void {
    this.done({ ...emptyResponse, state: nextSeq === 0 ? 'found' : state, changes: this.changes, nextSeq });
  }
}

/**
 * Extracts the change that a log entry made to `key`, for the key's version history. Returns an array with
 * one element, or an empty array if the entry did not change the key or is not from `epoch`. If the entry
 * changed the key several times, the last change is returned.
 */
function changesIn(entry: Entry, { key, hasValues }: HistoryRequest, epoch: number): HistoricalVersion[] {
  const text = toKeyString(key);
  if (entry.epoch !== epoch || (!isMultiKeyEntry(entry) && toKeyString(readEntryKey(entry)) !== text))
    return [];
  const change = decodeLogEntryChanges(entry).findLast((candidate) => toKeyString(candidate.key) === text);
  if (change === undefined || change.kind === 'renew') return [];
  const { kind, version, created, contentType, value } = change;
  const metadata = { version, isDelete: kind === 'delete', created, contentType, valueBytes: value.length };
  const hasTtl = (change.metadata?.expiresAt ?? 0) > 0;
  // Without a copy, each value would keep a whole chunk of the log in memory.
  return [{ ...metadata, hasTtl, value: hasValues ? new Uint8Array(value) : noValue }];
}
