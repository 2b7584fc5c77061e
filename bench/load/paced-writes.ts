/** Issues small writes at a fixed rate and records their latencies and failures. */
import { HttpConnection } from '../wire/http-connection.js';
import { LatencyHistogram } from './latency-histogram.js';

const usual = { perSecond: 100, clients: 32 };
const keys = 10_000;
const value = Buffer.alloc(256, 'v');

export class PacedWrites {
  latencies = new LatencyHistogram();
  failed = 0;
  private isOver = false;
  private readonly ended: Promise<unknown>;

  /** Starts the clients, distributed across `urls`. Each has at most one write in flight. */
  constructor(
    urls: readonly URL[],
    private readonly perSecond = usual.perSecond,
    private readonly clients = usual.clients,
  ) {
    this.ended = Promise.all(
      Array.from({ length: clients }, async (_, client) => {
        const url = urls[client % urls.length];
        if (url !== undefined) await this.write(await HttpConnection.open(url), client);
      }),
    );
  }

  /** Returns and resets the results recorded since the previous call. */
  take(): { latencies: LatencyHistogram; failed: number } {
    const { latencies, failed } = this;
    this.latencies = new LatencyHistogram();
    this.failed = 0;
    return { latencies, failed };
  }

  async stop(): Promise<void> {
    this.isOver = true;
    await this.ended;
  }

  private async write(connection: HttpConnection, client: number): Promise<void> {
    const everyMs = (1_000 * this.clients) / this.perSecond;
    let dueAt = performance.now() + (everyMs * client) / this.clients;
    for (; !this.isOver; dueAt += everyMs) {
      const early = dueAt - performance.now();
      if (early > 0) await new Promise((resolve) => setTimeout(resolve, early));
      // Measure a delayed write from its scheduled time, to avoid coordinated omission.
      const startedAt = early > 0 ? performance.now() : dueAt;
      const key = `paced/${Math.floor(Math.random() * keys)}`;
      const { status } = await connection.request('PUT', `/v1/kv/${key}`, value);
      this.latencies.add(performance.now() - startedAt);
      if (status >= 300) this.failed += 1;
    }
    connection.close();
  }
}
