/**
 * Token-based authorizer. Rejects all requests until an access policy is loaded. The latest policy always
 * applies: long polls and watches are reauthorized after every change.
 *
 *   open       allows everything
 *   observe    allows everything, but counts and audits requests that would be denied
 *   enforce    denies unauthorized requests
 */
import type { Need } from '../../../core/access/rights.js';
import { KvorumError } from '../../../core/errors.js';
import type { AccessRules } from '../../../platform/access/access-rules.js';
import type { AuthMode } from '../../../platform/access/auth-mode.js';
import type { Call } from '../calls.js';
import { Auditor } from './auditor.js';
import type { AuditSink } from './auditor.js';
import { everybody, localPerson, NotProvedYet } from './gate.js';
import type { ClientMemory, Gate, Identity, KnownClient, Visit } from './gate.js';
import { KnownClients, strangerName, unlimited } from './known-clients.js';
import { needText } from './need-text.js';
import { mayWrite, needsOf } from './needs.js';

export interface AccessGateOptions {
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

const localClient = unlimited(localPerson);

export class AccessGate implements Gate {
  /** Null until an access policy has been loaded. */
  private mode: AuthMode | null = null;
  private readonly clients: KnownClients;
  private readonly watchers: (() => void)[] = [];
  private readonly auditor: Auditor;
  /** Number of requests that `observe` mode would have denied, by reason. */
  readonly wouldRefuse = { unauthenticated: 0, forbidden: 0, limited: 0 };

  constructor(private readonly options: AccessGateOptions) {
    this.auditor = new Auditor(options.audit);
    const { help = usualHelp, wall = Date.now, now = () => performance.now(), workers = () => 1 } = options;
    const isOwn = (authorization: string) => options.isOwn(authorization);
    this.clients = new KnownClients({ isOwn, help, wall, now, workers }, () => this.changed());
  }

  get isClosed(): boolean {
    return this.mode === null;
  }

  get isOpen(): boolean {
    return this.mode === 'disabled';
  }

  adopt(rules: AccessRules): void {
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

  check(visit: Visit, call: Call): void {
    if (this.mode === 'disabled') return;
    let client: KnownClient;
    try {
      client = this.clientOf(visit);
    } catch (error) {
      return this.refuseStranger(visit, call, error);
    }
    visit.client = client;
    const need = client.rights.lacking(needsOf(call));
    if (need === null) return;
    const error = new KvorumError('forbidden', `You are ${client.subject}, who may not ${needText(need)}.`);
    const isObserved = this.mode === 'permissive';
    this.auditor.denied(client.subject, visit, call, { need, status: error.kind.status, isObserved });
    if (!isObserved) throw error;
    this.wouldRefuse.forbidden += 1;
  }

  permits({ client }: Visit, need: Need): boolean {
    return this.mode === 'disabled' || this.mode === 'permissive' || client?.rights.lacking([need]) === null;
  }

  admit({ client = null }: Visit): void {
    const allowance = client?.allowance ?? null;
    if (client === null || allowance === null) return;
    if (allowance.isUsedUp) {
      if (this.mode === 'enforce') throw limitReached(client);
      this.wouldRefuse.limited += 1;
    }
    allowance.spendRequest();
  }

  start(visit: Visit, call: Call, bodyBytes: number): void {
    if (this.auditor.isBacklogged && mayWrite(call))
      throw new KvorumError('overloaded', 'Nothing was applied: the audit log is full. Retry later.');
    const { client = null } = visit;
    // Concurrent uploads are all admitted before the first body is charged, so the limit is checked again.
    if (client !== null && bodyBytes > 0 && this.byteDelayMs(visit) > 0) throw limitReached(client);
    this.charge(visit, bodyBytes);
  }

  charge({ client }: Visit, bytes: number): void {
    client?.allowance?.spendBytes(bytes);
  }

  delayMs(visit: Visit): number {
    if (this.mode === 'disabled') return 0;
    return this.auditor.isBacklogged ? auditPollMs : this.byteDelayMs(visit);
  }

  private byteDelayMs({ client }: Visit): number {
    return this.mode === 'enforce' ? (client?.allowance?.byteDelayMs ?? 0) : 0;
  }

  private refuseStranger(visit: Visit, call: Call, error: unknown): void {
    const isObserved = this.mode === 'permissive';
    if (!(error instanceof KvorumError)) throw error;
    // The token has not been verified yet, so this is not an authentication failure.
    if (error instanceof NotProvedYet || error.code === 'overloaded') {
      if (isObserved) return;
      throw error;
    }
    const { status } = error.kind;
    this.auditor.denied(strangerName(visit.authorization), visit, call, { need: null, status, isObserved });
    if (!isObserved) throw error;
    this.wouldRefuse.unauthenticated += 1;
  }

  answered(visit: Visit, call: Call, status: number | undefined, responseBytes = 0): void {
    if (this.mode === 'disabled') return;
    this.auditor.done(() => visit.client?.subject ?? strangerName(visit.authorization), visit, call, status);
    this.charge(visit, responseBytes);
  }

  /**
   * Authenticates a request. A token overrides the loopback bypass, so that users can test its permissions.
   */
  private clientOf({ authorization, isLocal, address, memory = newMemory() }: Visit): KnownClient {
    if (isLocal === true && authorization === null) return localClient;
    if (this.mode === null)
      throw new KvorumError('policy-not-loaded', 'Nothing was applied: the log of the worker says why.');
    return this.clients.identify(authorization, memory, address);
  }

  identify(authorization: string | null, address: string): Identity {
    if (this.mode === 'disabled') return everybody;
    return this.clientOf({ authorization, requestId: '', address });
  }

  async proved(authorization: string | null, address: string): Promise<void> {
    try {
      this.identify(authorization, address);
    } catch (error) {
      if (error instanceof NotProvedYet) await error.proof;
    }
  }
}

function limitReached({ subject }: KnownClient): KvorumError {
  return new KvorumError('rate-limited', `Nothing was applied: rate limit exceeded for ${subject}.`);
}

function newMemory(): ClientMemory {
  return { authorization: null, client: null };
}
