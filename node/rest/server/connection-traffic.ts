/**
 * Classifies the requests of one connection as small or bulk, and passes bulk requests to the scheduler.
 *
 * The size of a response is not known in advance. It is predicted from the earlier responses on the connection, and
 * from those in the request's series: all reads of the same key, or the client's requests of the same kind.
 */
import { thresholds } from '../../../core/performance-thresholds.js';
import { toKeyString } from '../../../core/protocol/wire/log-entry.js';
import { isBulkCost } from '../../service/bulk-scheduler.js';
import type { ApiRequest } from '../request-types.js';
import type { CurrentRequest } from './current-request.js';
import type { ConnectionContext } from './connection-context.js';

/** The kinds of requests whose responses can be larger than a value. */
const kinds: Partial<Record<ApiRequest['type'], string>> = {
  batch: 'batch',
  claim: 'claim',
  multiplex: 'multiplex',
  transaction: 'transaction',
  list: 'scan',
  export: 'scan',
  history: 'scan',
  deleteRange: 'scan',
  getTerraformState: 'scan',
};
/** Maximum cost of a response, in bytes. Otherwise one count of many keys would block its queue for minutes. */
const costMax = 8 * 1024 * 1024;
/** Number of series at which their predictions are forgotten. */
const seriesMax = 4_096;

/** Updates a prediction. It declines gradually, so that small responses cannot hide large ones between them. */
function record(predictions: Map<string, number>, series: string, cost: number): number {
  const expected = Math.max(cost, (predictions.get(series) ?? 0) / 2);
  if (predictions.size >= seriesMax) predictions.clear();
  predictions.set(series, expected);
  return expected;
}

export class ConnectionTraffic {
  private requestBytes = 0;
  /** The costs of the last two responses. A single large one must not delay the small request that follows it. */
  private lastCost = 0;
  private previousCost = 0;
  private done: ((cost?: number) => void) | null = null;

  constructor(
    private readonly context: Pick<ConnectionContext<unknown>, 'bulk' | 'slices' | 'predictions'>,
    private readonly request: Pick<CurrentRequest, 'apiRequest' | 'clientName' | 'memory'>,
  ) {}

  /** Records the body size of the current request, and returns whether it must go through `schedule`. */
  isBulk(requestBytes: number): boolean {
    this.requestBytes = requestBytes;
    return !this.startsWithHead && isBulkCost(this.predictCost());
  }

  private predictCost(): number {
    const { bulk, predictions } = this.context;
    const { queue } = this;
    // The first request of a series could be the largest possible, so it does not overtake a backlog. A
    // multiplexed one does, because it contains no large values and usually the small requests of an application.
    const unknownCost =
      bulk.hasBacklog && this.request.apiRequest?.type !== 'multiplex' ? thresholds.bulkBytesInProgress : 0;
    const keyCost = predictions.byKey.size === 0 ? 0 : (predictions.byKey.get(this.readKey) ?? 0);
    const seriesCost = queue === null ? keyCost : (predictions.byQueue.get(queue) ?? unknownCost);
    return this.requestBytes + Math.max(seriesCost, Math.min(this.lastCost, this.previousCost));
  }

  /** Calls `perform` when the scheduler admits the request, or `reject` after a long wait or if its memory is needed. */
  schedule(perform: () => void, reject: () => void): void {
    const { clientName, memory } = this.request;
    let isQueued = true;
    const leaveQueue = () => {
      isQueued = false;
      memory.preventReclaim();
    };
    const start = (done: typeof this.done) => {
      leaveQueue();
      this.done = done;
      this.context.slices.run(clientName, perform);
    };
    const abort = () => {
      if (!isQueued) return;
      leaveQueue();
      withdraw?.();
      reject();
    };
    memory.allowReclaim(abort);
    const cost = () => this.predictCost();
    const withdraw = this.context.bulk.submit({
      client: this.queue ?? clientName,
      cost,
      start,
      reject: abort,
    });
  }

  /** Records the response to the current request, whose cost is a result of `costOf`, and frees its capacity. */
  complete(responseCost: number): void {
    if (this.startsWithHead) return;
    const cost = Math.min(responseCost, costMax);
    const { byKey, byQueue } = this.context.predictions;
    const { queue } = this;
    this.previousCost = this.lastCost;
    this.lastCost = cost;
    if (!isBulkCost(this.requestBytes + cost)) this.context.bulk.recordSmallRequest();
    if (queue !== null) record(byQueue, queue, cost);
    const key = byKey.size > 0 || isBulkCost(cost) ? this.readKey : '';
    const isLarge = key !== '' && (isBulkCost(cost) || byKey.has(key));
    if (isLarge && !isBulkCost(record(byKey, key, cost))) byKey.delete(key);
    this.release(this.requestBytes + cost);
  }

  /** Frees the capacity that the current request has in the scheduler, if any. */
  release(actualCost?: number): void {
    this.done?.(actualCost);
    this.done = null;
  }

  /** Names the client's requests of the current kind. They queue separately, so that scans do not delay transactions. */
  private get queue(): string | null {
    const { apiRequest } = this.request;
    const kind = apiRequest === null ? undefined : kinds[apiRequest.type];
    return kind === undefined ? null : `${kind} ${this.request.clientName}`;
  }

  /** Whether the request loads no value, or is a blocking read, which schedules that step itself. */
  private get startsWithHead(): boolean {
    const { apiRequest } = this.request;
    return (
      apiRequest?.type === 'get' && !apiRequest.includeTtl && (apiRequest.headOnly || apiRequest.waitMs > 0)
    );
  }

  /** The key whose value the request reads, or an empty string. */
  private get readKey(): string {
    const { apiRequest } = this.request;
    return apiRequest?.type === 'get' || apiRequest?.type === 'getVersion' ? toKeyString(apiRequest.key) : '';
  }
}
