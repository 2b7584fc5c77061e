/**
 * Upgrades the cluster from data format 2 to 3 during a run. Workers start without the capability for format 3 and
 * gain it when they restart. They run the current code throughout, so this tests the format gate, and the requests
 * that race with it, but not the previous release.
 */
import { localCapabilities, type Capability } from '../../core/protocol/model/boot-id.js';
import type { RingRecord } from '../../core/ring/ring-record.js';
import type { World } from './world.js';

const restartMs = 30;

export class Upgrade {
  private hasStarted = false;

  constructor(private readonly world: World) {}

  /** The capabilities of a worker that starts now. */
  get capabilities(): readonly Capability[] {
    const isOld = this.world.profile.upgrades && !this.hasStarted;
    return isOld ? localCapabilities.filter((name) => name !== 'format3') : localCapabilities;
  }

  /** Schedules a rolling restart in the first part of the chaos phase. */
  begin(): void {
    const { profile, scheduler, nodes } = this.world;
    const random = this.world.random.derive('upgrade');
    for (const node of nodes) {
      scheduler.schedule(random.between(0, profile.chaosMs / 4), 'upgrade', () => {
        this.hasStarted = true;
        if (node.run === null) return;
        node.stop('killed');
        this.world.restartLater(node, restartMs);
      });
    }
  }

  ringChanged(before: RingRecord | null, after: RingRecord): void {
    if (before !== null && after.formatVersion > before.formatVersion)
      this.world.coverage.count('data format raised');
  }
}
