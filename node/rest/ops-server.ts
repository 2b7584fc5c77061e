/**
 * Serves health probes and metrics on a dedicated port, so that client load cannot starve them. Exposes no
 * keys or other stored data.
 */
import express from 'express';
import {
  addProbeRoutes,
  installFallbackHandlers,
  type ProbeOptions,
} from '../../platform/http/probe-routes.js';
import type { RequestErrorBoundary } from '../../platform/http/request-error-boundary.js';
import { createHttpListener } from '../../platform/admission/http-protocol.js';
import type { Listener } from '../../platform/admission/listener.js';

/** Creates the HTTP server for health probes and metrics. The caller must make it listen. */
export function createOpsServer(options: ProbeOptions, faults: RequestErrorBoundary): Listener {
  const app = express();
  app.disable('x-powered-by');
  app.disable('etag');
  addProbeRoutes(app, options);
  installFallbackHandlers(app, faults);
  return createHttpListener(app, { faults });
}
