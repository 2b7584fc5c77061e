/**
 * Rolls all disks and the persisted ring back to the same point in time, as a restore of the whole data
 * directory does. The cluster cannot detect this. Later writes are lost, but clients still hold their
 * versions.
 */
import type { Entry } from '../../core/protocol/wire/log-entry.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import type { BackupRestorer } from '../../node/ports.js';
import type { HistoryCall } from './checkers/history.js';
import type { StorageImage } from './storage/storage-engine.js';
import type { WorkerRun } from './worker-node.js';
import type { World } from './world.js';

interface Instant {
  at: number;
  disks: StorageImage[];
  document: unknown;
  truth: unknown;
  lostStores: string[];
  olderStores: string[];
}

const tryAgainMs = 5;

export class ClusterRollback {
  /** Calls that had not returned by the point in time to which the cluster was restored. */
  readonly lostCalls: HistoryCall[] = [];
  private instant: Instant | null = null;
  /** The time of the restore; -Infinity if there was none. */
  private restoredAt = -Infinity;

  constructor(protected readonly world: World) {}

  /** Returns the backup from which controllers must restore a new cluster, or '' if there is none. */
  wanted(): string {
    return '';
  }

  /** Called when entries are applied to a table. */
  applied(_partition: number, _entries: readonly Entry[]): void {
    return undefined;
  }

  /** Called when a worker receives a ring. */
  onRingReceived(_run: WorkerRun, _ring: RingRecord): void {
    return undefined;
  }

  /** Called when a ring is created, before any other observer is notified. */
  onRingCreated(_ring: RingRecord): void {
    return undefined;
  }

  ringChanged(_before: RingRecord | null, _after: RingRecord): void {
    return undefined;
  }

  restorerOf(_run: WorkerRun): BackupRestorer | undefined {
    return undefined;
  }

  /** Returns the calls with their versions translated to those in the final state. */
  renewed(calls: readonly HistoryCall[]): HistoryCall[] {
    return [...calls];
  }

  /** Schedules the snapshot and the restore. `restored` is called after the restore. */
  begin(chaosMs: number, restored: () => void): void {
    const { scheduler } = this.world;
    const random = this.world.random.fork('restoration');
    const keptAt = scheduler.now + random.between(0.1, 0.5) * chaosMs;
    const restoredAt = scheduler.now + random.between(0.6, 0.8) * chaosMs;
    const downtimeMs = random.between(500, 2_000);
    scheduler.schedule(keptAt - scheduler.now, 'cluster state saved', () => this.keep(restoredAt));
    scheduler.schedule(restoredAt - scheduler.now, 'whole cluster rolled back', () => {
      if (this.instant === null) return;
      this.restore(this.instant, downtimeMs);
      restored();
    });
  }

  /** Takes the snapshot, waiting until no commit is in flight so that it is consistent. */
  private keep(until: number): void {
    const { world } = this;
    const { scheduler, nodes, ringStore } = world;
    const isQuiet = nodes.every(
      ({ disk, olderTwin }) => !disk.isCommitting && disk.engine.storeId !== '' && olderTwin === null,
    );
    if (!isQuiet || ringStore.record === null || ringStore.isRolledBack) {
      const again = () => {
        if (scheduler.now < until) this.keep(until);
      };
      return scheduler.schedule(tryAgainMs, 'cluster state saved', again);
    }
    this.instant = {
      at: scheduler.now,
      disks: nodes.map(({ disk }) => disk.engine.image()),
      document: ringStore.image(),
      truth: world.invariants.image(),
      lostStores: [...world.lostStores],
      olderStores: [...world.staleStores],
    };
  }

  private restore(instant: Instant, downtimeMs: number): void {
    const { at, disks, document, truth, lostStores, olderStores } = instant;
    const { world } = this;
    world.coverage.count('whole cluster rolled back');
    world.note('fault', `cluster rolled back to ${at.toFixed(3)}`);
    for (const controller of world.controllers) controller.stop();
    for (const [index, node] of world.nodes.entries()) {
      node.endTwin();
      node.stop('killed');
      node.disk.engine.restore(disks[index]);
    }
    world.ringStore.restore(document);
    world.invariants.restore(truth);
    replace(world.lostStores, lostStores);
    replace(world.staleStores, olderStores);
    this.restoredAt = world.scheduler.now;
    for (const client of world.clients) client.forgetWritten();
    for (const call of world.history.splice(0)) this.record(call);
    for (const node of world.nodes) world.restartLater(node, downtimeMs);
    world.scheduler.schedule(downtimeMs, 'start after the restore', () => {
      for (const controller of world.controllers) controller.start();
      // The clients used up calls while the cluster was down.
      const { callsMax, count } = world.profile.clients;
      for (const client of world.clients) client.start(Math.ceil(callsMax / count / 2));
    });
  }

  /** Adds a finished call to the history or to the lost calls. */
  record(call: HistoryCall): void {
    const { history } = this.world;
    const keptAt = this.instant?.at ?? Infinity;
    if (call.invokedAt >= this.restoredAt || call.returnedAt < keptAt) {
      history.push(call);
      return;
    }
    this.lostCalls.push(call);
    // A write that was in flight during the snapshot may be part of the restored state.
    if (call.invokedAt >= keptAt || call.kind === 'read') return;
    history.push({ ...call, returnedAt: Infinity, result: { type: 'unknown' } });
  }
}

function replace(set: Set<string>, members: readonly string[]): void {
  set.clear();
  for (const member of members) set.add(member);
}
