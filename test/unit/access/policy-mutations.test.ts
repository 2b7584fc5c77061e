/**
 * Fuzzes access policies, OIDC discovery documents and key sets by putting every JSON type in every field.
 */
import { beforeAll, describe, expect, it, jest } from '@jest/globals';
import { KvorumError } from '../../../core/errors.js';
import { PolicyAuthorizer } from '../../../node/rest/auth/policy-authorizer.js';
import {
  compileAccessPolicy,
  parseAccessObjects,
} from '../../../operator/kubernetes/access/compile-policy.js';
import { IssuerKeyFetcher } from '../../../operator/kubernetes/access/issuer-keys.js';
import type { ApiTransport } from '../../../operator/kubernetes/api/api-transport.js';
import { SystemTimers } from '../../../operator/system-timers.js';
import { AccessDocumentError, parsePolicyDocuments } from '../../../platform/access/policy-parser.js';
import {
  parsePolicy,
  compileAccessFilePolicy,
  type CompiledPolicy,
} from '../../../platform/access/compiled-policy.js';
import type { TokenIssuer } from '../../../platform/access/jwt-verifier.js';
import { hashToken, generateToken } from '../../../platform/access/static-token.js';
import { failedMutations } from '../../support/json-mutations.js';
import { FakeTokenIssuer } from '../../support/token-issuer.js';

jest.setTimeout(300_000);
const issuer = 'https://login.example';
const token = generateToken();
const oidc = { issuer, audience: 'kvorum', claim: 'groups', value: 'staff' };
const limits = { requestsPerSecond: 200, bytesPerSecond: '50Mi' };
const rules = [{ keys: ['a/*'], verbs: ['read'] }];
const tokenSubject = { tokenSha256: hashToken(token) };
const subjects = [tokenSubject, { serviceAccount: { namespace: 'shop', name: '*' } }, { oidc }];
const entry = { auth: 'enforce', tls: 'required' } as const;
const audit = { level: 'none', append: () => undefined } as const;
const gate = new PolicyAuthorizer({ isInternal: () => false, audit });
let tokenIssuer: FakeTokenIssuer;
let signed: string;

beforeAll(async () => {
  tokenIssuer = await FakeTokenIssuer.create('k1', issuer);
  signed = await tokenIssuer.token('shop/cart', { groups: ['staff'] });
});

/** Applies a policy as a worker does, and returns how many of the two tokens it authenticates. */
async function authenticated(policy: CompiledPolicy): Promise<number> {
  gate.adopt({ ...policy, mode: 'enforce' });
  let count = 0;
  for (const authorization of [`Bearer ${token}`, `Bearer ${signed}`]) {
    const address = '10.0.0.7';
    try {
      await gate.recognize({ authorization, address, requestId: '' });
      gate.identify(authorization, address);
      count += 1;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
    }
  }
  return count;
}

function compiled(spec: unknown, issuers: readonly TokenIssuer[]): string {
  const object = { metadata: { name: 'carts' }, spec };
  return compileAccessPolicy(entry, parseAccessObjects([object]), issuers);
}

describe('fuzzing the access policy parser', () => {
  it('with policy files causes no errors other than validation errors', async () => {
    const spec = { cluster: 'kv', subjects: [tokenSubject], rules, limits };
    const document = {
      apiVersion: 'kvorum.dev/v1alpha1',
      kind: 'KvorumAccess',
      metadata: { name: 'a' },
      spec,
    };
    const check = (text: string) => authenticated(compileAccessFilePolicy(parsePolicyDocuments(text).grants));
    expect(await check(JSON.stringify(document))).toBe(1);
    // The YAML parser is slow on deep nesting, so the full depth is tried only once.
    expect(await failedMutations(document, check, { depth: 50 })).toEqual([]);
    expect(parsePolicyDocuments(`${'['.repeat(10_000)}${']'.repeat(10_000)}`).rejected).toHaveLength(1);
  });

  it('shows that workers can parse every KvorumAccess object that the operator accepts', async () => {
    const spec = { cluster: 'kv', subjects, rules, limits };
    const check = (text: string) => {
      const { rules: policy, skipped: leftOut } = parsePolicy(
        compiled(JSON.parse(text), [tokenIssuer.known]),
      );
      expect(leftOut).toEqual([]);
      return authenticated(policy);
    };
    expect(await check(JSON.stringify(spec))).toBe(2);
    expect(await failedMutations(spec, check)).toEqual([]);
  });

  it('with the serialized policies that workers receive causes only validation errors', async () => {
    const policy = JSON.parse(compiled({ subjects, rules, limits }, [tokenIssuer.known])) as object;
    const document = { ...policy, audit: 'all', rejected: 'x' };
    const check = async (text: string) => {
      try {
        return await authenticated(parsePolicy(text).rules);
      } catch (error) {
        // Rejecting the whole policy would keep the previous one, so only a non-object may cause that.
        if (error instanceof AccessDocumentError && !text.startsWith('{')) return 0;
        throw error;
      }
    };
    expect(await check(JSON.stringify(document))).toBe(2);
    expect(await failedMutations(document, check)).toEqual([]);
  });
});

describe('fetching the OIDC discovery document and key set (JWKS) of a token issuer', () => {
  const discovery = { issuer, jwks_uri: `${issuer}/keys` };
  const validationErrors =
    /not the OpenID configuration|not a JSON Web Key Set|no public keys|not JSON|not valid JSON|not a string/;

  /** Serves the documents as the API server and an OIDC provider, and returns what the operator finds. */
  async function fetched(configuration: unknown, keySet: unknown, before: TokenIssuer[] = []) {
    const documentAt = (address: string) => (address.endsWith('configuration') ? configuration : keySet);
    const transport: Pick<ApiTransport, 'request'> = {
      request: ({ path }) => Promise.resolve({ type: 'done', status: 200, body: documentAt(path) }),
    };
    const keys = new IssuerKeyFetcher({
      transport: transport as ApiTransport,
      timers: new SystemTimers(),
      fetchPublic: (url) => Promise.resolve(documentAt(url)),
      changed: () => undefined,
      warn: () => undefined,
    });
    keys.get([oidc], before);
    await new Promise((resolve) => setImmediate(resolve));
    return keys.get([oidc], before);
  }

  async function check(configuration: unknown, keySet: unknown): Promise<number> {
    const { issuers, problems } = await fetched(configuration, keySet);
    for (const problem of problems.values()) expect(problem).toMatch(validationErrors);
    return authenticated(parsePolicy(compiled({ subjects, rules }, issuers)).rules);
  }

  it('throws only validation errors for randomly mutated responses', async () => {
    const keySet = { keys: [tokenIssuer.publicKey] };
    expect(await check(discovery, keySet)).toBe(2);
    expect(await failedMutations(discovery, (text) => check(JSON.parse(text), keySet))).toEqual([]);
    expect(await failedMutations(keySet, (text) => check(discovery, JSON.parse(text)))).toEqual([]);
  });

  it('revokes the previous signing keys if the key set is empty, but keeps them if it is malformed', async () => {
    const keysAfter = async (keySet: unknown) =>
      (await fetched(discovery, keySet, [tokenIssuer.known])).issuers[0]?.keys;
    expect(await keysAfter({ keys: [] })).toEqual([]);
    expect(await keysAfter({ error: 'unavailable' })).toEqual([tokenIssuer.publicKey]);
  });
});
