/**
 * Relays messages between a controller and a worker that the controller cannot reach directly. The messages
 * pass through a second worker that is connected to both. The receiving worker identifies such a controller
 * by two names: that of the relaying worker and the controller's own.
 */
import {
  controlRequestCodec,
  workerReportCodec,
  type ControlRequest,
  type ControlRequestOf,
  type WorkerReport,
} from '../../core/protocol/messages/control-message.js';
import type { PeerMessageOf } from '../../core/protocol/messages/peer-message.js';
import { decode, encode, WireError } from '../../core/protocol/wire/wire.js';
import type { WorkerId } from '../../core/ring/ring-record.js';
import type { WorkerOptions } from '../ports.js';

/** Prefix added to a controller's name to mark that its messages are relayed through another worker. */
const relayedPrefix = 'through ';

export class ControllerRelay {
  constructor(
    private readonly options: WorkerOptions,
    /** Handles a request that is addressed to this worker. */
    private readonly onRequest: (controller: string, request: ControlRequest) => void,
  ) {}

  report(controller: string, report: WorkerReport): void {
    if (!controller.startsWith(relayedPrefix)) return this.options.controllers.send(controller, report);
    const [via = '', name = ''] = controller.slice(relayedPrefix.length).split(' ');
    const payload = encode(workerReportCodec, report);
    this.options.peers.send(via, { type: 'relay', controller: name, towards: 'controller', payload });
  }

  /** Forwards a controller's request to another worker. */
  forward(controller: string, { worker, payload }: ControlRequestOf<'relay'>): void {
    this.options.peers.send(worker, { type: 'relay', controller, towards: 'worker', payload });
  }

  /**
   * Handles a message between a controller and a worker that travels through an intermediate worker. If the
   * message is a controller's request, this worker is the recipient and handles it. If it is a report from
   * `peer`, this worker is the intermediary and passes it on to the controller.
   */
  relay(peer: WorkerId, message: PeerMessageOf<'relay'>): void {
    const { controller, payload } = message;
    if (message.towards === 'controller') {
      return this.options.controllers.send(controller, { type: 'relayed', worker: peer, payload });
    }
    try {
      this.onRequest(`${relayedPrefix}${peer} ${controller}`, decode(controlRequestCodec, payload));
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      this.options.observe({
        message: 'failed to decode a relayed request',
        fields: { reason: error.message },
      });
    }
  }
}
