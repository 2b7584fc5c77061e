/**
 * Local reverse proxy that serves the status page (from the controller) and the data browser (from the
 * workers) at one URL. It blocks other local users and cross-origin requests, because proxied requests may
 * carry the privileges of the user who started it.
 */
import { once } from 'node:events';
import { randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createNodeServer } from '../platform/http/node-server.js';
import { OriginGuard, getRequestOrigin } from '../platform/http/origin-guard.js';
import { uncachedGetInit, type AgentFetch } from './connection/http-agent-fetch.js';
import { createWorkerOrder } from './connection/worker-order.js';
import { readStreamWithLimit } from '../platform/read-stream-with-limit.js';

export interface UiProxyOptions {
  workers: readonly string[];
  /** Returns the controller URLs. Called per request, because the active controller can change. */
  controllers: () => Promise<readonly string[]>;
  fetch: AgentFetch;
  /** Returns the current token for requests to a worker that have no `Authorization` header. */
  readToken: (worker: string) => string | undefined;
}

const host = '127.0.0.1';
const maxBodyBytes = 2 ** 26;
const requestTimeoutMs = 3_000;
/** Request headers that are forwarded. */
const forwardedHeaders = [
  'accept',
  'content-type',
  'if-match',
  'if-none-match',
  'idempotency-key',
  'authorization',
];
/** Response headers that describe the upstream connection and are not forwarded. */
const hopByHopHeaders = new Set(['connection', 'keep-alive', 'transfer-encoding', 'content-length']);
const newSecret = () => randomBytes(18).toString('base64url');

export class UiProxy {
  private readonly server = createNodeServer({}, (request, response) => {
    this.handleRequest(request, response).catch(() => response.destroy());
  });
  private readonly guard = new OriginGuard({});
  private readonly session = newSecret();
  private readonly link = newSecret();
  /**
   * Single-use secret in the sign-in URL with which the CLI launches the browser. Other processes can read
   * the URL from the browser's command line, so the secret is replaced after its first use.
   */
  private singleUseLink = newSecret();
  private readonly workersInOrder: () => Promise<string[]>;
  private port = 0;

  constructor(private readonly options: UiProxyOptions) {
    this.workersInOrder = createWorkerOrder(options.workers, options.fetch, requestTimeoutMs);
  }

  /** Listens on `port`, or on any free port if it is 0. Throws if the port is in use. */
  async listen(port: number): Promise<void> {
    await once(this.server.listen(port, host), 'listening');
    ({ port: this.port } = this.server.address() as AddressInfo);
  }

  /** Reusable sign-in URL for the user to copy. */
  get address(): string {
    return `http://${host}:${this.port}/open/${this.link}`;
  }

  get singleUseAddress(): string {
    return `http://${host}:${this.port}/open/${this.singleUseLink}`;
  }

  private get cookieName(): string {
    // Cookies are shared across ports, so include the port in the name.
    return `kvorum-ui-${this.port}`;
  }

  private async handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { url: target = '/' } = request;
    const rejection = this.guard.rejectionReason(getRequestOrigin(request), true);
    if (rejection !== '') sendProblem(response, 403, rejection);
    else if (target.startsWith('/open/')) this.signIn(target.slice('/open/'.length), response);
    else if (this.isSignedIn(request)) await this.serve(target.replace(/[?#].*/, ''), request, response);
    else sendProblem(response, 403, 'Open the URL that `kvorum ui` printed.');
  }

  private isSignedIn({ headers }: IncomingMessage): boolean {
    const cookies = headers.cookie?.split(/; */) ?? [];
    return cookies.some((cookie) => secretsEqual(cookie, `${this.cookieName}=${this.session}`));
  }

  private async serve(path: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
    const isStatusPage = path === '/' || path.startsWith('/page/');
    const controllers = isStatusPage || path === '/ui/links.json' ? await this.options.controllers() : [];
    if (path === '/ui/links.json') {
      response.writeHead(200, { 'Content-Type': 'application/json', 'Cache-Control': 'no-store' });
      response.end(JSON.stringify({ livePage: controllers.length === 0 ? null : '../' }));
    } else if (!isStatusPage) {
      await this.forward(request, response, await this.workersInOrder(), this.options.readToken);
    } else if (controllers.length === 0) {
      response.writeHead(303, { Location: '/ui/' }).end();
    } else {
      await this.forward(request, response, await this.activeFirst(controllers));
    }
  }

  private signIn(secret: string, response: ServerResponse): void {
    const isSingle = secretsEqual(secret, this.singleUseLink);
    if (!isSingle && !secretsEqual(secret, this.link)) {
      sendProblem(response, 403, 'This sign-in URL is invalid or has already been used.');
      return;
    }
    if (isSingle) this.singleUseLink = newSecret();
    const cookie = `${this.cookieName}=${this.session}; Path=/; HttpOnly; SameSite=Strict`;
    response.writeHead(303, { Location: '/', 'Set-Cookie': cookie, 'Referrer-Policy': 'no-referrer' }).end();
  }

  /**
   * Returns the controller URLs with the active controller first. Standby controllers serve only a
   * placeholder instead of the status page.
   */
  private async activeFirst(controllers: readonly string[]): Promise<readonly string[]> {
    if (controllers.length < 2) return controllers;
    for (const url of controllers) {
      const signal = AbortSignal.timeout(requestTimeoutMs);
      const ring = await this.options
        .fetch(`${url}/v1/ring`, { ...uncachedGetInit, signal })
        .catch(() => null);
      if (ring?.ok === true) return [url, ...controllers.filter((other) => other !== url)];
    }
    return controllers;
  }

  /**
   * Forwards a request to the first server that responds. Retrying is safe because the UI's writes carry
   * idempotency keys.
   */
  private async forward(
    request: IncomingMessage,
    response: ServerResponse,
    servers: readonly string[],
    readToken?: UiProxyOptions['readToken'],
  ): Promise<void> {
    const body = await readStreamWithLimit(request, maxBodyBytes);
    if (body === null) {
      sendProblem(response, 413, 'The request body is too large.');
      return;
    }
    const disconnect = new AbortController();
    response.on('close', () => disconnect.abort());
    const { method = 'GET', url = '/' } = request;
    const hasBody = method !== 'GET' && method !== 'HEAD';
    const init = { ...uncachedGetInit, method, body: hasBody ? body : undefined, signal: disconnect.signal };
    for (const server of servers) {
      const requestHeaders = selectHeaders(request, readToken?.(server));
      let upstream: Response;
      try {
        upstream = await this.options.fetch(server + url, { ...init, headers: requestHeaders });
      } catch {
        if (disconnect.signal.aborted) return;
        continue;
      }
      const headers = [...upstream.headers].filter(([name]) => !hopByHopHeaders.has(name));
      response.writeHead(upstream.status, headers.flat()).flushHeaders();
      if (upstream.body === null) response.end();
      else await pipeline(Readable.fromWeb(upstream.body), response);
      return;
    }
    sendProblem(response, 503, 'The cluster is unreachable.');
  }
}

/**
 * Returns the request headers to forward. Adds `token` as a bearer token if the request has no
 * `Authorization` header. Omit `token` for requests to a controller, which needs no token and does not
 * support TLS.
 */
function selectHeaders({ headers }: IncomingMessage, token: string | undefined): Record<string, string> {
  const fields = forwardedHeaders.flatMap((name): [string, string][] => {
    const value = headers[name];
    return typeof value === 'string' ? [[name, value]] : [];
  });
  const known: Record<string, string> = token === undefined ? {} : { authorization: `Bearer ${token}` };
  return { ...known, ...Object.fromEntries(fields) };
}

function secretsEqual(given: string, secret: string): boolean {
  const [one, other] = [Buffer.from(given), Buffer.from(secret)];
  return one.length === other.length && timingSafeEqual(one, other);
}

/** Sends an error in the API's problem format, which the UI can parse. */
function sendProblem(response: ServerResponse, status: number, detail: string): void {
  response.writeHead(status, { 'Content-Type': 'application/problem+json', 'Cache-Control': 'no-store' });
  response.end(
    `${JSON.stringify({ status, code: 'ui', detail, applied: status < 500 ? 'nothing' : 'unknown' })}\n`,
  );
}
