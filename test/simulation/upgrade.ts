/**
 * Upgrades the cluster to a test-only data format during a run. Workers start without the capability for that format
 * and gain it when they restart. This tests the format gate and the schema migrations under faults.
 */
import type { RingRecord } from '../../core/ring/ring-record.js';
import type { World } from './world.js';
import { dataFormatCapability, localCapabilities } from '../../core/protocol/model/negotiation.js';
import { nextFormat } from '../support/next-format.js';

const restartMs = 30;

export class Upgrade {
  /** Whether workers start with the new release. */
  hasStarted = false;

  constructor(private readonly world: World) {}

  /** The capabilities of a worker that starts now. */
  get capabilities(): readonly string[] {
    const isOld = this.world.profile.upgrades && !this.hasStarted;
    return localCapabilities().filter((name) => !isOld || name !== dataFormatCapability(nextFormat));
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
