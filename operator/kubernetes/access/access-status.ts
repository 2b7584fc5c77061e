/** Builds the statuses that report access policy propagation, for KvorumAccess and KvorumCluster objects. */
import { isJsonObject } from '../../../core/json.js';
import { maxEpochNumber } from '../../../core/ring/epoch-bounds.js';
import { parseIssuers } from '../../../platform/access/compiled-policy.js';
import type { AuthMode } from '../../../platform/access/auth-mode.js';
import type { TokenIssuer } from '../../../platform/access/jwt-verifier.js';
import { nameOf, uidOf, buildCondition, type ApiObject, type Condition } from '../api/api-objects.js';
import type { ReportedPolicyVersion } from '../controller-host.js';
import { asObject, asArray } from '../objects/untrusted-fields.js';
import { accessObjectStatus } from '../schemas/access.js';
import { clusterAccessStatusSchema } from '../schemas/cluster.js';
import { parseValidFields } from '../schemas/parse-fields.js';

/** The status of a KvorumAccess. */
export interface AccessStatus {
  observedGeneration: number;
  /** Number of workers that enforce this object, out of those that are up, such as `2/3`. */
  enforcedBy: string;
  conditions: Required<Condition>[];
}

/** The `status.access` field of a KvorumCluster. */
export interface ClusterAccessStatus {
  mode: AuthMode;
  version: number;
  hash: string;
  enforcedBy: string;
  message: string;
  /**
   * The issuers of client tokens, with the public keys that verify those tokens. They are saved here as a
   * fallback, in case a newly started operator cannot reach an issuer.
   */
  issuers?: readonly TokenIssuer[];
}

/**
 * Parses `status.access` of a KvorumCluster, omitting any invalid fields. Returns null if `status.access` is
 * missing or is not an object.
 */
export function parseAccessStatus(status: unknown): Partial<ClusterAccessStatus> | null {
  const { access } = asObject(status);
  if (!isJsonObject(access)) return null;
  const { version, issuers, ...others } = parseValidFields(clusterAccessStatusSchema, access).fields;
  return {
    ...(others as Partial<ClusterAccessStatus>),
    // Workers would reject all versions that follow one out of range.
    ...(version !== undefined && version < maxEpochNumber ? { version } : {}),
    issuers: parseIssuers(asArray(issuers).filter(isIssuer)),
  };
}

function isIssuer(value: unknown): boolean {
  const { issuer, audiences } = asObject(value);
  return typeof issuer === 'string' && asArray(audiences).every((audience) => typeof audience === 'string');
}

/** Counts the workers whose access policy is at `version` or later. `isComplete` is true if all of them are. */
export function countEnforcingWorkers(
  reported: readonly ReportedPolicyVersion[],
  version: number,
): { text: string; isComplete: boolean } {
  const count = reported.filter(({ access }) => access !== null && access.version >= version).length;
  return { text: `${count}/${reported.length}`, isComplete: count === reported.length && count > 0 };
}

/**
 * Tracks which access policy version first included the latest spec of each KvorumAccess object. A worker
 * enforces that spec if it has that policy version or a later one.
 */
export class PolicyVersionTracker {
  private readonly known = new Map<string, { generation: number; version: number }>();

  /**
   * Returns the access policy version that a worker needs in order to enforce the current spec of the
   * KvorumAccess `object`. The first call after each spec change stores `version` and returns it. Later calls
   * return that stored version.
   *
   * @param version - The version of the latest compiled policy.
   */
  of(object: ApiObject, version: number): number {
    const generation = object.metadata?.generation ?? 0;
    const before = this.known.get(uidOf(object));
    if (before?.generation === generation) return before.version;
    this.known.set(uidOf(object), { generation, version });
    return version;
  }

  keepOnly(objects: readonly ApiObject[]): void {
    const present = new Set(objects.map(uidOf));
    for (const uid of this.known.keys()) if (!present.has(uid)) this.known.delete(uid);
  }
}

export interface AccessStatusInput {
  mode: AuthMode;
  /**
   * The validation error of the KvorumAccess object, or '' if it is valid. An invalid object grants no
   * permissions.
   */
  problem: string;
  enforced: { text: string; isComplete: boolean };
  wallMs: number;
}

/**
 * Builds the status of a KvorumAccess object. The `lastTransitionTime` of its `Ready` condition changes only
 * if the status of that condition changes.
 */
export function buildAccessStatus(object: ApiObject, input: AccessStatusInput): AccessStatus {
  const observedGeneration = object.metadata?.generation ?? 0;
  const ready = { type: 'Ready', ...describeReadiness(nameOf(object), input), observedGeneration };
  const { conditions } = parseValidFields(accessObjectStatus, asObject(object).status).fields;
  const enforcedBy = input.problem === '' ? input.enforced.text : '';
  return { observedGeneration, enforcedBy, conditions: [buildCondition(ready, conditions, input.wallMs)] };
}

function describeReadiness(name: string, { mode, problem, enforced }: AccessStatusInput) {
  const ready = (reason: string, message: string) => ({ status: 'True', reason, message });
  const notReady = (reason: string, message: string) => ({ status: 'False', reason, message });
  const notEnforced = `Not enforced: spec.clients.auth of the KvorumCluster is ${mode}`;
  if (problem !== '')
    return notReady('InvalidSpec', `The object is invalid and grants no permissions: ${problem}`);
  if (mode === 'disabled') return ready('AuthDisabled', `${notEnforced}, so all requests are allowed`);
  if (!enforced.isComplete) return notReady('Propagating', `${enforced.text} workers have loaded ${name}`);
  if (mode === 'enforce') return ready('Enforced', 'Enforced by all workers');
  return ready('PermissiveMode', `${notEnforced}, so denials are only logged`);
}
