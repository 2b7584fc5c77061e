/** Limits the total size of buffered responses that slow clients have not read yet. */
import type { Socket } from 'node:net';
import { problemResponse, type HttpResponse } from '../../../platform/http/response.js';

/** Responses up to this size are always sent, because the connection limit bounds their total. */
const smallBytes = 16 * 1024;
const droppedResponse =
  'The request may have been applied, but its response was dropped because too many clients read slowly. ' +
  'Retry with the same Idempotency-Key.';

export class ResponseBacklog {
  private bytes = 0;

  constructor(private readonly bytesMax: number) {}

  /**
   * Returns the response, or an error if the response buffers are full.
   *
   * @param request - The request that was performed. Claims, transactions and batches can both write and
   * have a large response, so their error must not state that nothing was applied.
   */
  admit(response: HttpResponse, request: { readonly mayWrite: boolean }): HttpResponse {
    const bodyBytes = response.body.length;
    if (bodyBytes <= smallBytes || this.bytes + bodyBytes <= this.bytesMax) return response;
    if (request.mayWrite) return problemResponse('outcome-unknown', droppedResponse);
    return problemResponse(
      'overloaded',
      'The response buffers are full because too many clients read slowly.',
    );
  }

  /** Charges a socket's buffered bytes to the limit until they are flushed or the socket closes. */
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
