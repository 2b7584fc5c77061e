/**
 * Verifies JSON Web Tokens (RFC 7519) issued by the Kubernetes API server for ServiceAccounts, or by an
 * OpenID Connect provider. Verification is offline: the public keys are part of the access policy.
 */
import {
  createLocalJWKSet,
  decodeJwt,
  decodeProtectedHeader,
  errors,
  jwtVerify,
  type JWTPayload,
  type LocalJWKSet,
} from 'jose';
import type { ServiceAccount } from './subject.js';

/** A JSON Web Key (RFC 7517) without private key material. */
export type PublicKey = Readonly<Record<string, unknown>>;

export interface TokenIssuer {
  issuer: string;
  /** Accepted audiences. A token must list at least one of them. */
  audiences: readonly string[];
  /** Whether the issuer is a Kubernetes API server, whose tokens identify ServiceAccounts. */
  isKubernetes: boolean;
  keys: readonly PublicKey[];
}

/** The contents of a verified token. */
export interface VerifiedClaims {
  issuer: string;
  /** The audiences in the token's `aud` claim that are accepted for its issuer. */
  audiences: readonly string[];
  /** The ServiceAccount that the token identifies; null for an OIDC token. */
  serviceAccount: ServiceAccount | null;
  claims: Readonly<Record<string, unknown>>;
  /** Expiry time, including the clock skew tolerance, in milliseconds since the Unix epoch. */
  expiresAt: number;
  /** Identifies the key that signed the token: the issuer, followed by the public key as JSON. */
  key: string;
}

/**
 * The accepted signature algorithms. All are asymmetric, so that a process that verifies tokens cannot forge
 * them.
 */
const algorithms = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
];
/** Allowed clock skew between the issuer and this process. */
const toleranceSeconds = 10;
const accountSubject = /^system:serviceaccount:([-a-z\d]{1,63}):([-.a-z\d]{1,253})$/;

const isString = (value: unknown) => typeof value === 'string';
const isAudience = (value: unknown) => isString(value) || (Array.isArray(value) && value.every(isString));
/** The types of the registered claims (RFC 7519, section 4.1). */
const claimTypes: readonly [name: string, isValid: (value: unknown) => boolean, expected: string][] = [
  ['iss', isString, 'a string'],
  ['sub', isString, 'a string'],
  ['aud', isAudience, 'a string or an array of strings'],
  ['exp', Number.isFinite, 'a number'],
  ['nbf', Number.isFinite, 'a number'],
  ['iat', Number.isFinite, 'a number'],
];

interface KnownIssuer extends TokenIssuer {
  keySet: LocalJWKSet;
}

/** A token was rejected. The message is meant for the client. */
export class TokenRejectedError extends Error {
  override readonly name = 'TokenRejectedError';
}

export class JwtVerifier {
  private readonly issuers = new Map<string, KnownIssuer>();
  private readonly keys = new Set<string>();

  constructor(issuers: readonly TokenIssuer[]) {
    for (const issuer of issuers) {
      const keySet = createLocalJWKSet({ keys: [...issuer.keys] });
      this.issuers.set(issuer.issuer, { ...issuer, keySet });
      for (const key of issuer.keys) this.keys.add(keyIdentity(issuer, key));
    }
  }

  /**
   * Returns whether the signing key of an already verified JWT is still trusted, that is, still listed among
   * the issuer's public keys. Does not check expiry.
   */
  isValid({ key }: VerifiedClaims): boolean {
    return this.keys.has(key);
  }

  /**
   * Checks a token's header and claims without verifying its signature, so that invalid tokens can be
   * rejected cheaply.
   *
   * @returns The token's issuer.
   * @throws {@link TokenRejectedError} if the token is invalid.
   */
  precheck(token: string, wallMs: number): KnownIssuer {
    const { header, payload } = parseToken(token);
    const issuer = this.issuers.get(payload.iss ?? '');
    if (issuer === undefined) throw new TokenRejectedError('The issuer of the token is not trusted.');
    if (!algorithms.includes(header.alg ?? ''))
      throw new TokenRejectedError('The signature algorithm of the token is not supported.');
    if (matchAudiences(payload, issuer).length === 0)
      throw new TokenRejectedError(
        `The token was not issued for the audience '${issuer.audiences.join("' or '")}'.`,
      );
    const isExpired = ((payload.exp ?? 0) + toleranceSeconds) * 1_000 <= wallMs;
    if (isExpired) throw new TokenRejectedError('The token has expired.');
    // Check `nbf` here, because the result of signature verification is cached and this failure is temporary.
    if ((payload.nbf ?? 0) > Math.floor(wallMs / 1_000) + toleranceSeconds)
      throw new TokenRejectedError(
        'The token is not valid yet (nbf), according to the clock of this worker.',
      );
    if (findKey(issuer, header.kid) === undefined)
      throw new TokenRejectedError('The token is signed with a key that its issuer does not publish.');
    return issuer;
  }

  /**
   * Verifies a token's signature and claims.
   *
   * @throws {@link TokenRejectedError} if the token is invalid.
   */
  async verify(token: string, wallMs: number): Promise<VerifiedClaims> {
    const issuer = this.precheck(token, wallMs);
    try {
      const { payload, protectedHeader } = await jwtVerify(token, issuer.keySet, {
        issuer: issuer.issuer,
        audience: [...issuer.audiences],
        algorithms,
        clockTolerance: toleranceSeconds,
        currentDate: new Date(wallMs),
        requiredClaims: ['exp', 'sub'],
      });
      return {
        issuer: issuer.issuer,
        audiences: matchAudiences(payload, issuer),
        serviceAccount: issuer.isKubernetes ? parseServiceAccount(payload) : null,
        claims: payload,
        expiresAt: ((payload.exp ?? 0) + toleranceSeconds) * 1_000,
        key: keyIdentity(issuer, findKey(issuer, protectedHeader.kid) ?? {}),
      };
    } catch (error) {
      if (error instanceof TokenRejectedError) throw error;
      // jose reports a malformed or too short public key with a TypeError or a DOMException.
      const reason = error instanceof errors.JOSEError ? error.message : 'its signing key is unusable';
      throw new TokenRejectedError(`The token is invalid: ${reason}.`, { cause: error });
    }
  }
}

/**
 * Decodes a token and validates the types of its registered claims, which the `jose` library does not check
 * when decoding.
 */
function parseToken(token: string) {
  const { header, payload } = decode(token);
  for (const [name, isValid, expected] of claimTypes)
    if (payload[name] !== undefined && !isValid(payload[name]))
      throw new TokenRejectedError(`The '${name}' claim of the token must be ${expected}.`);
  return { header, payload };
}

function decode(token: string) {
  try {
    return { header: decodeProtectedHeader(token), payload: decodeJwt(token) };
  } catch (error) {
    throw new TokenRejectedError('The token is malformed.', { cause: error });
  }
}

function matchAudiences({ aud = [] }: JWTPayload, { audiences }: TokenIssuer): string[] {
  const given = Array.isArray(aud) ? aud : [aud];
  return audiences.filter((audience) => given.includes(audience));
}

/**
 * Returns the key with the ID `kid`. Tokens must specify an ID, because several keys could match otherwise.
 */
function findKey({ keys }: TokenIssuer, kid: string | undefined): PublicKey | undefined {
  return kid === undefined ? undefined : keys.find((key) => key.kid === kid);
}

function keyIdentity({ issuer }: TokenIssuer, key: PublicKey): string {
  return `${issuer} ${JSON.stringify(key)}`;
}

function parseServiceAccount({ sub = '' }: JWTPayload): ServiceAccount {
  const [, namespace, name] = accountSubject.exec(sub) ?? [];
  if (namespace !== undefined && name !== undefined) return { namespace, name };
  throw new TokenRejectedError('The subject of the token is not a ServiceAccount.');
}
