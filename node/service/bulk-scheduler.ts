/**
 * Schedules the bulk work of one worker, so that it does not delay small requests, replication or heartbeats.
 *
 * All of them share the event loop, the peer connections and the replication log, which serve in FIFO order. A
 * backlog must therefore wait in front of those. This scheduler limits the bytes of bulk work in progress, and
 * admits the clients by start-time fair queuing (Goyal et al., 1996).
 * While the worker serves small requests, it also limits the share of time.
 */
import { thresholds } from '../../core/performance-thresholds.js';
import type { Clock, Timers } from '../ports.js';

/** Time after the last small request for which bulk work yields, in milliseconds. */
const contentionMs = 2_000;
/** Multiple of `thresholds.bulkBytesInProgress` that may be in progress while there are no small requests. */
const uncontendedFactor = 8;
/**
 * Time after its start at which a request counts as completed, in milliseconds per MiB. If it is
 * still in progress, it is probably waiting, for example for an unavailable partition, and must not hold up others.
 */
const holdMs = { perMebibyte: 250, max: 1_000 };
/** Time after which a queued request is rejected, in milliseconds. */
const waitMsMax = 4_000;
/**
 * Time for which completed work still counts toward the limit, as a multiple of its duration. Without this pause,
 * a backlog would keep the CPUs and disks of its replicas busy, however little of it ran concurrently. The factor
 * grows with the backlog, so that a single import, export or listing runs at full speed.
 */
const pause = { factorPerQueuedRequest: 0.25, factorMax: 3, msMax: 1_500 };
/** Size of a value that takes about as long to transfer as one key takes to list or import, in bytes. */
const bytesPerKey = 1024;

/** Returns the cost of work that transfers `bytes` and processes `keyCount` keys, expressed in bytes. */
export function costOf(bytes: number, keyCount = 0): number {
  return bytes + keyCount * bytesPerKey;
}

export function isBulkCost(cost: number): boolean {
  return cost >= thresholds.bulkRequestBytes;
}

export interface BulkRequest {
  /** Identity to which the request is charged, such as a token subject or an IP address. */
  client: string;
  /** Returns the latest estimate for the request and its response; see {@link costOf}. */
  cost(): number;
  /** Executes the request. It must call `done` when the request has completed. */
  start(done: (actualCost?: number) => void): void;
  /** Called instead of `start` after a long wait. Without it, the request waits for as long as necessary. */
  reject?: () => void;
}

interface ClientQueue {
  /** Bytes charged to the client. The client with the lowest charge is served next. */
  charged: number;
  /** The waiting requests, with the functions that cancel their timeouts. */
  requests: Map<BulkRequest, (() => void) | undefined>;
}

export class BulkScheduler {
  private readonly queues = new Map<string, ClientQueue>();
  private queuedCount = 0;
  /** Charge of the client that was served last. A client that starts waiting begins there. */
  private currentCharge = 0;
  private bytesInProgress = 0;
  private hasSmallRequest = false;
  private contendedUntil = -Infinity;
  private isDispatchScheduled = false;

  constructor(
    private readonly clock: Clock,
    private readonly timers: Timers,
  ) {}

  get hasBacklog(): boolean {
    return this.queuedCount > 0;
  }

  /** Records that a small request was served. Does not read the clock, because every request calls it. */
  recordSmallRequest(): void {
    this.hasSmallRequest = true;
  }

  /**
   * Starts `request` when it is its turn. A small one starts immediately.
   *
   * @returns If the request has to wait, a function that withdraws it and returns whether it was still queued.
   */
  submit(request: BulkRequest): (() => boolean) | undefined {
    if (!isBulkCost(request.cost())) {
      request.start(() => undefined);
      return undefined;
    }
    if (this.queuedCount === 0 && this.bytesInProgress < this.bytesMax) {
      this.queues.clear();
      this.start(request);
      return undefined;
    }
    const { client, reject } = request;
    // A backlog of work that can wait indefinitely must not make the client's other requests time out.
    const name = reject === undefined ? `stream ${client}` : client;
    const queue: ClientQueue = this.queues.get(name) ?? { charged: 0, requests: new Map() };
    const withdraw = () => this.dequeue(queue, request);
    const timeOut = () => {
      withdraw();
      reject?.();
    };
    if (queue.requests.size === 0) queue.charged = Math.max(queue.charged, this.currentCharge);
    this.queues.set(name, queue);
    queue.requests.set(request, reject && this.timers.after(waitMsMax, timeOut));
    this.queuedCount += 1;
    this.scheduleDispatch();
    return withdraw;
  }

  /** Runs one step of a long request, such as a page of an export, when it is its turn. */
  async run<Result>(client: string, cost: number, step: () => Promise<Result>): Promise<Result> {
    const done = await new Promise<() => void>((start) => this.submit({ client, cost: () => cost, start }));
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

  private get bytesMax(): number {
    return thresholds.bulkBytesInProgress * (this.isContended ? 1 : uncontendedFactor);
  }

  /** Starts queued requests from a timer, so that the event loop first reads the requests that have arrived. */
  private scheduleDispatch(): void {
    if (this.isDispatchScheduled || this.queuedCount === 0) return;
    this.isDispatchScheduled = true;
    this.timers.after(0, () => {
      this.isDispatchScheduled = false;
      this.dispatch();
    });
  }

  private dispatch(): void {
    // A request that completes synchronously frees its capacity only for the next round.
    for (let free = this.bytesMax - this.bytesInProgress; free > 0;) {
      const next = this.nextQueue();
      const [request] = next?.requests.keys() ?? [];
      if (next === undefined || request === undefined) return;
      this.currentCharge = next.charged;
      free -= request.cost();
      this.dequeue(next, request);
      this.start(request, next);
    }
  }

  /** Returns the waiting client with the lowest charge. An idle client is forgotten once the others have caught up. */
  private nextQueue(): ClientQueue | undefined {
    let next: ClientQueue | undefined;
    for (const [client, queue] of this.queues) {
      if (queue.requests.size > 0) next = next === undefined || queue.charged < next.charged ? queue : next;
      else if (queue.charged <= this.currentCharge) this.queues.delete(client);
    }
    return next;
  }

  private dequeue({ requests }: ClientQueue, request: BulkRequest): boolean {
    requests.get(request)?.();
    const wasQueued = requests.delete(request);
    if (wasQueued) this.queuedCount -= 1;
    return wasQueued;
  }

  private start(request: BulkRequest, account = { charged: 0 }): void {
    const bytes = request.cost();
    account.charged += bytes;
    const startedAt = this.clock.now();
    let isRunning = true;
    const release = () => {
      this.bytesInProgress -= bytes;
      this.scheduleDispatch();
    };
    const finish = (actualCost = bytes): void => {
      if (!isRunning) return;
      isRunning = false;
      cancelTimeout();
      account.charged += actualCost - bytes;
      if (this.queuedCount === 0 || !this.isContended) return release();
      const factor = Math.min(pause.factorMax, pause.factorPerQueuedRequest * this.queuedCount);
      this.timers.after(Math.min(pause.msMax, factor * (this.clock.now() - startedAt)), release);
    };
    const mebibytes = Math.max(1, bytes / 2 ** 20);
    const cancelTimeout = this.timers.after(Math.min(holdMs.max, mebibytes * holdMs.perMebibyte), finish);
    this.bytesInProgress += bytes;
    request.start(finish);
  }
}
