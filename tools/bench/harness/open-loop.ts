/** Open-loop load generators, which send requests at a fixed rate to measure the latency that clients see. */
import { HttpConnection } from '../wire/http-connection.js';
import type { Load } from './closed-loop.js';
import { randomIndex, roundRobin, times } from './indexing.js';
import { sleep } from './timing.js';
import { LatencyHistogram } from './latency-histogram.js';
import { sum } from './statistics.js';

/** Latencies and failures of a series of requests. */
export class Responses {
  readonly latencies = new LatencyHistogram();
  /** Number of failed requests by HTTP status. Status 0 means that no response arrived. */
  readonly failures = new Map<number, number>();

  get failed(): number {
    return sum(this.failures.values());
  }

  get p99Ms(): number {
    return this.latencies.quantileMs(0.99);
  }

  add(status: number, ms: number): void {
    this.latencies.add(ms);
    if (status === 0 || status >= 300) this.failures.set(status, (this.failures.get(status) ?? 0) + 1);
  }
}

/** Writes small values at a fixed rate over a fixed number of connections. */
export class PacedWriter {
  private responses = new Responses();
  private isStopped = false;
  private readonly finished: Promise<unknown>;

  /** Starts the clients, distributed across `urls`. Each has at most one write in flight. */
  constructor(
    urls: readonly URL[],
    perSecond = 100,
    clients = 32,
    private readonly nextKey = () => `paced/${randomIndex(10_000)}`,
  ) {
    const gapMs = 1_000 / perSecond;
    this.finished = Promise.all(
      times(clients, (client) => this.write(roundRobin(urls, client), gapMs * client, gapMs * clients)),
    );
  }

  /** Returns the responses since the previous call. */
  sample(): Responses {
    const { responses } = this;
    this.responses = new Responses();
    return responses;
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.finished;
  }

  private async write(url: URL, offsetMs: number, intervalMs: number): Promise<void> {
    let connection = await HttpConnection.open(url);
    const value = Buffer.alloc(256, 'v');
    const put = async () => {
      if (!connection.isOpen) connection = await HttpConnection.open(url);
      return connection.request('PUT', `/v1/kv/${this.nextKey()}`, value);
    };
    for (let dueAt = performance.now() + offsetMs; !this.isStopped; dueAt += intervalMs) {
      const startedAt = await waitUntilDue(dueAt);
      const { status } = await put().catch(() => ({ status: 0 }));
      this.responses.add(status, performance.now() - startedAt);
    }
    connection.close();
  }
}

/** Returns the start time of a request. A delayed one counts from `dueAt`, to avoid coordinated omission. */
async function waitUntilDue(dueAt: number): Promise<number> {
  const earlyMs = dueAt - performance.now();
  if (earlyMs <= 0) return dueAt;
  await sleep(earlyMs / 1_000);
  return performance.now();
}

/**
 * Runs `perSecond` steps of `load` per second. Every scheduled step runs, even if that takes longer than
 * `seconds`. Steps in the lead-in are reported only if they fail.
 */
export async function measureAtRate<Client extends { close(): void }>(
  load: Load<Client>,
  perSecond: number,
  { seconds, leadInSeconds }: { seconds: number; leadInSeconds: number },
): Promise<{ latencies: LatencyHistogram; failed: number; firstError: string | null }> {
  const clients = await Promise.all(times(load.clients, (index) => load.connect(index)));
  const steps = await Promise.all(clients.map(async (client, index) => load.prepare(client, index)));
  const latencies = new LatencyHistogram();
  const errors: string[] = [];
  const origin = performance.now();
  const runClient = async (step: () => Promise<void>, client: number) => {
    for (let index = client; index < perSecond * (leadInSeconds + seconds); index += load.clients) {
      const startedAt = await waitUntilDue(origin + (1_000 * index) / perSecond);
      await step().catch((error: unknown) => errors.push(String(error)));
      if (index >= perSecond * leadInSeconds) latencies.add(performance.now() - startedAt);
    }
  };
  await Promise.all(steps.map(runClient));
  for (const client of clients) client.close();
  return { latencies, failed: errors.length, firstError: errors[0] ?? null };
}

/**
 * Calls `send` once per interval, and catches up after a late timer to maintain the average rate. Returns a
 * function that stops the calls.
 */
export function atFixedRate(intervalMs: number, send: (index: number) => void): () => void {
  const startedAt = performance.now();
  let sent = 0;
  const timer = setInterval(() => {
    while (sent * intervalMs < performance.now() - startedAt) send(sent++);
  }, intervalMs);
  return () => clearInterval(timer);
}

const pooled = { intervalMs: 20, keys: 1_000, value: Buffer.alloc(100, 'v'), timeoutMs: 30_000 };

/**
 * Alternates small writes and reads at a fixed rate, without retries. Like an application with a connection
 * pool, it opens another connection whenever all are busy, so it also detects rejected connections.
 */
export class PooledClient {
  private readonly pools: { url: URL; idle: HttpConnection[] }[];
  private inFlight = 0;

  constructor(urls: readonly URL[]) {
    this.pools = urls.map((url) => ({ url, idle: [] }));
  }

  /** Writes the keys that `start` reads. */
  async preload(): Promise<void> {
    const responses = new Responses();
    for (let key = 0; key < pooled.keys; key += 20)
      await Promise.all(times(20, (offset) => this.send('PUT', key + offset, responses)));
    if (responses.failed > 0) throw new Error(`${responses.failed} preload writes failed`);
  }

  /** Starts sending requests and recording them in `responses`. Returns a function that stops sending. */
  start(responses: Responses): () => void {
    return atFixedRate(pooled.intervalMs, (index) => {
      void this.send(index % 2 === 0 ? 'PUT' : 'GET', (index >> 1) % pooled.keys, responses);
    });
  }

  /** Resolves when all requests have been recorded. */
  async settled(): Promise<void> {
    while (this.inFlight > 0) await sleep(0.05);
  }

  private async send(method: 'PUT' | 'GET', key: number, responses: Responses): Promise<void> {
    const { url, idle } = roundRobin(this.pools, key);
    const startedAt = performance.now();
    let connection = idle.pop();
    while (connection?.isOpen === false) connection = idle.pop();
    const timer = setTimeout(() => connection?.close(), pooled.timeoutMs);
    let status = 0;
    this.inFlight += 1;
    try {
      connection ??= await HttpConnection.open(url);
      const body = method === 'PUT' ? pooled.value : null;
      ({ status } = await connection.request(method, `/v1/kv/pooled/${key}`, body));
      idle.push(connection);
    } catch {
      connection?.close();
    }
    clearTimeout(timer);
    this.inFlight -= 1;
    responses.add(status, performance.now() - startedAt);
  }
}
