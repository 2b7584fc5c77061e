/** Routes controller commands to the components of the replica state machine. */
import type { ControlRequest } from '../protocol/messages/control-message.js';
import type { PolicyReplicator } from './policy-replicator.js';
import type { ReplicaContext } from './state/replica-context.js';
import type { Fencing } from './roles/fencing.js';
import type { Handover } from './roles/handover.js';
import type { Heartbeat } from './heartbeat.js';
import type { Leadership } from './roles/leadership.js';
import type { RingReconciler } from './roles/ring-reconciler.js';
import type { WriteBarrier } from './primary/write-barrier.js';
import { encodeRing } from '../protocol/wire/ring-codec.js';

export class ControllerCommandRouter {
  constructor(
    private readonly context: ReplicaContext,
    private readonly fencing: Fencing,
    private readonly leadership: Leadership,
    private readonly handover: Handover,
    private readonly ringReconciler: RingReconciler,
    private readonly heartbeat: Heartbeat,
    private readonly writeBarrier: WriteBarrier,
    private readonly access: PolicyReplicator,
  ) {}

  route(controller: string, request: ControlRequest): void {
    const { context } = this;
    const { storeId, bootCount } = context.self;
    switch (request.type) {
      case 'fence':
        return this.fencing.fence(controller, request);
      case 'lead':
        return this.leadership.lead(controller, request);
      case 'pauseWrites':
        return this.handover.pauseWrites(controller, request);
      case 'resumeWrites':
        return this.handover.resumeWrites(request);
      case 'ring':
        this.ringReconciler.offer(request.payload, 'controller');
        return this.heartbeat.sendSoon();
      case 'probe':
        return context.report(controller, { type: 'probed', nonce: request.nonce, storeId, bootCount });
      case 'fetchRing':
        return this.sendRing(controller, request.requestId);
      case 'reportAll': {
        const state = context.controllers.get(controller);
        // The controller may also have lost the local store report.
        if (state !== undefined)
          Object.assign(state, { full: true, lastStoreReport: '', reportedConfiguration: null });
        return this.heartbeat.sendSoon();
      }
      case 'compared':
        context.eligibility.comparedByController(request);
        return this.ringReconciler.reviewAll();
      case 'quarantine':
        if (!context.eligibility.isAddressed(request)) return undefined;
        return context.eligibility.quarantine(request.reason);
      case 'remove':
        if (!context.eligibility.isAddressed(request)) return undefined;
        return this.ringReconciler.deleteOrdered(request.items);
      case 'deleteQuarantined':
        if (!context.eligibility.isAddressed(request)) return undefined;
        return context.eligibility.deleteQuarantined(request.number);
      case 'trustBoots':
        context.eligibility.trustBoots(request.stores);
        return this.ringReconciler.reviewAll();
      case 'access':
        this.access.offer(request, 'controller');
        return this.access.reportToController(controller);
      case 'mark':
        return this.writeBarrier.handleRequest(controller, request);
      case 'longHold':
        return this.writeBarrier.hold(controller, request.requestId, request.holdMs);
      // These commands are handled outside the state machine.
      case 'restore':
      case 'relay':
      case 'backup':
      case 'log':
      case 'keyRestore':
        return undefined;
    }
  }

  private sendRing(controller: string, requestId: number): void {
    const { context } = this;
    let highestEpoch = context.ring?.epochCounter ?? 0;
    for (const replica of context.replicas.values())
      highestEpoch = Math.max(highestEpoch, replica.promisedEpoch);
    const payload = context.ring === null ? null : encodeRing(context.ring);
    const { storeId } = context.self;
    context.report(controller, { type: 'ringReply', requestId, storeId, highestEpoch, payload });
  }
}
