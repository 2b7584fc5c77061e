/** Routes controller commands to the components of the replica state machine. */
import type { ControlRequest } from '../protocol/messages/control-message.js';
import type { ReplicaComponents } from './replica-components.js';
import { encodeRing } from '../protocol/wire/ring-codec.js';

export class ControllerCommandRouter {
  constructor(private readonly components: ReplicaComponents) {}

  route(controller: string, request: ControlRequest): void {
    const { context, fencing, leadership, handover, ringReconciler, heartbeat, access, health } =
      this.components;
    const { storeId, bootCount } = context.self;
    switch (request.type) {
      case 'fence':
        if (health.unfitReason() !== null) handover.yieldTo(request);
        return fencing.fence(controller, request);
      case 'lead':
        return leadership.lead(controller, request);
      case 'pauseWrites':
        return handover.pauseWrites(controller, request);
      case 'resumeWrites':
        return handover.resumeWrites(request);
      case 'ring':
        ringReconciler.offer(request.payload, 'controller');
        return heartbeat.sendSoon();
      case 'probe':
        return context.report(controller, {
          type: 'probed',
          nonce: request.nonce,
          storeId,
          bootCount,
          health: health.report(),
        });
      case 'fetchRing':
        return this.sendRing(controller, request.requestId);
      case 'reportAll':
        return heartbeat.reportAll(controller);
      case 'compared':
        context.eligibility.comparedByController(request);
        return ringReconciler.reviewAll();
      case 'quarantine':
        if (!context.eligibility.isAddressed(request)) return undefined;
        return context.eligibility.quarantine(request);
      case 'remove':
        if (!context.eligibility.isAddressed(request)) return undefined;
        return ringReconciler.deleteOrdered(request.items);
      case 'deleteQuarantined':
        if (!context.eligibility.isAddressed(request)) return undefined;
        return context.eligibility.deleteQuarantined(request.number);
      case 'trustBoots':
        context.eligibility.trustBoots(request.stores);
        return ringReconciler.reviewAll();
      case 'access':
        access.offer(request, 'controller');
        return access.reportToController(controller);
      case 'degraded':
        return health.announce(request.workers);
      case 'claim':
        return heartbeat.claimed(request);
      case 'consistentCut':
        return this.components.writeBarrier.handleRequest(controller, request);
      // These commands are handled outside the state machine.
      case 'restore':
      case 'relay':
      case 'backup':
      case 'log':
      case 'keyRestore':
      case 'leaseLost':
        return undefined;
    }
  }

  private sendRing(controller: string, requestId: number): void {
    const { context } = this.components;
    const { highestEpoch } = context;
    const payload = context.ring === null ? null : encodeRing(context.ring);
    const { storeId } = context.self;
    context.report(controller, { type: 'ringReply', requestId, storeId, highestEpoch, payload });
  }
}
