/**
 * Tokens that somebody else has signed: the API server for its ServiceAccounts, an issuer of OpenID Connect
 * for people and jobs. They are checked with the public keys that came along with the rules, so nobody is
 * asked.
 */
import { createLocalJWKSet, decodeJwt, decodeProtectedHeader, errors, jwtVerify } from 'jose';
import type { JWTPayload, LocalJWKSet } from 'jose';
import type { ServiceAccount } from './subject.js';

/** A JSON Web Key without a private part. */
export type PublicKey = Readonly<Record<string, unknown>>;

export interface TokenIssuer {
  issuer: string;
  /** A token has to be made for one of them. */
  audiences: readonly string[];
  /** An API server: its tokens stand for ServiceAccounts. */
  isKubernetes: boolean;
  keys: readonly PublicKey[];
}

export interface SignedClaims {
  issuer: string;
  /** Of the issuer's, those that the token is for. */
  audiences: readonly string[];
  /** Null if it stands for somebody else. */
  serviceAccount: ServiceAccount | null;
  claims: Readonly<Record<string, unknown>>;
  /** Milliseconds since 1970. */
  endsAt: number;
  /** With which it was signed. */
  key: string;
}

/** Signatures with a public key alone: whoever can check a token must not be able to make one. */
const algorithms = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  ...['ES256', 'ES384', 'ES512', 'EdDSA', 'Ed25519'],
];
/** Clocks may be so far apart. */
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

/** Why a token is not taken, as a sentence for its owner. */
export class TokenRefused extends Error {
  override readonly name = 'TokenRefused';
}

export class SignedTokens {
  private readonly issuers = new Map<string, KnownIssuer>();
  private readonly keys = new Set<string>();

  constructor(issuers: readonly TokenIssuer[]) {
    for (const issuer of issuers) {
      const keySet = createLocalJWKSet({ keys: [...issuer.keys] });
      this.issuers.set(issuer.issuer, { ...issuer, keySet });
      for (const key of issuer.keys) this.keys.add(nameOf(issuer, key));
    }
  }

  /** The key with which that was signed is still its issuer's. */
  isValid({ key }: SignedClaims): boolean {
    return this.keys.has(key);
  }

  /**
   * Rejects a token whose header or claims rule it out. This is cheap, and does not check the signature.
   *
   * @throws {@link TokenRefused}
   */
  expect(token: string, wallMs: number): void {
    const { header, payload } = read(token);
    const issuer = this.issuers.get(payload.iss ?? '');
    if (issuer === undefined) throw new TokenRefused('Nobody here knows who issued the token.');
    if (!algorithms.includes(header.alg ?? '')) throw new TokenRefused('Its algorithm is not taken.');
    if (audiencesOf(payload, issuer).length === 0)
      throw new TokenRefused(`The token is not made for the audience '${issuer.audiences.join("' or '")}'.`);
    const isOver = ((payload.exp ?? 0) + toleranceSeconds) * 1_000 <= wallMs;
    if (isOver) throw new TokenRefused('The token has expired.');
    // By the clock of another machine: said here, since what is found by the signature is remembered.
    if ((payload.nbf ?? 0) > Math.floor(wallMs / 1_000) + toleranceSeconds)
      throw new TokenRefused('The token counts from later on (nbf), by the clock of this worker.');
    if (keyOf(issuer, header.kid) === undefined)
      throw new TokenRefused('The token is signed with a key that its issuer does not name.');
  }

  /** @throws TokenRefused */
  async verify(token: string, wallMs: number): Promise<SignedClaims> {
    this.expect(token, wallMs);
    const issuer = this.issuers.get(read(token).payload.iss ?? '');
    if (issuer === undefined) throw new TokenRefused('Nobody here knows who issued the token.');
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
        audiences: audiencesOf(payload, issuer),
        serviceAccount: issuer.isKubernetes ? accountOf(payload) : null,
        claims: payload,
        endsAt: ((payload.exp ?? 0) + toleranceSeconds) * 1_000,
        key: nameOf(issuer, keyOf(issuer, protectedHeader.kid) ?? {}),
      };
    } catch (error) {
      if (error instanceof TokenRefused) throw error;
      // jose reports a malformed or too short public key with a TypeError or a DOMException.
      const reason = error instanceof errors.JOSEError ? error.message : 'its signing key is unusable';
      throw new TokenRefused(`The token is invalid: ${reason}.`, { cause: error });
    }
  }
}

/** Decodes a token and checks the types of its registered claims, which jose's decoder only declares. */
function read(token: string) {
  const { header, payload } = decode(token);
  for (const [name, isValid, expected] of claimTypes)
    if (payload[name] !== undefined && !isValid(payload[name]))
      throw new TokenRefused(`The '${name}' claim of the token must be ${expected}.`);
  return { header, payload };
}

function decode(token: string) {
  try {
    return { header: decodeProtectedHeader(token), payload: decodeJwt(token) };
  } catch (error) {
    throw new TokenRefused('That is no token of a kind that is known here.', { cause: error });
  }
}

function audiencesOf({ aud = [] }: JWTPayload, { audiences }: TokenIssuer): string[] {
  const given = Array.isArray(aud) ? aud : [aud];
  return audiences.filter((audience) => given.includes(audience));
}

/** A token has to name its key: several may fit. */
function keyOf({ keys }: TokenIssuer, kid: string | undefined): PublicKey | undefined {
  return kid === undefined ? undefined : keys.find((key) => key.kid === kid);
}

function nameOf({ issuer }: TokenIssuer, key: PublicKey): string {
  return `${issuer} ${JSON.stringify(key)}`;
}

function accountOf({ sub = '' }: JWTPayload): ServiceAccount {
  const [, namespace, name] = accountSubject.exec(sub) ?? [];
  if (namespace !== undefined && name !== undefined) return { namespace, name };
  throw new TokenRefused('The token stands for no ServiceAccount.');
}
