/**
 * Well-behaved open-loop client that measures the impact of misbehaving clients. Alternates small writes and
 * reads at a fixed rate, without waiting for responses and without retries.
 */
import { LatencyHistogram } from '../load/latency-histogram.js';
import { HttpConnection } from '../wire/http-connection.js';

const everyMs = 20;
const keys = 1_000;
/** Write concurrency while the keys are preloaded. */
const atOnce = 20;
const value = Buffer.alloc(100, 'v');
/** Client-side request timeout. Longer than the server's own deadline. */
const patienceMs = 30_000;

export interface Seen {
  latencies: LatencyHistogram;
  /** Failed requests by status code. `broken` counts requests that received no response. */
  failures: Map<string, number>;
}

export function nothingSeen(): Seen {
  return { latencies: new LatencyHistogram(), failures: new Map() };
}

export class SteadyClient {
  /** Results since the last call to `take`. */
  private seen = nothingSeen();
  private readonly idle: HttpConnection[][];
  private timer: NodeJS.Timeout | null = null;
  private sent = 0;

  constructor(private readonly urls: readonly URL[]) {
    this.idle = urls.map(() => []);
  }

  /** Preloads the keys before the measurement starts. */
  async prepare(): Promise<void> {
    for (let key = 0; key < keys; key += atOnce)
      await Promise.all(Array.from({ length: atOnce }, (_, next) => this.ask(key + next, 'PUT')));
    const { failures } = this.take();
    if (failures.size > 0) throw new Error(`keys could not be written: ${[...failures.keys()].join(', ')}`);
  }

  start(): void {
    const startedAt = performance.now();
    this.sent = 0;
    this.timer = setInterval(() => {
      // Catch up after a late timer to maintain the average rate.
      while (this.sent * everyMs < performance.now() - startedAt) {
        void this.ask(this.sent >> 1, this.sent % 2 === 0 ? 'PUT' : 'GET');
        this.sent += 1;
      }
    }, everyMs);
  }

  stop(): void {
    if (this.timer !== null) clearInterval(this.timer);
    this.timer = null;
  }

  take(): Seen {
    const { seen } = this;
    this.seen = nothingSeen();
    return seen;
  }

  private async ask(number: number, method: 'PUT' | 'GET'): Promise<void> {
    const at = number % this.urls.length;
    const startedAt = performance.now();
    const status = await this.statusOf(at, method, `/v1/kv/steady/${number % keys}`);
    this.seen.latencies.add(performance.now() - startedAt);
    if (!status.startsWith('2')) this.seen.failures.set(status, (this.seen.failures.get(status) ?? 0) + 1);
  }

  private async statusOf(at: number, method: string, path: string): Promise<string> {
    const url = this.urls[at];
    const idle = this.idle[at];
    if (url === undefined || idle === undefined) throw new Error('no such worker');
    let connection: HttpConnection | undefined;
    try {
      do connection = idle.pop();
      while (connection?.isOpen === false);
      connection ??= await HttpConnection.open(url);
      const { status } = await within(connection.request(method, path, method === 'PUT' ? value : null));
      idle.push(connection);
      return String(status);
    } catch {
      connection?.close();
      return 'broken';
    }
  }
}

function within<T>(answer: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error('no answer')), patienceMs);
    answer.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}
