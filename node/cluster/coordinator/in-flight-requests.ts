/**
 * The requests in flight, in arrival order, which is also deadline order. This is a linked list because
 * requests complete in any order, and a `Set` would be rehashed repeatedly as entries are added and deleted.
 */
import { valueBytes, type Request } from './request.js';

export class InFlightRequests {
  first: Request | null = null;
  private last: Request | null = null;
  size = 0;
  /** Total size of the values being written. */
  bytes = 0;

  add(request: Request): void {
    request.previous = this.last;
    if (this.last === null) this.first = request;
    else this.last.next = request;
    this.last = request;
    this.size += 1;
    this.bytes += valueBytes(request);
  }

  /** Removes a request. Call this exactly once for each added request. */
  delete(request: Request): void {
    const { previous, next } = request;
    if (previous === null) this.first = next;
    else previous.next = next;
    if (next === null) this.last = previous;
    else next.previous = previous;
    request.previous = null;
    request.next = null;
    this.size -= 1;
    this.bytes -= valueBytes(request);
  }
}
