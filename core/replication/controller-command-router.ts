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

/** The components that handle controller commands. */
interface CommandHandlers {
  fencing: Fencing;
  leadership: Leadership;
  handover: Handover;
  ringReconciler: RingReconciler;
  heartbeat: Heartbeat;
  writeBarrier: WriteBarrier;
  access: PolicyReplicator;
}

export class ControllerCommandRouter {
  constructor(
    private readonly context: ReplicaContext,
    private readonly handlers: CommandHandlers,
  ) {}

  route(controller: string, request: ControlRequest): void {
    const { context } = this;
    const { fencing, leadership, handover, ringReconciler, heartbeat, writeBarrier, access } = this.handlers;
    const { storeId, bootCount } = context.self;
    switch (request.type) {
      case 'fence':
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
        return context.report(controller, { type: 'probed', nonce: request.nonce, storeId, bootCount });
      case 'fetchRing':
        return this.sendRing(controller, request.requestId);
      case 'reportAll': {
        const state = context.controllers.get(controller);
        // The controller may also have lost the local store report.
        if (state !== undefined)
          Object.assign(state, { full: true, lastStoreReport: '', reportedConfiguration: null });
        return heartbeat.sendSoon();
      }
      case 'compared':
        context.eligibility.comparedByController(request);
        return ringReconciler.reviewAll();
      case 'quarantine':
        if (!context.eligibility.isAddressed(request)) return undefined;
        return context.eligibility.quarantine(request.reason);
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
      case 'mark':
        return writeBarrier.handleRequest(controller, request);
      case 'longHold':
        return writeBarrier.hold(controller, request.requestId, request.holdMs);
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
