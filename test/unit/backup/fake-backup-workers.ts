/**
 * Fake workers that take part in a backup. They can disconnect, lose their state and respond late. Their
 * files are modeled as log positions, so that a test can check whether a backup is complete.
 */
import { crc32 } from 'node:zlib';
import type { BackupCommand, BackupReport } from '../../../core/backup/backup-message.js';
import type { AddressedBackupCommand } from '../../../core/backup/backup-machine.js';
import { parseManifest, type BackupFile, type Manifest } from '../../../core/backup/manifest.js';
import type { BackupSourceSelectionInput } from '../../../core/backup/select-source-workers.js';
import { recordWorkerContact, WorkerDirectory } from '../../../core/control/workers/worker-directory.js';
import type { ReplicaReport } from '../../../core/protocol/messages/control-message.js';
import type { PartitionRecord, RingRecord, WorkerId } from '../../../core/ring/ring-record.js';
import { oldestDataFormat } from '../../../core/ring/data-format.js';

const epoch = 5;
const storeOf = (id: WorkerId) => ({ id, storeId: `store-${id}` });

/** Builds a ring in which each partition has three voters, the first of which is the primary. */
export function buildRingAcross(workers: readonly WorkerId[], partitionCount: number): RingRecord {
  const partitions = Array.from({ length: partitionCount }, (_, index): PartitionRecord => {
    const voters = [0, 1, 2].map((step) => storeOf(workers[(index + step) % workers.length] ?? ''));
    const primary = { ...storeOf(workers[index % workers.length] ?? ''), bootCount: 1 };
    return { epoch, attempt: epoch, primary, voters, learners: [] };
  });
  const counts = { version: 9, epochCounter: 20, partitionCount, replicationFactor: 3 };
  return { formatVersion: oldestDataFormat, clusterId: 'c', ...counts, members: {}, partitions };
}

/** Builds the controller's state for `record`, with all workers connected and all replicas in sync. */
export function buildSelectionInput(
  record: RingRecord,
  workers: readonly WorkerId[],
): BackupSourceSelectionInput {
  const directory = new WorkerDirectory();
  for (const id of workers) {
    const worker = directory.ensure(id, 0);
    if (worker === undefined) continue;
    Object.assign(worker, { ...storeOf(id), bootCount: 1, connected: true, bootId: 'x' });
    recordWorkerContact(worker, null, 0);
  }
  record.partitions.forEach(({ voters, primary }, partition) => {
    const others = voters.filter(({ id }) => id !== primary.id);
    const followers = others.map((voter) => ({ ...voter, caughtUp: true, lag: 0 }));
    for (const { id } of voters) {
      const isPrimary = id === primary.id;
      const positions = { promisedEpoch: epoch, syncedEpoch: epoch, lastSeq: 1, commitSeq: 1, appliedSeq: 1 };
      const state = {
        serving: isPrimary,
        followers: isPrimary ? followers : [],
        corrupt: false,
        copying: false,
        baseSeq: 0,
        epochStarts: [{ epoch, firstSeq: 1 }],
      };
      const report: ReplicaReport = { partition, ...positions, ...state };
      directory.get(id)?.replicas.set(partition, report);
    }
  });
  return { record, workers: directory };
}

interface Range {
  partition: number;
  after: number;
  through: number;
}

export class FakeBackupWorker {
  /** By partition, the position after which the next tail file starts. Empty if no backup is in progress. */
  private readonly followed = new Map<number, number>();
  private readonly files: BackupFile[] = [];
  private readonly commands: BackupCommand[] = [];
  reports: BackupReport[] = [];

  constructor(
    readonly id: WorkerId,
    private readonly target: StoredPositions,
  ) {}

  take(command: BackupCommand): void {
    this.commands.push(command);
  }

  /** Discards all state, as when the connection to the controller closes. */
  forget(): void {
    this.followed.clear();
    this.files.length = 0;
    this.commands.length = 0;
    this.reports = [];
  }

  /** Fails all pending archive commands, as when the target is unreachable. */
  fail(): void {
    for (const command of this.commands.splice(0))
      if (command.type === 'archive')
        this.reports.push({ type: 'lost', run: 'run', partitions: command.partitions, reason: 'away' });
  }

  /** Executes one pending command. `seq` is the current position of every partition. */
  work(seq: number): void {
    const command = this.commands.shift();
    if (command?.type === 'archive') {
      for (const partition of command.partitions) this.archive(partition, seq);
    } else if (command?.type === 'finish') {
      const gone = command.items.filter(({ partition }) => !this.followed.has(partition));
      const partitions = gone.map(({ partition }) => partition);
      if (gone.length > 0) this.reports.push({ type: 'lost', run: 'run', partitions, reason: 'forgotten' });
      else this.finish(command.round, command.items, seq);
    } else if (command?.type === 'publish') {
      this.target.manifest = parseManifest(Buffer.from(command.manifest).toString(), crc32);
      this.reports.push({ type: 'published', run: 'run', reason: '' });
    }
  }

  private archive(partition: number, seq: number): void {
    this.followed.set(partition, seq);
    const file = this.target.put('partition', [partition], seq, []);
    this.reports.push({ type: 'archived', run: 'run', partition, files: [file] });
  }

  private finish(round: number, requested: readonly { partition: number; seq: number }[], now: number): void {
    const ranges = [...this.followed].map(([partition, after]) => ({ partition, after, through: now }));
    for (const partition of this.followed.keys()) this.followed.set(partition, now);
    const partitions = ranges.map(({ partition }) => partition);
    this.files.push(this.target.put('tail', partitions, 0, ranges));
    const items = requested.map(({ partition, seq }) => ({ partition, epoch, seq: seq === 0 ? now : seq }));
    this.reports.push({ type: 'finished', run: 'run', round, items, files: [...this.files] });
  }
}

/** A fake backup target that records the log ranges that each file covers. */
export class StoredPositions {
  manifest: Manifest | null = null;
  private readonly ranges = new Map<string, Range[]>();

  put(kind: BackupFile['kind'], partitions: number[], seq: number, ranges: Range[]): BackupFile {
    const name = `${kind}-${this.ranges.size}`;
    this.ranges.set(name, ranges);
    return { name, kind, partitions, seq, bytes: 10, rows: 1, sha256: '0'.repeat(64) };
  }

  /** Returns why the backup does not cover every partition up to the consistent cut, or '' if it does. */
  fault(partitionCount: number): string {
    const { manifest } = this;
    if (manifest === null) return 'there is no manifest';
    if (manifest.partitions.length !== partitionCount) return 'partitions are missing';
    for (const { partition, seq } of manifest.partitions) {
      const own = manifest.files.filter(({ partitions }) => partitions.includes(partition));
      const rows = own.filter(({ kind }) => kind === 'partition');
      const [first] = rows;
      if (first === undefined || rows.length > 1)
        return `partition ${partition} has ${rows.length} files of rows`;
      if (first.seq > seq) return `the rows of partition ${partition} are newer than the mark`;
      const ranges = own.flatMap(({ name }) => this.ranges.get(name) ?? []);
      let through = first.seq;
      for (const range of ranges
        .filter((one) => one.partition === partition)
        .sort((a, b) => a.after - b.after))
        if (range.after <= through) through = Math.max(through, range.through);
      if (through < seq) return `partition ${partition} ends at ${through}, before its mark at ${seq}`;
    }
    return '';
  }
}

export function deliver(
  workers: ReadonlyMap<WorkerId, FakeBackupWorker>,
  commands: readonly AddressedBackupCommand[],
): void {
  for (const { worker, command } of commands) workers.get(worker)?.take(command);
}
