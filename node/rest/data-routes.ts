/**
 * Route table of the data API, with one entry per path. These routes bypass Express and are served by a
 * lighter HTTP implementation. Each entry determines the path's OpenAPI definition, `Allow` header and 405
 * responses.
 */
import { KvorumError } from '../../core/errors.js';
import type { ApiRequest } from './request-types.js';
import { BatchEndpoint } from './routes/batch-endpoint.js';
import {
  batchOperations,
  exportOperations,
  historyOperations,
  listOperations,
  multiplexOperations,
  transactionOperations,
  watchOperations,
} from './openapi/multi-key-operations.js';
import { transactionEndpoint } from './routes/transaction-endpoint.js';
import { buildKeyPathItem } from './openapi/key-operations.js';
import { claimOperations, queueOperations, redriveOperations } from './openapi/queues.js';
import { keyPathParameter, keyQueryParameter } from './openapi/components.js';
import { bodyTooLargeError, type Endpoint, type EndpointDependencies, type Route } from './endpoint.js';
import type { RequestHead } from './server/request-head.js';
import type { PathAndQuery } from './key-path.js';
import { historyEndpoint } from './routes/history-endpoint.js';
import { exportEndpoint } from './routes/export-endpoint.js';
import { listEndpoint } from './routes/list-endpoint.js';
import { WatchEndpoint } from './routes/watch-endpoint.js';
import { KvEndpoint } from './routes/kv-endpoint.js';
import { MultiplexEndpoint, NonBlockingKvEndpoint } from './routes/multiplex-endpoint.js';
import { claimEndpoint, queueEndpoint, redriveEndpoint } from './routes/queue-endpoints.js';
import { terraformEndpoint } from './routes/terraform-endpoint.js';

export interface DataRoute {
  /** OpenAPI path template. A trailing parameter may contain slashes. */
  path: string;
  /** OpenAPI path item. Its operations define the allowed methods. */
  pathItem: object;
  /** True if the route is omitted from the OpenAPI specification, which cannot describe its methods. */
  isUnlisted?: boolean;
  endpoint(services: EndpointDependencies): Endpoint;
}

const keys = ({ service, limits }: EndpointDependencies) => new KvEndpoint(service, limits);
const keyInQuery = buildKeyPathItem(keyQueryParameter, '');
const multiplex = ({ service, limits }: EndpointDependencies) =>
  new MultiplexEndpoint(
    new BoundDataRoute({ pathItem: keyInQuery }, new NonBlockingKvEndpoint(service, limits)),
  );
const terraform = {
  pathItem: { get: {}, post: {}, delete: {}, lock: {}, unlock: {} },
  isUnlisted: true,
  endpoint: terraformEndpoint,
};

export const dataRoutes: readonly DataRoute[] = [
  { path: '/v1/batch', pathItem: batchOperations, endpoint: (services) => new BatchEndpoint(services) },
  { path: '/v1/multiplex', pathItem: multiplexOperations, endpoint: multiplex },
  { path: '/v1/keys', pathItem: listOperations, endpoint: listEndpoint },
  { path: '/v1/txn', pathItem: transactionOperations, endpoint: transactionEndpoint },
  { path: '/v1/claim', pathItem: claimOperations, endpoint: claimEndpoint },
  { path: '/v1/queue', pathItem: queueOperations, endpoint: queueEndpoint },
  { path: '/v1/redrive', pathItem: redriveOperations, endpoint: redriveEndpoint },
  { path: '/v1/watch', pathItem: watchOperations, endpoint: (services) => new WatchEndpoint(services) },
  { path: '/v1/export', pathItem: exportOperations, endpoint: exportEndpoint },
  { path: '/v1/history', pathItem: historyOperations, endpoint: historyEndpoint },
  { path: '/v1/kv', pathItem: keyInQuery, endpoint: keys },
  { path: '/v1/kv/{key}', pathItem: buildKeyPathItem(keyPathParameter, 'ByPath'), endpoint: keys },
  { path: '/v1/terraform/{name}', ...terraform },
  // Terraform reads a 404 as an empty state, so a missing name must get a 400.
  { path: '/v1/terraform', ...terraform },
];

export class BoundDataRoute implements Route {
  readonly allow: string;
  private readonly methods: readonly string[];

  constructor(
    { pathItem }: Pick<DataRoute, 'pathItem'>,
    readonly endpoint: Endpoint,
  ) {
    this.methods = Object.keys(pathItem)
      .filter((name) => name !== 'parameters')
      .map((name) => name.toUpperCase());
    this.allow = this.methods.join(', ');
  }

  /**
   * Parses an HTTP request for this route from its request line and headers, before the body is read.
   *
   * @throws KvorumError if the method is not allowed, the request is malformed, or `Content-Length` is too
   *   large.
   */
  accept(head: RequestHead, target: PathAndQuery): ApiRequest {
    const { method } = head;
    if (!this.methods.includes(method))
      throw new KvorumError('method-not-allowed', `This path does not support ${method}. Use ${this.allow}.`);
    const apiRequest = this.endpoint.accept(head, target);
    if ((head.contentLength ?? 0) > this.endpoint.bodyBytesMax) throw bodyTooLargeError(this.endpoint);
    return apiRequest;
  }
}

export class DataRouteTable {
  private readonly exactRoutes = new Map<string, BoundDataRoute>();
  private readonly prefixRoutes: { path: string; route: BoundDataRoute }[] = [];

  constructor(routes: readonly DataRoute[], services: EndpointDependencies) {
    for (const declared of routes) {
      const route = new BoundDataRoute(declared, declared.endpoint(services));
      const parameterAt = declared.path.indexOf('{');
      if (parameterAt < 0) this.exactRoutes.set(declared.path, route);
      else this.prefixRoutes.push({ path: declared.path.slice(0, parameterAt), route });
    }
  }

  /** Returns the route for a path, or null if it is not a data route. */
  find(path: string): BoundDataRoute | null {
    for (const prefixRoute of this.prefixRoutes)
      if (path.startsWith(prefixRoute.path)) return prefixRoute.route;
    return this.exactRoutes.get(path) ?? null;
  }
}
