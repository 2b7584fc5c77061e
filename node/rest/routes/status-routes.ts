/**
 * Express application for all routes outside the data fast path: cluster status, probes, metrics, the OpenAPI
 * specification, imports and the data browser.
 */
import express, { type Express, type Request, type Response } from 'express';
import { KvorumError } from '../../../core/errors.js';
import {
  anonymousIdentity,
  loopbackIdentity,
  type RequestAuthorizer,
  type ClientIdentity,
} from '../auth/authorizer.js';
import {
  getAuthorizationHeader,
  usesLoopbackAuthBypass,
  installLoopbackDetection,
  authorizeRequest,
} from '../auth/auth-middleware.js';
import { parseRequestKey, parseQuery, splitRequestTarget } from '../key-path.js';
import { openApi30Document, openApiDocument } from '../openapi/openapi.js';
import {
  addProbeRoutes,
  installOriginGuard,
  installFallbackHandlers,
  addGetRoute,
  sendJson,
  type ProbeOptions,
} from '../../../platform/http/probe-routes.js';
import { formatReadableJson } from '../../../platform/http/readable-json.js';
import { requestIdHeader } from '../../../platform/http/response.js';
import { addDataBrowser, dataBrowserPath } from './data-browser.js';
import { addImportRoute, importParameters, importPath, type ImportServices } from './import-route.js';
import { sanitizeRequestId } from '../request-id.js';
import { localStatusOnlyHeader, type StatusProviders } from '../../telemetry/status/status-view.js';
import type { RequestServices } from '../server/connection-context.js';

export interface StatusAppOptions
  extends ProbeOptions, RequestServices, Pick<ImportServices, 'requestMetrics'> {
  workerId: string;
  statusProviders: StatusProviders;
  maxKeyBytes: number;
  /** URL of the controller's status page, or null if it is not configured. */
  statusPageUrl?: string | null;
}

const explainPrefix = '/v1/explain/';
/**
 * Matches the paths of `/v1/explain`. The key is not captured as a route parameter, because Express would
 * decode it, and keys must be decoded in only one place.
 */
const explainPath = /^\/v1\/explain(?:\/|$)/;
const activityPath = '/v1/activity';
const paths = [
  '/v1/keys',
  '/v1/export',
  '/v1/ring',
  '/v1/status',
  '/v1/whoami',
  activityPath,
  '/livez',
  '/readyz',
  '/startupz',
  '/metrics',
  '/openapi.json',
  '/openapi-3.0.json',
];

export function createStatusApp(options: StatusAppOptions): Express {
  const app = express();
  app.disable('x-powered-by');
  app.disable('etag');
  app.enable('case sensitive routing');
  app.enable('strict routing');
  installOriginGuard(app, options.guard);
  installLoopbackDetection(app, options.loopbackBypass);
  app.use((request, response, next) => {
    const requestId = sanitizeRequestId(request.get(requestIdHeader) ?? null);
    if (requestId !== '') response.setHeader(requestIdHeader, requestId);
    const { path, query } = splitRequestTarget(request.url);
    if (query !== '') parseQuery(query, parametersOf(path));
    next();
  });
  addImportRoute(app, options);
  addRoutes(app, options);
  addDataBrowser(app, options.statusPageUrl ?? null);
  installFallbackHandlers(app, options.faults, Object.keys(openApiDocument.paths));
  return app;
}

function parametersOf(path: string): string[] {
  if (path === activityPath) return ['since'];
  if (path === importPath) return importParameters;
  return explainPath.test(path) ? ['key'] : [];
}

function addRoutes(app: Express, options: StatusAppOptions): void {
  const { statusProviders, authorizer } = options;
  addGetRoute(app, '/', (_request, response) => sendJson(response, index(options.workerId)));
  addGetRoute(app, '/v1/ring', (request, response) => {
    authorizeRequest(authorizer, request, { type: 'view' });
    sendJson(response, requireRing(statusProviders.ring()));
  });
  addGetRoute(app, '/v1/status', (request, response) => {
    authorizeRequest(authorizer, request, { type: 'view' });
    sendWithoutNulls(response, statusProviders.status());
  });
  addGetRoute(app, explainPath, async (request, response) => {
    const { path, query } = splitRequestTarget(request.originalUrl);
    const key = parseRequestKey(path, parseQuery(query, ['key']), options.maxKeyBytes, explainPrefix);
    const isOwn = request.get(localStatusOnlyHeader) !== undefined;
    authorizeRequest(authorizer, request, { type: 'explain', key, isOwn });
    sendWithoutNulls(response, requireRing(await statusProviders.explain(key, isOwn ? 'own' : 'best')));
  });
  addGetRoute(app, activityPath, async (request, response) => {
    authorizeRequest(authorizer, request, { type: 'view' });
    const { query } = splitRequestTarget(request.originalUrl);
    const since = parseTimeSlot(parseQuery(query, ['since']).get('since'));
    sendWithoutNulls(response, await statusProviders.activity(since));
  });
  addGetRoute(app, '/v1/whoami', (request, response) => {
    const { subject, access, rules } = identify(authorizer, request);
    sendJson(response, { subject, access, rules });
  });
  addGetRoute(app, '/openapi.json', (_request, response) => sendJson(response, openApiDocument));
  addGetRoute(app, '/openapi-3.0.json', (_request, response) => sendJson(response, openApi30Document));
  addProbeRoutes(app, options);
}

function identify(authorizer: RequestAuthorizer | null, request: Request): ClientIdentity {
  if (authorizer === null) return anonymousIdentity;
  const authorization = getAuthorizationHeader(request);
  if (usesLoopbackAuthBypass(request) && authorization === null) return loopbackIdentity;
  return authorizer.identify(authorization, request.socket.remoteAddress ?? '');
}

/** Sends JSON with null fields omitted, because some generated clients cannot parse null. */
function sendWithoutNulls(response: Response, view: object): void {
  response.type('json').send(formatReadableJson(view, (_name, value) => value ?? undefined));
}

function index(workerId: string): object {
  return {
    name: 'kvorum',
    worker: workerId,
    keys: '/v1/kv/{key}',
    explain: '/v1/explain/{key}',
    browse: dataBrowserPath,
    links: paths,
  };
}

function parseTimeSlot(text = '0'): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new KvorumError('malformed-query', 'the since parameter must be the number of a statistics interval');
}

function requireRing<T>(value: T | null): T {
  if (value === null) throw new KvorumError('unavailable', 'This worker has not received a ring yet.');
  return value;
}
