/**
 * Schedules the bulk work of one worker, so that it does not delay small requests.
 *
 * Large values share the event loop, the peer connections and the replication log with small requests, and all
 * three serve in FIFO order. A backlog must therefore wait in front of them. While the worker serves small
 * requests, this scheduler limits the bytes of bulk work in progress and the share of time that it runs, and
 * admits the clients in turn. Without small requests, nothing waits.
 */
import { thresholds } from '../../../core/performance-thresholds.js';
import type { Clock, Timers } from '../../ports.js';
import { anonymousIdentity, type AuthContext } from '../auth/authorizer.js';
import { TimeSlicer } from './time-slicer.js';

/** Time after the last small request for which bulk work stays limited, in milliseconds. */
const contentionMs = 1_000;
/**
 * Time after its start at which a request no longer counts toward the limit, in milliseconds per MiB. If it is
 * still in progress, it is probably waiting, for example for an unavailable partition, and must not hold up others.
 */
const holdMs = { perMebibyte: 250, max: 1_000 };
/** Time after which a queued request starts regardless of the limit, or is rejected, in milliseconds. */
const waitMsMax = 2_000;
/**
 * Rate at which one client's requests may start regardless of the limit, in bytes per millisecond. Without it, enough
 * connections would bypass the scheduler.
 */
const overdueBytesPerMs = 1024;
/** Number of size predictions at which all are forgotten. */
const predictionsMax = 4_096;
/**
 * Time for which completed work still counts toward the limit, as a multiple of its duration. Without this pause,
 * a backlog would keep the CPUs and disks of its replicas busy, however little of it ran concurrently. The factor
 * grows with the backlog, so that a single import, export or listing runs at full speed.
 */
const pauseFactor = { perQueuedRequest: 0.25, max: 3 };
/** Size of a value that takes about as long to transfer as one key takes to list or import, in bytes. */
const bytesPerKey = 1024;

/** Returns the cost of work that transfers `bytes` and processes `keyCount` keys, expressed in bytes. */
export function costOf(bytes: number, keyCount = 0): number {
  return bytes + keyCount * bytesPerKey;
}

export function isBulkCost(cost: number): boolean {
  return cost >= thresholds.bulkRequestBytes;
}

/** Returns the identity to which work is charged: the authenticated subject, or else the remote address. */
export function clientNameOf({ client, address }: Pick<AuthContext, 'client' | 'address'>): string {
  const subject = client?.subject ?? anonymousIdentity.subject;
  return subject === anonymousIdentity.subject ? address : subject;
}

export interface BulkRequest {
  /** Identity to which the request is charged, such as a token subject or an IP address. */
  client: string;
  /** Expected cost of the request and its response; see {@link costOf}. */
  bytes: number;
  /** Executes the request. It must call `done` when the request has completed. */
  start(done: () => void): void;
  /** Called instead of `start` if the client has too much work queued. Without it, the request always starts. */
  reject?: () => void;
}

/** Predicts the cost of the next response in a series. */
export class CostPrediction {
  /**
   * Equals the cost of the last response only after several large responses, so that an occasional large read does
   * not delay the small request that follows it.
   */
  expected = 0;
  /** One bit for each of the last three responses, which is set if the response was large. */
  private largeResponses = 0;

  record(cost: number): void {
    this.expected = this.largeResponses === 0 ? 0 : cost;
    this.largeResponses = ((this.largeResponses << 1) | Number(isBulkCost(cost))) & 0b111;
  }
}

interface ClientQueue {
  /** Bytes charged to the client. The client with the lowest charge is served next. */
  charged: number;
  /** Time until which the client's overdue requests are rejected. */
  rejectsUntil: number;
  requests: Set<BulkRequest>;
}

export class BulkScheduler {
  /** Shares each event loop iteration between the clients, for both small and bulk requests. */
  readonly slices: TimeSlicer;
  private readonly queues = new Map<string, ClientQueue>();
  /** Charge of the client that was served last. A client that starts waiting begins there. */
  private currentCharge = 0;
  private bytesInProgress = 0;
  private readonly predictions = new Map<string, CostPrediction>();
  private hasSmallRequest = false;
  private contendedUntil = -Infinity;
  private isDispatchScheduled = false;
  /** Has one entry for each queued request. */
  private readonly cancelTimeouts = new Map<BulkRequest, () => void>();

  constructor(
    private readonly clock: Clock,
    private readonly timers: Timers,
  ) {
    this.slices = new TimeSlicer(clock);
  }

  /** Records that a small request was served. Does not read the clock, because every request calls it. */
  recordSmallRequest(): void {
    this.hasSmallRequest = true;
  }

  /** Returns the prediction for a series of requests that spans connections. */
  predictionFor(series: string): CostPrediction {
    if (this.predictions.size >= predictionsMax) this.predictions.clear();
    const prediction = this.predictions.get(series) ?? new CostPrediction();
    this.predictions.set(series, prediction);
    return prediction;
  }

  /** Starts `request` immediately, or when it is its turn. */
  submit(request: BulkRequest): void {
    if (this.queues.size === 0 && this.hasCapacity()) return this.start(request);
    const queue = this.queues.get(request.client) ?? {
      charged: this.currentCharge,
      rejectsUntil: -Infinity,
      requests: new Set(),
    };
    this.queues.set(request.client, queue);
    queue.requests.add(request);
    this.cancelTimeouts.set(
      request,
      this.timers.after(waitMsMax, () => this.endWait(queue, request)),
    );
    this.scheduleDispatch();
  }

  /** Runs one step of a long request, such as a page of an export. If `cost` is large, waits for its turn first. */
  async run<Result>(client: string, cost: number, step: () => Promise<Result>): Promise<Result> {
    if (!isBulkCost(cost)) return step();
    const done = await new Promise<() => void>((start) => this.submit({ client, bytes: cost, start }));
    try {
      return await step();
    } finally {
      done();
    }
  }

  private get isContended(): boolean {
    const now = this.clock.now();
    if (this.hasSmallRequest) this.contendedUntil = now + contentionMs;
    this.hasSmallRequest = false;
    return now < this.contendedUntil;
  }

  private hasCapacity(): boolean {
    return !this.isContended || this.bytesInProgress < thresholds.bulkBytesInProgress;
  }

  /** Starts queued requests from a timer, so that the event loop first reads the requests that have arrived. */
  private scheduleDispatch(): void {
    if (this.isDispatchScheduled || this.queues.size === 0) return;
    this.isDispatchScheduled = true;
    this.timers.after(0, () => {
      this.isDispatchScheduled = false;
      this.dispatch();
    });
  }

  private dispatch(): void {
    // A request can complete synchronously, so the bytes in progress do not limit this loop.
    for (let started = 0; this.hasCapacity();) {
      if (started >= thresholds.bulkBytesInProgress && this.isContended) return this.scheduleDispatch();
      let next: ClientQueue | undefined;
      for (const queue of this.queues.values()) if (queue.charged < (next?.charged ?? Infinity)) next = queue;
      const [request] = next?.requests ?? [];
      if (next === undefined || request === undefined) return;
      this.currentCharge = next.charged;
      started += request.bytes;
      this.startQueued(next, request);
    }
  }

  private endWait(queue: ClientQueue, request: BulkRequest): void {
    const now = this.clock.now();
    if (request.reject !== undefined && now < queue.rejectsUntil) {
      this.dequeue(queue, request);
      return request.reject();
    }
    // An allowance that was not used during the wait permits a burst.
    queue.rejectsUntil = Math.max(queue.rejectsUntil, now - waitMsMax) + request.bytes / overdueBytesPerMs;
    this.startQueued(queue, request);
  }

  private dequeue(queue: ClientQueue, request: BulkRequest): void {
    this.cancelTimeouts.get(request)?.();
    this.cancelTimeouts.delete(request);
    queue.requests.delete(request);
    if (queue.requests.size === 0) this.queues.delete(request.client);
  }

  private startQueued(queue: ClientQueue, request: BulkRequest): void {
    this.dequeue(queue, request);
    queue.charged += request.bytes;
    this.start(request);
  }

  private start(request: BulkRequest): void {
    const startedAt = this.clock.now();
    let isHeld = true;
    const release = () => {
      if (!isHeld) return;
      isHeld = false;
      cancelTimeout();
      this.bytesInProgress -= request.bytes;
      this.scheduleDispatch();
    };
    const mebibytes = Math.max(1, request.bytes / 2 ** 20);
    const cancelTimeout = this.timers.after(Math.min(holdMs.max, mebibytes * holdMs.perMebibyte), release);
    this.bytesInProgress += request.bytes;
    request.start(() => {
      const factor = Math.min(pauseFactor.max, pauseFactor.perQueuedRequest * this.cancelTimeouts.size);
      if (isHeld && factor > 0 && this.isContended)
        this.timers.after(factor * (this.clock.now() - startedAt), release);
      else release();
    });
  }
}
