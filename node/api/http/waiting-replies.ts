/** What all clients together have asked for and not taken yet. */
import type { Socket } from 'node:net';
import { problemReply } from '../../../platform/http/reply.js';
import type { Reply } from '../../../platform/http/reply.js';

/** Smaller replies are given whatever waits: there are only so many connections. */
const smallBytes = 16 * 1024;
const droppedResponse =
  'The request may have been applied, but its response was dropped because too many clients read slowly. ' +
  'Retry with the same Idempotency-Key.';

export class WaitingReplies {
  private bytes = 0;

  constructor(private readonly bytesMax: number) {}

  /**
   * Returns the response, or an error if the response buffers are full.
   *
   * @param request - The request that was performed. Claims, transactions and batches can both write and
   * have a large response, so their error must not state that nothing was applied.
   */
  admit(reply: Reply, request: { readonly mayWrite: boolean }): Reply {
    const bodyBytes = reply.body.length;
    if (bodyBytes <= smallBytes || this.bytes + bodyBytes <= this.bytesMax) return reply;
    if (request.mayWrite) return problemReply('outcome-unknown', droppedResponse);
    return problemReply('overloaded', 'Too many clients are slow to take their replies.');
  }

  /** Counts what the kernel has not taken off this socket, until it has, or the client is gone. */
  hold(socket: Socket): void {
    const held = socket.writableLength;
    if (held === 0) return;
    this.bytes += held;
    const events = ['drain', 'finish', 'close'] as const;
    const release = () => {
      this.bytes -= held;
      for (const event of events) socket.off(event, release);
    };
    for (const event of events) socket.on(event, release);
  }
}
