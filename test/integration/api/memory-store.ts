/**
 * In-memory, single-partition `KvBackend` for API tests. It returns the same outcomes as a cluster, and can
 * simulate failures.
 */
import type { PartitionState } from '../../../core/operations/definition.js';
import { evaluateTransaction, encodeResultForLog } from '../../../core/operations/evaluate-transaction.js';
import { IndexOverlay } from '../../../core/operations/index-overlay.js';
import type {
  NotAppliedReason,
  Precondition,
  ReadOperation,
  ReadOutcome,
  Row,
  Version,
  WriteOperation,
  WriteOutcome,
} from '../../../core/protocol/model/operation.js';
import { encodeEntry, type Entry, type EntryContent } from '../../../core/protocol/wire/log-entry.js';
import {
  historyValueBytesMax,
  type HistoryQuery,
  type HistoryResult,
} from '../../../core/protocol/messages/history-message.js';
import { idempotencyLookupId } from '../../../core/protocol/model/idempotency.js';
import { encodeLogEntryChanges } from '../../../core/protocol/wire/log-entry-changes.js';
import { decodeTransaction } from '../../../core/protocol/model/transaction.js';
import type { RangeQuery, RangeResult } from '../../../core/protocol/model/range-query.js';
import { scanHistory } from '../../../node/cluster/history/history-scan.js';
import { idempotencyRecordIdOf } from '../../../node/replica/idempotency-record-id.js';
import { LocalRangePageReader } from '../../../node/cluster/coordinator/ranges/local-range-page-reader.js';
import type { LocalReplicas, KvBackend, Watch, WatchRequest, WatchSink } from '../../../node/ports.js';
import type { PartitionLogPositions } from '../../../node/cluster/watch/cursor.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { buildRing } from '../../support/ring-builder.js';
import { EventLoopBudget } from '../../../node/cluster/event-loop-budget.js';
import { readModelRange } from '../../simulation/storage/model-range.js';
import { metadataOfPut } from '../../../core/operations/key-operations.js';
import { readQueues } from '../../../node/replica/queue-lookup.js';
import { scanJobs } from '../../support/scan-jobs.js';
import { RangeMerge } from '../../../core/protocol/model/range-merge.js';

interface Remembered {
  request: string;
  outcome: WriteOutcome;
}

export class MemoryStore implements KvBackend {
  readonly rows = new Map<string, Row>();
  /** All operations that the store received. */
  readonly writes: WriteOperation[] = [];
  readonly reads: ReadOperation[] = [];
  /** If not null, every operation fails with this reason. */
  rejection: NotAppliedReason | 'unknown' | null = null;
  rejectsWrites = false;
  /** While not null, results are queued here until `release` is called. */
  held: (() => void)[] | null = null;
  /** The log entries. Those through `baseSeq` count as compacted. */
  private readonly entries: Entry[] = [];
  baseSeq = 0;
  private readonly idempotencyRecords = new Map<string, Remembered>();
  private seq = 0;

  /** The total size of the log entries. */
  get logBytes(): number {
    return this.entries.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  write(operation: WriteOperation, done: (outcome: WriteOutcome) => void): void {
    this.writes.push(operation);
    const outcome = this.applied(operation);
    this.answer(() => done(outcome));
  }

  read(operation: ReadOperation, done: (outcome: ReadOutcome) => void): void {
    this.reads.push(operation);
    this.answer(() => done(this.found(operation)));
  }

  /** Lists keys with the production code that scans a worker's partitions. */
  list(query: RangeQuery, done: (result: RangeResult) => void): void {
    const rejected = this.refused();
    if (rejected !== null) {
      const failure = rejected.type === 'unknown' ? notApplied('unavailable') : rejected;
      this.answer(() => done(failure));
      return;
    }
    const scan = { query, partitions: [{ partition: 0, epoch: 3 }] };
    const turns = new EventLoopBudget(1_000, (run) => void setImmediate(run));
    const page = new LocalRangePageReader(this.replica, turns, scan, (response) =>
      this.answer(() => done(new RangeMerge(query).add([response]).page)),
    );
    page.start();
  }

  /** Reads the version history with the production code that scans a replica's log. */
  history(query: HistoryQuery, done: (result: HistoryResult) => void): void {
    const rejected = this.refused();
    const failure = rejected?.type === 'unknown' ? notApplied('unavailable') : rejected;
    if (failure !== null) return this.answer(() => done(failure));
    scanHistory(
      this.replica,
      { ...query, partition: 0, epoch: 3, isContinuation: false, bytesMax: historyValueBytesMax },
      ({ state, ...found }) =>
        this.answer(() =>
          done(
            state === 'found'
              ? { type: 'found', ...found }
              : query.version === null
                ? { type: 'found', ...found, nextSeq: 0 }
                : { type: 'gone' },
          ),
        ),
    );
  }

  /** Started watches. The test delivers events through their sinks. */
  readonly watches: { request: WatchRequest; sink: WatchSink; resumed: number; isStopped: boolean }[] = [];
  positions: PartitionLogPositions = new Map([[0, { epoch: 3, seq: 7 }]]);

  watch(request: WatchRequest, sink: WatchSink): Watch {
    const watch = { request, sink, resumed: 0, isStopped: false };
    this.watches.push(watch);
    return {
      start: () => undefined,
      resume: () => void (watch.resumed += 1),
      positions: () => this.positions,
      isConfirmed: () => this.rejection === null,
      stop: () => void (watch.isStopped = true),
    };
  }

  ring(): RingRecord {
    return buildRing(7, 3, 'a');
  }

  private readonly replica: LocalReplicas = {
    write: () => undefined,
    read: () => undefined,
    ring: () => null,
    readChanges: (_partition, _epoch, _read, reply) =>
      reply({ type: 'found', entries: [], through: { epoch: 3, seq: this.seq } }),
    readHistory: (_partition, { fromSeq, throughSeq }, reply) => {
      const first = Math.max(fromSeq, this.baseSeq + 1);
      const entries = this.entries.filter(({ seq }) => seq >= first && seq <= throughSeq);
      reply({ type: 'found', entries, baseSeq: this.baseSeq, lastSeq: this.seq });
    },
    awaitCommit: () => undefined,
    lockState: () => 'unlocked',
    scanDeadlines: () => null,
    onDeadlineCommitted: () => undefined,
    logTime: () => Date.now(),
    readRange: (_partitions, read, reply) => {
      const rows = [...this.rows].map(([key, { version, contentType, value, metadata }]) => {
        const row = {
          key: Buffer.from(key, 'latin1'),
          ...version,
          contentType,
          value,
          metadata,
          corrupt: false,
        };
        return [key, row] as const;
      });
      const found = readModelRange([{ rows: new Map(rows), appliedSeq: this.seq }], {
        ...read,
        logTimes: [Date.now()],
      });
      if (found !== 'corrupt') reply({ type: 'found', ...found });
    },
  };

  release(): void {
    const held = this.held ?? [];
    this.held = null;
    for (const response of held) response();
  }

  private answer(run: () => void): void {
    if (this.held === null) setImmediate(run);
    else this.held.push(run);
  }

  private found({ key, consistency, headOnly }: ReadOperation): ReadOutcome {
    const rejected = this.refused();
    if (rejected !== null) return rejected.type === 'unknown' ? notApplied('unavailable') : rejected;
    const staleMs = consistency === 'eventual' ? 1.5 : null;
    const row = this.rows.get(name(key));
    if (row === undefined) return { type: 'missing', partition: 0, staleMs };
    const shown = headOnly ? { ...row, value: new Uint8Array(0) } : row;
    return { type: 'found', row: shown, valueBytes: row.value.length, partition: 0, staleMs };
  }

  private applied(operation: WriteOperation): WriteOutcome {
    const rejected = this.refused() ?? (this.rejectsWrites ? notApplied('noQuorum') : null);
    if (rejected !== null) return rejected;
    const { idempotencyKey } = operation;
    const request = idempotencyRecordIdOf(operation);
    const before = this.idempotencyRecords.get(idempotencyLookupId(request));
    if (idempotencyKey !== '' && before !== undefined) {
      if (before.request !== request) return notApplied('idempotencyConflict');
      return before.outcome.type === 'applied' ? { ...before.outcome, replayed: true } : before.outcome;
    }
    const outcome = this.evaluated(operation, request);
    if (outcome.type !== 'applied' && operation.recordsNoOp === true)
      this.idempotencyRecords.set(idempotencyLookupId(request), { request, outcome });
    return outcome;
  }

  private evaluated(operation: WriteOperation, request: string): WriteOutcome {
    const { key, value, contentType } = operation;
    if (operation.type === 'transaction') return this.transacted(operation, request);
    const current = this.rows.get(name(key));
    if (!holds(operation.precondition, current?.version ?? null))
      return { type: 'preconditionFailed', current: current?.version ?? null };
    if (operation.type === 'delete' && current === undefined) return { type: 'absent' };
    const version = { epoch: 3, seq: (this.seq += 1) };
    const metadata = operation.type === 'put' ? metadataOfPut(operation, Date.now()) : undefined;
    if (operation.type === 'delete') this.rows.delete(name(key));
    else this.rows.set(name(key), { version, contentType, value, metadata });
    const created = current === undefined;
    this.log({ kind: operation.type, version, created, key, contentType, value, metadata });
    const outcome: WriteOutcome = {
      type: 'applied',
      version,
      partition: 0,
      created,
      replayed: false,
      acks: 2,
    };
    this.idempotencyRecords.set(idempotencyLookupId(request), { request, outcome });
    return outcome;
  }

  /** Evaluates a transaction with the primary's production code, with no other writes in flight. */
  private transacted({ value, headOnly }: WriteOperation, request: string): WriteOutcome {
    const state: PartitionState = {
      logTime: Date.now(),
      version: { epoch: 3, seq: this.seq + 1 },
      get: (key) => this.rows.get(key) ?? null,
      isLocked: () => false,
      index: readQueues(decodeTransaction(value).operations, scanJobs(this.rows), {
        indexOverlay: new IndexOverlay(),
        locks: null,
      }),
    };
    const { changes, ...evaluated } = evaluateTransaction(decodeTransaction(value), state, headOnly);
    const { result, stored } = encodeResultForLog(evaluated.result);
    if (changes.length === 0) return { type: 'unchanged', result };
    const version = { epoch: 3, seq: (this.seq += 1) };
    for (const { kind, key, contentType, value: bytes, metadata } of changes) {
      const before = this.rows.get(name(key));
      if (kind === 'delete') this.rows.delete(name(key));
      else if (kind === 'renew' && before !== undefined) this.rows.set(name(key), { ...before, metadata });
      else this.rows.set(name(key), { version, contentType, value: bytes, metadata });
    }
    const entry = { kind: 'changes', version, created: false, key: changes[0]?.key ?? value } as const;
    this.log({ ...entry, contentType: '', value: encodeLogEntryChanges(changes, stored) });
    const fields = { partition: 0, created: false, replayed: false, acks: 2 };
    const outcome: WriteOutcome = { type: 'applied', version, ...fields, result };
    this.idempotencyRecords.set(idempotencyLookupId(request), {
      request,
      outcome: { ...outcome, result: stored },
    });
    return outcome;
  }

  private log(content: Omit<EntryContent, 'logTime' | 'idempotencyKey'>): void {
    this.entries.push(encodeEntry({ ...content, logTime: 0, idempotencyKey: '' }, () => 0));
  }

  private refused() {
    if (this.rejection === null) return null;
    if (this.rejection === 'unknown') return { type: 'unknown' as const, reason: 'the stream broke' };
    return notApplied(this.rejection);
  }
}

function notApplied(reason: NotAppliedReason) {
  return { type: 'notApplied' as const, reason, detail: `because ${reason}` };
}

function name(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}

function holds({ type, versions }: Precondition, current: Version | null): boolean {
  if (type === 'none') return true;
  const listed =
    current !== null &&
    (versions?.some((version) => version.epoch === current.epoch && version.seq === current.seq) ?? true);
  return listed === (type === 'ifMatch');
}
