/**
 * Assigns each connection of a listener to a pool. A full pool evicts only its own connections, so unauthenticated
 * callers cannot displace authenticated ones.
 *
 *   new               has sent nothing, or waits for its TLS handshake; holds almost no memory
 *   unauthenticated   has not shown a credential that grants any permission
 *   authenticated     has shown one with its latest request, or needs none
 */
import type { Socket } from 'node:net';
import { ClientSet } from '../../core/access/client-set.js';
import type { LimitName } from '../../core/rejections.js';
import { FairQueue } from './fair-queue.js';

/** The limits that apply to every listener. Times are in milliseconds. */
export interface ListenerLimits {
  /** Maximum number of authenticated connections, excluding streams. As many new connections may be waiting. */
  connectionsMax: number;
  unauthenticatedMax: number;
  /** Time for a TLS connection's first request, during which further handshakes of its address cannot evict it. */
  handshakeGraceMs: number;
  /** Maximum combined size of the request line and header fields. */
  headBytesMax: number;
  /** Timeout for a TLS handshake, and from the first byte of a request to the end of its headers. */
  headMs: number;
  /** Timeout for receiving more of a request body. */
  bodyMs: number;
  /**
   * Timeout before and between requests. It is longer than that of common clients (Go 90 s, curl 118 s), so that the
   * client closes an idle connection first. If the server closed it, a request could already be in transit.
   */
  idleMs: number;
}

export const defaultListenerLimits: ListenerLimits = {
  connectionsMax: 1_024,
  unauthenticatedMax: 128,
  handshakeGraceMs: 0,
  headBytesMax: 16 * 1024,
  headMs: 10_000,
  bodyMs: 30_000,
  idleMs: 150_000,
};

/** The connections of a pool, and the queue that limits their expensive work to a share of the thread's time. */
const createPool = (share: number) => ({ members: new ClientSet<Admission>(), queue: new FairQueue(share) });
type Pool = ReturnType<typeof createPool>;

/** The pools of one listener. */
export class ConnectionPools {
  readonly new = createPool(0.5);
  readonly unauthenticated = createPool(0.2);
  readonly authenticated = createPool(0.5);

  constructor(
    readonly limits: ListenerLimits,
    readonly countRejection: (limit: LimitName) => void,
  ) {}
}

/** The place of one connection in the pools of its listener. */
export class Admission {
  readonly address: string;
  /** Returns when the connection became idle, or Infinity if it is in use. The protocol may replace it. */
  idleSince = (): number => Infinity;
  private client = '';
  private graceEndsAt = 0;
  private pool: Pool | null = null;
  private cancelTurn: (() => void) | null = null;

  constructor(
    private readonly pools: ConnectionPools,
    /** The socket that carries the protocol. A TLS socket replaces the accepted one. */
    public socket: Socket,
    /** Whether the connection arrived on `Listener.loopbackServer`. */
    readonly isLoopbackPort: boolean,
  ) {
    this.address = socket.remoteAddress ?? '';
    this.joinByAddress(pools.new, pools.limits.connectionsMax);
  }

  get isAuthenticated(): boolean {
    return this.pool === this.pools.authenticated;
  }

  /** False also for a stream, which is in no pool. */
  get isUnauthenticated(): boolean {
    return this.pool === this.pools.unauthenticated;
  }

  /**
   * Moves the connection to the unauthenticated pool for its TLS handshake. Returns false if it must keep waiting,
   * so that a client that opens thousands of connections at once does not evict its own.
   */
  beginHandshake(now: number): boolean {
    const { unauthenticated, limits } = this.pools;
    const { members } = unauthenticated;
    // Some room remains for probes and for other addresses.
    const oldest = members.size >= 0.75 * limits.unauthenticatedMax ? members.oldestOfLargest() : undefined;
    if (oldest?.address === this.address && now < oldest.graceEndsAt) return false;
    this.markUnauthenticated();
    this.graceEndsAt = now + limits.handshakeGraceMs;
    return true;
  }

  /** Makes this the newest connection of the unauthenticated pool. */
  markUnauthenticated(): void {
    this.joinByAddress(this.pools.unauthenticated, this.pools.limits.unauthenticatedMax);
  }

  /** Moves the connection to the authenticated pool. If that is full, returns false and treats it as unauthenticated. */
  markAuthenticated(client = this.client): boolean {
    if (this.isAuthenticated && client === this.client) return true;
    const { authenticated, limits } = this.pools;
    const { members } = authenticated;
    this.release();
    if (members.size >= limits.connectionsMax && !this.socket.destroyed)
      members.victimFor(client, (other) => other.idleSince())?.evict('connections');
    if (members.size < limits.connectionsMax) this.join(authenticated, client);
    else this.markUnauthenticated();
    return this.isAuthenticated;
  }

  /** Runs `task` when the pool's queue allows it, unless the connection has left the pool. One task may wait at a time. */
  takeTurn(task: () => void): void {
    const run = () => {
      this.cancelTurn = null;
      if (!this.socket.destroyed) task();
    };
    this.cancelTurn = this.pool?.queue.add(this.client, run) ?? null;
  }

  /** Removes the connection from its pool, because it has closed or carries a stream, which has its own limit. */
  release(): void {
    this.cancelTurn?.();
    this.pool?.members.delete(this);
    this.pool = null;
    this.graceEndsAt = 0;
  }

  private join(pool: Pool, client: string): void {
    this.release();
    if (this.socket.destroyed) return;
    this.pool = pool;
    this.client = client;
    pool.members.add(client, this);
  }

  /** Joins a pool that never refuses a connection, because the newest one could be a probe or a peer. */
  private joinByAddress(pool: Pool, sizeMax: number): void {
    this.join(pool, this.address);
    if (pool.members.size > sizeMax) pool.members.oldestOfLargest()?.evict('unauthenticated');
  }

  private evict(limit: LimitName): void {
    this.release();
    this.socket.destroy();
    this.pools.countRejection(limit);
  }
}
