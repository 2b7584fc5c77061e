/**
 * The OpenAPI specification, served at `/openapi.json`. Tests validate real responses against it to prevent
 * drift.
 */
import type { ErrorCode } from '../../../core/errors.js';
import { dataRoutes } from '../data-routes.js';
import { importOperations } from './multi-key-operations.js';
import { pathKey, errorResponses, queryKey } from './components.js';
import { schemas } from './schemas.js';

function statusOperation(operationId: string, summary: string, schema: string, ...codes: ErrorCode[]) {
  const content = { 'application/json': { schema: { $ref: `#/components/schemas/${schema}` } } };
  const responses = {
    '200': { description: summary, content },
    ...errorResponses('unknown-parameter', 'method-not-allowed', 'internal', ...codes),
  };
  return { get: { operationId, summary, responses } };
}

const explanation = (parameter: object, idSuffix: string) => ({
  parameters: [parameter],
  ...statusOperation(
    `explainKey${idSuffix}`,
    'Where a key lives, and whether it is safe',
    'Explanation',
    'malformed-key',
    'unavailable',
  ),
});

const activity = {
  ...statusOperation('getActivity', 'This worker’s last minutes and its disk', 'Activity', 'malformed-query'),
  parameters: [
    {
      name: 'since',
      in: 'query',
      description: 'The first slot of time that is wanted; all that are kept if it is left out.',
      schema: { type: 'integer', format: 'int64', minimum: 0 },
    },
  ],
};

/** Paths that require no authentication because they expose no stored data. */
const publicPaths = new Set([
  '/livez',
  '/readyz',
  '/startupz',
  '/metrics',
  '/openapi.json',
  '/openapi-3.0.json',
  '/',
]);

interface Operation {
  responses: Record<string, object>;
}

/** Adds bearer authentication and its error responses to all paths except `publicPaths`. */
function withAuthentication<Paths extends Record<string, object>>(paths: Paths): Paths {
  const rejections = errorResponses(
    ...(['unauthenticated', 'forbidden', 'tls-required', 'origin-not-allowed'] as const),
    ...(['rate-limited', 'policy-not-loaded'] as const),
  );
  const all = Object.entries(paths).map(([path, item]): [string, object] => {
    if (publicPaths.has(path)) return [path, item];
    const parts = Object.entries(item).map(([name, part]: [string, unknown]): [string, unknown] => {
      if (name === 'parameters') return [name, part];
      const operation = part as Operation;
      const responses = { ...rejections, ...operation.responses, '403': rejections['403'] };
      return [name, { ...operation, responses, security: [{ token: [] }, {}] }];
    });
    return [path, Object.fromEntries(parts)];
  });
  return Object.fromEntries(all) as Paths;
}

export const openApiDocument = {
  openapi: '3.1.0',
  info: {
    title: 'Kvorum',
    version: '1',
    description:
      'Linearizable reads and writes of single keys, on any worker. 503 means that nothing was applied; ' +
      '504 means that the outcome is unknown.',
    license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
  },
  paths: withAuthentication({
    ...Object.fromEntries(dataRoutes.map(({ path, pathItem }) => [path, pathItem])),
    '/v1/import': importOperations,
    '/v1/explain': explanation(queryKey, ''),
    '/v1/explain/{key}': explanation(pathKey, 'ByPath'),
    '/v1/ring': statusOperation('getRing', 'The ring record that this worker holds', 'Ring', 'unavailable'),
    '/v1/status': statusOperation('getStatus', 'The cluster as this worker sees it', 'Status'),
    '/v1/activity': activity,
    '/v1/whoami': statusOperation('whoAmI', 'Whom the store takes you for, and what you may do', 'Identity'),
    '/livez': statusOperation('getLiveness', 'The process is well', 'Probe', 'unavailable'),
    '/readyz': statusOperation('getReadiness', 'The worker takes requests', 'Probe', 'unavailable'),
    '/startupz': statusOperation('getStartup', 'The worker has started', 'Probe', 'unavailable'),
    '/metrics': {
      get: {
        operationId: 'getMetrics',
        summary: 'Metrics for Prometheus',
        responses: {
          '200': { description: 'Text format.', content: { 'text/plain': { schema: { type: 'string' } } } },
          ...errorResponses('unknown-parameter', 'method-not-allowed', 'internal'),
        },
      },
    },
    '/openapi.json': statusOperation(
      'getOpenApiDocument',
      'This document, in OpenAPI 3.1',
      'OpenApiDocument',
    ),
    '/openapi-3.0.json': statusOperation(
      'getOpenApiDocument30',
      'This document, in OpenAPI 3.0.3',
      'OpenApiDocument',
    ),
    '/': statusOperation('getIndex', 'What there is', 'Index'),
  }),
  components: {
    schemas,
    securitySchemes: {
      token: {
        type: 'http',
        scheme: 'bearer',
        description:
          'Where the store has rules: `kv_` and 43 characters, or, on Kubernetes, the token of a ServiceAccount.',
      },
    },
  },
};
