/**
 * Protects unauthenticated endpoints from browser-based attacks: any website that a user visits can send
 * requests to the hosts that the user can reach. Other clients do not send the browser headers and are not
 * subject to the origin check.
 *
 *   cross-origin request   detected by `Origin` or `Sec-Fetch-Site`
 *   DNS rebinding          detected by a `Host` that is not a local name, on a loopback connection
 *
 * Requests from allowed origins are accepted, and receive the CORS headers needed to read the response.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';

/** The request properties that the guard checks. A missing header is null. */
export interface RequestOrigin {
  method: string;
  host: string | null;
  origin: string | null;
  /** `Sec-Fetch-Site` and `Sec-Fetch-Mode`. */
  fetchSite: string | null;
  fetchMode: string | null;
}

/** The hosts and origins that a server accepts in addition to its own. */
export interface AllowedOrigins {
  /** Additional host names of this machine; `*` allows any. */
  allowedHosts?: readonly string[];
  /** Origins that may make cross-origin requests, such as `https://app.example`; `*` allows any. */
  allowedOrigins?: readonly string[];
}

const localName = /^(?:localhost|.+\.localhost|127(?:\.\d{1,3}){3}|\[::1\])$/i;
const localAddress = /^(?:::ffff:)?127\.|^::1$/;
const withoutPort = (host: string) => host.replace(/:\d*$/, '');

/** Whether the connection's local address is a loopback address. */
export function isLoopback(socket: Socket): boolean {
  return localAddress.test(socket.localAddress ?? '');
}

export function getRequestOrigin({ method = '', headers }: IncomingMessage): RequestOrigin {
  const { host = null, origin = null } = headers;
  const field = (name: string) => headers[name]?.toString() ?? null;
  return { method, host, origin, fetchSite: field('sec-fetch-site'), fetchMode: field('sec-fetch-mode') };
}

/** Whether the request is cross-origin, regardless of whether that origin is allowed. */
export function isCrossOrigin({ host, origin }: Pick<RequestOrigin, 'host' | 'origin'>): boolean {
  return origin !== null && origin.replace(/^https?:\/\//, '') !== host;
}

const crossOriginMessage =
  'Cross-origin requests are not allowed. To allow an origin, add it to --allowed-origins.';
const preflightSeconds = '7200';

/**
 * Returns the headers that a CORS preflight response needs in addition to those from `corsHeaders`.
 *
 * @param methods - The allowed HTTP methods, separated by commas.
 */
export function preflightHeaders(methods: string): string[] {
  return [
    ...['Access-Control-Allow-Methods', methods],
    // The wildcard does not cover `Authorization`.
    ...['Access-Control-Allow-Headers', 'Authorization, *'],
    ...['Access-Control-Max-Age', preflightSeconds],
  ];
}

export class OriginGuard {
  private readonly allowed: ReadonlySet<string>;
  /** The last accepted `Host`. It is cached because most clients send the same value. */
  private lastAcceptedHost = '';
  private readonly origins: ReadonlySet<string>;

  constructor({ allowedHosts = [], allowedOrigins = [] }: AllowedOrigins) {
    this.allowed = new Set(allowedHosts.map((host) => host.toLowerCase()));
    this.origins = new Set(allowedOrigins.map((origin) => origin.toLowerCase()));
  }

  /**
   * Returns the CORS response headers for `origin`, as a flat list of alternating names and values. The list
   * is empty if the origin is not allowed.
   *
   * `Access-Control-Expose-Headers` is set to `*`. Browsers honor that wildcard only for requests without
   * cookies, and Kvorum uses none.
   */
  corsHeaders(origin: string | null): readonly string[] {
    if (origin === null || !this.isAllowed(origin)) return [];
    return ['Access-Control-Allow-Origin', origin, 'Access-Control-Expose-Headers', '*', 'Vary', 'Origin'];
  }

  /** Whether the request is a CORS preflight from an allowed origin. */
  isPreflight({ method, origin }: RequestOrigin): boolean {
    return method === 'OPTIONS' && origin !== null && this.isAllowed(origin);
  }

  private isAllowed(origin: string): boolean {
    return this.origins.size > 0 && (this.origins.has(origin) || this.origins.has('*'));
  }

  /**
   * Checks a request for DNS rebinding and for a disallowed origin. Returns the error message, or '' if the
   * request is allowed. The `Host` header is checked only if `isLocal` is true, which means that the request
   * arrived on a loopback address.
   */
  rejectionReason(requestOrigin: RequestOrigin, isLocal: boolean): string {
    const { host, origin, fetchSite } = requestOrigin;
    if (isLocal && host !== null && host !== this.lastAcceptedHost) {
      if (!this.isAllowedHost(host)) {
        return `The host '${host.slice(0, 100)}' is not allowed. To allow it, add it to --allowed-hosts.`;
      }
      this.lastAcceptedHost = host;
    }
    if (origin === null && fetchSite === null) return '';
    if (origin !== null && this.isAllowed(origin)) return '';
    return this.isCrossSite(requestOrigin) ? crossOriginMessage : '';
  }

  private isAllowedHost(host: string): boolean {
    const name = withoutPort(host).toLowerCase();
    return localName.test(name) || this.allowed.has(name) || this.allowed.has('*');
  }

  private isCrossSite(requestOrigin: RequestOrigin): boolean {
    const { method, fetchSite, fetchMode } = requestOrigin;
    // Allow navigation: following a link changes nothing and shows the response only to the user.
    if (fetchMode === 'navigate' && (method === 'GET' || method === 'HEAD')) return false;
    if (fetchSite === 'cross-site') return true;
    return isCrossOrigin(requestOrigin);
  }
}
