/**
 * In-memory transport between one operator and the fake API server, in virtual time. It can inject faults:
 * connection failures, stale reads, dropped watch events, and an operator crash before or after any write.
 */
import {
  toApiResponse,
  type ApiResponse,
  type ApiRequest,
  type ApiTransport,
  type WatchEvent,
  type WatchHandler,
} from '../../../operator/kubernetes/api/api-transport.js';
import { shown, type Change, type FakeApiServer } from './fake-api-server.js';
import { failure } from './fake-objects.js';
import { parsePath, selects } from './fake-paths.js';

export interface VirtualTime {
  now(): number;
  after(delayMs: number, run: () => void): void;
  /** Signals that a promise was settled, so that its continuations run before time advances. */
  settled(): void;
}

export interface TransportFaults {
  /**
   * Decides whether to kill the operator at a counted write, numbered from 1. With `before` the request never
   * arrives, with `after` the response never arrives, and with null the operator continues.
   */
  killAt?: (write: number, request: ApiRequest) => 'before' | 'after' | null;
  /** Resource version of the stale state that the operator sees during its first seconds. */
  oldVersion?: number;
  /** Selects watch events to drop, by number. The watch then ends with 410 Gone after a delay. */
  hidden?: (event: number) => boolean;
  killed?: () => void;
  /** Selects requests to reject with 403 Forbidden. */
  forbidden?: (request: ApiRequest) => boolean;
  /** Gives the operator a separate Lease, so that it stays active regardless of other operators. */
  ownLease?: boolean;
}

const latencyMs = 3;
const watchLatencyMs = 5;
const oldForMs = 3_000;
const bookmarkMs = 1_000;
const goneAfterMs = 2_000;

export class MemoryTransport implements ApiTransport {
  /** Number of write requests, excluding those for Leases and Events. */
  writes = 0;
  readonly requests: ApiRequest[] = [];
  down = false;
  /** Returns the additional delay of the watch events of a collection. It must not decrease. */
  watchDelayMs: (collection: string) => number = () => 0;
  /** Returns the additional time that a request takes to arrive. */
  requestDelayMs: (request: ApiRequest) => number = () => 0;
  private dead = false;
  private events = 0;
  private readonly bornAt: number;
  private readonly expirations = new Set<() => void>();
  private readonly ends = new Set<() => void>();

  constructor(
    private readonly server: FakeApiServer,
    private readonly time: VirtualTime,
    private readonly faults: TransportFaults = {},
  ) {
    this.bornAt = time.now();
  }

  kill(): void {
    this.dead = true;
    for (const end of this.ends) end();
  }

  /** Ends all watches with 410 Gone, so that their caches are listed again. */
  expireWatches(): void {
    for (const expire of [...this.expirations]) expire();
  }

  request(request: ApiRequest): Promise<ApiResponse> {
    return new Promise((resolve) => {
      const respond = (reply: ApiResponse) => {
        this.time.after(latencyMs, () => {
          if (this.dead) return;
          resolve(reply);
          this.time.settled();
        });
      };
      this.time.after(latencyMs + this.requestDelayMs(request), () => {
        if (this.dead) return;
        if (this.down) return respond({ type: 'unanswered', reason: 'connection refused' });
        if (this.faults.forbidden?.(request) === true) {
          const reply = failure(403, 'Forbidden', `${request.method} ${request.path} is forbidden`);
          return respond(toApiResponse(reply.status, reply.body));
        }
        const outcome = this.isCounted(request) ? this.faultFor(request) : null;
        if (outcome === 'before') return this.end();
        const { ownLease = false } = this.faults;
        const { status, body } = this.respond(ownLease ? withOwnLease(request) : request);
        if (outcome === 'after') return this.end();
        respond(toApiResponse(status, ownLease ? withoutOwnLease(body) : body));
      });
    });
  }

  private isCounted({ method, path, query }: ApiRequest): boolean {
    return (
      method !== 'GET' &&
      query?.dryRun === undefined &&
      !path.includes('/leases') &&
      !path.includes('/events')
    );
  }

  private faultFor(request: ApiRequest): 'before' | 'after' | null {
    this.writes += 1;
    this.requests.push(request);
    return this.faults.killAt?.(this.writes, request) ?? null;
  }

  private end(): void {
    this.kill();
    this.faults.killed?.();
  }

  private isOld(): boolean {
    return this.faults.oldVersion !== undefined && this.time.now() - this.bornAt < oldForMs;
  }

  private respond(request: ApiRequest) {
    const path = parsePath(request.path);
    const { oldVersion } = this.faults;
    if (request.method !== 'GET' || path?.name !== null || !this.isOld() || oldVersion === undefined) {
      // As on the wire, undefined fields of the body are omitted.
      const body: unknown = request.body === undefined ? undefined : JSON.parse(JSON.stringify(request.body));
      return this.server.handle({ query: {}, ...request, body });
    }
    const items = this.server
      .stateAt(path.collection, oldVersion)
      .map(shown)
      .filter((object) => selects(request.query ?? {}, object));
    return { status: 200, body: { metadata: { resourceVersion: String(oldVersion) }, items } };
  }

  watch(path: string, query: Record<string, string>, handler: WatchHandler): () => void {
    let ended = false;
    const parsed = parsePath(path);
    const collection = parsed?.collection ?? '';
    const from = Number(query.resourceVersion ?? '0');
    const matches = (change: Change) =>
      change.collection === collection && change.version > from && selects(query, change.object);
    const finish = (status: number, reason: string) => {
      if (ended) return;
      ended = true;
      unlisten();
      this.ends.delete(stop);
      this.expirations.delete(gone);
      if (!this.dead) handler.ended(status, reason);
    };
    const deliver = (event: WatchEvent) => {
      if (!ended && !this.dead) handler.event(event);
    };
    const gone = () => {
      deliver({ type: 'ERROR', object: failure(410, 'Expired', 'too old resource version').body as object });
      finish(200, 'ended');
    };
    const pass = (change: Change) => {
      this.events += 1;
      if (this.faults.hidden?.(this.events) === true) {
        this.time.after(goneAfterMs, gone);
        return;
      }
      this.time.after(watchLatencyMs + this.oldDelay() + this.watchDelayMs(collection), () =>
        deliver({ type: change.type, object: shown(this.server.prune(change.object)) }),
      );
    };
    const backlog = this.server.changes.filter(matches);
    const unlisten = this.server.listen((change) => {
      if (matches(change) && !ended) pass(change);
    });
    const stop = () => {
      ended = true;
      unlisten();
      this.ends.delete(stop);
      this.expirations.delete(gone);
    };
    this.ends.add(stop);
    this.expirations.add(gone);
    if (this.down || from < this.server.compactedBefore) {
      this.time.after(latencyMs, () => (this.down ? finish(0, 'connection refused') : gone()));
    } else for (const change of backlog) pass(change);
    this.bookmarks(query, deliver, () => ended || this.dead || this.watchDelayMs(collection) > 0);
    return stop;
  }

  /** Returns the extra delay of watch events while the operator still sees stale state. */
  private oldDelay(): number {
    return this.isOld() ? oldForMs - (this.time.now() - this.bornAt) : 0;
  }

  private bookmarks(
    query: Record<string, string>,
    deliver: (event: WatchEvent) => void,
    over: () => boolean,
  ): void {
    if (query.allowWatchBookmarks !== 'true') return;
    this.time.after(bookmarkMs, () => {
      if (over()) return;
      // Uses the same delay as events, so that a bookmark never overtakes an event in flight.
      const resourceVersion = String(this.server.version);
      this.time.after(watchLatencyMs + this.oldDelay(), () =>
        deliver({ type: 'BOOKMARK', object: { metadata: { resourceVersion } } }),
      );
      this.bookmarks(query, deliver, over);
    });
  }
}

const ownLeaseSuffix = '-own';

function withOwnLease(request: ApiRequest): ApiRequest {
  if (!request.path.includes('/leases')) return request;
  return JSON.parse(
    JSON.stringify(request).replaceAll('-operator"', `-operator${ownLeaseSuffix}"`),
  ) as ApiRequest;
}

function withoutOwnLease(body: unknown): unknown {
  return JSON.parse(JSON.stringify(body).replaceAll(`-operator${ownLeaseSuffix}"`, '-operator"'));
}
