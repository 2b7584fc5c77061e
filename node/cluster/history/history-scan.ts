/**
 * Reads a key's version history from the local replica's log: either one specific version, or the latest
 * versions, found by scanning the log backward in chunks.
 */
import { entryChanges, type EntryChange } from '../../../core/protocol/wire/entry-changes.js';
import { entryKey, isMultiKeyEntry, toKeyString, type Entry } from '../../../core/protocol/wire/entry.js';
import type {
  HistoryResponse,
  HistoryRequest,
  HistoricalVersion,
  HistoryReadOutcome,
} from '../../../core/protocol/messages/history.js';
import type { Version } from '../../../core/protocol/model/operation.js';
import type { LocalReplicas } from '../../ports.js';

export type HistoryCallback = (answer: HistoryResponse) => void;

/** Number of entries after which a scan stops. The next request continues from `nextSeq`. */
const entriesMax = 16_384;
const firstStretch = 64;
const stretchMax = 1_024;
const stretchBytesMax = 1024 * 1024;
/** Soft limit on the total size of values in one response. At least one change is always returned. */
const valueBytesMax = 4 * 1024 * 1024;
const noValue = new Uint8Array(0);
const nothing: HistoryResponse = { state: 'found', changes: [], nextSeq: 0, detail: '' };

export function scanHistory(local: LocalReplicas, question: HistoryRequest, done: HistoryCallback): void {
  const { partition, epoch, version, throughSeq } = question;
  if (version !== null) return lookAt(local, question, version, done);
  if (throughSeq > 0) return new LookBack(local, question, throughSeq, done).step();
  // Start at the commit position, to cover every write acknowledged before this request.
  local.readChanges(partition, epoch, { after: null, bytesMax: 0 }, (newest) => {
    if (newest.type !== 'found') return done(refused(newest.type === 'gone' ? 'it is gone' : newest.detail));
    new LookBack(local, question, newest.through.seq, done).step();
  });
}

function refused(detail: string): HistoryResponse {
  return { ...nothing, state: 'refused', detail };
}

function lookAt(
  local: LocalReplicas,
  question: HistoryRequest,
  { epoch, seq }: Version,
  done: HistoryCallback,
): void {
  const { partition } = question;
  local.readPast(partition, { fromSeq: seq, throughSeq: seq, bytesMax: 1 }, (outcome) => {
    if (outcome.type === 'notApplied') return done(refused(outcome.detail));
    const [entry] = outcome.entries;
    if (entry !== undefined) return done({ ...nothing, changes: changesIn(entry, question, epoch) });
    if (seq <= outcome.lastSeq) return done({ ...nothing, state: 'gone' });
    // The version either does not exist or has not reached this replica. Only a confirmed primary can decide.
    local.readChanges(partition, question.epoch, { after: null, bytesMax: 0 }, (newest) => {
      const isUnknown = newest.type === 'found' && newest.through.seq < seq;
      done(isUnknown ? nothing : refused('this replica has not come so far'));
    });
  });
}

class LookBack {
  private readonly changes: HistoricalVersion[] = [];
  private bytes = 0;
  private looked = 0;
  private stretch = firstStretch;

  constructor(
    private readonly local: LocalReplicas,
    private readonly question: HistoryRequest,
    /** Highest sequence number that has not been scanned yet. */
    private through: number,
    private readonly done: HistoryCallback,
  ) {}

  step(): void {
    const throughSeq = this.through;
    const fromSeq = Math.max(1, throughSeq - this.stretch + 1);
    const read = { fromSeq, throughSeq, bytesMax: stretchBytesMax };
    this.local.readPast(this.question.partition, read, (outcome) => this.take(fromSeq, outcome));
  }

  private take(fromSeq: number, outcome: HistoryReadOutcome): void {
    if (outcome.type === 'notApplied') return this.done(refused(outcome.detail));
    const { entries, baseSeq, lastSeq } = outcome;
    if (this.through > lastSeq) {
      this.through = lastSeq;
      return this.step();
    }
    const isCut = (entries.at(-1)?.seq ?? 0) < this.through;
    if (this.through <= baseSeq || (isCut && this.stretch === 1)) return this.answer(0);
    if (isCut) {
      this.stretch = Math.max(1, Math.floor(this.stretch / 8));
      return this.step();
    }
    for (let at = entries.length - 1; at >= 0; at -= 1) {
      const entry = entries[at];
      if (entry === undefined) continue;
      for (const change of changesIn(entry, this.question, entry.epoch)) this.add(change);
      if (this.isEnough) return this.answer(entry.seq - 1 > baseSeq ? entry.seq - 1 : 0);
    }
    this.looked += entries.length;
    this.through = Math.max(fromSeq, baseSeq + 1) - 1;
    if (this.through <= baseSeq) return this.answer(0);
    if (this.looked >= entriesMax) return this.answer(this.through);
    this.stretch = Math.min(stretchMax, this.stretch * 4);
    this.step();
  }

  private add(change: HistoricalVersion): void {
    this.changes.push(change);
    this.bytes += change.value.length;
  }

  private get isEnough(): boolean {
    return this.changes.length >= this.question.limit || this.bytes >= valueBytesMax;
  }

  private answer(nextSeq: number): void {
    this.done({ ...nothing, changes: this.changes, nextSeq });
  }
}

/** Returns the change of a key in an entry, or the last one if the entry has several. */
function changesIn(entry: Entry, { key, hasValues }: HistoryRequest, epoch: number): HistoricalVersion[] {
  const text = toKeyString(key);
  if (entry.epoch !== epoch || (!isMultiKeyEntry(entry) && toKeyString(entryKey(entry)) !== text)) return [];
  return entryChanges(entry)
    .filter((change) => toKeyString(change.key) === text)
    .slice(-1)
    .map((change) => told(change, hasValues));
}

function told(
  { kind, version, created, contentType, value }: EntryChange,
  hasValue: boolean,
): HistoricalVersion {
  const form = { version, isDelete: kind === 'delete', created, contentType };
  return { ...form, valueBytes: value.length, value: hasValue ? value : noValue };
}
