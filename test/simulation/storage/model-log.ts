/**
 * An in-memory model of the log file: the production log commands (`executeLogCommand`) on maps instead of SQLite. Each
 * transaction is durable on completion, as with `synchronous=FULL`. The simulated disk decides the outcome of
 * a commit in flight at a crash.
 */
import type { Entry } from '../../../core/protocol/wire/log-entry.js';
import type {
  LogWriterCommand,
  LogWriterResult,
  PeerBootRecord,
  BootRecord,
} from '../../../core/protocol/messages/log-writer-command.js';
import { PeerBootHistory } from '../../../core/replication/state/peer-boot-history.js';
import { maxBootHistoryEntries } from '../../../node/storage/log/log-tables.js';
import type { WorkerBootIdentity } from '../../../node/storage/crash-recovery.js';
import {
  executeLogCommand,
  type ReplicaLogState,
  type LogTransaction,
} from '../../../node/storage/log/log-commands.js';
import type { ReplicaRow } from '../../../node/storage/log/metadata-row-codecs.js';
import { EntryIndex } from '../../../node/storage/log/entry-index.js';

interface StoredReplica {
  row: ReplicaLogState;
  entries: Map<number, Entry>;
}

export class ModelLog implements LogTransaction {
  bootCount = 0;
  leaseMs = 0;
  ringVersion = 0;
  ring: Uint8Array | null = null;
  worker = '';
  deploymentId = '';
  runs: BootRecord[] = [];
  position = 0;
  readonly peerBoots = new PeerBootHistory();
  private readonly stored = new Map<number, StoredReplica>();
  private nextId = 1;

  constructor(readonly storeId: string) {}

  commit(commands: LogWriterCommand[]): LogWriterResult[] {
    if (commands.some(({ type }) => type === 'append' || type === 'promise' || type === 'sync'))
      this.position += 1;
    return commands.map((command) => executeLogCommand(command, this));
  }

  startRun({ worker, bootId }: WorkerBootIdentity): void {
    this.worker = worker;
    this.bootCount += 1;
    this.runs = [...this.runs, { bootCount: this.bootCount, bootId, startPosition: this.position }].slice(
      -maxBootHistoryEntries,
    );
  }

  /** Returns an independent copy of the log. */
  copy(): ModelLog {
    const copy = new ModelLog(this.storeId);
    copy.bootCount = this.bootCount;
    copy.leaseMs = this.leaseMs;
    copy.ringVersion = this.ringVersion;
    copy.ring = this.ring;
    copy.worker = this.worker;
    copy.deploymentId = this.deploymentId;
    copy.runs = [...this.runs];
    copy.position = this.position;
    copy.nextId = this.nextId;
    for (const run of this.peerBoots.all()) copy.peerBoots.remember(run);
    for (const [partition, { row, entries }] of this.stored) {
      const places = new EntryIndex(row.baseSeq);
      for (let seq = row.baseSeq + 1; seq <= row.index.lastSeq; seq += 1) places.push((copy.nextId += 1));
      copy.stored.set(partition, { row: { ...row, index: places }, entries: new Map(entries) });
    }
    return copy;
  }

  partitions(): number[] {
    return [...this.stored.keys()].sort((a, b) => a - b);
  }

  entryBytes(): number {
    let bytes = 0;
    for (const { entries } of this.stored.values())
      for (const entry of entries.values()) bytes += entry.bytes.length;
    return bytes;
  }

  entry(partition: number, seq: number): Entry | null {
    return this.stored.get(partition)?.entries.get(seq) ?? null;
  }

  entriesFrom(partition: number, fromSeq: number, bytesMax: number): Entry[] {
    const found: Entry[] = [];
    let size = 0;
    for (let seq = fromSeq; ; seq += 1) {
      const entry = this.entry(partition, seq);
      if (entry === null || (found.length > 0 && size + entry.bytes.length > bytesMax)) return found;
      found.push({ ...entry, bytes: entry.bytes.slice() });
      size += entry.bytes.length;
    }
  }

  replica(partition: number): ReplicaLogState | undefined {
    return this.stored.get(partition)?.row;
  }

  create(partition: number): ReplicaLogState {
    const row: ReplicaLogState = {
      partition,
      promisedEpoch: 0,
      syncedEpoch: 0,
      epochStarts: [],
      baseSeq: 0,
      commitSeq: 0,
      snapshotNumber: 0,
      firstRecord: 0,
      lostLog: false,
      acks: [],
      index: new EntryIndex(0),
    };
    this.stored.set(partition, { row, entries: new Map() });
    return row;
  }

  change(replica: ReplicaLogState, fields: Partial<ReplicaRow>): void {
    Object.assign(replica, structuredClone(fields));
  }

  append(replica: ReplicaLogState, entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.seq > replica.index.lastSeq + 1) replica.index.skipTo(entry.seq - 1);
      replica.index.push((this.nextId += 1));
      this.entriesOf(replica).set(entry.seq, { ...entry, bytes: entry.bytes.slice() });
    }
  }

  truncateAfter(replica: ReplicaLogState, seq: number): void {
    const entries = this.entriesOf(replica);
    for (let gone = replica.index.lastSeq; gone > seq; gone -= 1) entries.delete(gone);
    replica.index.truncateAfter(seq);
  }

  trimThrough(replica: ReplicaLogState, seq: number): void {
    const entries = this.entriesOf(replica);
    for (let gone = replica.baseSeq + 1; gone <= seq; gone += 1) entries.delete(gone);
    replica.index.removeThrough(seq);
    replica.baseSeq = seq;
  }

  reset(replica: ReplicaLogState, afterSeq: number): void {
    this.entriesOf(replica).clear();
    replica.index = new EntryIndex(afterSeq);
    replica.baseSeq = afterSeq;
  }

  erase(replica: ReplicaLogState): void {
    this.stored.delete(replica.partition);
  }

  saveRing(version: number, bytes: Uint8Array): void {
    if (version < this.ringVersion) return;
    this.ringVersion = version;
    this.ring = bytes.slice();
  }

  saveLeaseDuration(leaseMs: number): void {
    this.leaseMs = Math.max(this.leaseMs, leaseMs);
  }

  saveDeploymentId(deploymentId: string): void {
    this.deploymentId = deploymentId;
  }

  savePeerBoot(run: PeerBootRecord): void {
    this.peerBoots.remember(run);
  }

  private entriesOf(replica: ReplicaLogState): Map<number, Entry> {
    const stored = this.stored.get(replica.partition);
    if (stored === undefined) throw new Error('a replica must exist to be modified');
    return stored.entries;
  }
}
