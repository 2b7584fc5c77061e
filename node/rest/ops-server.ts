/**
 * Serves health probes and metrics on a dedicated port, so that client load cannot starve them. Exposes no
 * keys or other stored data.
 */
import express, { type Express } from 'express';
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
  return createHttpListener(createOpsApp(options, faults), { faults });
}

/** Creates the Express application with the routes of the operations port. */
export function createOpsApp(options: ProbeOptions, faults: RequestErrorBoundary): Express {
  const app = express();
  app.disable('x-powered-by');
  app.disable('etag');
  addProbeRoutes(app, options);
  installFallbackHandlers(app, faults);
  return app;
}
