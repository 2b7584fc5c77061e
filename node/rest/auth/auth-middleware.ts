/** Authorization for requests served by Express. */
import type { Express, Request } from 'express';
import { KvorumError } from '../../../core/errors.js';
import type { LoopbackAuthBypass } from '../../../platform/http/loopback-auth-bypass.js';
import { requestIdHeader } from '../../../platform/http/response.js';
import { sanitizeRequestId } from '../request-id.js';
import type { ApiRequest } from '../request-types.js';
import type { RequestAuthorizer, AuthContext } from './authorizer.js';
import { isOnLoopbackPort } from '../../../platform/admission/http-protocol.js';

/**
 * Authorizes an Express request and charges it to the client's rate limit. The request is audited when its
 * response ends or its connection closes.
 *
 * @returns The request's authentication context, for further checks by the authorizer.
 * @throws KvorumError if the request is rejected.
 */
export function authorizeRequest(
  authorizer: RequestAuthorizer | null,
  request: Request,
  apiRequest: ApiRequest,
): AuthContext {
  const { res: response, socket } = request;
  const auth: AuthContext = {
    authCache: { authorization: null, client: null },
    authorization: authorizer === null ? null : getAuthorizationHeader(request),
    requestId: sanitizeRequestId(request.get(requestIdHeader) ?? null),
    address: socket.remoteAddress ?? '',
    isLocal: usesLoopbackAuthBypass(request),
  };
  if (authorizer === null || authorizer.isOpen) return auth;
  authorizer.check(auth, apiRequest);
  authorizer.admit(auth);
  authorizer.start(auth, apiRequest, 0);
  const record = () =>
    authorizer.complete(auth, apiRequest, response?.headersSent ? response.statusCode : undefined);
  if (socket.destroyed) record();
  else response?.once('close', record);
  return auth;
}

/**
 * Installs middleware that records whether the loopback authentication bypass applies. Call before adding
 * routes.
 */
export function installLoopbackDetection(app: Express, loopbackBypass: LoopbackAuthBypass): void {
  app.use((request, { locals }, next) => {
    const { headers } = request;
    const { host = null, origin = null } = headers;
    const isForwarded = headers.forwarded !== undefined || headers['x-forwarded-for'] !== undefined;
    locals.isLocal = loopbackBypass.allows(isOnLoopbackPort(request), { isForwarded, host, origin });
    next();
  });
}

export function usesLoopbackAuthBypass({ res }: Request): boolean {
  return res?.locals.isLocal === true;
}

/**
 * Returns the `Authorization` header, or null if it is absent. Throws `malformed-header` if it is repeated.
 */
export function getAuthorizationHeader(request: Request): string | null {
  // `request.headers` would silently keep only the first of several.
  const [authorization = null, ...others] = request.headersDistinct.authorization ?? [];
  if (others.length === 0) return authorization;
  throw new KvorumError('malformed-header', 'The Authorization header is repeated.');
}
