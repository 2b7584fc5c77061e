/**
 * Authenticates bearer tokens, by hash lookup or signature verification. Results are cached until the token
 * expires or the access policy changes.
 */
import { Permissions } from '../../../core/access/permissions.js';
import { KvorumError } from '../../../core/errors.js';
import { compileRule, type AccessRule, type AccessGrant } from '../../../platform/access/policy-parser.js';
import type { CompiledPolicy } from '../../../platform/access/compiled-policy.js';
import { namespacePlaceholder } from '../../../platform/access/key-pattern.js';
import {
  JwtVerifier,
  TokenRejectedError,
  type VerifiedClaims,
} from '../../../platform/access/jwt-verifier.js';
import { hashToken, isStaticToken } from '../../../platform/access/static-token.js';
import { strictestRateLimits, type RateLimits } from '../../../platform/access/rate-limits.js';
import { matchesSubject, type Credential } from '../../../platform/access/subject.js';
import {
  VerificationPendingError,
  type AuthenticationCache,
  type ClientIdentity,
  type AuthenticatedClient,
} from './authorizer.js';
import { VerificationLimiter } from './verification-limiter.js';
import { ClientRateLimiter } from './token-bucket.js';

export interface AuthenticatorOptions {
  /** Returns whether an `Authorization` header carries this cluster's internal token. */
  isOwn(authorization: string): boolean;
  /** Instructions for obtaining a token, appended to authentication errors. */
  help: string;
  /** Returns the wall-clock time, in Unix milliseconds. */
  wall(): number;
  /** Returns the monotonic time, in milliseconds. */
  now(): number;
  /** Returns the number of workers among which rate limits are divided. */
  workers(): number;
}

const knownMax = 10_000;
const refusedMax = 1_000;
const secondMs = 1_000;
/** Delay until clients evicted from a full cache are rechecked, since their expiry is no longer tracked. */
const recheckMs = 10_000;

const views: readonly AccessRule[] = [{ keys: [], verbs: ['view'] }];

export class Authenticator {
  private grants: readonly AccessGrant[] = [];
  private tokens = new JwtVerifier([]);
  private round = 0;
  /** Authenticated clients, by token hash. */
  private readonly known = new Map<string, AuthenticatedClient>();
  private readonly proofs = new Map<string, Promise<void>>();
  /** Rate limits by subject, because all tokens of a ServiceAccount share one limit. */
  private readonly allowances = new Map<string, ClientRateLimiter>();
  /** The error with which the verification of a token failed, by the hash of the token. */
  private readonly refused = new Map<string, unknown>();
  private readonly turns = new VerificationLimiter();
  /** Cached wall-clock time, updated every second so that requests need not read the clock. */
  private now: number;
  private nextEnd = Infinity;
  private seconds: NodeJS.Timeout | null = null;

  constructor(
    private readonly options: AuthenticatorOptions,
    /** Called when a credential may have expired. */
    private readonly ended: () => void,
  ) {
    this.now = options.wall();
  }

  adopt({ grants, issuers }: CompiledPolicy): void {
    this.grants = grants;
    this.tokens = new JwtVerifier(issuers);
    this.round += 1;
    this.refused.clear();
    this.allowances.clear();
    // Keep verified signatures that remain valid, so that a policy change does not force reverification.
    for (const [hash, client] of this.known)
      if (client.signed === null || !this.tokens.isValid(client.signed)) this.known.delete(hash);
    if (issuers.length > 0) this.seconds ??= setInterval(() => this.second(), secondMs).unref();
  }

  /** Authenticates the client at `address`. Throws `KvorumError` if the credential is not accepted. */
  identify(authorization: string | null, memory: AuthenticationCache, address: string): AuthenticatedClient {
    const last = memory.client;
    if (last !== null && memory.authorization === authorization && this.isCurrent(last)) return last;
    const client = this.find(authorization, memory.authorization === authorization ? last : null, address);
    memory.authorization = authorization;
    memory.client = client;
    return client;
  }

  private isCurrent({ round, endsAt }: AuthenticatedClient): boolean {
    return round === this.round && endsAt > this.now;
  }

  private find(
    authorization: string | null,
    last: AuthenticatedClient | null,
    address: string,
  ): AuthenticatedClient {
    if (authorization === null) throw this.unknown(`Send 'Authorization: Bearer' and a token.`);
    const token = bearerIn(authorization);
    if (token === '') throw this.unknown(`What 'Authorization' says is not 'Bearer' and a token.`);
    const hash = hashToken(token);
    const known = this.known.get(hash);
    if (known !== undefined && this.isCurrent(known)) return known;
    if (isStaticToken(token)) return this.remember(hash, this.byToken(hash));
    if (this.options.isOwn(authorization)) return this.thisCluster();
    const signed = known?.signed ?? last?.signed ?? null;
    if (signed !== null && signed.endsAt > this.now && this.tokens.isValid(signed))
      return this.remember(hash, this.bySignature(signed));
    if (this.refused.has(hash)) this.reject(this.refused.get(hash));
    throw new VerificationPendingError(this.prove(hash, token, address));
  }

  private remember(hash: string, client: AuthenticatedClient): AuthenticatedClient {
    if (this.known.size >= knownMax) {
      this.known.clear();
      this.nextEnd = Math.min(this.nextEnd, this.now + recheckMs);
    }
    this.known.set(hash, client);
    this.nextEnd = Math.min(this.nextEnd, client.endsAt);
    return client;
  }

  /**
   * Starts verifying the signature of a token. The promise never rejects, because a request may not await it:
   * a failure is stored, and thrown by the next call of {@link identify} with that token.
   *
   * @throws `KvorumError` if the token is invalid regardless of its signature, or too many tokens are new.
   */
  private prove(hash: string, token: string, address: string): Promise<void> {
    const underWay = this.proofs.get(hash);
    if (underWay !== undefined) return underWay;
    this.now = this.options.wall();
    try {
      this.tokens.expect(token, this.now);
    } catch (error) {
      this.reject(error);
    }
    this.turns.take(address);
    const proof = this.tokens
      .verify(token, this.now)
      .then((signed) => {
        // The signing key may have been removed in the meantime.
        if (this.tokens.isValid(signed)) this.remember(hash, this.bySignature(signed));
      })
      .catch((error: unknown) => {
        this.turns.failed(address);
        if (this.refused.size >= refusedMax) this.refused.clear();
        this.refused.set(hash, error);
      })
      .finally(() => this.proofs.delete(hash));
    this.proofs.set(hash, proof);
    return proof;
  }

  /** Throws `unauthenticated` for an invalid token, and any other error unchanged. */
  private reject(error: unknown): never {
    throw error instanceof TokenRejectedError ? this.unknown(error.message) : error;
  }

  private second(): void {
    this.turns.second();
    this.now = this.options.wall();
    if (this.now < this.nextEnd) return;
    this.nextEnd = Infinity;
    for (const [hash, { endsAt }] of this.known) {
      if (endsAt <= this.now) this.known.delete(hash);
      else this.nextEnd = Math.min(this.nextEnd, endsAt);
    }
    this.ended();
  }

  private byToken(tokenSha256: string): AuthenticatedClient {
    const client = this.clientOf({ tokenSha256 }, tokenSha256, null);
    if (client.access.length === 0) throw this.unknown(`Nobody is known by ${tokenName(tokenSha256)}.`);
    return { ...client, subject: `${client.access.join(' and ')}, by ${tokenName(tokenSha256)}` };
  }

  /**
   * Creates the client for a verified token. If no rule matches, it is authenticated but has no permissions.
   */
  private bySignature(signed: VerifiedClaims): AuthenticatedClient {
    const { serviceAccount, issuer, claims } = signed;
    const subject =
      serviceAccount === null
        ? `${String(claims.sub).slice(0, 100)} of ${issuer}`
        : `the ServiceAccount ${serviceAccount.namespace}/${serviceAccount.name}`;
    return this.clientOf({ signed }, subject, signed);
  }

  private clientOf(proof: Credential, subject: string, signed: VerifiedClaims | null): AuthenticatedClient {
    const own = this.grants.filter(({ subjects }) => subjects.some((one) => matchesSubject(one, proof)));
    const namespace = signed?.serviceAccount?.namespace ?? null;
    const rules = own.flatMap((grant) => grant.rules).map((rule) => inNamespace(rule, namespace));
    return {
      subject,
      access: own.map(({ name }) => name),
      rules,
      rights: new Permissions(rules.map(compileRule)),
      round: this.round,
      endsAt: signed?.endsAt ?? Infinity,
      signed,
      allowance: this.allowanceOf(subject, strictestRateLimits(own.map(({ limits }) => limits))),
    };
  }

  private allowanceOf(subject: string, limits: RateLimits | null): ClientRateLimiter | null {
    if (limits === null) return null;
    const known = this.allowances.get(subject);
    if (known !== undefined) return known;
    const { options } = this;
    const allowance = new ClientRateLimiter(
      limits,
      () => options.workers(),
      () => options.now(),
    );
    if (this.allowances.size >= knownMax) this.allowances.clear();
    this.allowances.set(subject, allowance);
    return allowance;
  }

  private thisCluster(): AuthenticatedClient {
    return {
      ...createBuiltInClient({ subject: 'a process of this cluster', access: [], rules: views }),
      round: this.round,
    };
  }

  private unknown(why: string): KvorumError {
    return new KvorumError('unauthenticated', `Nothing was applied. ${why} ${this.options.help}`);
  }
}

/** Creates a client for a built-in identity, with no expiry and no rate limit. */
export function createBuiltInClient(identity: ClientIdentity): AuthenticatedClient {
  const rights = new Permissions(identity.rules.map(compileRule));
  return { ...identity, rights, round: 0, endsAt: Infinity, signed: null, allowance: null };
}

/** Substitutes the client's namespace for the placeholder in a rule's key patterns. */
function inNamespace(rule: AccessRule, namespace: string | null): AccessRule {
  if (namespace === null) return rule;
  return { ...rule, keys: rule.keys.map((key) => key.replaceAll(namespacePlaceholder, namespace)) };
}

/** Extracts the bearer token, or returns an empty string if there is none. */
function bearerIn(authorization: string): string {
  return /^Bearer {1,4}(\S+)$/i.exec(authorization)?.[1] ?? '';
}

/** Returns the audit log name of an unauthenticated client. */
export function unauthenticatedSubject(authorization: string | null): string {
  const token = bearerIn(authorization ?? '');
  return token === '' ? 'nobody' : tokenName(hashToken(token));
}

/** Names a token by a hash prefix that is long enough to find it in the policy. */
function tokenName(hash: string): string {
  return `the token with the hash ${hash.slice(0, 8)}…`;
}
