/**
 * Serves health probes and metrics on a dedicated port, so that client load cannot starve them. Exposes no
 * keys or other stored data.
 */
import type { Server } from 'node:http';
import express from 'express';
import { createNodeServer } from '../../platform/http/node-server.js';
import {
  addProbeRoutes,
  installFallbackHandlers,
  type ProbeOptions,
} from '../../platform/http/probe-routes.js';
import type { RequestErrorBoundary } from '../../platform/http/request-error-boundary.js';

const connectionsMax = 256;
/**
 * Request timeout of the probe and metrics server, in milliseconds. It can be short because these requests
 * have no body.
 */
const requestTimeoutMs = 5_000;

/** Creates the HTTP server for health probes and metrics. The caller must make it listen. */
export function createOpsServer(options: ProbeOptions, faults: RequestErrorBoundary): Server {
  const app = express();
  app.disable('x-powered-by');
  app.disable('etag');
  addProbeRoutes(app, options);
  installFallbackHandlers(app, faults);
  const server = createNodeServer({ requestTimeout: requestTimeoutMs }, app);
  server.headersTimeout = requestTimeoutMs;
  server.maxConnections = connectionsMax;
  return server;
}
