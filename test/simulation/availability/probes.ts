/** Sends every kind of request over HTTP, without retries, and reports each one that fails or is late. */
import type { Fetch, FetchResponse } from '../../../client/src/transport/fetch.js';
import { partitionOf } from '../../../core/ring/hash.js';
import { keyBytes } from '../client.js';
import type { WorkerRun } from '../worker-node.js';
import type { World } from '../world.js';

/** Part of the key of every lock and job. Their TTLs outlast the run. */
export const heldByProbes = '/held/';
/** Larger than one packet. */
const value = 'x'.repeat(1_500);
/** Transactions reuse their keys after this many rounds, so that an abandoned lock is noticed. */
const transactionKeys = 8;
const watchPollMs = 50;

export interface ProbeOptions {
  /** The partitions that must serve all requests. */
  available: readonly number[];
  /** Further partitions that must serve reads. */
  readable: readonly number[];
  timeoutMs: number;
  onFailure(run: WorkerRun, startedAt: number, reason: string): void;
}

export class Probes {
  private rounds = 0;
  /** The text that the open watch stream of each process has delivered. */
  private readonly streams = new Map<WorkerRun, { text: string; connection: AbortController }>();
  private readonly prefixes: string[];

  /** All methods must be called inside the application that owns `fetch`. */
  constructor(
    private readonly world: World,
    private readonly fetch: Fetch,
    private readonly options: ProbeOptions,
  ) {
    this.prefixes = options.available.map((partition) => this.prefixOf(partition));
  }

  /** Acquires the locks that the rounds renew. */
  async acquireLocks(run: WorkerRun): Promise<void> {
    for (const prefix of this.prefixes)
      await this.request(run, 'PUT', `kv?key=${prefix}${heldByProbes}lock&ttl=3600`, '', {
        'If-None-Match': '*',
      });
  }

  /** Sends one request of each kind through a worker. The listing spans all partitions, if all are available. */
  async round(run: WorkerRun): Promise<void> {
    const { prefixes, world } = this;
    const round = (this.rounds += 1);
    const send = this.request.bind(this, run);
    const requests = this.options.readable.map((partition) =>
      send('GET', `keys?prefix=${this.prefixOf(partition)}`),
    );
    if (prefixes.length > 0) {
      const chosen = world.random.shuffled(prefixes).slice(0, 2);
      const [prefix = ''] = chosen;
      const key = `${prefix}/watched/${round}`;
      const held = prefix + heldByProbes;
      const puts = chosen.map((each) => ({
        op: 'put',
        key: `${each}/${round % transactionKeys}`,
        value: '',
      }));
      requests.push(
        send('GET', `kv?key=${held}lock`),
        send('GET', `history?key=${held}lock`),
        send(
          'GET',
          `keys?limit=2&prefix=${prefixes.length === world.profile.partitions ? 'probe/' : prefix}`,
        ),
        send('PUT', `kv?key=${key}`, value).then((isDone) => isDone && this.awaitEvent(run, key)),
        send('POST', 'txn', JSON.stringify({ do: puts })),
        send('POST', `kv?key=${held}lock&renew=3600`, '', { 'If-Match': '*' }),
        send('POST', `kv?key=${held}jobs/&enqueue`).then(
          (isDone) => isDone && send('POST', `claim?prefix=${held}jobs/&ttl=3600`),
        ),
      );
    }
    await Promise.all(requests);
  }

  closeWatches(): void {
    for (const { connection } of this.streams.values()) connection.abort();
  }

  private prefixOf(partition: number): string {
    let tag = 0;
    while (partitionOf(keyBytes(`{${tag}}`), this.world.profile.partitions) !== partition) tag += 1;
    return `probe/{${tag}}`;
  }

  private request(run: WorkerRun, method: string, target: string, body = '', headers = {}): Promise<boolean> {
    return this.attempt(run, `${method} /v1/${target}`, async (signal) => {
      const response = await this.open(run, target, { method, headers, body, signal });
      const text = Buffer.from(await response.arrayBuffer()).toString();
      if (response.status > 201) throw new Error(`${response.status} ${text.trim()}`);
    });
  }

  private open(
    run: WorkerRun,
    target: string,
    init: Omit<Parameters<Fetch>[1], 'redirect' | 'cache'>,
  ): Promise<FetchResponse> {
    return this.fetch(`http://${run.name}/v1/${target}`, { ...init, redirect: 'manual', cache: 'no-store' });
  }

  private awaitEvent(run: WorkerRun, key: string): Promise<boolean> {
    return this.attempt(run, `the watch of ${key}`, async (signal) => {
      while (this.streams.get(run)?.text.includes(`"${key}"`) !== true) {
        signal.throwIfAborted();
        if (!this.streams.has(run)) void this.watch(run);
        await new Promise((resolve) => setTimeout(resolve, watchPollMs));
      }
    });
  }

  /** Keeps a stream open until the worker ends it, so that streams from before the fault are tested. */
  private async watch(run: WorkerRun): Promise<void> {
    const stream = { text: '', connection: new AbortController() };
    this.streams.set(run, stream);
    const target = `watch?initial=true${this.prefixes.map((prefix) => `&prefix=${prefix}/watched/`).join('')}`;
    try {
      const { body } = await this.open(run, target, {
        method: 'GET',
        headers: {},
        signal: stream.connection.signal,
      });
      for await (const chunk of body as AsyncIterable<Buffer>) stream.text += chunk.toString();
    } catch {
      // The next probe reconnects.
    }
    this.streams.delete(run);
  }

  /** Runs an operation with the timeout, and returns whether it succeeded. */
  private async attempt(
    run: WorkerRun,
    name: string,
    operation: (signal: AbortSignal) => Promise<void>,
  ): Promise<boolean> {
    const { timeoutMs } = this.options;
    const startedAt = this.world.scheduler.now;
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(new Error(`no result in ${timeoutMs} ms`)), timeoutMs);
    try {
      await operation(timeout.signal);
      return true;
    } catch (error) {
      this.options.onFailure(run, startedAt, `${name} through ${run.name}: ${(error as Error).message}`);
      return false;
    } finally {
      clearTimeout(timer);
    }
  }
}
