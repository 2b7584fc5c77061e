/** Matches the subjects of an access policy against authenticated identities. */
import type { Subject } from './access-schema.js';
import type { VerifiedClaims } from './jwt-verifier.js';

/** A Kubernetes ServiceAccount. In a subject, `*` matches any namespace or name. */
export type ServiceAccount = Extract<Subject, { serviceAccount: object }>['serviceAccount'];

/** Matches OIDC tokens whose `claim` equals `value` or is an array that contains it. */
export type OidcClaim = Extract<Subject, { oidc: object }>['oidc'];

/** A client's authenticated identity: the hash of its static token, or the claims of its verified JWT. */
export type Credential = { tokenSha256: string } | { signed: VerifiedClaims };

/** Whether `subject` matches the authenticated identity. */
export function matchesSubject(subject: Subject, credential: Credential): boolean {
  if ('tokenSha256' in credential)
    return 'tokenSha256' in subject && subject.tokenSha256 === credential.tokenSha256;
  const { serviceAccount, issuer, audiences, claims } = credential.signed;
  if ('serviceAccount' in subject) {
    const { namespace, name } = subject.serviceAccount;
    if (serviceAccount === null) return false;
    return matchesName(namespace, serviceAccount.namespace) && matchesName(name, serviceAccount.name);
  }
  if (!('oidc' in subject) || serviceAccount !== null) return false;
  const { oidc } = subject;
  const found = Object.hasOwn(claims, oidc.claim) ? claims[oidc.claim] : undefined;
  if (oidc.claim === 'email' && !isEmailVerified(claims)) return false;
  const hasValue = Array.isArray(found) ? found.includes(oidc.value) : found === oidc.value;
  return hasValue && oidc.issuer === issuer && audiences.includes(oidc.audience);
}

/**
 * Whether the `email` claim can be trusted. Some issuers allow unverified addresses and flag them in
 * `email_verified`.
 */
function isEmailVerified({ email_verified: verified = true }: VerifiedClaims['claims']): boolean {
  return verified === true || verified === 'true';
}

function matchesName(pattern: string, text: string): boolean {
  return pattern === '*' || pattern === text;
}
