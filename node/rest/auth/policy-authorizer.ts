/**
 * Token-based authorizer. Rejects all requests until an access policy is loaded. The latest policy always
 * applies: long polls and watches are reauthorized after every change. The policy selects one of three modes:
 *
 *   disabled     allows everything
 *   permissive   allows everything, but counts and audits requests that would be denied
 *   enforce      denies unauthorized requests
 */
import { KvorumError } from '../../../core/errors.js';
import type { CompiledPolicy } from '../../../platform/access/compiled-policy.js';
import type { AuditLevel, AuthMode } from '../../../platform/access/auth-mode.js';
import type { ApiRequest } from '../request-types.js';
import { Auditor, type AuditSink } from './auditor.js';
import {
  anonymousIdentity,
  loopbackIdentity,
  VerificationPendingError,
  type RequestAuthorizer,
  type ClientIdentity,
  type AuthenticatedClient,
  type AuthContext,
} from './authorizer.js';
import {
  Authenticator,
  unauthenticatedSubject,
  createBuiltInClient,
  type AuthenticatorOptions,
} from './authenticator.js';
import { formatPermission, isWriteRequest, requiredPermissions } from './required-permissions.js';
import { overloadedError } from '../../../core/rejections.js';

/**
 * Options of the policy authorizer. By default, it uses the system clocks, assumes a cluster of one worker,
 * and adds generic instructions for obtaining a token to authentication errors.
 */
export interface PolicyAuthorizerOptions extends Partial<AuthenticatorOptions> {
  isInternal: AuthenticatorOptions['isInternal'];
  audit: AuditSink;
}

const defaultHelp =
  "Create a token with 'kvorum token new', and have an administrator add its hash to the --access-policy-file.";

/** How often an import checks whether the audit log has caught up. */
const auditPollMs = 50;

const localClient = createBuiltInClient(loopbackIdentity);

export class PolicyAuthorizer implements RequestAuthorizer {
  /** The authentication mode of the current access policy; null until a policy has been loaded. */
  private mode: AuthMode | null = null;
  private readonly authenticator: Authenticator;
  private readonly listeners: (() => void)[] = [];
  private readonly auditor: Auditor;
  private readonly defaultAuditLevel: AuditLevel;
  /**
   * Number of requests that were allowed only because the mode is `permissive`, by the reason for which they
   * would have been denied.
   */
  readonly permissiveDenials = { unauthenticated: 0, forbidden: 0, limited: 0 };

  constructor(private readonly options: PolicyAuthorizerOptions) {
    this.auditor = new Auditor(options.audit);
    this.defaultAuditLevel = options.audit.level;
    const { help = defaultHelp, wall = Date.now, now = () => performance.now(), workers = () => 1 } = options;
    const { isInternal } = options;
    this.authenticator = new Authenticator({ isInternal, help, wall, now, workers }, () => this.changed());
  }

  get isPolicyMissing(): boolean {
    return this.mode === null;
  }

  get isOpen(): boolean {
    return this.mode === 'disabled';
  }

  adopt(rules: CompiledPolicy): void {
    this.mode = rules.mode;
    this.options.audit.level = rules.audit ?? this.defaultAuditLevel;
    this.authenticator.adopt(rules);
    this.changed();
  }

  onChange(changed: () => void): void {
    this.listeners.push(changed);
  }

  private changed(): void {
    for (const changed of this.listeners) changed();
  }

  check(auth: AuthContext, apiRequest: ApiRequest): void {
    if (this.mode === 'disabled') return;
    let client: AuthenticatedClient;
    try {
      client = this.authenticate(auth);
    } catch (error) {
      return this.denyUnauthenticated(auth, apiRequest, error);
    }
    auth.client = client;
    const permission = client.permissions.findMissing(requiredPermissions(apiRequest));
    // The permissions that a batch requires are not known until its body has been read.
    if (permission === null && !(client.permissions.isEmpty && this.mode === 'enforce')) return;
    const reason = permission === null ? 'has no permissions' : `may not ${formatPermission(permission)}`;
    const detail = `Permission denied: ${client.subject} ${reason}.`;
    const error = new KvorumError('forbidden', detail);
    const isPermissive = this.mode === 'permissive';
    const denial = { permission, status: error.kind.status, isPermissive };
    this.auditor.denied(client.subject, auth, apiRequest, denial);
    if (!isPermissive) throw error;
    this.permissiveDenials.forbidden += 1;
  }

  admit({ client = null }: AuthContext): void {
    const rateLimiter = client?.rateLimiter ?? null;
    if (client === null || rateLimiter === null) return;
    if (rateLimiter.isExhausted) {
      if (this.mode === 'enforce') throw rateLimitError(client);
      this.permissiveDenials.limited += 1;
    }
    rateLimiter.spendRequest();
  }

  start(auth: AuthContext, apiRequest: ApiRequest, bodyBytes: number): void {
    if (this.auditor.isBacklogged && isWriteRequest(apiRequest)) throw overloadedError('audit_log');
    const { client = null } = auth;
    // Concurrent uploads are all admitted before the first body is charged, so the limit is checked again.
    if (client !== null && bodyBytes > 0 && this.byteDelayMs(auth) > 0) throw rateLimitError(client);
    this.charge(auth, bodyBytes);
  }

  charge({ client }: AuthContext, bytes: number): void {
    client?.rateLimiter?.spendBytes(bytes);
  }

  delayMs(auth: AuthContext): number {
    if (this.mode === 'disabled') return 0;
    return this.auditor.isBacklogged ? auditPollMs : this.byteDelayMs(auth);
  }

  private byteDelayMs({ client }: AuthContext): number {
    return this.mode === 'enforce' ? (client?.rateLimiter?.byteDelayMs ?? 0) : 0;
  }

  private denyUnauthenticated(auth: AuthContext, apiRequest: ApiRequest, error: unknown): void {
    const isPermissive = this.mode === 'permissive';
    if (!(error instanceof KvorumError)) throw error;
    // The token has not been verified yet, so this is not an authentication failure.
    if (error instanceof VerificationPendingError || error.code === 'overloaded') {
      if (isPermissive) return;
      throw error;
    }
    const denial = { permission: null, status: error.kind.status, isPermissive };
    this.auditor.denied(unauthenticatedSubject(auth.authorization), auth, apiRequest, denial);
    if (!isPermissive) throw error;
    this.permissiveDenials.unauthenticated += 1;
  }

  complete(auth: AuthContext, apiRequest: ApiRequest, status: number | undefined, responseBytes = 0): void {
    if (this.mode === 'disabled') return;
    const subject = () => auth.client?.subject ?? unauthenticatedSubject(auth.authorization);
    this.auditor.done(subject, auth, apiRequest, status);
    this.charge(auth, responseBytes);
  }

  /**
   * Authenticates a request. If the loopback authentication bypass applies, no token is required. A token
   * that is sent anyway is still used, so that users can test its permissions.
   */
  private authenticate(auth: AuthContext): AuthenticatedClient {
    const { authorization, isLocal, address, authCache = { authorization: null, client: null } } = auth;
    if (isLocal === true && authorization === null) return localClient;
    if (this.mode === null)
      throw new KvorumError(
        'policy-not-loaded',
        'Nothing was applied: this worker has no access policy. See its log for the reason.',
      );
    return this.authenticator.identify(authorization, authCache, address);
  }

  identify(authorization: string | null, address: string): ClientIdentity {
    if (this.mode === 'disabled') return anonymousIdentity;
    return this.authenticate({ authorization, requestId: '', address });
  }

  recognize(auth: AuthContext): boolean | Promise<void> {
    if (this.mode === 'disabled') return true;
    try {
      auth.client = this.authenticate(auth);
      if (!auth.client.permissions.isEmpty) return true;
    } catch (error) {
      if (error instanceof VerificationPendingError) return error.verification;
    }
    return this.mode === 'permissive';
  }
}

function rateLimitError({ subject }: AuthenticatedClient): KvorumError {
  return new KvorumError('rate-limited', `Nothing was applied: rate limit exceeded for ${subject}.`);
}
