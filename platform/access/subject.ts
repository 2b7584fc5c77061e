/**
 * Parses and matches the subjects of access documents: a static token, a Kubernetes ServiceAccount, or an
 * OpenID Connect identity.
 */
import type { SignedClaims } from './signed-tokens.js';
import { AccessDocumentError, fieldsIn, json, textIn } from './document-fields.js';

/** A Kubernetes ServiceAccount. In a subject, `*` matches any namespace or name. */
export interface ServiceAccount {
  namespace: string;
  name: string;
}

/** Matches OIDC tokens whose `claim` equals `value` or is an array that contains it. */
export interface OidcClaim {
  issuer: string;
  audience: string;
  claim: string;
  value: string;
}

export type Subject = { tokenSha256: string } | { serviceAccount: ServiceAccount } | { oidc: OidcClaim };

/** The default token audience. */
export const usualAudience = 'kvorum';

const kinds = ['tokenSha256', 'serviceAccount', 'oidc'];
const namespacePattern = /^(\*|[a-z\d]([-a-z\d]{0,61}[a-z\d])?)$/;
const accountPattern = /^(\*|[a-z\d]([-.a-z\d]{0,251}[a-z\d])?)$/;
const issuerPattern = /^https:\/\/[!-~]{1,500}$/;
const shortText = /^[ -~]{1,253}$/;

/**
 * Parses one subject.
 *
 * @throws {@link AccessDocumentError} if it is invalid.
 */
export function subjectIn(value: unknown, where: string, path: string): Subject {
  const subject = fieldsIn(value, where, path, kinds);
  const given = Object.keys(subject);
  if (given.length !== 1)
    throw new AccessDocumentError(`${where}${path} has to be one of ${kinds.join(', ')}`);
  if ('serviceAccount' in subject) return { serviceAccount: accountIn(subject.serviceAccount, where, path) };
  if ('oidc' in subject) return { oidc: claimIn(subject.oidc, where, path) };
  const { tokenSha256 } = subject;
  if (typeof tokenSha256 === 'string' && /^[\da-f]{64}$/i.test(tokenSha256))
    return { tokenSha256: tokenSha256.toLowerCase() };
  // YAML parses a hash that consists only of decimal digits as a number, which loses digits.
  const quoted = typeof tokenSha256 === 'number' ? ': put it in quotes' : '';
  throw new AccessDocumentError(
    `${where}${path}.tokenSha256 is not 64 hexadecimal digits${quoted} ('kvorum token new' prints them)`,
  );
}

function accountIn(value: unknown, where: string, path: string): ServiceAccount {
  const at = `${path}.serviceAccount`;
  const { namespace, name } = fieldsIn(value, where, at, ['namespace', 'name']);
  return {
    namespace: textIn(namespace, where, `${at}.namespace`, namespacePattern, "a namespace, or '*' for any"),
    name: textIn(name, where, `${at}.name`, accountPattern, "the name of a ServiceAccount, or '*' for any"),
  };
}

function claimIn(value: unknown, where: string, path: string): OidcClaim {
  const at = `${path}.oidc`;
  const fields = fieldsIn(value, where, at, ['issuer', 'audience', 'claim', 'value']);
  const { issuer, audience = usualAudience, claim, value: wanted } = fields;
  const text = (field: unknown, name: string) =>
    textIn(field, where, `${at}.${name}`, shortText, `a text (${json(field)})`);
  return {
    issuer: textIn(issuer, where, `${at}.issuer`, issuerPattern, 'an address that begins with https://'),
    audience: text(audience, 'audience'),
    claim: text(claim, 'claim'),
    value: text(wanted, 'value'),
  };
}

/** A client's authenticated identity: the hash of its static token, or the claims of its verified JWT. */
export type Proof = { tokenSha256: string } | { signed: SignedClaims };

/** Whether `subject` matches the authenticated identity. */
export function isMeant(subject: Subject, proof: Proof): boolean {
  if ('tokenSha256' in proof) return 'tokenSha256' in subject && subject.tokenSha256 === proof.tokenSha256;
  const { serviceAccount, issuer, audiences, claims } = proof.signed;
  if ('serviceAccount' in subject) {
    const { namespace, name } = subject.serviceAccount;
    return (
      serviceAccount !== null && fits(namespace, serviceAccount.namespace) && fits(name, serviceAccount.name)
    );
  }
  if (!('oidc' in subject) || serviceAccount !== null) return false;
  const { oidc } = subject;
  const found = Object.hasOwn(claims, oidc.claim) ? claims[oidc.claim] : undefined;
  if (oidc.claim === 'email' && !isVerified(claims)) return false;
  const isThere = Array.isArray(found) ? found.includes(oidc.value) : found === oidc.value;
  return isThere && oidc.issuer === issuer && audiences.includes(oidc.audience);
}

/**
 * Whether the `email` claim can be trusted. Some issuers allow unverified addresses and flag them in
 * `email_verified`.
 */
function isVerified({ email_verified: verified = true }: SignedClaims['claims']): boolean {
  return verified === true || verified === 'true';
}

function fits(pattern: string, text: string): boolean {
  return pattern === '*' || pattern === text;
}
