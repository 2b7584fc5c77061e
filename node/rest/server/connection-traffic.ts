/** Classifies the requests of one connection as small or bulk, and passes bulk requests to the scheduler. */
import { CostPrediction, isBulkCost, type BulkScheduler } from './bulk-scheduler.js';

export class ConnectionTraffic {
  private requestBytes = 0;
  private readonly ownPrediction = new CostPrediction();
  private prediction = this.ownPrediction;
  private done: (() => void) | null = null;

  constructor(private readonly scheduler: BulkScheduler) {}

  /**
   * Records the body size of the next request, and returns whether the request must go through `schedule`.
   * @param series - Names the earlier requests that predict its response. The default is those of this connection.
   */
  isBulk(requestBytes: number, series?: string): boolean {
    this.requestBytes = requestBytes;
    this.prediction = series === undefined ? this.ownPrediction : this.scheduler.predictionFor(series);
    return isBulkCost(requestBytes + this.prediction.expected);
  }

  /** Calls `perform` when the scheduler admits the request, or else `reject`. The request is charged to `client`. */
  schedule(client: string, perform: () => void, reject: () => void): void {
    this.scheduler.submit({
      client,
      bytes: this.requestBytes + this.prediction.expected,
      start: (done) => {
        this.done = done;
        this.scheduler.slices.run(client, perform);
      },
      reject,
    });
  }

  /**
   * Records that the current request has completed.
   * @param responseCost - A result of `costOf`, or null if the request was not executed, which predicts nothing.
   */
  completed(responseCost: number | null): void {
    if (responseCost !== null) {
      this.prediction.record(responseCost);
      if (!isBulkCost(this.requestBytes + responseCost)) this.scheduler.recordSmallRequest();
    }
    this.done?.();
    this.done = null;
  }
}
