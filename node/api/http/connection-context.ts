/** Shared state and callbacks that the HTTP server provides to its connections. */
import type { Socket } from 'node:net';
import type { OriginGuard } from '../../../platform/http/browser-guard.js';
import type { LoopbackBypass } from '../../../platform/http/pod-door.js';
import type { RequestErrorBoundary } from '../../../platform/http/request-faults.js';
import type { KvService } from '../../service/kv-service.js';
import type { ServedRoutes } from '../data-routes.js';
import type { FailedRequest } from '../request-identity.js';
import type { BodyMemoryBudget } from './body-intake.js';
import type { ClientTls } from './client-tls.js';
import type { HttpLimits } from './bounds.js';
import type { ResponseWriter } from './reply-bytes.js';
import type { StreamLimiter } from './stream-count.js';
import type { ResponseBacklog } from './waiting-replies.js';

export interface ConnectionContext<Connection> {
  routes: ServedRoutes;
  bounds: HttpLimits;
  memory: BodyMemoryBudget;
  writer: ResponseWriter;
  guard: OriginGuard;
  service: KvService;
  tls: ClientTls;
  door: LoopbackBypass;
  faults: RequestErrorBoundary;
  waiting: ResponseBacklog;
  streams: StreamLimiter;
  now(): number;
  isLeaving(): boolean;
  /** Reports a response with a 5xx status. */
  failed(request: FailedRequest): void;
  /** Reports a request that was rejected without being executed. */
  refused(method: string, status: number): void;
  /** Hands the socket to the fallback HTTP server, which must process `unread` first. */
  handOver(socket: Socket, unread: Buffer): void;
  /** Starts a TLS handshake. `unread` holds the handshake bytes received so far. */
  secure(socket: Socket, unread: Buffer): void;
  closed(connection: Connection): void;
}
