/** Classifies the requests of one connection as small or bulk, and passes bulk requests to the scheduler. */
import { isBulkCost, type BulkScheduler } from './bulk-scheduler.js';

/** Bit mask for the number of earlier responses that a connection remembers. */
const historyMask = 0b111;

export class ConnectionTraffic {
  private requestBytes = 0;
  /** One bit for each recent response, which is set if the response was large. */
  private largeResponses = 0;
  /**
   * Predicted cost of the next response. It equals the cost of the last response only after several large
   * responses, so that an occasional large read does not delay the small request that follows it.
   */
  private expectedResponseCost = 0;
  private done: (() => void) | null = null;

  constructor(private readonly scheduler: BulkScheduler) {}

  /** Records the body size of the next request, and returns whether the request must go through `schedule`. */
  isBulk(requestBytes: number): boolean {
    this.requestBytes = requestBytes;
    return isBulkCost(requestBytes + this.expectedResponseCost);
  }

  /** Calls `perform` when the scheduler admits the request. The request is charged to `client`. */
  schedule(client: string, perform: () => void): void {
    this.scheduler.submit({
      client,
      bytes: this.requestBytes + this.expectedResponseCost,
      start: (done) => {
        this.done = done;
        this.scheduler.slices.run(client, perform);
      },
    });
  }

  /** Records that the current request has completed. `responseCost` is a result of `costOf`. */
  completed(responseCost: number): void {
    this.expectedResponseCost = this.largeResponses === 0 ? 0 : responseCost;
    this.largeResponses = ((this.largeResponses << 1) | Number(isBulkCost(responseCost))) & historyMask;
    if (!isBulkCost(this.requestBytes + responseCost)) this.scheduler.recordSmallRequest();
    this.done?.();
    this.done = null;
  }
}
