/** Runs the HTTP API on an in-memory store and an ephemeral port, with helpers for fetch and raw sockets. */
import { once } from 'node:events';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { defaultLimits, type Limits } from '../../../core/limits.js';
import type { RingRecord } from '../../../core/ring/ring-record.js';
import { createApi, type Api, type ApiOptions } from '../../../node/rest/api.js';
import { readWorkerActivity } from '../../../node/telemetry/status/worker-activity-report.js';
import { explainKey, buildStatusResponse } from '../../../node/telemetry/status/status-view.js';
import { LatencyHistory } from '../../../core/status-snapshot/latency-history.js';
import { SystemClock } from '../../../platform/time/clock.js';
import { createLogger } from '../../../platform/logger.js';
import { Metrics } from '../../../platform/metrics/metrics.js';
import { buildRing } from '../../support/ring-builder.js';
import { MemoryStore } from './memory-store.js';
import { createBudget } from '../../support/memory-budget.js';

export class RunningApi {
  readonly store = new MemoryStore();
  readonly logLines: string[] = [];
  readonly api: Api;
  isPrimaryBlocked = false;
  ring: RingRecord | null = buildRing(7, 3, 'a');
  readonly latency = new LatencyHistory();
  notReady: string | null = null;
  port = 0;

  constructor(limits: Partial<Limits> = {}, options: Partial<ApiOptions> = {}) {
    const perspective = {
      ...{ id: 'a', pid: 42 },
      isConnected: (peer: string) => peer === 'b',
      isPrimaryBlocked: () => this.isPrimaryBlocked,
      hasStore: () => true,
      isDiskStalled: () => false,
      isDiskFull: () => false,
      suspectOf: () => undefined,
      lag: () => null,
      quarantine: { count: 2, bytes: 3_000, retainedCount: 1, retainedBytes: 1_000 },
    };
    const views: ApiOptions['statusProviders'] = {
      ring: () => this.ring,
      status: () => buildStatusResponse(this.ring, perspective),
      explain: (key) => Promise.resolve(this.ring === null ? null : explainKey(this.ring, key, perspective)),
      activity: (since) =>
        readWorkerActivity(
          {
            worker: 'a',
            bootId: 'run-a',
            directory: tmpdir(),
            latency: this.latency,
            wall: () => Date.now(),
          },
          since,
        ),
    };
    this.api = createApi({
      workerId: 'a',
      store: this.store,
      memory: createBudget(),
      statusProviders: views,
      probes: { live: () => null, ready: () => this.notReady, started: () => this.notReady },
      limits: { ...defaultLimits, ...limits },
      clock: new SystemClock(),
      metrics: new Metrics(),
      latency: this.latency,
      logger: createLogger({
        level: 'info',
        format: 'json',
        fields: {},
        write: (line) => void this.logLines.push(line),
      }),
      // Handwritten requests use arbitrary Host headers.
      allowedHosts: ['*'],
      ...options,
    });
  }

  async start(name: 'server' | 'loopbackServer' = 'server'): Promise<this> {
    await new Promise<void>((resolve) => this.api[name].listen(0, '127.0.0.1', resolve));
    this.port = (this.api[name].address() as AddressInfo).port;
    return this;
  }

  stop(): Promise<void> {
    return this.api.close(100);
  }

  url(path: string): string {
    return `http://127.0.0.1:${this.port}${path}`;
  }

  fetch(path: string, init: RequestInit = {}): Promise<Response> {
    return fetch(this.url(path), init);
  }

  put(key: string, body: string | Uint8Array, headers: Record<string, string> = {}): Promise<Response> {
    return this.fetch(`/v1/kv/${key}`, { method: 'PUT', body, headers });
  }

  connect(): RawConnection {
    return new RawConnection(connect(this.port, '127.0.0.1'));
  }

  /** Opens a connection and resolves to both of its ends once the server has accepted it. */
  async accept(): Promise<{ connection: RawConnection; serverSocket: Socket }> {
    const connection = this.connect();
    const [serverSocket] = (await once(this.api.server, 'connection')) as [Socket];
    return { connection, serverSocket };
  }

  /** Sends raw bytes on a new connection, and returns everything received until the server closes it. */
  async raw(text: string): Promise<string> {
    const connection = this.connect();
    connection.send(text);
    return connection.untilClosed();
  }
}

export class RawConnection {
  received = '';
  private isClosed = false;
  private readonly watchers = new Set<() => void>();

  constructor(readonly socket: Socket) {
    socket.setNoDelay(true);
    socket.setEncoding('latin1');
    socket.on('data', (text: string) => {
      this.received += text;
      this.wake();
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.isClosed = true;
      this.wake();
    });
  }

  send(text: string | Uint8Array): void {
    if (typeof text === 'string') this.socket.write(text, 'latin1');
    else this.socket.write(text);
  }

  async untilClosed(): Promise<string> {
    await this.until(() => this.isClosed);
    return this.received;
  }

  /** Waits until the given text, or the given number of bytes, has been received. */
  async untilReceived(desired: string | number): Promise<string> {
    const has = () =>
      typeof desired === 'string' ? this.received.includes(desired) : this.received.length >= desired;
    await this.until(() => has() || this.isClosed);
    if (!has()) throw new Error(`closed before ${desired} came: ${this.received}`);
    return this.received;
  }

  private async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => this.watchers.add(resolve));
  }

  private wake(): void {
    for (const resolve of this.watchers) resolve();
    this.watchers.clear();
  }
}
