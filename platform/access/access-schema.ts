/**
 * Zod schema of the spec of a `KvorumAccess` resource, which grants permissions to clients. The schema is
 * used to validate access policies and to generate the CRD.
 *
 * Unknown fields are rejected, so that a misspelled rule is not silently ignored. Constraints declared with
 * Zod's `meta()` are only copied into the CRD, so only the Kubernetes API server enforces them.
 */
import { z } from 'zod';
import { accessVerbs } from '../../core/access/permissions.js';
import { keyBytesUpperBound } from '../../core/limits.js';
import { namespacePlaceholder, validateKeyPattern } from './key-pattern.js';

/** The default token audience. */
export const defaultAudience = 'kvorum';

/**
 * Returns the schema of a list that treats `null` as empty. YAML yields `null` when a user deletes the last
 * item of a sequence.
 */
const list = <Item extends z.ZodType>(item: Item, maxItems: number) =>
  z.preprocess((value) => (value === null ? [] : value), z.array(item).meta({ maxItems }));

const matching = (pattern: RegExp, expected: string) =>
  z.string(`expected ${expected}`).regex(pattern, `expected ${expected}`);
const shortText = matching(/^[ -~]{1,253}$/, '1 to 253 printable ASCII characters');

const serviceAccount = z.strictObject({
  namespace: matching(/^(\*|[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)$/, "a namespace, or '*' for any").describe(
    "Namespace of the ServiceAccount, or '*' for any.",
  ),
  name: matching(
    /^(\*|[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?)$/,
    "a ServiceAccount name, or '*' for any",
  ).describe("Name of the ServiceAccount, or '*' for any."),
});

const oidc = z.strictObject({
  issuer: matching(/^https:\/\/[!-~]{1,500}$/, 'a URL that starts with https://').describe(
    "URL of the issuer. It must equal the token's iss claim.",
  ),
  audience: shortText.optional().describe(`The required token audience. Defaults to ${defaultAudience}.`),
  claim: shortText.describe('Name of the claim to match.'),
  value: shortText.describe('The value that the claim must equal or, if it is a list, contain.'),
});

/** A static token, a Kubernetes ServiceAccount or an OpenID Connect identity. */
export type Subject =
  | { tokenSha256: string }
  | { serviceAccount: z.infer<typeof serviceAccount> }
  | { oidc: z.infer<typeof oidc> & { audience: string } };

const subject = z
  .strictObject({
    // YAML parses a hash that consists only of decimal digits as a number, which loses digits.
    tokenSha256: matching(
      /^[0-9A-Fa-f]{64}$/,
      "64 hexadecimal digits in quotes, as printed by 'kvorum token new'",
    ).describe('SHA-256 hash of a static token. `kvorum token new` generates a token and its hash.'),
    serviceAccount: serviceAccount.describe(
      `A ServiceAccount token with the audience ${defaultAudience}. '*' matches any namespace or name.`,
    ),
    oidc: oidc.describe('A token of an OpenID Connect issuer.'),
  })
  .partial()
  .meta({ minProperties: 1, maxProperties: 1 })
  .transform(({ tokenSha256, serviceAccount, oidc }, context) => {
    const [only, other]: Subject[] = [
      ...(tokenSha256 === undefined ? [] : [{ tokenSha256: tokenSha256.toLowerCase() }]),
      ...(serviceAccount === undefined ? [] : [{ serviceAccount }]),
      ...(oidc === undefined ? [] : [{ oidc: { ...oidc, audience: oidc.audience ?? defaultAudience } }]),
    ];
    if (only !== undefined && other === undefined) return only;
    context.addIssue('expected exactly one of tokenSha256, serviceAccount and oidc');
    return z.NEVER;
  });

const keyPattern = z
  .string('expected a string; put the key in quotes')
  .superRefine((pattern, context) => {
    const problem = validateKeyPattern(pattern);
    if (problem !== '') context.addIssue(`${JSON.stringify(pattern).slice(0, 100)} ${problem}`);
  })
  .meta({ maxLength: keyBytesUpperBound, pattern: String.raw`^([^*]+\*?|\*)$` });

const verb = z.enum(accessVerbs, {
  error: ({ input }) =>
    `expected one of ${accessVerbs.join(', ')}${typeof input === 'string' ? `, not ${JSON.stringify(input)}` : ''}`,
});

const keysRequired = "keys is required unless the only verb is view; ['*'] selects all keys";

const rule = z
  .strictObject({
    keys: list(keyPattern, 256)
      .optional()
      .describe(
        `Exact keys, or prefixes followed by '*'. ${namespacePlaceholder} is replaced by the namespace of the calling ` +
          "ServiceAccount, and must not be followed by a lowercase letter, a digit, '-' or '*'.",
      ),
    verbs: list(verb, accessVerbs.length).describe(
      'read, write and delete apply to keys. view grants access to the cluster status, not to keys.',
    ),
  })
  .refine((given) => given.keys !== undefined || given.verbs.every((one) => one === 'view'), keysRequired)
  .meta({
    'x-kubernetes-validations': [
      { rule: "has(self.keys) || self.verbs.all(verb, verb == 'view')", message: keysRequired },
    ],
  });

const scales: Record<string, number> = { k: 1e3, M: 1e6, G: 1e9, Ki: 2 ** 10, Mi: 2 ** 20, Gi: 2 ** 30 };
const ratePattern = /^([0-9]{1,15})([kMG]|[KMG]i)?$/;
const rateExpected = 'expected a positive quantity such as 200 or 50Mi';

const rate = z
  .union([z.int().min(1, rateExpected), z.string().regex(ratePattern, rateExpected)], rateExpected)
  .transform((given) => {
    const [, digits, unit = ''] = ratePattern.exec(String(given)) ?? [];
    return Number(digits) * (scales[unit] ?? 1);
  })
  .refine((amount) => amount >= 1, rateExpected);

/**
 * Schemas of the `subjects`, `rules` and `limits` fields of a `KvorumAccess` spec, which define the
 * permissions and rate limits of a set of clients.
 */
export const accessFields = {
  subjects: list(subject, 256).describe(
    'The clients that the rules apply to. Each sets exactly one field. An empty list grants nothing.',
  ),
  rules: list(rule, 256).describe('The permissions that each subject is granted.'),
  limits: z
    .strictObject({
      requestsPerSecond: rate.describe('Maximum number of requests per second, such as 200.'),
      bytesPerSecond: rate.describe('Maximum number of bytes per second, such as 50Mi.'),
    })
    .partial()
    .optional()
    .describe(
      'Rate limits per subject, in total across all workers. If several objects limit a subject, the lowest ' +
        'limit applies.',
    ),
};

export const accessSpecSchema = z
  // `cluster` is used only on Kubernetes, where a namespace may have several clusters.
  .strictObject({ cluster: z.unknown().optional(), ...accessFields })
  .refine(
    ({ subjects, rules }) =>
      subjects.every((one) => 'serviceAccount' in one) ||
      rules.every(({ keys = [] }) => keys.every((key) => !key.includes(namespacePlaceholder))),
    {
      error: `${namespacePlaceholder} requires every subject to be a ServiceAccount`,
      when: ({ issues }) => issues.length === 0,
    },
  );
