/**
 * The OpenAPI specification, served at `/openapi.json`. Tests validate real responses against it to prevent
 * drift.
 */
import type { ErrorCode } from '../../../core/errors.js';
import { dataRoutes } from '../data-routes.js';
import { importOperations } from './multi-key-operations.js';
import { keyPathParameter, errorResponses, groupErrorsByStatus, keyQueryParameter } from './components.js';
import { componentSchemas } from './schemas.js';
import { nonNegativeIntSchema, responseOf, stringSchema } from './schema-builders.js';

function statusOperation(operationId: string, summary: string, schema: string, ...codes: ErrorCode[]) {
  const responses = {
    '200': responseOf(schema, summary),
    ...errorResponses('unknown-parameter', 'method-not-allowed', 'internal', ...codes),
  };
  return { get: { operationId, summary, responses } };
}

const explanation = (parameter: object, idSuffix: string) => ({
  parameters: [parameter],
  ...statusOperation(
    `explainKey${idSuffix}`,
    'Returns the partition of a key and the state of its replicas',
    'Explanation',
    'malformed-key',
    'unavailable',
  ),
});

const activity = {
  ...statusOperation(
    'getActivity',
    'Returns the recent write latency and disk usage of this worker',
    'Activity',
    'malformed-query',
  ),
  parameters: [
    {
      name: 'since',
      in: 'query',
      description: 'The first time slot to return. By default, all retained slots are returned.',
      schema: nonNegativeIntSchema,
    },
  ],
};

/** Paths that require no authentication because they expose no stored data. */
const publicPaths = ['/livez', '/readyz', '/startupz', '/metrics', '/openapi.json', '/openapi-3.0.json', '/'];

interface Operation {
  responses: Record<string, object>;
}

/** Builds the error responses of all paths, and adds bearer authentication to all except `publicPaths`. */
function completePaths<Paths extends Record<string, object>>(paths: Paths): Paths {
  const rejections = errorResponses(
    ...(['unauthenticated', 'forbidden', 'tls-required', 'origin-not-allowed'] as const),
    ...(['rate-limited', 'policy-not-loaded'] as const),
  );
  const all = Object.entries(paths).map(([path, item]): [string, object] => {
    const isPublic = publicPaths.includes(path);
    const parts = Object.entries(item).map(([name, part]: [string, unknown]): [string, unknown] => {
      if (name === 'parameters') return [name, part];
      const operation = part as Operation;
      const responses = groupErrorsByStatus({ ...operation.responses, ...(isPublic ? {} : rejections) });
      return [name, { ...operation, responses, ...(isPublic ? {} : { security: [{ token: [] }, {}] }) }];
    });
    return [path, Object.fromEntries(parts)];
  });
  return Object.fromEntries(all) as Paths;
}

const listedRoutes = dataRoutes.filter(({ isUnlisted }) => isUnlisted !== true);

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
  paths: completePaths({
    ...Object.fromEntries(listedRoutes.map(({ path, pathItem }) => [path, pathItem])),
    '/v1/import': importOperations,
    '/v1/explain': explanation(keyQueryParameter, ''),
    '/v1/explain/{key}': explanation(keyPathParameter, 'ByPath'),
    '/v1/ring': statusOperation(
      'getRing',
      'Returns the latest ring that this worker has',
      'Ring',
      'unavailable',
    ),
    '/v1/status': statusOperation('getStatus', 'Returns the cluster status as seen by this worker', 'Status'),
    '/v1/activity': activity,
    '/v1/whoami': statusOperation(
      'whoAmI',
      'Returns the authenticated identity and its permissions',
      'Identity',
    ),
    '/livez': statusOperation('getLiveness', 'Liveness probe', 'Probe', 'unavailable'),
    '/readyz': statusOperation('getReadiness', 'Readiness probe', 'Probe', 'unavailable'),
    '/startupz': statusOperation('getStartup', 'Startup probe', 'Probe', 'unavailable'),
    '/metrics': {
      get: {
        operationId: 'getMetrics',
        summary: 'Returns Prometheus metrics',
        responses: {
          '200': {
            description: 'The Prometheus text format.',
            content: { 'text/plain': { schema: stringSchema } },
          },
          ...errorResponses('unknown-parameter', 'method-not-allowed', 'internal'),
        },
      },
    },
    '/openapi.json': statusOperation(
      'getOpenApiDocument',
      'Returns this specification in OpenAPI 3.1',
      'OpenApiDocument',
    ),
    '/openapi-3.0.json': statusOperation(
      'getOpenApiDocument30',
      'Returns this specification in OpenAPI 3.0.3',
      'OpenApiDocument',
    ),
    '/': statusOperation('getIndex', 'Lists the main endpoints', 'Index'),
  }),
  components: {
    schemas: componentSchemas,
    securitySchemes: {
      token: {
        type: 'http',
        scheme: 'bearer',
        description:
          'Required if authentication is enabled: a static token (`kv_` and 43 characters), or a JWT such as a ServiceAccount token.',
      },
    },
  },
};

type Json = string | number | boolean | null | readonly Json[] | { readonly [name: string]: Json };

function toOpenApi30(value: Json): Json {
  if (Array.isArray(value)) return value.map(toOpenApi30);
  if (value === null || typeof value !== 'object') return value;
  const entries = Object.entries(value).flatMap(([name, part]): [string, Json][] => {
    if (name === 'contentMediaType' && part === 'application/octet-stream') return [['format', 'binary']];
    if (name === 'exclusiveMinimum') return Object.entries<Json>({ minimum: part, exclusiveMinimum: true });
    // `allOf` holds conditional rules, which 3.0 cannot express.
    if (name === 'allOf') return [];
    return [[name, toOpenApi30(part)]];
  });
  return Object.fromEntries(entries);
}

/**
 * The API specification converted from OpenAPI 3.1 to 3.0.3, for the many client code generators that do not
 * support 3.1 well.
 */
export const openApi30Document: Omit<typeof openApiDocument, 'info'> & { info: object } = {
  ...(toOpenApi30(JSON.parse(JSON.stringify(openApiDocument)) as Json) as unknown as typeof openApiDocument),
  openapi: '3.0.3',
  // OpenAPI 3.0 has no license `identifier` field.
  info: { ...openApiDocument.info, license: { name: openApiDocument.info.license.name } },
};
