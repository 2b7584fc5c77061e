/**
 * Token-based authorizer. Rejects all requests until an access policy is loaded. The latest policy always
 * applies: long polls and watches are reauthorized after every change.
 *
 *   open       allows everything
 *   observe    allows everything, but counts and audits requests that would be denied
 *   enforce    denies unauthorized requests
 */
import type { RequiredPermission } from '../../../core/access/permissions.js';
import { KvorumError } from '../../../core/errors.js';
import type { CompiledPolicy } from '../../../platform/access/compiled-policy.js';
import type { AuthMode } from '../../../platform/access/auth-mode.js';
import type { ApiRequest } from '../request-types.js';
import { Auditor, type AuditSink } from './auditor.js';
import {
  anonymousIdentity,
  loopbackIdentity,
  VerificationPendingError,
  type AuthenticationCache,
  type RequestAuthorizer,
  type ClientIdentity,
  type AuthenticatedClient,
  type AuthContext,
} from './authorizer.js';
import { Authenticator, unauthenticatedSubject, createBuiltInClient } from './authenticator.js';
import { formatPermission } from './format-permissions.js';
import { isWriteRequest, requiredPermissions } from './required-permissions.js';

export interface PolicyAuthorizerOptions {
  /** Returns whether an `Authorization` header carries this cluster's internal token. */
  isOwn(authorization: string): boolean;
  audit: AuditSink;
  /** Instructions for obtaining a token, appended to authentication errors. */
  help?: string;
  /** Returns the wall-clock time, in Unix milliseconds. */
  wall?: () => number;
  /** Returns the monotonic time, in milliseconds. */
  now?: () => number;
  /** Returns the number of workers among which rate limits are divided. Defaults to 1. */
  workers?: () => number;
}

const usualHelp =
  "'kvorum token new' makes one, and whoever runs the store adds its hash to the file given with --access-policy-file.";

/** How often an import checks whether the audit log has caught up. */
const auditPollMs = 50;

const localClient = createBuiltInClient(loopbackIdentity);

export class PolicyAuthorizer implements RequestAuthorizer {
  /** Null until an access policy has been loaded. */
  private mode: AuthMode | null = null;
  private readonly clients: Authenticator;
  private readonly watchers: (() => void)[] = [];
  private readonly auditor: Auditor;
  /** Number of requests that `observe` mode would have denied, by reason. */
  readonly wouldRefuse = { unauthenticated: 0, forbidden: 0, limited: 0 };

  constructor(private readonly options: PolicyAuthorizerOptions) {
    this.auditor = new Auditor(options.audit);
    const { help = usualHelp, wall = Date.now, now = () => performance.now(), workers = () => 1 } = options;
    const isOwn = (authorization: string) => options.isOwn(authorization);
    this.clients = new Authenticator({ isOwn, help, wall, now, workers }, () => this.changed());
  }

  get isClosed(): boolean {
    return this.mode === null;
  }

  get isOpen(): boolean {
    return this.mode === 'disabled';
  }

  adopt(rules: CompiledPolicy): void {
    this.mode = rules.mode;
    if (rules.audit !== undefined) this.options.audit.level = rules.audit;
    this.clients.adopt(rules);
    this.changed();
  }

  onChange(changed: () => void): void {
    this.watchers.push(changed);
  }

  private changed(): void {
    for (const changed of this.watchers) changed();
  }

  check(visit: AuthContext, call: ApiRequest): void {
    if (this.mode === 'disabled') return;
    let client: AuthenticatedClient;
    try {
      client = this.clientOf(visit);
    } catch (error) {
      return this.refuseStranger(visit, call, error);
    }
    visit.client = client;
    const need = client.rights.lacking(requiredPermissions(call));
    if (need === null) return;
    const error = new KvorumError(
      'forbidden',
      `You are ${client.subject}, who may not ${formatPermission(need)}.`,
    );
    const isObserved = this.mode === 'permissive';
    this.auditor.denied(client.subject, visit, call, { need, status: error.kind.status, isObserved });
    if (!isObserved) throw error;
    this.wouldRefuse.forbidden += 1;
  }

  permits({ client }: AuthContext, need: RequiredPermission): boolean {
    return this.mode === 'disabled' || this.mode === 'permissive' || client?.rights.lacking([need]) === null;
  }

  admit({ client = null }: AuthContext): void {
    const allowance = client?.allowance ?? null;
    if (client === null || allowance === null) return;
    if (allowance.isUsedUp) {
      if (this.mode === 'enforce') throw limitReached(client);
      this.wouldRefuse.limited += 1;
    }
    allowance.spendRequest();
  }

  start(visit: AuthContext, call: ApiRequest, bodyBytes: number): void {
    if (this.auditor.isBacklogged && isWriteRequest(call))
      throw new KvorumError('overloaded', 'Nothing was applied: the audit log is full. Retry later.');
    const { client = null } = visit;
    // Concurrent uploads are all admitted before the first body is charged, so the limit is checked again.
    if (client !== null && bodyBytes > 0 && this.byteDelayMs(visit) > 0) throw limitReached(client);
    this.charge(visit, bodyBytes);
  }

  charge({ client }: AuthContext, bytes: number): void {
    client?.allowance?.spendBytes(bytes);
  }

  delayMs(visit: AuthContext): number {
    if (this.mode === 'disabled') return 0;
    return this.auditor.isBacklogged ? auditPollMs : this.byteDelayMs(visit);
  }

  private byteDelayMs({ client }: AuthContext): number {
    return this.mode === 'enforce' ? (client?.allowance?.byteDelayMs ?? 0) : 0;
  }

  private refuseStranger(visit: AuthContext, call: ApiRequest, error: unknown): void {
    const isObserved = this.mode === 'permissive';
    if (!(error instanceof KvorumError)) throw error;
    // The token has not been verified yet, so this is not an authentication failure.
    if (error instanceof VerificationPendingError || error.code === 'overloaded') {
      if (isObserved) return;
      throw error;
    }
    const { status } = error.kind;
    this.auditor.denied(unauthenticatedSubject(visit.authorization), visit, call, {
      need: null,
      status,
      isObserved,
    });
    if (!isObserved) throw error;
    this.wouldRefuse.unauthenticated += 1;
  }

  answered(visit: AuthContext, call: ApiRequest, status: number | undefined, responseBytes = 0): void {
    if (this.mode === 'disabled') return;
    this.auditor.done(
      () => visit.client?.subject ?? unauthenticatedSubject(visit.authorization),
      visit,
      call,
      status,
    );
    this.charge(visit, responseBytes);
  }

  /**
   * Authenticates a request. A token overrides the loopback bypass, so that users can test its permissions.
   */
  private clientOf({
    authorization,
    isLocal,
    address,
    memory = newMemory(),
  }: AuthContext): AuthenticatedClient {
    if (isLocal === true && authorization === null) return localClient;
    if (this.mode === null)
      throw new KvorumError('policy-not-loaded', 'Nothing was applied: the log of the worker says why.');
    return this.clients.identify(authorization, memory, address);
  }

  identify(authorization: string | null, address: string): ClientIdentity {
    if (this.mode === 'disabled') return anonymousIdentity;
    return this.clientOf({ authorization, requestId: '', address });
  }

  async proved(authorization: string | null, address: string): Promise<void> {
    try {
      this.identify(authorization, address);
    } catch (error) {
      if (error instanceof VerificationPendingError) await error.proof;
    }
  }
}

function limitReached({ subject }: AuthenticatedClient): KvorumError {
  return new KvorumError('rate-limited', `Nothing was applied: rate limit exceeded for ${subject}.`);
}

function newMemory(): AuthenticationCache {
  return { authorization: null, client: null };
}
