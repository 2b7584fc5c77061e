/**
 * The compiled access policy: all `KvorumAccess` resources, merged by the operator into one document that is
 * sent to the workers. With it, a worker can authenticate and authorize clients without contacting another
 * service. The document contains token hashes and public keys, but no secrets. Equal policies serialize to
 * identical bytes.
 *
 * A worker may run an older release than the operator. If the worker cannot parse the permissions from one
 * resource, it ignores those and enforces the rest.
 */
import { z } from 'zod';
import { isJsonObject } from '../../core/json.js';
import { AccessDocumentError, parseGrantSpec, type AccessGrant } from './policy-parser.js';
import { auditLevels, type AuditLevel, authModes, type AuthMode } from './auth-mode.js';
import { tlsModes, type TlsMode } from '../configuration/tls-settings.js';
import { parseWithSchema } from './field-validation.js';
import { parsePublicKeys } from './public-keys.js';
import type { TokenIssuer } from './jwt-verifier.js';

export interface CompiledPolicy {
  mode: AuthMode;
  /** The audit level. If omitted, a worker uses the level that it was started with. */
  audit?: AuditLevel | undefined;
  grants: readonly AccessGrant[];
  issuers: readonly TokenIssuer[];
  /** The TLS mode of the workers' client port. If omitted, the policy does not control TLS. */
  tls?: TlsMode | undefined;
  /**
   * A message that names the `KvorumAccess` resources that the operator rejected and left out of this policy.
   * It is included so that workers can report the problem.
   */
  rejected?: string | undefined;
}

/**
 * Builds the access policy from the permissions in a local access policy file (`--access-policy-file`). Such
 * a policy is always enforced and accepts no JWTs.
 */
export function compileAccessFilePolicy(grants: readonly AccessGrant[]): CompiledPolicy {
  return { mode: 'enforce', grants, issuers: [] };
}

/** Serializes a policy as JSON. Grants and issuers are sorted, so equal policies yield identical bytes. */
export function serializePolicy({ mode, audit, grants, issuers, tls, rejected }: CompiledPolicy): string {
  const byName = <T>(items: readonly T[], name: (item: T) => string) =>
    [...items].sort((a, b) => (name(a) < name(b) ? -1 : 1));
  return JSON.stringify({
    mode,
    audit,
    tls,
    rejected,
    grants: byName(grants, ({ name }) => name).map(serializeGrant),
    issuers: byName(issuers, ({ issuer }) => issuer).map(({ issuer, audiences, isKubernetes, keys }) => ({
      issuer,
      audiences: [...audiences].sort(),
      isKubernetes,
      keys: byName(keys, (key) => JSON.stringify(key)),
    })),
  });
}

function serializeGrant({ name, subjects, rules, limits }: AccessGrant): object {
  // JSON cannot represent Infinity, so unlimited values are omitted.
  const given = Object.entries(limits ?? {}).filter(([, amount]) => Number.isFinite(amount));
  const limited = given.length === 0 ? {} : { limits: Object.fromEntries(given) };
  return { name, spec: { subjects, rules: rules.map(({ keys, verbs }) => ({ keys, verbs })), ...limited } };
}

const serializedGrant = z.object({ name: z.string(), spec: z.unknown() });

export interface ParsedPolicy {
  rules: CompiledPolicy;
  /**
   * One error message for each grant (the permissions from one `KvorumAccess` document) that was skipped
   * because it could not be parsed.
   */
  skipped: string[];
}

/**
 * Parses a serialized policy, skipping invalid grants.
 *
 * @throws {@link AccessDocumentError} if `text` is not a JSON object.
 */
export function parsePolicy(text: string): ParsedPolicy {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new AccessDocumentError('the access policy is not valid JSON', { cause: error });
  }
  const document = parseWithSchema(z.looseObject({}), value);
  const skipped: string[] = [];
  const grants = toArray(document.grants).flatMap((item) => {
    try {
      const { name, spec } = parseWithSchema(serializedGrant, item, '', ['grants']);
      return parseGrantSpec(name, spec, `${name}: `);
    } catch (error) {
      if (!(error instanceof AccessDocumentError)) throw error;
      skipped.push(error.message);
      return [];
    }
  });
  // Fail closed on an unknown mode, which a later release may have introduced.
  const mode = authModes.find((known) => known === document.mode) ?? 'enforce';
  const audit = auditLevels.find((known) => known === document.audit);
  const tls =
    document.tls === undefined ? undefined : (tlsModes.find((known) => known === document.tls) ?? 'required');
  const issuers = parseIssuers(document.issuers);
  const rejected = typeof document.rejected === 'string' ? document.rejected : undefined;
  return { rules: { mode, audit, grants, issuers, tls, rejected }, skipped };
}

/** Parses a list of token issuers, skipping malformed entries. Tokens from a skipped issuer are rejected. */
export function parseIssuers(value: unknown): TokenIssuer[] {
  return toArray(value)
    .filter(isJsonObject)
    .flatMap(({ issuer, audiences, isKubernetes, keys }) => {
      if (typeof issuer !== 'string') return [];
      return {
        issuer,
        audiences: toArray(audiences).filter((audience) => typeof audience === 'string'),
        isKubernetes: isKubernetes === true,
        keys: parsePublicKeys(keys),
      };
    });
}

function toArray(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}
