/**
 * Probes and metrics on a port of their own, so that they are answered whatever clients do with theirs. No
 * key, nor anything else of the store, is told here.
 */
import { createServer } from 'node:http';
import type { Server } from 'node:http';
import express from 'express';
import { addProbeRoutes, answerUnknown } from '../../platform/http/probe-routes.js';
import type { ProbeOptions } from '../../platform/http/probe-routes.js';
import type { RequestFaults } from '../../platform/http/request-faults.js';

const connectionsMax = 256;
/** Its requests have no bodies. */
const requestTimeoutMs = 5_000;

/** Not listening yet. */
export function createOpsServer(options: ProbeOptions, faults: RequestFaults): Server {
  const app = express();
  app.disable('x-powered-by');
  app.disable('etag');
  addProbeRoutes(app, options);
  answerUnknown(app, faults);
  const server = createServer({ requestTimeout: requestTimeoutMs }, app);
  server.headersTimeout = requestTimeoutMs;
  server.maxConnections = connectionsMax;
  return server;
}
