/** Authorization for requests served by Express. */
import type { Express, Request } from 'express';
import { KvorumError } from '../../../core/errors.js';
import { isLoopback } from '../../../platform/http/browser-guard.js';
import type { LocalDoor } from '../../../platform/http/pod-door.js';
import { requestIdField } from '../../../platform/http/reply.js';
import { usableRequestId } from '../request-identity.js';
import type { Call } from '../calls.js';
import type { Gate, Visit } from './gate.js';

/**
 * Authorizes and admits a request, and audits it when its response ends or its connection closes.
 *
 * @returns The request's identity, for further checks by the gate.
 * @throws KvorumError if the request is rejected.
 */
export function permit(gate: Gate | null, request: Request, call: Call): Visit {
  const { res: response, socket } = request;
  const visit: Visit = {
    memory: { authorization: null, client: null },
    authorization: gate === null ? null : authorizationOf(request),
    requestId: usableRequestId(request.get(requestIdField) ?? null),
    address: socket.remoteAddress ?? '',
    isLocal: isLocal(request),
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
export function noteLocal(app: Express, door: LocalDoor): void {
  app.use(({ socket, headers }, { locals }, next) => {
    const { host = null, origin = null } = headers;
    const isForwarded = headers.forwarded !== undefined || headers['x-forwarded-for'] !== undefined;
    locals.isLocal = door.admits(isLoopback(socket), { isForwarded, host, origin });
    next();
  });
}

export function isLocal({ res }: Request): boolean {
  return res?.locals.isLocal === true;
}

/**
 * Returns the `Authorization` header, or null if it is absent. Throws `malformed-header` if it is repeated.
 */
export function authorizationOf(request: Request): string | null {
  // `request.headers` would silently keep only the first of several.
  const [authorization = null, ...others] = request.headersDistinct.authorization ?? [];
  if (others.length === 0) return authorization;
  throw new KvorumError('malformed-header', 'Authorization is given more than once');
}
