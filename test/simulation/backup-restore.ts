/**
 * Simulates total cluster loss: all disks and the persisted ring are destroyed, and production code restores
 * a new cluster from a backup. The backup is a consistent cut, so a write's log position determines whether
 * it survives. The surviving history must be linearizable.
 */
import type { ConsistentCut } from '../../core/backup/consistent-cut.js';
import { rewriteTransactionResultEpoch } from '../../core/backup/rewrite-restored-versions.js';
import {
  isSameRestoreCommand,
  type RestoreSourceBackup,
  type RestoreCommand,
  type RestoreState,
} from '../../core/backup/restore-message.js';
import {
  decodeLogEntryChanges,
  readEntryTransactionResult,
  encodeLogEntryChanges,
} from '../../core/protocol/wire/log-entry-changes.js';
import {
  encodeEntry,
  decodeEntryContent,
  isMultiKeyEntry,
  type Entry,
} from '../../core/protocol/wire/log-entry.js';
import type { Version } from '../../core/protocol/model/operation.js';
import { latestDataFormat } from '../../core/ring/data-format.js';
import { hostsAnyReplica, type RingRecord } from '../../core/ring/ring-record.js';
import type { BackupRestorer } from '../../node/ports.js';
import { checksum } from '../../platform/checksum.js';
import type { HistoryCall } from './checkers/history.js';
import { present } from './present.js';
import { ClusterRollback } from './cluster-rollback.js';
import type { LogView, StorageImage } from './storage/storage-engine.js';
import type { WorkerNode, WorkerRun } from './worker-node.js';

const pollIntervalMs = 20;
const snapshotNumber = 1;

interface MadeStore {
  order: RestoreCommand;
  storeId: string;
  image: StorageImage;
  logs: { partition: number; view: LogView | null }[];
}

export class BackupRestore extends ClusterRollback {
  /** All entries committed before the loss, by partition and sequence number. */
  private readonly committed = new Map<number, Map<number, Entry>>();
  private cut: ConsistentCut | null = null;
  /** The interval during which the consistent cut was taken. */
  private cutInterval = { from: Infinity, to: Infinity };
  private destroyedAt = Infinity;
  /**
   * Local stores built from the backup, latest last. A ring that the worker has not received may list any of
   * them.
   */
  private readonly stores = new Map<WorkerNode, MadeStore[]>();
  /** The epoch of all restored entries. */
  private epoch = 0;

  override wanted(): string {
    return this.destroyedAt === Infinity ? '' : 'the backup';
  }

  override begin(chaosMs: number, restored: () => void): void {
    const random = this.world.random.fork('restoration');
    const cutAt = random.between(0.1, 0.5) * chaosMs;
    const destroyAt = random.between(0.6, 0.8) * chaosMs;
    const downtimeMs = random.between(100, 1_000);
    this.later(cutAt, () => this.takeCut());
    this.later(destroyAt, () => {
      if (this.cut === null || !this.isComplete(this.cut)) return;
      this.destroyAll(downtimeMs);
      restored();
    });
  }

  private later(delayMs: number, run: () => void): void {
    this.world.scheduler.schedule(delayMs, 'backup', run);
  }

  private takeCut(): void {
    const { scheduler, controllers } = this.world;
    const run = controllers.find((controller) => controller.run !== null)?.run ?? null;
    if (run === null) return this.later(pollIntervalMs, () => this.takeCut());
    const from = scheduler.now;
    run.process.enter(() =>
      run.controller.takeCut((outcome) => {
        if (this.destroyedAt < Infinity || this.cut !== null || !('positions' in outcome)) return;
        this.cut = outcome;
        this.cutInterval = { from, to: scheduler.now };
      }),
    );
    // Retry in case the controller terminated before taking the cut.
    this.later(2_000, () => {
      if (this.cut === null && this.destroyedAt === Infinity) this.takeCut();
    });
  }

  override applied(partition: number, entries: readonly Entry[]): void {
    const found = this.committed.get(partition) ?? new Map<number, Entry>();
    this.committed.set(partition, found);
    if (this.destroyedAt === Infinity) for (const entry of entries) found.set(entry.seq, entry);
  }

  /** Returns whether every entry up to the cut is known. Entries that only crash recovery applied are not. */
  private isComplete({ positions }: ConsistentCut): boolean {
    return positions.every(({ partition, seq }) => {
      const known = [...(this.committed.get(partition)?.keys() ?? [])];
      return known.filter((each) => each <= seq).length === seq;
    });
  }

  private destroyAll(downtimeMs: number): void {
    const { world } = this;
    world.coverage.count('total cluster loss and restore from a backup');
    world.note('fault', 'total cluster loss');
    for (const controller of world.controllers) controller.stop();
    for (const node of world.nodes) {
      node.endTwin();
      node.stop('killed');
      node.disk.engine.wipe();
    }
    world.ringStore.destroyAll();
    world.invariants.restore({ partitions: new Map(), stores: new Map() });
    for (const set of [world.lostStores, world.staleStores]) set.clear();
    this.destroyedAt = world.scheduler.now;
    for (const client of world.clients) client.forgetWritten();
    for (const call of world.history.splice(0)) this.record(call);
    for (const node of world.nodes) world.restartLater(node, downtimeMs);
    this.later(downtimeMs, () => {
      for (const controller of world.controllers) controller.start();
      const { callsMax, count } = world.profile.clients;
      for (const client of world.clients) client.start(Math.ceil(callsMax / count / 2));
    });
  }

  override record(call: HistoryCall): void {
    const { history } = this.world;
    const isKept =
      this.destroyedAt === Infinity || call.invokedAt >= this.destroyedAt || this.isRestored(call);
    if (isKept) history.push(call);
    else this.lostCalls.push(call);
  }

  private isRestored({ kind, partition, invokedAt, returnedAt, result }: HistoryCall): boolean {
    const { from, to } = this.cutInterval;
    if (kind !== 'read' && result.type === 'applied') return this.isBelow(partition, result.version);
    // The write may have been applied, but it can be in the backup only if it started before the cut.
    if (kind !== 'read' && result.type === 'unknown') return invokedAt < to;
    return returnedAt < from;
  }

  private isBelow(partition: number, { seq }: Version): boolean {
    return seq <= (this.cut?.positions[partition]?.seq ?? 0);
  }

  /** Returns the calls with their restored versions translated to the restore epoch. */
  override renewed(calls: readonly HistoryCall[]): HistoryCall[] {
    if (this.destroyedAt === Infinity) return [...calls];
    return calls.map((call) => (call.invokedAt >= this.destroyedAt ? call : this.renewedCall(call)));
  }

  private renewedCall(call: HistoryCall): HistoryCall {
    const renew = (version: Version) =>
      this.isBelow(call.partition, version) ? { epoch: this.epoch, seq: version.seq } : version;
    const { result } = call;
    const copy = { ...call, result: { ...result } } as HistoryCall;
    if ('version' in copy.result) copy.result.version = renew(copy.result.version);
    if (copy.result.type === 'preconditionFailed' && copy.result.current !== null)
      copy.result.current = renew(copy.result.current);
    if (copy.kind === 'read')
      return { ...copy, minVersion: copy.minVersion === null ? null : renew(copy.minVersion) };
    const { type, versions } = copy.precondition;
    return { ...copy, precondition: { type, versions: versions?.map(renew) ?? null } };
  }

  override restorerOf(run: WorkerRun): BackupRestorer {
    return { advance: (_wanted, order) => this.take(run, order) };
  }

  private take(run: WorkerRun, order: RestoreCommand | null): RestoreState {
    const created = this.stores.get(run.node)?.at(-1);
    const found = this.found();
    if (order === null || order.epoch < (created?.order.epoch ?? 0))
      return { failed: '', found, made: created === undefined ? null : stateOf(created) };
    if (created !== undefined && isSameRestoreCommand(created.order, order))
      return { failed: '', found, made: stateOf(created) };
    const loadMs = this.world.random.derive('loading').between(10, 800);
    const text = JSON.stringify(order);
    if (run.loading !== text) {
      run.loading = text;
      run.process.later(loadMs, 'backup loaded', () => {
        if (run.loading !== text) return;
        this.stores.set(run.node, [...(this.stores.get(run.node) ?? []), this.makeStore(order)]);
      });
    }
    return { failed: '', found, made: { ...order, loaded: 0, storeId: '' } };
  }

  private found(): RestoreSourceBackup {
    const { wallMs, positions } = present(this.cut ?? undefined);
    const highestEpoch = Math.max(...positions.map(({ epoch }) => epoch));
    const times = { instantMs: wallMs, endedAtMs: wallMs };
    return { folder: 'backup', partitionCount: positions.length, highestEpoch, ...times };
  }

  private makeStore(order: RestoreCommand): MadeStore {
    const source = this.world.newEngine();
    const target = this.world.newEngine();
    const logs: MadeStore['logs'] = [];
    for (const engine of [source, target]) engine.open({ worker: '', bootId: '' });
    const { epoch } = order;
    for (const partition of order.partitions) {
      const { seq: atSeq } = present(this.cut?.positions[partition]);
      const entries = Array.from({ length: atSeq }, (_, index) =>
        entryInEpoch(present(this.committed.get(partition)?.get(index + 1)), epoch),
      );
      this.world.transactions.entriesWritten(partition, entries);
      source.apply([{ partition, entries }], latestDataFormat());
      const { handle } = source.openSnapshot(partition);
      const { rows, last } = source.readSnapshot(handle, Infinity);
      source.closeSnapshot(handle);
      target.stage(partition, { number: snapshotNumber, atSeq, chunk: 0, rows, last });
      const epochStarts = [{ epoch, firstSeq: 1 }];
      const copy = { number: snapshotNumber, atSeq };
      target.execute([
        { type: 'sync', partition, epoch, cutTo: atSeq, epochStarts, entries: [], snapshot: copy },
      ]);
      target.installSnapshot(partition, snapshotNumber);
      logs.push({ partition, view: target.logView(partition) });
    }
    const created = { order, storeId: target.storeId, image: target.image(), logs };
    source.wipe();
    target.wipe();
    return created;
  }

  /** Restarts the worker on a restored local store once the ring lists that store. */
  override onRingReceived(run: WorkerRun, ring: RingRecord): void {
    const { node } = run;
    const { storeId } = run.identity;
    const created = this.stores
      .get(node)
      ?.find((one) => hostsAnyReplica(ring, { id: node.id, storeId: one.storeId }));
    if (created === undefined || hostsAnyReplica(ring, { id: node.id, storeId })) return;
    this.later(0, () => {
      if (node.run !== run) return;
      node.stop('killed');
      node.disk.engine.restore(created.image);
      this.stores.delete(node);
      this.world.restartLater(node, 20);
    });
  }

  override onRingCreated(ring: RingRecord): void {
    if (this.epoch > 0) return;
    for (const [{ id }, created] of this.stores)
      for (const { storeId, logs } of created)
        if (hostsAnyReplica(ring, { id, storeId }))
          for (const { partition, view } of logs) this.world.invariants.restored(storeId, partition, view);
  }

  override ringChanged(before: RingRecord | null, after: RingRecord): void {
    if (before === null && this.destroyedAt < Infinity && this.epoch === 0) this.epoch = after.epochCounter;
  }
}

function stateOf({ order, storeId }: MadeStore): RestoreState['made'] {
  return { ...order, loaded: order.partitions.length, storeId };
}

function entryInEpoch(entry: Entry, epoch: number): Entry {
  const content = decodeEntryContent(entry);
  let renewed = content.value;
  if (isMultiKeyEntry(entry)) {
    const changes = decodeLogEntryChanges(entry);
    renewed = encodeLogEntryChanges(
      changes,
      rewriteTransactionResultEpoch(readEntryTransactionResult(entry), epoch),
    );
  }
  return encodeEntry({ ...content, version: { epoch, seq: entry.seq }, value: renewed }, checksum);
}
