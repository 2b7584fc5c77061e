/**
 * Assembles a worker's REST API. Data routes use a dedicated HTTP server, and all other routes use Express.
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
  /** The authorizer. Without one, all requests are allowed. */
  gate?: Gate | null;
  /** URL of the controller's status page, or null if it is not configured. */
  livePage?: string | null;
  /** Client TLS settings. Defaults to plaintext only. */
  tls?: ClientTls;
  /** Loopback authentication bypass. Disabled by default. */
  door?: LocalDoor;
  /** Routes that are served directly, bypassing Express. Defaults to `dataRoutes`. */
  routes?: readonly DataRoute[];
  /** Overrides for the default connection limits and timeouts. */
  bounds?: Partial<HttpBounds>;
}

export interface Api {
  /** The server, which is not listening yet. */
  server: Server;
  /** Shared with the other HTTP servers of the process. */
  faults: RequestFaults;
  /** Keeps serving, but makes every further response ask its client to reconnect elsewhere. */
  leave(): void;
  /** Terminates long-running requests that are no longer permitted. Call after `tls` or `door` changes. */
  recheck(): void;
  /** Stops listening and drains the connections. Those still open after `timeoutMs` are aborted. */
  close(timeoutMs: number): Promise<void>;
}

/** Minimum interval between warnings about too many connections. */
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
    others: createViewsApp({ ...options, ...shared, service, maxKeyBytes: limits.maxKeyBytes }),
    clock,
    bounds,
    tls,
    ...shared,
    failed: (request) => {
      latency.failed(clock.wall());
      failures.tell(request);
    },
    crowded: (action) => {
      crowdedOut.add({ action });
      if (clock.now() - crowdedToldAt < crowdedToldMs) return;
      crowdedToldAt = clock.now();
      logger.warn('clients have too many connections', { action, most: bounds.connectionsMax });
    },
  });
  metrics.gauge(requestMetrics.connections, () => http.connectionCount);
  metrics.gauge(requestMetrics.certificateEnd, () => tls.certificateEndsAt / 1_000);
  metrics.total(requestMetrics.plain, () => [
    [{ result: 'served' }, tls.plain.served],
    [{ result: 'rejected' }, tls.plain.refused],
  ]);
  return {
    server: http.server,
    faults,
    leave: () => http.leave(),
    recheck: () => http.recheck(),
    close: (timeoutMs) => http.close(timeoutMs),
  };
}
