/**
 * The REST interface of a worker, put together: data by a way of its own, everything else through express.
 */
import type { Server } from 'node:net';
import type { Limits } from '../../core/limits.js';
import type { LatencyHistory } from '../../core/snapshot/latency-history.js';
import { systemTimers } from '../../platform/time/clock.js';
import type { Clock } from '../../platform/time/clock.js';
import { BrowserGuard } from '../../platform/http/browser-guard.js';
import { LocalDoor } from '../../platform/http/pod-door.js';
import type { Probes } from '../../platform/http/probe-routes.js';
import { RequestFaults } from '../../platform/http/request-faults.js';
import type { Doors } from '../../platform/http/browser-guard.js';
import type { Logger } from '../../platform/logger.js';
import type { Metrics } from '../../platform/metrics/metrics.js';
import type { Gate } from './access/gate.js';
import { ApiMetrics } from './api-metrics.js';
import { dataRoutes, ServedRoutes } from './data-routes.js';
import type { DataRoute } from './data-routes.js';
import { failStopStore } from './fail-stop-store.js';
import { requestMetrics } from '../metrics/worker-metrics.js';
import { defaultBounds } from './http/bounds.js';
import type { HttpBounds } from './http/bounds.js';
import { ClientTls } from './http/client-tls.js';
import { HttpServer } from './http/server.js';
import type { Store, Timers } from '../ports.js';
import { KvService } from '../service/kv-service.js';
import { FailureLog } from './request-identity.js';
import { createViewsApp } from './status-routes.js';
import type { Views } from '../status/status-view.js';

export interface ApiOptions extends Doors {
  workerId: string;
  store: Store;
  views: Views;
  probes: Probes;
  limits: Limits;
  clock: Clock;
  /** Times out requests that wait. Defaults to the system's timers. */
  timers?: Timers;
  logger: Logger;
  metrics: Metrics;
  latency: LatencyHistory;
  /** Who may do what; without it everybody may do everything. */
  gate?: Gate | null;
  /** Where the controller shows the store; null if nobody said. */
  livePage?: string | null;
  /** How clients may speak; in plain alone if left out. */
  tls?: ClientTls;
  /** Closed if left out. */
  door?: LocalDoor;
  /** What is served ahead of express. */
  routes?: readonly DataRoute[];
  /** Those of connections; defaults for what is left out. */
  bounds?: Partial<HttpBounds>;
}

export interface Api {
  /** Not listening yet. */
  server: Server;
  /** Shared with the other HTTP servers of the process. */
  faults: RequestFaults;
  /** From now on every answer asks its client to connect elsewhere; requests are still served. */
  leave(): void;
  /**
   * To be called when `tls` or `door` is another than before: what goes on for long ends if it may not any
   * more.
   */
  recheck(): void;
  /** Stops listening and drains the connections. Those still open after `timeoutMs` are aborted. */
  close(timeoutMs: number): Promise<void>;
}

/** Once in a while is enough. */
const crowdedToldMs = 60_000;

export function createApi(options: ApiOptions): Api {
  const { limits, clock, logger, metrics, latency, gate = null, timers = systemTimers } = options;
  const faults = new RequestFaults(logger, metrics);
  const store = failStopStore(options.store, (error) => faults.fatal(error));
  const { tls = new ClientTls('none', null, null), door = new LocalDoor(false) } = options;
  const guard = new BrowserGuard(options);
  const bounds = { ...defaultBounds, ...options.bounds };
  const crowdedOut = metrics.counter(requestMetrics.crowdedOut);
  let crowdedToldAt = -Infinity;
  const failures = new FailureLog(logger, clock);
  const requests = new ApiMetrics(metrics);
  const service = new KvService({
    store,
    limits,
    clock,
    timers,
    latency,
    authorizer: gate,
    metrics: requests,
  });
  const shared = { faults, guard, gate, door };
  const http = new HttpServer({
    routes: new ServedRoutes(options.routes ?? dataRoutes, { service, limits, clock, metrics: requests }),
    service,
    refused: (method, status) => requests.counted(method, status),
    others: createViewsApp({ ...options, ...shared, service, keyBytesMax: limits.keyBytesMax }),
    clock,
    bounds,
    tls,
    ...shared,
    failed: (request) => {
      latency.failed(clock.wall());
      failures.tell(request);
    },
    crowded: (what) => {
      crowdedOut.add({ what });
      if (clock.now() - crowdedToldAt < crowdedToldMs) return;
      crowdedToldAt = clock.now();
      logger.warn('clients have too many connections', { what, most: bounds.connectionsMax });
    },
  });
  metrics.gauge(requestMetrics.connections, () => http.connectionCount);
  metrics.gauge(requestMetrics.certificateEnd, () => tls.certificateEndsAt / 1_000);
  metrics.total(requestMetrics.plain, () => [
    [{ answer: 'served' }, tls.plain.served],
    [{ answer: 'refused' }, tls.plain.refused],
  ]);
  return {
    server: http.server,
    faults,
    leave: () => http.leave(),
    recheck: () => http.recheck(),
    close: (timeoutMs) => http.close(timeoutMs),
  };
}
