/**
 * Compiles the KvorumAccess objects of a cluster into the access policy that its workers enforce. An invalid
 * object grants nothing and does not affect the others.
 */
import { maxPolicyBytes } from '../../../core/protocol/messages/access-policy-message.js';
import {
  AccessDocumentError,
  parseGrantSpec,
  type AccessGrant,
} from '../../../platform/access/policy-parser.js';
import { serializePolicy, type CompiledPolicy } from '../../../platform/access/compiled-policy.js';
import type { TokenIssuer } from '../../../platform/access/jwt-verifier.js';
import type { OidcClaim } from '../../../platform/access/subject.js';
import { isTerminating, nameOf, type ApiObject } from '../api/api-objects.js';
import type { ClientSecurityModes } from '../objects/cluster-spec.js';
import { asObject } from '../objects/untrusted-fields.js';

const maxRejectedNames = 3;
/**
 * Space reserved in the serialized access policy for the list of rejected KvorumAccess objects, in bytes. The
 * list has at most `maxRejectedNames` names of up to 253 bytes each.
 */
const maxRejectedBytes = 1_024;

export interface ParsedAccessObjects {
  grants: AccessGrant[];
  /** The reason for each rejected object, by name. */
  rejected: Map<string, string>;
}

/** Whether `object` belongs to `cluster` and is not being deleted. A namespace may have several clusters. */
export function belongsToCluster(cluster: string, object: ApiObject): boolean {
  return asObject(asObject(object).spec).cluster === cluster && !isTerminating(object);
}

/** Parses KvorumAccess objects into grants, and collects the errors of invalid ones. */
export function parseAccessObjects(objects: readonly ApiObject[]): ParsedAccessObjects {
  const parsed: ParsedAccessObjects = { grants: [], rejected: new Map() };
  for (const object of objects) {
    try {
      parsed.grants.push(parseGrantSpec(nameOf(object), asObject(object).spec));
    } catch (error) {
      if (!(error instanceof AccessDocumentError)) throw error;
      parsed.rejected.set(nameOf(object), error.message);
    }
  }
  return parsed;
}

/** Returns the OIDC subjects of all grants. */
export function listOidcClaims(grants: readonly AccessGrant[]): OidcClaim[] {
  return grants.flatMap(({ subjects }) => subjects.flatMap((one) => ('oidc' in one ? [one.oidc] : [])));
}

/**
 * Returns the serialized access policy. Grants are added in name order; those that would exceed the size
 * limit are omitted and recorded in `rejected`.
 */
export function compileAccessPolicy(
  { auth: mode, tls, audit }: ClientSecurityModes & Pick<CompiledPolicy, 'audit'>,
  { grants, rejected }: ParsedAccessObjects,
  issuers: readonly TokenIssuer[],
): string {
  // Without authentication, grants and issuers are irrelevant. Omitting them avoids needless policy updates.
  if (mode === 'disabled') return serializePolicy({ mode, grants: [], issuers: [], tls });
  const sorted = [...grants].sort((a, b) => (a.name < b.name ? -1 : 1));
  const fixedBytes = Buffer.byteLength(serializePolicy({ mode, audit, grants: [], issuers, tls }));
  let remainingBytes = maxPolicyBytes - fixedBytes - maxRejectedBytes;
  const included = sorted.filter((grant) => {
    const bytes = Buffer.byteLength(serializePolicy({ mode, grants: [grant], issuers: [] }));
    remainingBytes -= bytes;
    if (remainingBytes >= 0) return true;
    remainingBytes += bytes;
    rejected.set(grant.name, 'the access policy of the cluster would exceed its size limit of 1 MiB');
    return false;
  });
  const rejection = describeRejected(rejected);
  return serializePolicy({ mode, audit, grants: included, issuers, tls, rejected: rejection });
}

function describeRejected(rejected: ParsedAccessObjects['rejected']): string | undefined {
  if (rejected.size === 0) return undefined;
  const names = [...rejected.keys()].sort().slice(0, maxRejectedNames).join(', ');
  const others = rejected.size > maxRejectedNames ? ` and ${rejected.size - maxRejectedNames} more` : '';
  return `KvorumAccess ${names}${others}: rejected by the operator; 'kubectl get kvorumaccess' shows why`;
}
