/** Fake Kubernetes token issuer: signs ServiceAccount tokens and provides its public key. */
import { exportJWK, generateKeyPair, SignJWT, type CryptoKey, type JWTPayload } from 'jose';
import type { PublicKey, TokenIssuer } from '../../platform/access/jwt-verifier.js';

const secondsPerMinute = 60;

export class FakeTokenIssuer {
  private constructor(
    readonly issuer: string,
    readonly kid: string,
    private readonly secret: CryptoKey,
    readonly publicKey: PublicKey,
  ) {}

  static async create(kid = 'k1', issuer = 'https://kubernetes.default.svc'): Promise<FakeTokenIssuer> {
    const { privateKey, publicKey } = await generateKeyPair('ES256');
    const key = { ...(await exportJWK(publicKey)), kid, alg: 'ES256', use: 'sig' };
    return new FakeTokenIssuer(issuer, kid, privateKey, key);
  }

  get known(): TokenIssuer {
    return { issuer: this.issuer, audiences: ['kvorum'], isKubernetes: true, keys: [this.publicKey] };
  }

  /**
   * Returns a token that is valid for ten minutes. `changed` overrides claims; an undefined value omits one.
   */
  token(account: string, changed: JWTPayload = {}, header: object = {}): Promise<string> {
    const now = Math.floor(Date.now() / 1_000);
    const [namespace, name] = account.split('/');
    const payload = {
      iss: this.issuer,
      sub: `system:serviceaccount:${namespace}:${name}`,
      aud: ['kvorum'],
      iat: now,
      exp: now + 10 * secondsPerMinute,
      ...changed,
    };
    return new SignJWT(payload)
      .setProtectedHeader({ alg: 'ES256', kid: this.kid, ...header })
      .sign(this.secret);
  }

  /** Signs a header and claims given as JSON text, without validating either. */
  async signText(header: string, claims: string): Promise<string> {
    const input = [header, claims].map((part) => Buffer.from(part).toString('base64url')).join('.');
    const algorithm = { name: 'ECDSA', hash: 'SHA-256' };
    const signature = await crypto.subtle.sign(algorithm, this.secret, Buffer.from(input));
    return `${input}.${Buffer.from(signature).toString('base64url')}`;
  }
}
