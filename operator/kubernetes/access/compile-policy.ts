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

const rejectedNamesMax = 3;
/**
 * Bytes reserved in the policy for the message that lists rejected resources. A name has at most 253 bytes.
 */
const rejectedBytesMax = 1_024;

export interface ParsedAccessObjects {
  grants: AccessGrant[];
  /** The reason for each rejected object, by name. */
  refused: Map<string, string>;
}

/** Whether `object` belongs to `cluster` and is not being deleted. A namespace may have several clusters. */
export function belongsToCluster(cluster: string, object: ApiObject): boolean {
  const { spec } = object as { spec?: { cluster?: unknown } };
  return spec?.cluster === cluster && !isTerminating(object);
}

/** Parses KvorumAccess objects into grants, and collects the errors of invalid ones. */
export function parseAccessObjects(objects: readonly ApiObject[]): ParsedAccessObjects {
  const read: ParsedAccessObjects = { grants: [], refused: new Map() };
  for (const object of objects) {
    try {
      read.grants.push(parseGrantSpec(nameOf(object), (object as { spec?: unknown }).spec));
    } catch (error) {
      if (!(error instanceof AccessDocumentError)) throw error;
      read.refused.set(nameOf(object), error.message);
    }
  }
  return read;
}

/** Returns the OIDC subjects of all grants. */
export function listOidcClaims(grants: readonly AccessGrant[]): OidcClaim[] {
  return grants.flatMap(({ subjects }) => subjects.flatMap((one) => ('oidc' in one ? [one.oidc] : [])));
}

/**
 * Returns the serialized access policy. Grants are added in name order; those that would exceed the size
 * limit are omitted and recorded in `refused`.
 */
export function compileAccessPolicy(
  { auth: mode, tls, audit }: ClientSecurityModes & Pick<CompiledPolicy, 'audit'>,
  { grants, refused }: ParsedAccessObjects,
  issuers: readonly TokenIssuer[],
): string {
  // Without authentication, grants and issuers are irrelevant. Omitting them avoids needless policy updates.
  if (mode === 'disabled') return serializePolicy({ mode, grants: [], issuers: [], tls });
  const sorted = [...grants].sort((a, b) => (a.name < b.name ? -1 : 1));
  const fixedBytes = Buffer.byteLength(serializePolicy({ mode, audit, grants: [], issuers, tls }));
  let left = maxPolicyBytes - fixedBytes - rejectedBytesMax;
  const taken = sorted.filter((grant) => {
    const bytes = Buffer.byteLength(serializePolicy({ mode, grants: [grant], issuers: [] }));
    left -= bytes;
    if (left >= 0) return true;
    left += bytes;
    refused.set(grant.name, 'the access policy of the cluster would exceed its size limit of 1 MiB');
    return false;
  });
  return serializePolicy({ mode, audit, grants: taken, issuers, tls, rejected: rejectedText(refused) });
}

function rejectedText(refused: ParsedAccessObjects['refused']): string | undefined {
  if (refused.size === 0) return undefined;
  const names = [...refused.keys()].sort().slice(0, rejectedNamesMax).join(', ');
  const others = refused.size > rejectedNamesMax ? ` and ${refused.size - rejectedNamesMax} more` : '';
  return `KvorumAccess ${names}${others}: rejected by the operator; 'kubectl get kvorumaccess' shows why`;
}
