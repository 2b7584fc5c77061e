/**
 * The gate by tokens and rules. It is closed until it has rules, and what it was told last counts: whoever
 * waits or watches is looked at again with every change.
 *
 *   open       everybody may do everything
 *   observe    the same, and it is counted and written down who would be refused
 *   enforce    who may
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
  /** The header field is that of a process of this cluster. */
  isOwn(authorization: string): boolean;
  audit: AuditSink;
  /** How somebody gets a token, as a sentence. */
  help?: string;
  /** Milliseconds since 1970. */
  wall?: () => number;
  /** Monotonic milliseconds. */
  now?: () => number;
  /** Of the cluster, among whom limits are shared; one if it is not said. */
  workers?: () => number;
}

const usualHelp =
  "'kvorum token new' makes one, and whoever runs the store adds its hash to the file given with --access.";

/** How often an import checks whether the audit log has caught up. */
const auditPollMs = 50;

const localClient = unlimited(localPerson);

export class AccessGate implements Gate {
  /** Null while nobody knows who may do what. */
  private mode: AuthMode | null = null;
  private readonly clients: KnownClients;
  private readonly watchers: (() => void)[] = [];
  private readonly auditor: Auditor;
  /** In `observe`: requests that would have been refused, and why. */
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
    return this.mode === 'open';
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
    if (this.mode === 'open') return;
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
    const isObserved = this.mode === 'observe';
    this.auditor.denied(client.subject, visit, call, { need, status: error.kind.status, isObserved });
    if (!isObserved) throw error;
    this.wouldRefuse.forbidden += 1;
  }

  permits({ client }: Visit, need: Need): boolean {
    return this.mode === 'open' || this.mode === 'observe' || client?.rights.lacking([need]) === null;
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
    if (this.mode === 'open') return 0;
    return this.auditor.isBacklogged ? auditPollMs : this.byteDelayMs(visit);
  }

  private byteDelayMs({ client }: Visit): number {
    return this.mode === 'enforce' ? (client?.allowance?.byteDelayMs ?? 0) : 0;
  }

  private refuseStranger(visit: Visit, call: Call, error: unknown): void {
    const isObserved = this.mode === 'observe';
    if (!(error instanceof KvorumError)) throw error;
    // Until its token has been checked nothing is known of the client.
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
    if (this.mode === 'open') return;
    this.auditor.done(() => visit.client?.subject ?? strangerName(visit.authorization), visit, call, status);
    this.charge(visit, responseBytes);
  }

  /** A token counts at the local door too: so its owner can try what it allows. */
  private clientOf({ authorization, isLocal, address, memory = newMemory() }: Visit): KnownClient {
    if (isLocal === true && authorization === null) return localClient;
    if (this.mode === null)
      throw new KvorumError('access-unknown', 'Nothing was applied: the log of the worker says why.');
    return this.clients.identify(authorization, memory, address);
  }

  identify(authorization: string | null, address: string): Identity {
    if (this.mode === 'open') return everybody;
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
  return new KvorumError('limit-reached', `Nothing was applied: rate limit exceeded for ${subject}.`);
}

function newMemory(): ClientMemory {
  return { authorization: null, client: null };
}
