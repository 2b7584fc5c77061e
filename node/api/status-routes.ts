/**
 * Express application for all routes outside the data fast path: cluster status, probes, metrics, the OpenAPI
 * specification, imports and the data browser.
 */
import express from 'express';
import type { Express, Request, Response } from 'express';
import { KvorumError } from '../../core/errors.js';
import type { BrowserGuard } from '../../platform/http/browser-guard.js';
import type { LocalDoor } from '../../platform/http/pod-door.js';
import type { RequestFaults } from '../../platform/http/request-faults.js';
import type { Metrics } from '../../platform/metrics/metrics.js';
import { everybody, localPerson } from './access/gate.js';
import type { Gate, Identity } from './access/gate.js';
import { authorizationOf, isLocal, noteLocal, permit } from './access/permit.js';
import { keyOf, parseQuery, splitTarget } from './key-path.js';
import { openApi30Document } from './contract/openapi30.js';
import { openApiDocument } from './contract/openapi.js';
import { addProbeRoutes, answerPages, answerUnknown, get, json } from '../../platform/http/probe-routes.js';
import type { Probes } from '../../platform/http/probe-routes.js';
import { readableJson } from '../../platform/http/readable-json.js';
import { requestIdField } from '../../platform/http/reply.js';
import type { KvService } from '../service/kv-service.js';
import { addDataBrowser, dataBrowserPath } from './data-browser.js';
import { addImportRoute, importParameters, importPath } from './import/import-route.js';
import { usableRequestId } from './request-identity.js';
import { ViewTurns } from './view-turns.js';
import { ownViewField } from '../status/status-view.js';
import type { Views } from '../status/status-view.js';

export interface ViewsOptions {
  workerId: string;
  views: Views;
  probes: Probes;
  metrics: Metrics;
  maxKeyBytes: number;
  faults: RequestFaults;
  guard: BrowserGuard;
  service: KvService;
  gate: Gate | null;
  /** URL of the controller's status page, or null if it is not configured. */
  livePage?: string | null;
  door: LocalDoor;
}

const explainPrefix = '/v1/explain/';
/** Has no route parameter, because Express would decode it, and keys must be decoded in only one place. */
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

export function createViewsApp(options: ViewsOptions): Express {
  const app = express();
  app.disable('x-powered-by');
  app.disable('etag');
  app.enable('case sensitive routing');
  app.enable('strict routing');
  answerPages(app, options.guard);
  noteLocal(app, options.door);
  app.use((request, response, next) => {
    const requestId = usableRequestId(request.get(requestIdField) ?? null);
    if (requestId !== '') response.setHeader(requestIdField, requestId);
    const { path, query } = splitTarget(request.url);
    if (query !== '') parseQuery(query, parametersOf(path));
    next();
  });
  const turns = new ViewTurns(() => performance.now());
  app.use((request, _response, next) => {
    if (unhurriedPaths.has(request.path)) next();
    else if (!turns.take(next)) throw new KvorumError('overloaded', 'Too many look at this worker at once.');
  });
  app.use(async (request, _response, next) => {
    await options.gate?.proved(request.headers.authorization ?? null, request.socket.remoteAddress ?? '');
    next();
  });
  addImportRoute(app, options);
  addRoutes(app, options);
  addDataBrowser(app, options.livePage ?? null);
  answerUnknown(app, options.faults, Object.keys(openApiDocument.paths));
  return app;
}

function parametersOf(path: string): string[] {
  if (path === activityPath) return ['since'];
  if (path === importPath) return importParameters;
  return explainPath.test(path) ? ['key'] : [];
}

/** Paths exempt from the status rate limiter. Probes must not be delayed, and an import is a data request. */
const unhurriedPaths = new Set(['/livez', '/readyz', '/startupz', importPath]);

function addRoutes(app: Express, options: ViewsOptions): void {
  const { views, gate } = options;
  get(app, '/', (_request, response) => json(response, index(options.workerId)));
  get(app, '/v1/ring', (request, response) => {
    permit(gate, request, { type: 'view' });
    json(response, known(views.ring()));
  });
  get(app, '/v1/status', (request, response) => {
    permit(gate, request, { type: 'view' });
    tell(response, views.status());
  });
  get(app, explainPath, async (request, response) => {
    const { path, query } = splitTarget(request.originalUrl);
    const key = keyOf(path, parseQuery(query, ['key']), options.maxKeyBytes, explainPrefix);
    const isOwn = request.get(ownViewField) !== undefined;
    permit(gate, request, { type: 'explain', key, isOwn });
    tell(response, known(await views.explain(key, isOwn ? 'own' : 'best')));
  });
  get(app, activityPath, async (request, response) => {
    permit(gate, request, { type: 'view' });
    const { query } = splitTarget(request.originalUrl);
    tell(response, await views.activity(parseSlot(parseQuery(query, ['since']).get('since'))));
  });
  get(app, '/v1/whoami', (request, response) => {
    const { subject, access, rules } = gate === null ? everybody : identify(gate, request);
    json(response, { subject, access, rules });
  });
  get(app, '/openapi.json', (_request, response) => json(response, openApiDocument));
  get(app, '/openapi-3.0.json', (_request, response) => json(response, openApi30Document));
  addProbeRoutes(app, options);
}

function identify(gate: Gate, request: Request): Identity {
  const authorization = authorizationOf(request);
  if (isLocal(request) && authorization === null) return localPerson;
  return gate.identify(authorization, request.socket.remoteAddress ?? '');
}

/** Sends JSON with null fields omitted, because some generated clients cannot parse null. */
function tell(response: Response, view: object): void {
  response.type('json').send(readableJson(view, (_name, value) => value ?? undefined));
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

function parseSlot(text = '0'): number {
  if (!/^\d{1,15}$/.test(text))
    throw new KvorumError('malformed-query', 'since is the number of a slot of time');
  return Number(text);
}

function known<T>(value: T | null): T {
  if (value === null) throw new KvorumError('unavailable', 'This worker has not received a ring yet.');
  return value;
}
