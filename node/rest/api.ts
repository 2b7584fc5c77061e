/**
 * Assembles a worker's REST API. Data routes use a dedicated HTTP server, and all other routes use Express.
 */
import type { Server } from 'node:net';
import type { Limits } from '../../core/limits.js';
import type { LatencyHistory } from '../../core/status-snapshot/latency-history.js';
import { systemTimers, type Clock } from '../../platform/time/clock.js';
import { OriginGuard, type AllowedOrigins } from '../../platform/http/origin-guard.js';
import { LoopbackAuthBypass } from '../../platform/http/loopback-auth-bypass.js';
import type { HealthProbes } from '../../platform/http/probe-routes.js';
import { RequestErrorBoundary } from '../../platform/http/request-error-boundary.js';
import type { Logger } from '../../platform/logger.js';
import type { Metrics } from '../../platform/metrics/metrics.js';
import type { RequestAuthorizer } from './auth/authorizer.js';
import { ApiMetrics } from './api-metrics.js';
import { dataRoutes, DataRouteTable, type DataRoute } from './data-routes.js';
import { withFailStop } from './fail-stop-backend.js';
import { requestMetrics } from '../telemetry/metrics/worker-metrics.js';
import { defaultHttpLimits, type HttpLimits, httpLimitsFor } from './server/limits.js';
import { BulkScheduler } from '../service/bulk-scheduler.js';
import { ClientTls } from './server/client-tls.js';
import { HttpServer } from './server/server.js';
import type { KvBackend, Timers } from '../ports.js';
import { KvService } from '../service/kv-service.js';
import { FailedRequestLog } from './request-id.js';
import { createStatusApp } from './routes/status-routes.js';
import type { StatusProviders } from '../telemetry/status/status-view.js';
import { memoryPools, type MemoryBudget } from '../../core/memory/memory-budget.js';

export interface ApiOptions extends AllowedOrigins {
  workerId: string;
  store: KvBackend;
  memory: MemoryBudget;
  statusProviders: StatusProviders;
  probes: HealthProbes;
  /** Returns whether clients should use another worker. Defaults to false. */
  isUnfit?: () => boolean;
  limits: Limits;
  clock: Clock;
  /** The timers that end long polls and other waiting requests. Defaults to the system's timers. */
  timers?: Timers;
  logger: Logger;
  metrics: Metrics;
  latency: LatencyHistory;
  /** The authorizer. Without one, all requests are allowed. */
  authorizer?: RequestAuthorizer | null;
  /** URL of the controller's status page, or null if it is not configured. */
  statusPageUrl?: string | null;
  /** Client TLS settings. Defaults to plaintext only. */
  tls?: ClientTls;
  /** Lets clients that connect to `loopbackServer` skip authentication. Disabled by default. */
  loopbackBypass?: LoopbackAuthBypass;
  /** Routes that are served directly, bypassing Express. Defaults to `dataRoutes`. */
  routes?: readonly DataRoute[];
  /** Overrides for the default connection limits and timeouts. */
  httpLimits?: Partial<HttpLimits>;
}

export interface Api {
  /** The server, which is not listening yet. */
  server: Server;
  /** The server for port forwarding, to which `loopbackBypass` applies. Bind it only to 127.0.0.1. */
  loopbackServer: Server;
  /**
   * The handler for unexpected exceptions thrown while serving a request. It is exposed so that the other
   * HTTP servers of this process can use the same handler.
   */
  faults: RequestErrorBoundary;
  /**
   * Prepares for shutdown: requests are still served, but every further response asks its client to reconnect
   * to another worker.
   */
  leave(): void;
  /**
   * Checks open long-running requests, such as watches, against the current security settings, and terminates
   * those that are no longer allowed. Call it after changing the TLS mode, or whether clients on localhost
   * may skip authentication.
   */
  recheck(): void;
  /** Stops listening and drains the connections. Those still open after `timeoutMs` are aborted. */
  close(timeoutMs: number): Promise<void>;
}

export function createApi(options: ApiOptions): Api {
  const {
    memory,
    limits,
    clock,
    logger,
    metrics,
    latency,
    authorizer = null,
    timers = systemTimers,
  } = options;
  const faults = new RequestErrorBoundary(logger, metrics);
  const store = withFailStop(options.store, (error) => faults.fatal(error));
  const { tls = new ClientTls('none', null, null), loopbackBypass = new LoopbackAuthBypass(false) } = options;
  const guard = new OriginGuard(options);
  const httpLimits = { ...defaultHttpLimits, ...httpLimitsFor(limits.memoryLimit), ...options.httpLimits };
  const failures = new FailedRequestLog(logger, clock);
  const requests = new ApiMetrics(metrics);
  const bulk = new BulkScheduler(clock, timers);
  const service = new KvService({
    bulk,
    store,
    memory,
    limits,
    clock,
    timers,
    latency,
    authorizer,
    metrics: requests,
  });
  const shared = { faults, guard, authorizer, loopbackBypass, bulk, memory };
  const http = new HttpServer({
    routes: new DataRouteTable(options.routes ?? dataRoutes, {
      service,
      limits,
      clock,
      metrics: requests,
      bulk,
    }),
    service,
    onRejected: (method, status) => requests.count(method, status),
    fallbackHandler: createStatusApp({
      ...options,
      ...shared,
      service,
      requestMetrics: requests,
      maxKeyBytes: limits.maxKeyBytes,
    }),
    clock,
    timers,
    isUnfit: options.isUnfit,
    httpLimits,
    tls,
    ...shared,
    failed: (request) => {
      latency.failed(clock.wall());
      failures.record(request);
    },
  });
  registerServerMetrics(options, http, tls);
  return {
    server: http.listener.server,
    loopbackServer: http.listener.loopbackServer,
    faults,
    leave: () => http.leave(),
    recheck: () => http.recheck(),
    close: (timeoutMs) => http.close(timeoutMs),
  };
}

function registerServerMetrics({ metrics, memory }: ApiOptions, http: HttpServer, tls: ClientTls): void {
  metrics.gauge(requestMetrics.connections, () => http.connectionCount);
  metrics.gauge(requestMetrics.memoryUtilization, () =>
    memoryPools.map((pool) => [{ pool }, memory.utilization(pool)] as const),
  );
  metrics.gauge(requestMetrics.certificateExpiration, () => tls.certificateExpiresAt / 1_000);
  metrics.total(requestMetrics.plaintextRequests, () => [
    [{ result: 'served' }, tls.plaintextCounts.served],
    [{ result: 'rejected' }, tls.plaintextCounts.rejected],
  ]);
}
