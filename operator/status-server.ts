/**
 * The controller's HTTP server: cluster status, ring, probes, metrics and the status page. No endpoint
 * modifies the cluster's data. In local mode, it also accepts requests to start a backup.
 */
import express, { type Express, type RequestHandler, type Response } from 'express';
import { KvorumError } from '../core/errors.js';
import type { ClusterStatus } from '../core/control/status/cluster-status.js';
import type { RestartSafety } from '../core/control/status/restart-safety.js';
import type { BackupSnapshot } from '../core/status-snapshot/cluster-snapshot.js';
import { formatRestartSafety } from '../core/status-snapshot/restart-safety-message.js';
import type { RingRecord, WorkerId } from '../core/ring/ring-record.js';
import type { Logger } from '../platform/logger.js';
import type { Metrics } from '../platform/metrics/metrics.js';
import {
  addProbeRoutes,
  installOriginGuard,
  installFallbackHandlers,
  addGetRoute,
  sendJson,
  rejectOtherMethods,
  sendResponse,
} from '../platform/http/probe-routes.js';
import { errorResponse } from '../platform/http/response.js';
import { RequestErrorBoundary } from '../platform/http/request-error-boundary.js';
import { OriginGuard, type AllowedOrigins } from '../platform/http/origin-guard.js';
import { createStatusPageRouter } from './status-page/page-routes.js';
import { addBackupRoutes, type BackupRoutesOptions } from './backup/backup-routes.js';
import type { SseClients } from './status-page/sse-clients.js';
import { overloadedError } from '../core/rejections.js';
import { createHttpListener, isOnLoopbackPort } from '../platform/admission/http-protocol.js';
import type { Listener } from '../platform/admission/listener.js';

export interface StatusSource {
  status: () => ClusterStatus;
  ring: () => RingRecord | null;
  /**
   * Returns, for each worker, whether it can be restarted safely. Returns null if another controller is
   * active or there is no ring configuration.
   */
  safety: () => RestartSafety[] | null;
  /** Returns the data browser URL of a worker that is reachable from this host, or null if there is none. */
  dataBrowser: () => string | null;
  /** Returns the worker's process ID, or null if it is unknown. */
  pidOf: (worker: WorkerId) => number | null;
  /** Returns why the controller is not ready, or null if it is. */
  notReady: () => string | null;
  backup?: () => BackupSnapshot;
}

export interface StatusServerOptions {
  /** ID of this controller, reported in the status. */
  id: string;
  source: StatusSource;
  metrics: Metrics;
  logger: Logger;
  /** The viewers of the status page. */
  viewers: SseClients;
  allowedOrigins?: AllowedOrigins;
  /**
   * If true, only the probes and metrics are served outside the loopback port. The remaining endpoints have no
   * authentication, so on Kubernetes they require a port forward, which the API server authorizes.
   */
  isLoopbackOnly?: boolean;
  /**
   * Dependencies of the HTTP backup endpoints. If omitted, as on Kubernetes, those endpoints are not served.
   */
  backups?: BackupRoutesOptions;
}

/**
 * Error message for a request to `/ui/` that cannot be redirected to the data browser, the web UI that the
 * workers serve. On Kubernetes the redirect is never possible, because browsers cannot reach pod addresses.
 */
const noDataBrowser =
  'The data browser is served by the workers, and none is reachable from this host. ' +
  'On Kubernetes, run `kubectl kvorum ui` to open it.';
const loopbackOnly =
  'The operator serves only probes and metrics on this port. Use `kubectl kvorum status`, or forward port 8081.';
const noRing = 'The ring does not exist yet: it is created once the workers are up.';
const apiPaths = ['/v1/status', '/v1/restart-safety', '/v1/ring'];
const paths = ['/', ...apiPaths, '/livez', '/readyz', '/startupz', '/metrics'];

export function createStatusServer(options: StatusServerOptions): Listener {
  const faults = new RequestErrorBoundary(options.logger, options.metrics);
  return createHttpListener(createControllerApp(options, faults), { faults });
}

const requireLoopback: RequestHandler = (request, _response, next) => {
  if (!isOnLoopbackPort(request)) throw new KvorumError('forbidden', loopbackOnly);
  next();
};

/** Creates the Express application with the controller's routes. */
export function createControllerApp(
  options: StatusServerOptions,
  faults = new RequestErrorBoundary(options.logger, options.metrics),
): Express {
  const { id, source, metrics, logger, viewers, allowedOrigins = {}, backups } = options;
  const app = express();
  app.disable('x-powered-by');
  app.disable('etag');
  installOriginGuard(app, new OriginGuard(allowedOrigins));
  const probes = { live: () => null, started: () => null, ready: () => source.notReady() };
  addProbeRoutes(app, { probes, metrics });
  if (options.isLoopbackOnly === true) app.use(requireLoopback);
  addGetRoute(app, '/v1/status', (_request, response) => {
    const { workers, ...status } = source.status();
    sendJson(response, {
      ...status,
      workers: workers.map((worker) => ({ ...worker, pid: source.pidOf(worker.id) })),
      reportedBy: id,
      controller: { id, pid: process.pid },
    });
  });
  addGetRoute(app, '/v1/restart-safety', (_request, response) => {
    const workers = source.safety();
    if (workers === null)
      throw new KvorumError('unavailable', 'This controller is a standby, or has not loaded the ring yet.');
    const summary = formatRestartSafety(workers);
    const { faultTolerance } = source.status();
    sendJson(response, { summary, workers, faultTolerance, backup: source.backup?.(), reportedBy: id });
  });
  addGetRoute(app, '/v1/ring', (_request, response) => {
    const ring = source.ring();
    if (ring === null) throw new KvorumError('unavailable', noRing);
    sendJson(response, ring);
  });
  addGetRoute(app, '/ui/', (request, response) => {
    const address = source.dataBrowser();
    if (address !== null) response.redirect(307, address);
    // The user followed a link in a browser, so respond with plain text.
    else if (request.get('Sec-Fetch-Mode') === 'navigate')
      response.status(503).type('text').send(noDataBrowser);
    else throw new KvorumError('unavailable', noDataBrowser);
  });
  if (backups !== undefined) addBackupRoutes(app, backups, logger);
  const reject = (response: Response) =>
    sendResponse(response, errorResponse(overloadedError('status_viewers')));
  app.use(createStatusPageRouter(viewers, reject));
  rejectOtherMethods(app, '/');
  installFallbackHandlers(app, faults, paths);
  return app;
}
