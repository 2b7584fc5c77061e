/**
 * Authenticates bearer tokens, by hash lookup or signature verification. Results are cached until the token
 * expires or the access policy changes.
 */
import { Buffer } from 'node:buffer';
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
import { ClientRateLimiter } from './token-bucket.js';
import { overloadedError } from '../../../core/rejections.js';
import { FairQueue } from '../../../platform/admission/fair-queue.js';

export interface AuthenticatorOptions {
  /** Returns whether an `Authorization` header carries this cluster's internal token. */
  isInternal: (authorization: string) => boolean;
  /** Instructions for obtaining a token, appended to authentication errors. */
  help: string;
  /** Returns the wall-clock time, in Unix milliseconds. */
  wall: () => number;
  /** Returns the monotonic time, in milliseconds. */
  now: () => number;
  /** Returns the number of workers among which rate limits are divided. */
  workers: () => number;
}

const maxCachedClients = 10_000;
const maxCachedFailures = 1_000;
const waitingTokensMax = 400;
const secondMs = 1_000;
/**
 * Delay between an overflow of the token cache and a new authorization check of all open requests, in
 * milliseconds.
 *
 * An overflow clears the cache, including the expiry times of the tokens. Without the extra check, a
 * long-running request such as a watch could continue after its token has expired.
 */
const recheckMs = 10_000;

const monitorRules: readonly AccessRule[] = [{ keys: [], verbs: ['view'] }];

export class Authenticator {
  private grants: readonly AccessGrant[] = [];
  private verifier = new JwtVerifier([]);
  private generation = 0;
  /** Authenticated clients, by token hash. */
  private readonly clients = new Map<string, AuthenticatedClient>();
  private readonly verifications = new Map<string, Promise<void>>();
  /** Rate limits by subject, because all tokens of a ServiceAccount share one limit. */
  private readonly rateLimiters = new Map<string, ClientRateLimiter>();
  /** Errors from failed token verifications, keyed by token hash. */
  private readonly failures = new Map<string, unknown>();
  private readonly verificationQueue = new FairQueue(0.5);
  /** Cached wall-clock time, updated every second so that requests need not read the clock. */
  private now: number;
  private nextExpiry = Infinity;
  private timer: NodeJS.Timeout | null = null;

  constructor(
    private readonly options: AuthenticatorOptions,
    /** Called when a credential may have expired. */
    private readonly onExpiry: () => void,
  ) {
    this.now = options.wall();
  }

  adopt({ grants, issuers }: CompiledPolicy): void {
    this.grants = grants;
    this.verifier = new JwtVerifier(issuers);
    this.generation += 1;
    this.failures.clear();
    this.rateLimiters.clear();
    // Keep verified signatures that remain valid, so that a policy change does not force reverification.
    for (const [hash, client] of this.clients)
      if (client.signed === null || !this.verifier.isValid(client.signed)) this.clients.delete(hash);
    if (issuers.length > 0) this.timer ??= setInterval(() => this.tick(), secondMs).unref();
  }

  /** Authenticates the client at `address`. Throws `KvorumError` if the credential is not accepted. */
  identify(authorization: string | null, cache: AuthenticationCache, address: string): AuthenticatedClient {
    const last = cache.client;
    if (last !== null && cache.authorization === authorization && this.isCurrent(last)) return last;
    const client = this.find(authorization, cache.authorization === authorization ? last : null, address);
    cache.authorization = authorization;
    cache.client = client;
    return client;
  }

  private isCurrent({ generation, expiresAt }: AuthenticatedClient): boolean {
    return generation === this.generation && expiresAt > this.now;
  }

  private find(
    authorization: string | null,
    last: AuthenticatedClient | null,
    address: string,
  ): AuthenticatedClient {
    if (authorization === null)
      throw this.unauthenticatedError(`Send a token in the header 'Authorization: Bearer TOKEN'.`);
    const token = parseBearerToken(authorization);
    if (token === '')
      throw this.unauthenticatedError(`The Authorization header must have the form 'Bearer TOKEN'.`);
    const hash = hashToken(token);
    const cached = this.clients.get(hash);
    if (cached !== undefined && this.isCurrent(cached)) return cached;
    if (isStaticToken(token)) return this.cache(hash, this.clientForToken(hash));
    if (this.options.isInternal(authorization)) return this.internalClient();
    const signed = cached?.signed ?? last?.signed ?? null;
    if (signed !== null && signed.expiresAt > this.now && this.verifier.isValid(signed))
      return this.cache(hash, this.clientForClaims(signed));
    if (this.failures.has(hash)) this.reject(this.failures.get(hash));
    throw new VerificationPendingError(this.startVerification(hash, token, address));
  }

  private cache(hash: string, client: AuthenticatedClient): AuthenticatedClient {
    if (this.clients.size >= maxCachedClients) {
      this.clients.clear();
      this.nextExpiry = Math.min(this.nextExpiry, this.now + recheckMs);
    }
    this.clients.set(hash, client);
    this.nextExpiry = Math.min(this.nextExpiry, client.expiresAt);
    return client;
  }

  /**
   * Starts verifying the signature of a token, and returns a promise that resolves when verification has
   * finished. The promise never rejects, because some callers do not await it. If verification fails, the
   * error is stored, and the next {@link identify} call with that token throws it.
   *
   * @throws `KvorumError` if the token is invalid regardless of its signature, or if too many tokens are
   *   being verified.
   */
  private startVerification(hash: string, token: string, address: string): Promise<void> {
    const inFlight = this.verifications.get(hash);
    if (inFlight !== undefined) return inFlight;
    this.now = this.options.wall();
    try {
      this.verifier.precheck(token, this.now);
    } catch (error) {
      this.reject(error);
    }
    const { waiting } = this.verificationQueue;
    // An address must leave as much of the queue free as it uses.
    if (waiting.size + waiting.countOf(address) >= waitingTokensMax)
      throw overloadedError('token_verifications');
    const verification = new Promise<void>((start) => void this.verificationQueue.add(address, start))
      .then(() => this.verifier.verify(token, this.now))
      .then((signed) => {
        // The signing key may have been removed in the meantime.
        if (this.verifier.isValid(signed)) this.cache(hash, this.clientForClaims(signed));
      })
      .catch((error: unknown) => {
        if (this.failures.size >= maxCachedFailures) this.failures.clear();
        this.failures.set(hash, error);
      })
      .finally(() => this.verifications.delete(hash));
    this.verifications.set(hash, verification);
    return verification;
  }

  /**
   * Rethrows an error from token verification. A `TokenRejectedError` is converted to the API error
   * `unauthenticated`. Any other error is rethrown unchanged.
   */
  private reject(error: unknown): never {
    throw error instanceof TokenRejectedError ? this.unauthenticatedError(error.message) : error;
  }

  private tick(): void {
    this.now = this.options.wall();
    if (this.now < this.nextExpiry) return;
    this.nextExpiry = Infinity;
    for (const [hash, { expiresAt }] of this.clients) {
      if (expiresAt <= this.now) this.clients.delete(hash);
      else this.nextExpiry = Math.min(this.nextExpiry, expiresAt);
    }
    this.onExpiry();
  }

  private clientForToken(tokenSha256: string): AuthenticatedClient {
    const client = this.clientOf({ tokenSha256 }, tokenSha256, null);
    if (client.access.length === 0)
      throw this.unauthenticatedError(`The access policy does not contain ${tokenName(tokenSha256)}.`);
    return { ...client, subject: `${client.access.join(' and ')} via ${tokenName(tokenSha256)}` };
  }

  /**
   * Creates the authenticated client for a verified token. If no access rule matches the token, the client
   * has no permissions.
   */
  private clientForClaims(signed: VerifiedClaims): AuthenticatedClient {
    const { serviceAccount, issuer, claims } = signed;
    const subject =
      serviceAccount === null
        ? `${String(claims.sub).slice(0, 100)} of ${issuer}`
        : `the ServiceAccount ${serviceAccount.namespace}/${serviceAccount.name}`;
    return this.clientOf({ signed }, subject, signed);
  }

  private clientOf(
    credential: Credential,
    subject: string,
    signed: VerifiedClaims | null,
  ): AuthenticatedClient {
    const own = this.grants.filter(({ subjects }) => subjects.some((one) => matchesSubject(one, credential)));
    const namespace = signed?.serviceAccount?.namespace ?? null;
    const rules = own.flatMap((grant) => grant.rules).map((rule) => inNamespace(rule, namespace));
    return {
      subject,
      access: own.map(({ name }) => name),
      rules,
      permissions: new Permissions(rules.map(compileRule)),
      generation: this.generation,
      expiresAt: signed?.expiresAt ?? Infinity,
      signed,
      rateLimiter: this.rateLimiterFor(subject, strictestRateLimits(own.map(({ limits }) => limits))),
    };
  }

  private rateLimiterFor(subject: string, limits: RateLimits | null): ClientRateLimiter | null {
    if (limits === null) return null;
    const cached = this.rateLimiters.get(subject);
    if (cached !== undefined) return cached;
    const rateLimiter = new ClientRateLimiter(limits, this.options.workers, this.options.now);
    if (this.rateLimiters.size >= maxCachedClients) this.rateLimiters.clear();
    this.rateLimiters.set(subject, rateLimiter);
    return rateLimiter;
  }

  private internalClient(): AuthenticatedClient {
    const identity = { subject: 'a cluster process', access: [], rules: monitorRules };
    return { ...createBuiltInClient(identity), generation: this.generation };
  }

  private unauthenticatedError(reason: string): KvorumError {
    return new KvorumError('unauthenticated', `Nothing was applied. ${reason} ${this.options.help}`);
  }
}

/** Creates a client for a built-in identity, with no expiry and no rate limit. */
export function createBuiltInClient(identity: ClientIdentity): AuthenticatedClient {
  const permissions = new Permissions(identity.rules.map(compileRule));
  return { ...identity, permissions, generation: 0, expiresAt: Infinity, signed: null, rateLimiter: null };
}

/**
 * Returns an access rule with `{namespace}` in its key patterns replaced by the client's Kubernetes
 * namespace. Returns the rule unchanged if `namespace` is null.
 */
function inNamespace(rule: AccessRule, namespace: string | null): AccessRule {
  if (namespace === null) return rule;
  return { ...rule, keys: rule.keys.map((key) => key.replaceAll(namespacePlaceholder, namespace)) };
}

/** Extracts the bearer token, or returns an empty string if there is none. */
function parseBearerToken(authorization: string): string {
  return /^Bearer {1,4}(\S+)$/i.exec(authorization)?.[1] ?? '';
}

/** Converts Basic credentials to a bearer token, which is their password. Returns other headers unchanged. */
export function basicToBearer(authorization: string | null): string | null {
  const encoded = /^Basic {1,4}(\S+)$/i.exec(authorization ?? '')?.[1];
  const credentials = Buffer.from(encoded ?? '', 'base64').toString('latin1');
  const colon = credentials.indexOf(':');
  return colon < 0 ? authorization : `Bearer ${credentials.slice(colon + 1)}`;
}

/** Returns the audit log name of an unauthenticated client. */
export function unauthenticatedSubject(authorization: string | null): string {
  const token = parseBearerToken(authorization ?? '');
  return token === '' ? 'anonymous' : tokenName(hashToken(token));
}

/**
 * Returns the name of a token for messages and audit records. It contains a prefix of the token's hash that
 * is long enough to find the token in the access policy.
 */
function tokenName(hash: string): string {
  return `the token with the hash ${hash.slice(0, 8)}…`;
}
