/** Authorization for requests served by Express. */
import type { Express, Request } from 'express';
import { KvorumError } from '../../../core/errors.js';
import { isLoopback } from '../../../platform/http/origin-guard.js';
import type { LoopbackBypass } from '../../../platform/http/loopback-bypass.js';
import { requestIdHeader } from '../../../platform/http/response.js';
import { sanitizeRequestId } from '../request-id.js';
import type { ApiRequest } from '../request-types.js';
import type { RequestAuthorizer, AuthContext } from './authorizer.js';

/**
 * Authorizes and admits a request, and audits it when its response ends or its connection closes.
 *
 * @returns The request's identity, for further checks by the gate.
 * @throws KvorumError if the request is rejected.
 */
export function authorizeRequest(
  gate: RequestAuthorizer | null,
  request: Request,
  call: ApiRequest,
): AuthContext {
  const { res: response, socket } = request;
  const visit: AuthContext = {
    memory: { authorization: null, client: null },
    authorization: gate === null ? null : getAuthorizationHeader(request),
    requestId: sanitizeRequestId(request.get(requestIdHeader) ?? null),
    address: socket.remoteAddress ?? '',
    isLocal: usesLoopbackBypass(request),
  };
  if (gate === null || gate.isOpen) return visit;
  gate.check(visit, call);
  gate.admit(visit);
  gate.start(visit, call, 0);
  const record = () => gate.answered(visit, call, response?.headersSent ? response.statusCode : undefined);
  if (socket.destroyed) record();
  else response?.once('close', record);
  return visit;
}

/**
 * Installs middleware that records whether the loopback authentication bypass applies. Call before adding
 * routes.
 */
export function installLoopbackDetection(app: Express, door: LoopbackBypass): void {
  app.use(({ socket, headers }, { locals }, next) => {
    const { host = null, origin = null } = headers;
    const isForwarded = headers.forwarded !== undefined || headers['x-forwarded-for'] !== undefined;
    locals.isLocal = door.admits(isLoopback(socket), { isForwarded, host, origin });
    next();
  });
}

export function usesLoopbackBypass({ res }: Request): boolean {
  return res?.locals.isLocal === true;
}

/**
 * Returns the `Authorization` header, or null if it is absent. Throws `malformed-header` if it is repeated.
 */
export function getAuthorizationHeader(request: Request): string | null {
  // `request.headers` would silently keep only the first of several.
  const [authorization = null, ...others] = request.headersDistinct.authorization ?? [];
  if (others.length === 0) return authorization;
  throw new KvorumError('malformed-header', 'Authorization is given more than once');
}
