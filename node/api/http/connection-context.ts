/** Shared state and callbacks that the HTTP server provides to its connections. */
import type { Socket } from 'node:net';
import type { BrowserGuard } from '../../../platform/http/browser-guard.js';
import type { LocalDoor } from '../../../platform/http/pod-door.js';
import type { RequestFaults } from '../../../platform/http/request-faults.js';
import type { KvService } from '../../service/kv-service.js';
import type { ServedRoutes } from '../data-routes.js';
import type { FailedRequest } from '../request-identity.js';
import type { BodyMemory } from './body-intake.js';
import type { ClientTls } from './client-tls.js';
import type { HttpBounds } from './bounds.js';
import type { ReplyWriter } from './reply-bytes.js';
import type { StreamCount } from './stream-count.js';
import type { WaitingReplies } from './waiting-replies.js';

export interface ConnectionContext<Connection> {
  routes: ServedRoutes;
  bounds: HttpBounds;
  memory: BodyMemory;
  writer: ReplyWriter;
  guard: BrowserGuard;
  service: KvService;
  tls: ClientTls;
  door: LocalDoor;
  faults: RequestFaults;
  waiting: WaitingReplies;
  streams: StreamCount;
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
