/**
 * Injects administrator mistakes with disks: a disk is rolled back while other workers are down, two disks
 * are swapped, or a disk has served a clone of the cluster. The cluster must detect each, whichever workers
 * are up, and lose no data that the other disks hold.
 */
import { encodeRing } from '../../core/protocol/wire/ring-codec.js';
import type { Random } from './random.js';
import type { StorageImage } from './storage/storage-engine.js';
import type { WorkerNode } from './worker-node.js';
import type { World } from './world.js';

interface KeptImage {
  image: StorageImage;
  storeId: string;
  position: number;
}

const versionsAhead = 1_000;

export class WrongDisks {
  private readonly images = new Map<WorkerNode, KeptImage>();
  private swapped: [WorkerNode, WorkerNode] | null = null;

  constructor(
    private readonly world: World,
    private readonly random: Random,
  ) {}

  get isSwapped(): boolean {
    return this.swapped !== null;
  }

  forgetImages(): void {
    this.images.clear();
  }

  keepImage(node: WorkerNode): void {
    const { engine } = node.disk;
    if (node.run === null || this.swapped !== null) return;
    const { storeId, position } = engine;
    this.images.set(node, { image: engine.image(), storeId, position });
  }

  /**
   * Rolls a disk back, but only if the ring records a later position for it. Detection is not guaranteed for
   * writes after the last position that the controller recorded.
   */
  staleDisk(node: WorkerNode): void {
    const kept = this.images.get(node);
    const { world } = this;
    if (kept?.storeId !== node.disk.engine.storeId || this.swapped !== null) return;
    if (world.ringStore.notedPosition(node.id, kept.storeId) <= kept.position) return;
    this.images.delete(node);
    world.coverage.count('disk rolled back while other workers are down');
    this.replace(node, kept);
  }

  /** Replaces a disk with a copy that has served a cloned cluster with higher epochs and ring versions. */
  clonedDisk(node: WorkerNode): void {
    const { world } = this;
    const { ring } = world;
    const { engine } = node.disk;
    if (node.run === null || ring === null || this.swapped !== null || !world.ringStore.hasNotes) return;
    world.coverage.count('disk of a cloned cluster');
    const { storeId, position } = engine;
    this.replace(node, { image: engine.image(), storeId, position });
    const epoch = ring.epochCounter + versionsAhead;
    const elsewhere = { ...ring, version: ring.version + versionsAhead, epochCounter: epoch };
    for (const bootId of [world.newBootId(), world.newBootId()]) {
      engine.open({ worker: node.id, bootId });
    }
    engine.execute([
      { type: 'home', home: 'elsewhere' },
      { type: 'ring', version: elsewhere.version, bytes: encodeRing(elsewhere) },
      ...ring.partitions.map((_, partition) => ({ type: 'promise' as const, partition, epoch })),
    ]);
    engine.end('killed', this.random);
  }

  private replace(node: WorkerNode, { image, storeId }: KeptImage): void {
    const { world } = this;
    node.stop('power');
    world.lostStores.add(storeId);
    world.staleStores.add(storeId);
    world.invariants.storeRestored(storeId);
    node.disk.engine.restore(image);
    world.restartLater(node, 20);
  }

  /** Mounts two volumes on each other's workers for `afterMs` milliseconds. */
  swap(one: WorkerNode, other: WorkerNode, afterMs: number): void {
    // A full restore and a disaster replace disks by worker name, so the swap could not be undone afterwards.
    const { restoresAll, losesMost } = this.world.profile;
    if (this.swapped !== null || one === other || restoresAll || losesMost) return;
    if (one.run === null || other.run === null || one.olderTwin !== null || other.olderTwin !== null) return;
    this.world.coverage.count('disks swapped');
    this.exchange(one, other);
    this.swapped = [one, other];
    this.world.scheduler.schedule(afterMs, 'disks swapped back', () => this.undoSwap());
  }

  undoSwap(): void {
    const { swapped } = this;
    if (swapped === null) return;
    this.swapped = null;
    this.exchange(...swapped);
  }

  private exchange(one: WorkerNode, other: WorkerNode): void {
    one.stop('killed');
    other.stop('killed');
    [one.disk, other.disk] = [other.disk, one.disk];
    for (const node of [one, other]) this.world.restartLater(node, 20);
  }
}
