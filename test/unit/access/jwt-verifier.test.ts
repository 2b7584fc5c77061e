/** Tests the verification of JWTs from external issuers, including known forgery techniques. */
import { createHmac } from 'node:crypto';
import { beforeAll, describe, expect, it } from '@jest/globals';
import { JwtVerifier, TokenRejectedError } from '../../../platform/access/jwt-verifier.js';
import { matchesSubject } from '../../../platform/access/subject.js';
import { failedMutations } from '../../support/json-mutations.js';
import { FakeTokenIssuer } from '../../support/token-issuer.js';

const now = Date.now();
const seconds = Math.floor(now / 1_000);
let tokenIssuer: FakeTokenIssuer;
let tokens: JwtVerifier;
beforeAll(async () => {
  tokenIssuer = await FakeTokenIssuer.create();
  tokens = new JwtVerifier([tokenIssuer.known]);
});

const encoded = (value: object) => Buffer.from(JSON.stringify(value)).toString('base64url');
const verified = (token: string) => tokens.verify(token, now);

it('JWT verification returns the identity and expiry time of a valid token', async () => {
  const signed = await verified(await tokenIssuer.token('shop/cart', { exp: seconds + 60 }));
  expect(signed).toMatchObject({
    issuer: tokenIssuer.issuer,
    audiences: ['kvorum'],
    serviceAccount: { namespace: 'shop', name: 'cart' },
  });
  expect(signed.expiresAt).toBe((seconds + 70) * 1_000);
  expect(tokens.isValid(signed)).toBe(true);
  expect(new JwtVerifier([]).isValid(signed)).toBe(false);
});

describe('verification rejects', () => {
  const payload = () => ({
    ...{ iss: tokenIssuer.issuer, sub: 'system:serviceaccount:shop:cart', aud: 'kvorum' },
    exp: seconds + 600,
  });

  it.each<[string, () => Promise<string> | string, string]>([
    ['that is not a JWT', () => 'hello', 'is malformed'],
    ['without a signature', () => `${encoded({ alg: 'none' })}.${encoded(payload())}.`, 'algorithm'],
    [
      'signed with the public key as if it were a secret',
      () => {
        const text = `${encoded({ alg: 'HS256', kid: tokenIssuer.kid })}.${encoded(payload())}`;
        const secret = JSON.stringify(tokenIssuer.publicKey);
        return `${text}.${createHmac('sha256', secret).update(text).digest('base64url')}`;
      },
      'algorithm',
    ],
    ['for another audience', () => tokenIssuer.token('shop/cart', { aud: ['vault'] }), "audience 'kvorum'"],
    ['without an audience', () => tokenIssuer.token('shop/cart', { aud: undefined }), "audience 'kvorum'"],
    ['that has expired', () => tokenIssuer.token('shop/cart', { exp: seconds - 11 }), 'expired'],
    ['without an expiry time', () => tokenIssuer.token('shop/cart', { exp: undefined }), 'expired'],
    ['that is not valid yet', () => tokenIssuer.token('shop/cart', { nbf: seconds + 600 }), 'nbf'],
    ['of another issuer', () => tokenIssuer.token('shop/cart', { iss: 'https://else' }), 'not trusted'],
    ['with an unknown key ID', () => tokenIssuer.token('shop/cart', {}, { kid: 'k2' }), 'does not publish'],
    ['without a key ID', () => tokenIssuer.token('shop/cart', {}, { kid: undefined }), 'does not publish'],
    [
      'signed by a different key with the same key ID',
      async () => (await FakeTokenIssuer.create()).token('shop/cart'),
      'signature',
    ],
    [
      'with modified claims',
      async () => {
        const [header, , signature] = (await tokenIssuer.token('shop/cart')).split('.');
        const claims = { ...payload(), sub: 'system:serviceaccount:shop:admin' };
        return [header, encoded(claims), signature].join('.');
      },
      'signature',
    ],
    [
      'whose subject is not a ServiceAccount',
      () => tokenIssuer.token('shop/cart', { sub: 'kube-admin' }),
      'not a ServiceAccount',
    ],
  ])('a token %s', async (_title, make, reason) => {
    await expect(verified(await make())).rejects.toThrow(reason);
  });
});

describe('a token with fields of the wrong type', () => {
  const header = { alg: 'ES256', kid: 'k1', typ: 'JWT' };
  const claims = () => ({
    ...{ iss: tokenIssuer.issuer, sub: 'system:serviceaccount:shop:cart', aud: ['kvorum'], jti: 'a' },
    ...{ exp: seconds + 600, nbf: seconds, iat: seconds },
  });
  const isAccepted = (token: string) =>
    verified(token).then(
      () => true,
      (error: unknown) => {
        if (error instanceof TokenRejectedError) return false;
        throw error;
      },
    );
  const check = async (headerText: string, claimsText: string) => {
    const token = await tokenIssuer.signText(headerText, claimsText);
    await isAccepted(token);
    expect(await isAccepted(`${token.slice(0, token.lastIndexOf('.'))}.AAAA`)).toBe(false);
  };

  it.each([
    ['exp', '{"toString":0}'],
    ['exp', '1e999'],
    ['nbf', '{"toString":0}'],
    ['sub', '["system:serviceaccount:shop:cart"]'],
    ['aud', '["kvorum",1]'],
  ])('is rejected before its signature is checked: %s = %s', async (name, value) => {
    const text = JSON.stringify({ ...claims(), [name]: '?' }).replace('"?"', value);
    const token = await tokenIssuer.signText(JSON.stringify(header), text);
    expect(() => tokens.precheck(token, now)).toThrow(`The '${name}' claim of the token must be`);
  });

  it('never causes an unexpected exception, and is never accepted without a signature', async () => {
    const [headerText, claimsText] = [JSON.stringify(header), JSON.stringify(claims())];
    expect(await isAccepted(await tokenIssuer.signText(headerText, claimsText))).toBe(true);
    expect(await failedMutations(claims(), (text) => check(headerText, text))).toEqual([]);
    const fullHeader = { ...header, crit: ['b64'], b64: true, jwk: {} };
    expect(await failedMutations(fullHeader, (text) => check(text, claimsText))).toEqual([]);
  });
});

describe('the subject of an access rule', () => {
  const meant = async (namespace: string, name: string) => {
    const signed = await verified(await tokenIssuer.token('shop/cart'));
    return matchesSubject({ serviceAccount: { namespace, name } }, { signed });
  };

  it('matches a ServiceAccount by namespace and name, or by wildcard', async () => {
    const requested = [
      ...[meant('shop', 'cart'), meant('shop', '*'), meant('*', '*')],
      ...[meant('shop', 'car'), meant('shopping', 'cart'), meant('cart', 'shop')],
    ];
    expect(await Promise.all(requested)).toEqual([true, true, true, false, false, false]);
  });

  it('does not match an email address that the issuer marks as unverified', async () => {
    const issuer = 'https://login.example';
    const login = await FakeTokenIssuer.create('k1', issuer);
    const issuers = new JwtVerifier([{ ...login.known, isKubernetes: false }]);
    const oidc = { issuer, audience: 'kvorum', claim: 'email', value: 'ann@example.com' };
    const isAnn = async (claims: object) => {
      const token = await login.token('a/b', { email: 'ann@example.com', ...claims });
      return matchesSubject({ oidc }, { signed: await issuers.verify(token, now) });
    };
    const claims = [{}, { email_verified: true }, { email_verified: false }, { email_verified: 'false' }];
    expect(await Promise.all(claims.map(isAnn))).toEqual([true, true, false, false]);
  });

  it('matches an OIDC claim only for the specified issuer and audience', async () => {
    const issuer = 'https://login.example';
    const login = await FakeTokenIssuer.create('k1', issuer);
    const known = { ...login.known, isKubernetes: false, audiences: ['kvorum', 'other'] };
    const token = await login.token('a/b', { sub: 'ann', groups: ['shop-admins', 'staff'] });
    const signed = await new JwtVerifier([known]).verify(token, now);
    const oidc = { issuer, audience: 'kvorum', claim: 'groups', value: 'staff' };
    const changes = [
      {},
      { value: 'staf' },
      { claim: 'toString' },
      { audience: 'other' },
      { issuer: 'https://x' },
    ];
    expect(changes.map((change) => matchesSubject({ oidc: { ...oidc, ...change } }, { signed }))).toEqual([
      ...[true, false, false, false, false],
    ]);
  });
});
