/** Classifies the requests of one connection as small or bulk, and passes bulk requests to the scheduler. */
import { thresholds } from '../../../core/performance-thresholds.js';
import type { BulkScheduler } from './bulk-scheduler.js';

export class ConnectionTraffic {
  private requestBytes = 0;
  private lastResponseBytes = 0;
  /**
   * Predicted size of the next response: the smaller of the last two. An occasional large read therefore does
   * not delay the small request that follows it.
   */
  private expectedResponseBytes = 0;
  private done: (() => void) | null = null;

  constructor(private readonly scheduler: BulkScheduler) {}

  /** Records the body size of the next request, and returns whether the request must go through `schedule`. */
  isBulk(requestBytes: number): boolean {
    this.requestBytes = requestBytes;
    return requestBytes + this.expectedResponseBytes >= thresholds.bulkRequestBytes;
  }

  /** Calls `perform` when the scheduler admits the request. The request is charged to `client`. */
  schedule(client: string, perform: () => void): void {
    this.scheduler.submit({
      client,
      bytes: this.requestBytes + this.expectedResponseBytes,
      start: (done) => {
        this.done = done;
        perform();
      },
    });
  }

  /** Records that the current request has completed with a response body of `responseBytes`. */
  completed(responseBytes: number): void {
    this.expectedResponseBytes = Math.min(responseBytes, this.lastResponseBytes);
    this.lastResponseBytes = responseBytes;
    if (this.requestBytes + responseBytes < thresholds.bulkRequestBytes) this.scheduler.recordSmallRequest();
    this.done?.();
    this.done = null;
  }
}
