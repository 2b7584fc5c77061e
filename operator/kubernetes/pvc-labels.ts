/**
 * Updates the labels and annotations of the workers' PVCs. A rejection is reported once and does not block
 * reconciliation.
 */
import type { ClusterObjectWriter } from './cluster-object-writer.js';
import type { ClusterContext } from './api/api-transport.js';
import type { EventRecorder } from './event-recorder.js';
import type { PvcMetadataPatch } from './plans/plan-pvc-metadata.js';

const retryMs = 60_000;

export class PvcLabeler {
  /** Why the API server rejects the annotations from the spec; '' if it does not. */
  problem = '';
  private isRejected = false;
  private failed = { text: '', at: -Infinity };

  constructor(
    private readonly options: ClusterContext & { events: EventRecorder },
    private readonly actions: ClusterObjectWriter,
  ) {}

  async apply(patches: readonly PvcMetadataPatch[]): Promise<void> {
    const { timers, warn, events } = this.options;
    const text = JSON.stringify(patches);
    if (text === this.failed.text && timers.now() - this.failed.at < retryMs) return;
    for (const patch of patches) {
      const { type, reason } = await this.actions.patchPvcMetadata(patch);
      if (type === 'done') continue;
      this.failed = { text, at: timers.now() };
      const isFromSpec = type === 'refused' && patch.metadata.annotations !== undefined;
      this.problem = isFromSpec ? `annotations of PVC ${patch.claim}: ${reason}` : '';
      if (type !== 'refused' || this.isRejected) return;
      this.isRejected = true;
      warn('cannot update the metadata of a PVC', { claim: patch.claim, reason });
      events.emit('Warning', 'APIRequestRejected', `metadata of PVC ${patch.claim}: ${reason}`);
      return;
    }
    this.isRejected = false;
    this.problem = '';
    this.failed = { text: '', at: -Infinity };
  }
}
