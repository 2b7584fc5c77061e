/**
 * All disks and the ring document go back to one earlier instant, as when a whole folder is restored: nobody
 * in the cluster can see it. What came after that instant never was, except for the clients, who remember the
 * versions that they were told.
 */
import type { Entry } from '../../core/protocol/entry.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import type { Restorer } from '../../node/ports.js';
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

export class Restoration {
  /** What clients were told after the instant that everything went back to. */
  readonly lostCalls: HistoryCall[] = [];
  private instant: Instant | null = null;
  /** When everything went back, if it has. */
  private restoredAt = -Infinity;

  constructor(protected readonly world: World) {}

  /** Of the backup that controllers are told to begin a new store from; '' if there is none. */
  wanted(): string {
    return '';
  }

  /** Told of what tables take. */
  applied(_partition: number, _entries: readonly Entry[]): void {
    return undefined;
  }

  /** Told of rings that workers hear of. */
  heardRing(_run: WorkerRun, _ring: RingRecord): void {
    return undefined;
  }

  /** Before anything else is told of a ring where there was none. */
  ringAppears(_ring: RingRecord): void {
    return undefined;
  }

  ringChanged(_before: RingRecord | null, _after: RingRecord): void {
    return undefined;
  }

  restorerOf(_run: WorkerRun): Restorer | undefined {
    return undefined;
  }

  /** Calls with the versions that their values have at the end. */
  renewed(calls: readonly HistoryCall[]): HistoryCall[] {
    return [...calls];
  }

  /** `restored`: called when everything has gone back. */
  begin(chaosMs: number, restored: () => void): void {
    const { scheduler } = this.world;
    const random = this.world.random.fork('restoration');
    const keptAt = scheduler.now + random.between(0.1, 0.5) * chaosMs;
    const restoredAt = scheduler.now + random.between(0.6, 0.8) * chaosMs;
    const awayMs = random.between(500, 2_000);
    scheduler.schedule(keptAt - scheduler.now, 'instant kept', () => this.keep(restoredAt));
    scheduler.schedule(restoredAt - scheduler.now, 'everything restored', () => {
      if (this.instant === null) return;
      this.restore(this.instant, awayMs);
      restored();
    });
  }

  /** Files that are copied in the middle of a commit are of no one instant. */
  private keep(until: number): void {
    const { world } = this;
    const { scheduler, nodes, ringStore } = world;
    const isQuiet = nodes.every(
      ({ disk, olderTwin }) => !disk.isCommitting && disk.engine.storeId !== '' && olderTwin === null,
    );
    if (!isQuiet || ringStore.record === null || ringStore.isSetBack) {
      const again = () => {
        if (scheduler.now < until) this.keep(until);
      };
      return scheduler.schedule(tryAgainMs, 'instant kept', again);
    }
    this.instant = {
      at: scheduler.now,
      disks: nodes.map(({ disk }) => disk.engine.image()),
      document: ringStore.image(),
      truth: world.invariants.image(),
      lostStores: [...world.lostStores],
      olderStores: [...world.olderStores],
    };
  }

  private restore(instant: Instant, awayMs: number): void {
    const { at, disks, document, truth, lostStores, olderStores } = instant;
    const { world } = this;
    world.coverage.count('everything restored');
    world.note('fault', `everything goes back to ${at.toFixed(3)}`);
    for (const controller of world.controllers) controller.stop();
    for (const [index, node] of world.nodes.entries()) {
      node.endTwin();
      node.stop('killed');
      node.disk.engine.restore(disks[index]);
    }
    world.ringStore.restore(document);
    world.invariants.restore(truth);
    replace(world.lostStores, lostStores);
    replace(world.olderStores, olderStores);
    this.restoredAt = world.scheduler.now;
    for (const client of world.clients) client.forgetWritten();
    for (const call of world.history.splice(0)) this.record(call);
    for (const node of world.nodes) world.restartLater(node, awayMs);
    world.scheduler.schedule(awayMs, 'start after the restore', () => {
      for (const controller of world.controllers) controller.start();
      // They had nobody to talk to meanwhile.
      const { callsMax, count } = world.profile.clients;
      for (const client of world.clients) client.start(Math.ceil(callsMax / count / 2));
    });
  }

  /** Puts a call that is over where it belongs. */
  record(call: HistoryCall): void {
    const { history } = this.world;
    const keptAt = this.instant?.at ?? Infinity;
    if (call.invokedAt >= this.restoredAt || call.returnedAt < keptAt) {
      history.push(call);
      return;
    }
    this.lostCalls.push(call);
    // What was under way at that instant may be in what came back.
    if (call.invokedAt >= keptAt || call.kind === 'read') return;
    history.push({ ...call, returnedAt: Infinity, result: { type: 'unknown' } });
  }
}

function replace(set: Set<string>, members: readonly string[]): void {
  set.clear();
  for (const member of members) set.add(member);
}
