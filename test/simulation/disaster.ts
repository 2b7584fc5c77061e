/**
 * Injects more disk loss than the cluster tolerates: most disks of a partition are lost together, or all
 * disks are rolled back to different points in time. A simulated administrator then confirms the data loss
 * reported in the status. Acknowledged writes may be lost, but only in the affected partitions.
 */
import type { Version } from '../../core/protocol/model/operation.js';
import { isDataLossConfirmed, type PartitionRecord, type RingRecord } from '../../core/ring/ring-record.js';
import { AbandonedDisks } from './abandoned-disks.js';
import type { HistoryCall } from './checkers/history.js';
import type { Random } from './random.js';
import { SimulationFailure } from './scheduler.js';
import type { StorageImage } from './storage/storage-engine.js';
import type { WorkerNode } from './worker-node.js';
import type { World } from './world.js';

const pollIntervalMs = 500;
const tryAgainMs = 5;
/** Time before the administrator deletes the PVC of a disk that blocks recovery, in milliseconds. */
const timeoutMs = 10_000;

export class Disaster {
  /** The latest confirmation token given to the controllers; `codes` holds all of them. */
  code = '';
  private readonly codes = new Set<string>();
  private stuckMs = 0;
  /** The first epoch after accepted data loss, by partition. Results from earlier epochs may be lost. */
  private readonly acceptedEpochs = new Map<number, number>();
  private readonly images = new Map<WorkerNode, { image: StorageImage; storeId: string; position: number }>();

  readonly abandonedDisks: AbandonedDisks;

  constructor(private readonly world: World) {
    this.abandonedDisks = new AbandonedDisks(world);
  }

  /** Schedules the disaster. `struck` is called once it has happened, so that other faults can stop. */
  begin(chaosMs: number, struck: () => void): void {
    const random = this.world.random.fork('disaster');
    const at = random.between(0.5, 0.7) * chaosMs;
    for (const node of this.world.nodes)
      this.later(random.between(0.5, 0.95) * at, () => this.keepImage(node));
    this.later(at, () => {
      if (!this.inject(random)) return;
      for (const client of this.world.clients) client.forgetWritten();
      struck();
      this.watch(random);
    });
  }

  private later(delayMs: number, run: () => void): void {
    this.world.scheduler.schedule(delayMs, 'disaster', run);
  }

  private keepImage(node: WorkerNode): void {
    const { disk } = node;
    const isCorrupt = disk.engine.corruptPartitions().length > 0;
    if (disk.isCommitting || disk.engine.storeId === '' || isCorrupt)
      return this.later(tryAgainMs, () => this.keepImage(node));
    const { storeId, position } = disk.engine;
    this.images.set(node, { image: disk.engine.image(), storeId, position });
  }

  private inject(random: Random): boolean {
    const { ring, nodes, ringStore } = this.world;
    if (ring?.partitions.every(({ epoch, attempt }) => epoch === attempt && epoch > 0) !== true) return false;
    if (ringStore.isRolledBack || nodes.some(({ olderTwin }) => olderTwin !== null)) return false;
    if (this.world.hasCorruptTable) return false;
    const isOlder = random.chance(0.5) && nodes.every((node) => this.isNoticeable(node));
    const voters = random.pick(ring.partitions).voters.map(({ id }) => id);
    const hit = isOlder
      ? nodes
      : nodes.filter(({ id }) => voters.slice(0, random.integer(2, 3)).includes(id));
    if (!isOlder && random.chance(0.5)) {
      this.world.coverage.count('data loss confirmed');
      this.abandonedDisks.begin(nodes.filter(({ id }) => voters.includes(id)));
      return true;
    }
    this.world.coverage.count(
      isOlder ? 'all disks rolled back to different times' : 'most disks of a partition lost',
    );
    for (const node of hit) node.stop('power');
    for (const node of hit) this.lose(node, isOlder);
    for (const node of hit) this.world.restartLater(node, random.between(20, 1_000));
    return true;
  }

  /**
   * Returns whether a rollback of this disk is detectable, which requires that its later writes were
   * reported.
   */
  private isNoticeable(node: WorkerNode): boolean {
    const { storeId, position } = node.disk.engine;
    const kept = this.images.get(node);
    if (kept?.storeId !== storeId) return false;
    const isKnown = this.world.controllers.every(
      ({ run }) => run !== null && (run.reportedPositions.get(storeId) ?? 0) > kept.position,
    );
    return kept.position === position || isKnown;
  }

  private lose(node: WorkerNode, isOlder: boolean): void {
    const { lostStores, invariants } = this.world;
    const { engine } = node.disk;
    lostStores.add(engine.storeId);
    invariants.storeRestored(engine.storeId);
    if (isOlder) engine.restore(this.images.get(node)?.image);
    else engine.wipe();
  }

  /** Simulates the administrator, who polls the status and confirms data loss after a short delay. */
  watch(random: Random): void {
    this.later(pollIntervalMs, () => {
      const run = this.world.controllers[0]?.run ?? null;
      const status = run?.controller.status();
      const code = status?.unconfirmedDataLoss?.token ?? '';
      if (code !== '') this.later(random.between(0, 1_000), () => this.give(code));
      const isStuck = code === '' && (status?.partitions.withoutQuorum ?? 0) > 0;
      this.stuckMs = isStuck ? this.stuckMs + pollIntervalMs : 0;
      if (run !== null && this.stuckMs >= timeoutMs) this.deleteStaleDisk(run.distrusted);
      this.watch(random);
    });
  }

  /**
   * Wipes a stale disk. No confirmation token is offered while available partitions would have to trust it.
   */
  private deleteStaleDisk(distrusted: ReadonlySet<string>): void {
    const node = this.world.nodes.find(({ disk }) => distrusted.has(disk.engine.storeId));
    if (node === undefined) return;
    this.stuckMs = 0;
    node.stop('power');
    this.lose(node, false);
    this.world.restartLater(node, 20);
  }

  /** Confirms the data loss. The local stores of workers that are down or reported as unreachable count as lost. */
  give(code: string): void {
    this.code = code;
    this.codes.add(code);
    for (const { run, disk } of this.world.nodes)
      if (run === null) this.world.lostStores.add(disk.engine.storeId);
    for (const { state, storeId } of this.world.controllers[0]?.run?.controller.status().workers ?? [])
      if (state === 'unreachable') this.world.lostStores.add(storeId);
  }

  ringChanged(before: RingRecord | null, after: RingRecord): void {
    for (const [partition, record] of after.partitions.entries()) {
      const known = before?.partitions[partition];
      if (isDataLossConfirmed(record) && !this.codes.has(record.primary.storeId))
        throw new SimulationFailure(
          'unsafe recovery',
          `partition ${partition} was reset without a confirmation of the data loss`,
        );
      // The confirmation also abandons the local stores that have discarded the partition's log.
      for (const { disk } of isDataLossConfirmed(record) ? this.world.nodes : [])
        if (disk.engine.logView(partition)?.lostLog === true) this.world.lostStores.add(disk.engine.storeId);
      // A stale store that was due for quarantine is now the latest replica.
      if (isDataLossConfirmed(record))
        for (const { storeId } of record.voters) this.world.staleStores.delete(storeId);
      if (known === undefined || !isRecreated(known, record)) continue;
      this.acceptedEpochs.set(partition, record.epoch);
      for (const client of this.world.clients) client.forgetWritten();
      this.abandonedDisks.reconnect();
    }
  }

  /** Separates the calls whose results may refer to lost entries from the rest of the history. */
  withoutLost(history: readonly HistoryCall[]): { kept: HistoryCall[]; lost: HistoryCall[] } {
    const kept: HistoryCall[] = [];
    const lost: HistoryCall[] = [];
    for (const call of history) (this.mayBeLost(call) ? lost : kept).push(call);
    return { kept, lost };
  }

  private mayBeLost({ partition, result, returnedAt }: HistoryCall): boolean {
    const epoch = this.acceptedEpochs.get(partition);
    if (epoch === undefined || returnedAt === Infinity) return false;
    const isLost = (version: Version) =>
      version.epoch < epoch && !this.world.invariants.isCommitted(partition, version);
    if (result.type === 'found' || result.type === 'applied') return isLost(result.version);
    if (result.type === 'preconditionFailed' && result.current !== null) return isLost(result.current);
    // These results have no version, so they may refer to a lost state.
    return result.type === 'missing' || result.type === 'absent' || result.type === 'preconditionFailed';
  }
}

export function isRecreated(before: PartitionRecord, after: PartitionRecord): boolean {
  return isDataLossConfirmed(before) && after.epoch > 0;
}
