/** Shared state and callbacks that the HTTP server provides to its connections. */
import type { OriginGuard } from '../../../platform/http/origin-guard.js';
import type { LoopbackAuthBypass } from '../../../platform/http/loopback-auth-bypass.js';
import type { RequestErrorBoundary } from '../../../platform/http/request-error-boundary.js';
import type { KvService } from '../../service/kv-service.js';
import type { DataRouteTable } from '../data-routes.js';
import type { FailedRequest } from '../request-id.js';
import type { BulkScheduler } from '../../service/bulk-scheduler.js';
import type { TimeSlicer } from '../../../platform/admission/time-slicer.js';
import type { ClientTls } from './client-tls.js';
import type { HttpLimits } from './limits.js';
import type { ResponseWriter } from './response-writer.js';
import type { RequestAuthorizer } from '../auth/authorizer.js';
import type { Admission } from '../../../platform/admission/admission.js';
import type { MemoryBudget } from '../../../core/memory/memory-budget.js';
import type { SendQueueLimiter } from './send-queue-limiter.js';

/**
 * The services needed to handle any HTTP request. They are shared by the built-in server for data routes and
 * by the Express application that serves the other routes.
 */
export interface RequestServices {
  service: KvService;
  authorizer: RequestAuthorizer | null;
  guard: OriginGuard;
  loopbackBypass: LoopbackAuthBypass;
  faults: RequestErrorBoundary;
  bulk: BulkScheduler;
  memory: MemoryBudget;
}

/** The options of the HTTP server that it passes on to its connections. */
export interface ConnectionOptions extends RequestServices {
  routes: DataRouteTable;
  httpLimits: HttpLimits;
  tls: ClientTls;
  /** Reports a response with a 5xx status on a data route. */
  failed: (request: FailedRequest) => void;
  /** Reports a request that was rejected without being executed. */
  onRejected: (method: string, status: number) => void;
}

export interface ConnectionContext<Connection> extends ConnectionOptions {
  writer: ResponseWriter;
  streams: SendQueueLimiter;
  slices: TimeSlicer;
  /** The expected cost of the next response in each series. `byKey` contains only the keys with large values. */
  predictions: Record<'byKey' | 'byQueue', Map<string, number>>;
  now(): number;
  isLeaving(): boolean;
  /** Hands the socket to the fallback HTTP server, which must process `unread` first. */
  handOver(admission: Admission, unread: Buffer): void;
  closed(connection: Connection): void;
}
