/**
 * A model storage engine with the log and table in plain JavaScript. The table has a page cache: a power loss
 * may discard any suffix of the writes since the last checkpoint.
 */
import { present } from '../present.js';
import { AssertionError } from '../../../core/assert.js';
import type { TableCleanup } from '../../../core/replication/state/replica-effect.js';
import type { Limits } from '../../../core/limits.js';
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type {
  LogWriterCommand,
  LogWriterResult,
  RecoveredReplica,
  RecoveredLocalStore,
} from '../../../core/protocol/messages/log-writer-command.js';
import { isRuleEnabled } from '../../../core/safety-rules.js';
import type { Row } from '../../../core/protocol/model/operation.js';
import type { PartitionRangeRead, TableRangeResult } from '../../../core/protocol/messages/range-read.js';
import { idempotencyLookupId } from '../../../core/protocol/model/idempotency.js';
import type { StoredJobs, AppliedPosition, IdempotencyRecord } from '../../../node/ports.js';
import type { Random } from '../random.js';
import type { WorkerBootIdentity } from '../../../node/storage/crash-recovery.js';
import type { ReplicaLogState } from '../../../node/storage/log/log-commands.js';
import { ModelLog } from './model-log.js';
import { readModelRange, readModelDeadlines } from './model-range.js';
import { valueText } from './value-text.js';
import {
  installStagedSnapshot,
  applyEntry,
  copyTable,
  keyText,
  packContents,
  emptyPartition,
  partitionOfTable,
  prune,
  stageChunk,
  tableBytes,
  type ModelIdempotencyRecord,
  type ModelRow,
  type ModelTablePartition,
  type ModelTableState,
} from './model-table.js';
import type {
  Ending,
  FileContent,
  LogView,
  LostWrites,
  Opened,
  StagedChunk,
  StorageEngine,
  TableView,
} from './storage-engine.js';
import type { Deadline, DeadlineRead } from '../../../core/replication/primary/deadline-scan.js';
import { scanJobs } from '../../support/scan-jobs.js';

interface OpenCopy {
  rows: ModelRow[];
  replies: ModelIdempotencyRecord[];
  logTime: number;
  next: number;
}

interface ModelImage {
  log: ModelLog;
  table: ModelTableState;
  corruptSeqs: ReadonlyMap<number, number>;
}

export class ModelEngine implements StorageEngine {
  private log: ModelLog | null = null;
  private table: ModelTableState = { storeId: '', partitions: new Map() };
  /** The table as of the last checkpoint; `unsynced` holds the writes since then. */
  private synced: ModelTableState = { storeId: '', partitions: new Map() };
  private unsynced: ((table: ModelTableState) => void)[] = [];
  private readonly snapshots = new Map<number, OpenCopy>();
  private snapshotHandle = 0;
  /** Whether the table may contain a corrupt row. */
  private corrupt = false;
  /** The sequence number of an entry that the next start will find corrupt, by partition. */
  private corruptSeqs = new Map<number, number>();

  constructor(
    private readonly limits: Limits,
    private readonly newStoreId: () => string,
  ) {}

  execute(commands: LogWriterCommand[]): LogWriterResult[] {
    return this.openLog().commit(commands);
  }

  readLog(partition: number, fromSeq: number, bytesMax: number): Entry[] {
    return this.openLog().entriesFrom(partition, fromSeq, bytesMax);
  }

  get(partition: number, key: Uint8Array, headOnly = false): Row | null | 'corrupt' {
    const row = this.table.partitions.get(partition)?.rows.get(keyText(key));
    if (row === undefined) return null;
    if (row.corrupt) return 'corrupt';
    const { epoch, seq, contentType, value, metadata } = row;
    return {
      version: { epoch, seq },
      contentType,
      value: headOnly ? new Uint8Array(0) : value.slice(),
      metadata,
    };
  }

  readRange(partitions: readonly number[], read: PartitionRangeRead): TableRangeResult | 'corrupt' {
    return readModelRange(
      partitions.map((partition) => this.table.partitions.get(partition)),
      read,
    );
  }

  readDeadlines(partition: number, read: DeadlineRead): Deadline[] | 'corrupt' {
    return readModelDeadlines(this.table.partitions.get(partition)?.rows.values() ?? [], read);
  }

  valueBytes(partition: number, key: Uint8Array): number {
    return this.table.partitions.get(partition)?.rows.get(keyText(key))?.value.length ?? 0;
  }

  readJobs<T>(partition: number, read: (jobs: StoredJobs) => T): T | 'corrupt' {
    return read(scanJobs(this.table.partitions.get(partition)?.rows ?? []));
  }

  has(partition: number, key: Uint8Array): boolean {
    return this.table.partitions.get(partition)?.rows.has(keyText(key)) ?? false;
  }

  getIdempotencyRecord(partition: number, recordId: string): IdempotencyRecord | null {
    const reply = this.table.partitions.get(partition)?.replies.get(idempotencyLookupId(recordId));
    if (reply === undefined) return null;
    const { idempotencyKey, version, created, kind, result } = reply;
    const found = { idempotencyKey, version: { ...version }, created, kind };
    return result === undefined ? found : { ...found, result };
  }

  apply(batches: { partition: number; entries: readonly Entry[] }[]): void {
    this.write((table) => {
      for (const { partition, entries } of batches) {
        const found = partitionOfTable(table, partition);
        for (const entry of entries) {
          if (entry.seq !== found.appliedSeq + 1) {
            throw new AssertionError('entries are applied in order', { partition, seq: entry.seq });
          }
          applyEntry(found, entry, this.limits);
        }
      }
    });
  }

  checkpoint(): AppliedPosition[] {
    for (const write of this.unsynced) write(this.synced);
    this.unsynced = [];
    return [...this.synced.partitions].map(([partition, { appliedSeq }]) => ({ partition, seq: appliedSeq }));
  }

  openSnapshot(partition: number): { handle: number; atSeq: number } {
    const found = partitionOfTable(this.table, partition);
    this.snapshotHandle += 1;
    this.snapshots.set(this.snapshotHandle, {
      rows: [...found.rows.values()],
      replies: [...found.replies.values()],
      logTime: found.logTime,
      next: 0,
    });
    return { handle: this.snapshotHandle, atSeq: found.appliedSeq };
  }

  readSnapshot(handle: number, bytesMax: number): { rows: Uint8Array; last: boolean } {
    const copy = this.snapshots.get(handle);
    if (copy === undefined) throw new AssertionError('a snapshot must be open to be read');
    const packed = packContents(copy, copy.next, bytesMax);
    copy.next = packed.next;
    return { rows: packed.rows, last: packed.last };
  }

  closeSnapshot(handle: number): void {
    this.snapshots.delete(handle);
  }

  stage(partition: number, chunk: StagedChunk): 'staged' | 'malformed' {
    const copied = { ...chunk, rows: chunk.rows.slice() };
    let outcome: 'staged' | 'malformed' = 'staged';
    this.write((table) => {
      outcome = stageChunk(partitionOfTable(table, partition), copied);
    });
    if (chunk.last) this.checkpoint();
    return outcome;
  }

  installSnapshot(partition: number, stageNumber: number): number {
    this.write((table) => installStagedSnapshot(partitionOfTable(table, partition), stageNumber));
    this.checkpoint();
    return partitionOfTable(this.table, partition).logTime;
  }

  cleanUp({ replicas }: TableCleanup): void {
    this.write((table) => {
      for (const { partition, logTime, keepsStage } of replicas) {
        const found = table.partitions.get(partition);
        if (found === undefined) continue;
        if (!keepsStage) found.stage = null;
        prune(found, logTime, this.limits);
      }
    });
  }

  drop(partition: number): void {
    this.write((table) => table.partitions.delete(partition));
  }

  get position(): number {
    return this.log?.position ?? 0;
  }

  get storeId(): string {
    return this.log?.storeId ?? '';
  }

  open(run: WorkerBootIdentity): Opened {
    if (this.log === null) {
      this.log = new ModelLog(this.newStoreId());
      this.table = { storeId: this.log.storeId, partitions: new Map() };
    }
    const log = this.log;
    const isOthers = log.worker !== '' && log.worker !== run.worker && isRuleEnabled('store-matches-worker');
    if (isOthers) return { status: 'foreign', reason: `the store belongs to ${log.worker}` };
    if (log.storeId !== this.table.storeId) return { status: 'lostData', reason: 'two store ids' };
    for (const partition of log.partitions()) {
      const problem = this.recoverPartition(log, present(log.replica(partition)));
      if (problem !== '') return { status: 'lostData', reason: problem };
    }
    this.corruptSeqs.clear();
    this.synced = copyTable(this.table);
    this.unsynced = [];
    log.startRun(run);
    return { status: 'open', store: this.recovered(log) };
  }

  /** Recovers a partition. Returns the reason to quarantine the local store, or '' if there is none. */
  private recoverPartition(log: ModelLog, replica: ReplicaLogState): string {
    const { partition, snapshotNumber } = replica;
    if (replica.syncedEpoch === 0) {
      const left = this.table.partitions.get(partition);
      if (replica.lostLog && left !== undefined) left.stage = null;
      else this.table.partitions.delete(partition);
      return '';
    }
    const found = partitionOfTable(this.table, partition);
    if (found.snapshotNumber !== snapshotNumber) {
      if (
        found.stage?.number === snapshotNumber &&
        (found.stage.complete || !isRuleEnabled('snapshot-before-log'))
      ) {
        installStagedSnapshot(found, snapshotNumber);
      } else if (isRuleEnabled('snapshot-before-log')) {
        return `the table lacks snapshot ${snapshotNumber}`;
      } else {
        Object.assign(found, emptyPartition(), { snapshotNumber, appliedSeq: replica.baseSeq });
      }
    }
    found.stage = null;
    if (found.appliedSeq > replica.index.lastSeq) return 'the table is ahead of the log';
    if (found.appliedSeq < replica.baseSeq) return 'the table is behind the log';
    const corruptSeq = this.corruptSeqs.get(partition) ?? 0;
    if (corruptSeq > found.appliedSeq) {
      log.commit([{ type: 'loseLog', partition }]);
      return '';
    }
    if (corruptSeq > 0) log.commit([{ type: 'trim', partition, throughSeq: corruptSeq }]);
    return '';
  }

  private recovered(log: ModelLog): RecoveredLocalStore {
    return {
      storeId: log.storeId,
      bootCount: log.bootCount,
      leaseMs: log.leaseMs,
      ring: log.ring?.slice() ?? null,
      home: log.deploymentId,
      runs: log.runs.map((run) => ({ ...run })),
      peerBoots: log.peerBoots.all().map((run) => ({ ...run })),
      replicas: log.partitions().map((partition) => this.recoveredReplica(present(log.replica(partition)))),
    };
  }

  private recoveredReplica(replica: ReplicaLogState): RecoveredReplica {
    const { partition } = replica;
    const inTable = this.table.partitions.get(partition)?.appliedSeq ?? 0;
    const [appliedSeq, leftSeq] = replica.lostLog ? [0, inTable] : [inTable, 0];
    const { promisedEpoch, syncedEpoch, baseSeq, commitSeq } = replica;
    return {
      partition,
      promisedEpoch,
      syncedEpoch,
      epochStarts: replica.epochStarts.map((start) => ({ ...start })),
      baseSeq,
      lastSeq: replica.index.lastSeq,
      commitSeq,
      appliedSeq,
      appliedLogTime: this.table.partitions.get(partition)?.logTime ?? 0,
      lostLog: replica.lostLog,
      leftSeq,
      logBytes: this.readLog(partition, baseSeq + 1, Infinity).reduce(
        (sum, { bytes }) => sum + bytes.length,
        0,
      ),
      tail: this.readLog(partition, appliedSeq + 1, Infinity),
      acks: replica.acks.map((memory) => ({ ...memory })),
    };
  }

  end(ending: Ending, random: Random): LostWrites | null {
    this.snapshots.clear();
    if (ending === 'killed' || this.unsynced.length === 0) return null;
    const kept = random.pick([0, this.unsynced.length, random.integer(0, this.unsynced.length)]);
    const outcome = kept === 0 ? 'lost' : kept === this.unsynced.length ? 'kept' : 'torn';
    for (const write of this.unsynced.slice(0, kept)) write(this.synced);
    this.unsynced = [];
    this.table = copyTable(this.synced);
    // A corrupt row reappears if the write that replaced it was lost.
    this.corrupt = true;
    return outcome;
  }

  image(): ModelImage {
    return {
      log: this.openLog().copy(),
      table: copyTable(this.table),
      corruptSeqs: new Map(this.corruptSeqs),
    };
  }

  restore(image: unknown): void {
    const { log, table, corruptSeqs } = image as ModelImage;
    this.corruptSeqs = new Map(corruptSeqs);
    this.log = log.copy();
    this.table = copyTable(table);
    this.synced = copyTable(table);
    this.unsynced = [];
    this.corrupt = true;
  }

  wipe(): void {
    this.log = null;
    this.snapshots.clear();
    this.corruptSeqs.clear();
  }

  corruptRow(random: Random): boolean {
    const candidates = [...this.table.partitions.values()].filter(({ rows }) => rows.size > 0);
    if (candidates.length === 0) return false;
    const { rows } = random.pick(candidates);
    const key = random.pick([...rows.keys()]);
    const row = present(rows.get(key));
    this.corrupt = true;
    rows.set(key, { ...row, corrupt: true });
    return true;
  }

  corruptLog(random: Random): number | null {
    const replicas = (this.log?.partitions() ?? []).map((partition) => present(this.log?.replica(partition)));
    const candidates = replicas.filter(({ index: places, baseSeq }) => places.lastSeq > baseSeq);
    if (candidates.length === 0) return null;
    const { partition, index: places, baseSeq } = random.pick(candidates);
    this.corruptSeqs.set(partition, random.integer(baseSeq + 1, places.lastSeq));
    return partition;
  }

  corruptPartitions(): number[] {
    const isCorrupt = ({ rows }: ModelTablePartition) => [...rows.values()].some((row) => row.corrupt);
    const logs = [...this.corruptSeqs.keys()];
    if (!this.corrupt) return logs;
    const found = [...this.table.partitions].filter(([, contents]) => isCorrupt(contents));
    this.corrupt = found.length > 0;
    return [...logs, ...found.map(([partition]) => partition)];
  }

  contentBytes(): FileContent {
    return { log: this.log?.entryBytes() ?? 0, table: tableBytes(this.table) };
  }

  logView(partition: number): LogView | null {
    const replica = this.log?.replica(partition);
    if (replica === undefined) return null;
    const { promisedEpoch, syncedEpoch, epochStarts, baseSeq, lostLog } = replica;
    return {
      lostLog,
      partition,
      promisedEpoch,
      syncedEpoch,
      epochStarts,
      baseSeq,
      lastSeq: replica.index.lastSeq,
    };
  }

  logEntry(partition: number, seq: number): Entry | null {
    return this.log?.entry(partition, seq) ?? null;
  }

  tableView(partition: number): TableView {
    const found = this.table.partitions.get(partition);
    const rows: TableView['rows'] = new Map();
    for (const [key, { epoch, seq, value, metadata, corrupt }] of found?.rows ?? []) {
      rows.set(key, { epoch, seq, value: valueText(value), metadata, corrupt });
    }
    return { appliedSeq: found?.appliedSeq ?? 0, rows };
  }

  private openLog(): ModelLog {
    if (this.log === null) throw new AssertionError('the store is open');
    return this.log;
  }

  private write(step: (table: ModelTableState) => void): void {
    step(this.table);
    this.unsynced.push(step);
  }
}
