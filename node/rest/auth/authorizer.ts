/** Authorizer interface and client identity types. Without an authorizer, all requests are allowed. */
import { KvorumError } from '../../../core/errors.js';
import { accessVerbs, type Permissions } from '../../../core/access/permissions.js';
import type { AccessRule } from '../../../platform/access/policy-parser.js';
import type { VerifiedClaims } from '../../../platform/access/jwt-verifier.js';
import type { ApiRequest } from '../request-types.js';
import type { ClientRateLimiter } from './token-bucket.js';

export interface ClientIdentity {
  /** Human-readable name of the authenticated identity. */
  subject: string;
  /** Names of the access policies that apply to this identity. */
  access: readonly string[];
  rules: readonly AccessRule[];
}

/** Identity of all clients when authentication is disabled. */
export const anonymousIdentity: ClientIdentity = {
  subject: 'anonymous',
  access: [],
  rules: [{ keys: ['*'], verbs: accessVerbs }],
};

/**
 * A client whose credential was accepted, with the permissions and rate limits that the access policy gives
 * it.
 */
export interface AuthenticatedClient extends ClientIdentity {
  permissions: Permissions;
  /** Generation of the access policy from which this client's permissions were derived. */
  generation: number;
  /** Expiry time of the credential, in Unix milliseconds. */
  expiresAt: number;
  /** Verified token claims, or null if the credential is not a signed token. */
  signed: VerifiedClaims | null;
  /** Rate limit state, or null if the client is unlimited. */
  rateLimiter: ClientRateLimiter | null;
}

/** Identity of a client that uses the loopback authentication bypass without a token. */
export const loopbackIdentity = { ...anonymousIdentity, subject: 'a loopback client in the pod' };

/** Per-connection cache of the last `Authorization` header and the client that it identified. */
export interface AuthenticationCache {
  authorization: string | null;
  client: AuthenticatedClient | null;
}

/** The authentication context of one request. */
export interface AuthContext {
  /** The `Authorization` header, or null if it is absent. */
  authorization: string | null;
  /**
   * Whether the request may skip authentication because it arrived on the pod's loopback port, as with
   * `kubectl port-forward`. Kubernetes has already authorized such access.
   */
  isLocal?: boolean;
  /** The request ID, or an empty string if there is none. */
  requestId: string;
  /** Remote address of the connection. */
  address: string;
  /** Cache used by the authorizer, because requests on a connection usually come from the same client. */
  authCache?: AuthenticationCache;
  /**
   * The authenticated client, set by {@link RequestAuthorizer.check}. Rate limits and audit records use this
   * client even if its token expires or is revoked before the request completes.
   */
  client?: AuthenticatedClient | null;
}

export interface RequestAuthorizer {
  /** Whether authentication is disabled. */
  readonly isOpen: boolean;
  /**
   * Authenticates the client and checks that it has the permissions for a request. The call does not count
   * against rate limits, so it may be repeated for the same request.
   *
   * @throws KvorumError if authentication fails or a required permission is missing.
   */
  check(auth: AuthContext, apiRequest: ApiRequest): void;
  /**
   * Charges one request to the client's rate limit. Call once per request, after {@link check}.
   *
   * @throws KvorumError `rate-limited` if the limit is exhausted.
   */
  admit(auth: AuthContext): void;
  /**
   * Counts the request body against the client's byte rate limit. Call it once per request, immediately
   * before executing the request.
   *
   * @throws KvorumError `rate-limited` if the byte limit is exhausted, or `overloaded` if the request is a
   *   write that the audit log has no capacity to record.
   */
  start(auth: AuthContext, apiRequest: ApiRequest, bodyBytes: number): void;
  /** Counts `bytes` of a streamed request body against the client's rate limit. */
  charge(auth: AuthContext, bytes: number): void;
  /**
   * Returns how long a streaming upload, such as an import, must pause before more of its body is read, in
   * milliseconds. Returns 0 if it may continue now.
   */
  delayMs(auth: AuthContext): number;
  /**
   * Writes the audit record of a completed request, and counts its response body against the client's rate
   * limit. Call it even if the client has disconnected.
   *
   * @param status - The HTTP status; undefined if there is none, as for a row of an import.
   */
  complete(auth: AuthContext, request: ApiRequest, status: number | undefined, responseBytes?: number): void;
  /** Authenticates the client at `address`. Throws `KvorumError` if the credential is not accepted. */
  identify(authorization: string | null, address: string): ClientIdentity;
  /**
   * Returns whether the caller has any permission or needs none, and sets `auth.client`. While its token is being
   * verified, returns a promise instead, after which the call must be repeated. The promise never rejects.
   */
  recognize(auth: AuthContext): boolean | Promise<void>;
  /** Registers a callback that runs whenever permissions may have changed. */
  onChange(changed: () => void): void;
}

/** Thrown while a token's signature is being verified. Repeat the check after `verification` resolves. */
export class VerificationPendingError extends KvorumError {
  constructor(readonly verification: Promise<void>) {
    super('unauthenticated', 'Nothing was applied. The token is still being verified. Retry the request.');
  }
}

/** Returns the identity to which work is charged: the authenticated subject, or else the remote address. */
export function clientNameOf({ client, address }: Pick<AuthContext, 'client' | 'address'>): string {
  const subject = client?.subject ?? anonymousIdentity.subject;
  return subject === anonymousIdentity.subject ? address : subject;
}
