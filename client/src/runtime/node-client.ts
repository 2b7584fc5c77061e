/** Sends requests with `node:http` and `node:https`, which take a fraction of the CPU time of `fetch`. */
import {
  certificateError,
  failUnsent,
  type HttpClient,
  type HttpRequest,
  type ResponseHandler,
} from '../transport/http-client.js';
import type { FailedAttempt } from '../transport/retry-policy.js';
import { credentialFailure } from '../transport/token-source.js';
import { fileCacheMs } from './credential-file.js';
import { nodeModule, type NodeAgent, type NodeHttp, type NodeResponse } from './node-modules.js';
import { sharedLookup } from './shared-lookup.js';

interface Origin {
  module: NodeHttp;
  agent: NodeAgent;
  isSecure: boolean;
  host: string;
  port: string;
  pathPrefix: string;
}

/**
 * How long an idle connection is kept, in milliseconds. Workers and most proxies keep it longer, so a request
 * is rarely sent on a connection that the server is closing.
 */
const idleTimeoutMs = 30_000;

/**
 * The connection pools, shared by all clients. An agent keeps connections with different CAs apart, and its
 * idle connections do not keep the process alive.
 */
const agents = new Map<NodeHttp, NodeAgent>();

/** @param readCa - Returns the CA certificates to trust, or an empty string for the default trust store. */
export function createNodeClient(readCa: () => string): HttpClient {
  const origins = new Map<string, Origin>();
  const trust = new Trust(readCa);
  const client: HttpClient = (endpoint, request, handler) => {
    let origin = origins.get(endpoint);
    if (origin === undefined) origins.set(endpoint, (origin = parseOrigin(endpoint)));
    let ca: string;
    try {
      ca = origin.isSecure ? trust.current() : '';
    } catch (cause) {
      return failUnsent(handler, credentialFailure(cause));
    }
    try {
      return send(origin, ca, trust, request, handler);
    } catch (cause) {
      return failUnsent(handler, { type: 'unsendable', cause });
    }
  };
  return Object.assign(client, { closeIdleConnections });
}

function closeIdleConnections(endpoint: string): void {
  const { agent, host, port, isSecure } = parseOrigin(endpoint);
  const prefix = `${host}:${port || (isSecure ? 443 : 80)}:`;
  for (const [name, sockets] of Object.entries(agent.freeSockets))
    if (name.startsWith(prefix)) for (const socket of sockets) socket.destroy();
}

function send(origin: Origin, ca: string, trust: Trust, request: HttpRequest, handler: ResponseHandler) {
  const { module, agent, host, port, isSecure } = origin;
  const { method, headers, body } = request;
  const path = origin.pathPrefix + request.target;
  const sent = module.request({ agent, host, port, method, path, headers, ca: ca === '' ? undefined : ca });
  // On an established connection, a reset does not show whether the server has read the request. That
  // includes an idle connection that the server has just closed, so the outcome is then unknown.
  let isConnected = sent.reusedSocket;
  if (!isConnected) {
    sent.on('socket', (socket) => {
      isConnected = sent.reusedSocket;
      if (!isConnected) socket.once(isSecure ? 'secureConnect' : 'connect', () => (isConnected = true));
    });
  }
  sent.on('response', (response) => {
    if (isSecure) trust.hasConnected = true;
    receive(response, handler);
  });
  sent.on('error', (cause) => {
    if (isConnected) handler.onFailure({ type: 'broken', cause });
    else if (certificateError.test(cause.code ?? '')) handler.onFailure(trust.reject(ca, cause));
    else handler.onFailure({ type: 'refused', cause });
  });
  sent.end(typeof body === 'object' ? new Uint8Array(body.buffer, body.byteOffset, body.byteLength) : body);
  return () => sent.destroy();
}

function receive(response: NodeResponse, handler: ResponseHandler): void {
  const { statusCode: status, headers } = response;
  handler.onHead({ status, headers: { get: (name) => headers[name] ?? null } });
  response.on('data', (chunk) => handler.onData(chunk));
  response.on('end', () => handler.onEnd());
  response.on('error', (cause) => handler.onFailure({ type: 'broken', cause }));
}

function parseOrigin(endpoint: string): Origin {
  const { protocol, hostname, port, pathname } = new URL(endpoint);
  const isSecure = protocol === 'https:';
  const module = nodeModule(isSecure ? 'node:https' : 'node:http');
  if (module === undefined) throw new Error('The runtime does not provide node:http');
  // Certificates are verified even with NODE_TLS_REJECT_UNAUTHORIZED=0.
  const options = { keepAlive: true, timeout: idleTimeoutMs, lookup: sharedLookup, rejectUnauthorized: true };
  const agent = agents.get(module) ?? new module.Agent(options);
  agents.set(module, agent);
  const host = hostname.replace(/^\[|\]$/g, '');
  return { module, agent, isSecure, host, port, pathPrefix: pathname.replace(/\/$/, '') };
}

/** The CA certificates of one client. */
class Trust {
  /** Whether a server has ever passed certificate validation. */
  hasConnected = false;
  private ca = '';
  private readAt = -Infinity;

  constructor(private readonly readCa: () => string) {}

  /** @throws InvalidRequestError if the CA file cannot be read. */
  current(): string {
    const now = performance.now();
    if (now - this.readAt > fileCacheMs) {
      this.ca = this.readCa();
      this.readAt = now;
    }
    return this.ca;
  }

  /**
   * Reloads the file after a certificate error with the certificates `used`, and classifies the error.
   *
   * The error is retried if the file has changed, or if it has worked before: during a rotation, the server can
   * get its new certificate before the file is updated. Otherwise the client is misconfigured.
   */
  reject(used: string, cause: Error): FailedAttempt {
    this.readAt = -Infinity;
    try {
      const ca = this.current();
      if (ca === '') return { type: 'untrusted', cause };
      const detail = `The server certificate is not trusted by the CA file: ${cause.message}.`;
      return { type: this.hasConnected || ca !== used ? 'refused' : 'untrusted', cause, detail };
    } catch (error) {
      return credentialFailure(error);
    }
  }
}
