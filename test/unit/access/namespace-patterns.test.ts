/** Checks that no accepted key pattern gives two namespaces access to the same key. */
import { expect, it } from '@jest/globals';
import { parseAccessObjects } from '../../../operator/kubernetes/access/compile-policy.js';
import { namespacePlaceholder, validateKeyPattern } from '../../../platform/access/key-pattern.js';

const pieces = ['', namespacePlaceholder, 'a', '1', '-', '/', '.', 'A', '{', '}'];
const namespaces = ['a', 'aa', 'a1', 'a-a', 'a-1', '1', '1a'];

function overlap(one: string, other: string): boolean {
  const covers = (pattern: string, key: string) =>
    pattern.endsWith('*') && key.startsWith(pattern.slice(0, -1));
  return one === other || covers(one, other) || covers(other, one);
}

it('an access rule with a {namespace} placeholder never gives two Kubernetes namespaces access to the same key', () => {
  const suffixes = pieces.flatMap((a) => pieces.flatMap((b) => [a + b, `${a}${b}*`]));
  const accepted = suffixes
    .map((suffix) => namespacePlaceholder + suffix)
    .filter((one) => validateKeyPattern(one) === '');
  const expanded = namespaces.flatMap((namespace) =>
    accepted.map((pattern) => ({
      namespace,
      pattern,
      keys: pattern.replaceAll(namespacePlaceholder, namespace),
    })),
  );
  const shared = expanded.find((one) =>
    expanded.some((other) => one.namespace !== other.namespace && overlap(one.keys, other.keys)),
  );
  expect(accepted.length).toBeGreaterThan(50);
  expect(shared).toBeUndefined();
});

function isRejected(pattern: string): boolean {
  const subjects = [{ serviceAccount: { namespace: '*', name: '*' } }];
  const spec = { subjects, rules: [{ keys: [pattern], verbs: ['read'] }] };
  const object = { metadata: { name: 'teams' }, spec };
  return parseAccessObjects([object]).rejected.has('teams');
}

it.each([
  '{namespace}-*',
  '{namespace}-db',
  '{namespace}2/*',
  '{namespace}{namespace}/*',
  '{namespace}/{namespace}-*',
])('validation rejects a KvorumAccess with the key pattern %s', (pattern) =>
  expect(isRejected(pattern)).toBe(true),
);

it.each(['{namespace}', '{namespace}/*', '{namespace}:*', 'team-{namespace}/*', '{{namespace}}*'])(
  'validation accepts a KvorumAccess with the key pattern %s',
  (pattern) => expect(isRejected(pattern)).toBe(false),
);
