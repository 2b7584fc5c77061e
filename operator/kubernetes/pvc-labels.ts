/**
 * Adds the label that excludes a PVC from Velero backups to PVCs that lack it. A StatefulSet created by
 * release 0.2.0 keeps producing such PVCs, because its volume claim template is immutable. A failure is
 * logged once and does not block reconciliation.
 */
import type { ClusterObjectWriter } from './cluster-object-writer.js';
import type { ClusterContext } from './api/api-transport.js';

const retryMs = 60_000;

export class PvcLabeler {
  private notBefore = -Infinity;
  private hasWarned = false;

  constructor(
    private readonly options: ClusterContext,
    private readonly actions: ClusterObjectWriter,
  ) {}

  async add(claims: readonly string[]): Promise<void> {
    const { timers, warn } = this.options;
    if (timers.now() < this.notBefore) return;
    for (const claim of claims) {
      const { type, reason } = await this.actions.excludeFromVelero(claim);
      if (type === 'done') continue;
      this.notBefore = timers.now() + retryMs;
      if (type === 'refused' && !this.hasWarned)
        warn('cannot exclude the PVC from Velero backups', { claim, reason });
      this.hasWarned ||= type === 'refused';
      return;
    }
  }
}
