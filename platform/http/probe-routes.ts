/** The health probe and metrics endpoints, and helpers shared by all Express routes. */
import { setImmediate as nextIteration } from 'node:timers/promises';
import type { ErrorRequestHandler, Express, Request, Response } from 'express';
import { KvorumError } from '../../core/errors.js';
import { isLoopback, preflightHeaders, getRequestOrigin, type OriginGuard } from './origin-guard.js';
import type { Metrics } from '../metrics/metrics.js';
import { randomId } from '../random.js';
import { formatReadableJson } from './readable-json.js';
import { errorResponse, problemResponse, requestIdHeader, type HttpResponse } from './response.js';
import type { RequestErrorBoundary } from './request-error-boundary.js';

/** Health checks. Each returns null on success, or the reason for the failure. */
export interface HealthProbes {
  live(): string | null;
  ready(): string | null;
  started(): string | null;
}

export interface ProbeOptions {
  probes: HealthProbes;
  metrics: Metrics;
}

export function addProbeRoutes(app: Express, { probes, metrics }: ProbeOptions): void {
  let rendering: Promise<Buffer> | null = null;
  // Concurrent scrapes share one rendering. The delay lets all requests of an event loop iteration join it.
  const render = () =>
    (rendering ??= nextIteration()
      .then(async () => Buffer.from(await metrics.text()))
      .finally(() => (rendering = null)));
  addGetRoute(app, '/livez', (_request, response) => probe(response, probes.live()));
  addGetRoute(app, '/readyz', (request, response) => {
    // The client pads its probe to test whether large packets pass, and needs the same for the return path.
    if (request.get('Kvorum-Padding') !== undefined) response.set('Kvorum-Padding', 'X'.repeat(1_500));
    probe(response, probes.ready());
  });
  addGetRoute(app, '/startupz', (_request, response) => probe(response, probes.started()));
  addGetRoute(app, '/metrics', async (_request, response) => {
    if (!metrics.enabled) sendResponse(response, problemResponse('unknown-path', 'Metrics are disabled.'));
    else response.set('Content-Type', metrics.contentType).send(await render());
  });
}

/** Installs the host and origin checks and CORS handling. Call it before adding any route. */
export function installOriginGuard(app: Express, guard: OriginGuard): void {
  app.use((request, response, next) => {
    const requestOrigin = getRequestOrigin(request);
    const rejection = guard.rejectionReason(requestOrigin, isLoopback(request.socket));
    if (rejection !== '') throw new KvorumError('origin-not-allowed', rejection);
    setHeaders(response, guard.corsHeaders(requestOrigin.origin));
    if (guard.isPreflight(requestOrigin)) {
      setHeaders(response, preflightHeaders('GET, HEAD'));
      response.status(204).end();
    } else next();
  });
}

/**
 * Installs the 404 and error handlers. Call it after all routes. The 404 response lists the paths in `links`.
 */
export function installFallbackHandlers(
  app: Express,
  errorBoundary: RequestErrorBoundary,
  links: readonly string[] = [],
): void {
  app.locals.errorBoundary = errorBoundary;
  app.use(({ path }, response) => {
    const others = links.length === 0 ? '' : ` Available paths: ${links.join(' ')}`;
    sendResponse(response, problemResponse('unknown-path', `No such path: ${path.slice(0, 200)}.${others}`));
  });
  app.use(failureHandler(errorBoundary));
}

/** Registers an uncached GET and HEAD route. Other methods receive a 405 with an `Allow` header. */
export function addGetRoute(
  app: Express,
  path: string | RegExp,
  handle: (request: Request, response: Response) => unknown,
): void {
  app.get(path, async (request, response) => {
    response.set('Cache-Control', 'no-store');
    await handle(request, response);
  });
  rejectOtherMethods(app, path);
}

/** Responds with 405 to the remaining methods of `path`. Call it after registering the allowed ones. */
export function rejectOtherMethods(app: Express, path: string | RegExp, methods = 'GET, HEAD'): void {
  app.all(path, (request, response) => {
    const detail = `This path supports ${methods.replace(',', ' and')}, not ${request.method}.`;
    sendResponse(response, problemResponse('method-not-allowed', detail, ['Allow', methods]));
  });
}

export function sendJson(response: Response, value: object): void {
  response.type('json').send(formatReadableJson(value));
}

function probe(response: Response, failure: string | null): void {
  if (failure === null) sendJson(response, { status: 'ok' });
  else sendResponse(response, problemResponse('unavailable', failure));
}

/** Sends a response, and counts it if it is a rejection. Requires {@link installFallbackHandlers}. */
export function sendResponse(response: Response, result: HttpResponse): void {
  (response.app.locals.errorBoundary as RequestErrorBoundary).countRejection(result.limit);
  setHeaders(response.status(result.status), result.headers);
  response.end(result.body);
}

/** Sets headers given as alternating names and values. */
function setHeaders(response: Response, fields: readonly string[]): void {
  for (let at = 0; at + 1 < fields.length; at += 2)
    response.setHeader(fields[at] ?? '', fields[at + 1] ?? '');
}

function failureHandler(errorBoundary: RequestErrorBoundary): ErrorRequestHandler {
  // Express recognizes an error handler by its four parameters.
  return (error: unknown, request, response, _next) => {
    if (isClientError(error)) {
      sendResponse(response, problemResponse('malformed-request', 'The request is malformed.'));
      return;
    }
    const requestId = response.get(requestIdHeader) ?? randomId();
    const failure = errorBoundary.contain(error, { requestId, method: request.method });
    if (response.headersSent) {
      response.destroy();
      return;
    }
    if (failure !== error) response.setHeader(requestIdHeader, requestId);
    sendResponse(response, errorResponse(failure));
  };
}

/** Whether Express rejected the request as invalid, which it signals with a status below 500. */
function isClientError(error: unknown): boolean {
  return error instanceof Error && 'status' in error && Number(error.status) < 500;
}
