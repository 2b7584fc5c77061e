/** Checks that an access policy is either parsed in full or rejected with a descriptive message. */
import { describe, expect, it } from '@jest/globals';
import { parseAccessPolicy, parseGrant } from '../../../platform/access/policy-parser.js';
import { serializePolicy, parsePolicy } from '../../../platform/access/compiled-policy.js';

const hash = 'ab'.repeat(32);
const head = 'apiVersion: kvorum.dev/v1alpha1\nkind: KvorumAccess\n';
const document = (spec: string, name = 'carts') => `${head}metadata: {name: ${name}}\nspec: ${spec}\n`;
const rules = `rules: [{keys: ['carts/*', config], verbs: [read, write]}]`;
const subjects = `subjects: [{tokenSha256: ${hash}}]`;

describe('an access policy file', () => {
  it('can have several documents, comments and a cluster field', () => {
    const second = document(
      `{subjects: [{tokenSha256: ${hash.toUpperCase()}}], rules: [{verbs: [view]}], limits: {bytesPerSecond: 50Mi}}`,
      'views',
    );
    const text = `# Ours\n---\n${document(`{cluster: kv, ${subjects}, ${rules}}`)}---\n${second}---\n`;
    expect(parseAccessPolicy(text)).toEqual([
      {
        ...{ name: 'carts', subjects: [{ tokenSha256: hash }] },
        rules: [{ keys: ['carts/*', 'config'], verbs: ['read', 'write'] }],
        limits: null,
      },
      {
        ...{ name: 'views', subjects: [{ tokenSha256: hash }] },
        rules: [{ keys: [], verbs: ['view'] }],
        limits: { requestsPerSecond: Infinity, bytesPerSecond: 50 * 2 ** 20 },
      },
    ]);
  });

  it.each([
    ['', 'no KvorumAccess document'],
    ['a: [', 'Flow sequence'],
    ['just text', 'the document: Invalid input: expected object'],
    ['kind: KvorumCluster', 'apiVersion: Invalid input: expected "kvorum.dev/v1alpha1"'],
    [document(`{${subjects}, ${rules}}`, "''"), 'metadata.name'],
    [document(`{${subjects}}`), 'carts: spec.rules: Invalid input: expected array'],
    [document(`{${rules}}`), 'carts: spec.subjects: Invalid input: expected array'],
    [document(`{${subjects}, ${rules}, limit: {}}`), 'spec: Unrecognized key: "limit"'],
    [
      document(`{${subjects}, ${rules}, limits: {requestsPerSecond: many}}`),
      'requestsPerSecond: expected a positive quantity such as 200 or 50Mi',
    ],
    [
      document(`{subjects: [{serviceAccount: {name: a}}], ${rules}}`),
      'serviceAccount.namespace: expected a namespace',
    ],
    [
      document(`{subjects: [{serviceAccount: {namespace: a, name: b}}], ${rules}}`),
      'is supported only on Kubernetes',
    ],
    [document(`{subjects: [{user: a}], ${rules}}`), 'Unrecognized key: "user"'],
    [
      document(`{subjects: [{tokenSha256: ${hash}, serviceAccount: {namespace: a, name: b}}], ${rules}}`),
      'expected exactly one of tokenSha256',
    ],
    [
      document(`{${subjects}, rules: [{keys: ['{namespace}/*'], verbs: [read]}]}`),
      '{namespace} requires every subject to be a ServiceAccount',
    ],
    [document(`{subjects: [{tokenSha256: abc}], ${rules}}`), 'tokenSha256: expected 64 hexadecimal digits'],
    [document(`{subjects: [{tokenSha256: ${'1'.repeat(64)}}], ${rules}}`), 'digits in quotes'],
    [
      document(`{${subjects}, rules: [{keys: [a], verbs: [list]}]}`),
      'verbs[0]: expected one of read, write, delete, view, not "list"',
    ],
    [document(`{${subjects}, rules: [{verbs: [read]}]}`), 'spec.rules[0]: keys is required'],
    [
      document(`{${subjects}, rules: [{keys: ['a*b'], verbs: [read]}]}`),
      'spec.rules[0].keys[0]: "a*b" has a *',
    ],
    [
      document(`{${subjects}, rules: [{keys: [7], verbs: [read]}]}`),
      'spec.rules[0].keys[0]: expected a string',
    ],
    [`${document(`{${subjects}, ${rules}}`)}---\nkind: Secret\n`, 'document 2: '],
    [`${head}${head}`, 'Map keys must be unique'],
  ])('is rejected if it is invalid: %#', (text, reason) => {
    expect(() => parseAccessPolicy(text)).toThrow(reason);
  });
});

describe('the serialized access policy', () => {
  const grants = [
    parseGrant(JSON.parse(JSON.stringify(object('views', [{ verbs: ['view'] }])))),
    parseGrant(object('carts', [{ keys: ['{namespace}/*'], verbs: ['read'] }])),
  ];
  const issuers = [{ issuer: 'https://b', audiences: ['kvorum'], isKubernetes: true, keys: [{ kid: '1' }] }];

  function object(name: string, allowed: object[]) {
    const spec = { subjects: [{ serviceAccount: { namespace: '*', name: 'a' } }], rules: allowed };
    return { apiVersion: 'kvorum.dev/v1alpha1', kind: 'KvorumAccess', metadata: { name }, spec };
  }

  it('round-trips, and is byte-identical regardless of grant order', () => {
    const text = serializePolicy({ mode: 'enforce', grants, issuers });
    expect(serializePolicy({ mode: 'enforce', grants: grants.toReversed(), issuers })).toBe(text);
    expect(parsePolicy(text)).toEqual({
      rules: { mode: 'enforce', grants: grants.toReversed(), issuers },
      skipped: [],
    });
  });

  it.each(['disabled', 'permissive', 'enforce'] as const)('preserves the mode %s', (mode) => {
    const text = serializePolicy({ mode, audit: 'none', grants: [], issuers: [] });
    expect(parsePolicy(text).rules).toMatchObject({ mode, audit: 'none' });
  });

  it('is parsed without any grant that contains unknown fields, such as those of a newer release', () => {
    const grant = { name: 'later', spec: { subjects: [{ face: 'kind' }], rules: [{ verbs: ['view'] }] } };
    const { rules: read, skipped: leftOut } = parsePolicy(JSON.stringify({ mode: 'later', grants: [grant] }));
    expect(read).toEqual({ mode: 'enforce', grants: [], issuers: [] });
    expect(leftOut).toEqual([expect.stringContaining('Unrecognized key: "face"')]);
  });
});
