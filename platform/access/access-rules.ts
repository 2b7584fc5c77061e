/**
 * Who may do what in a cluster, with all that is needed to let clients in without asking anybody: what the
 * operator compiles from all documents, and what workers keep. It holds hashes and public keys, and no
 * secret. The same rules are always the same bytes.
 *
 * A worker may be older than the operator. A grant that it does not understand allows nothing there, and the
 * others go on.
 */
import { AccessDocumentError, grantOf } from './access-document.js';
import type { Grant } from './access-document.js';
import { auditLevels } from './audit-level.js';
import type { AuditLevel } from './audit-level.js';
import { authModes } from './auth-mode.js';
import type { AuthMode } from './auth-mode.js';
import { tlsModes } from '../configuration/tls-settings.js';
import type { TlsMode } from '../configuration/tls-settings.js';
import { fieldsIn, isFields } from './document-fields.js';
import { publicKeysIn } from './public-keys.js';
import type { TokenIssuer } from './signed-tokens.js';

export interface AccessRules {
  mode: AuthMode;
  /** What is written down of requests; as the worker was told at its start, if it is not said. */
  audit?: AuditLevel | undefined;
  grants: readonly Grant[];
  issuers: readonly TokenIssuer[];
  /** How clients may speak; left out where somebody else says it. */
  tls?: TlsMode | undefined;
  /** Names the resources that the operator rejected and left out, so that workers can report them. */
  rejected?: string | undefined;
}

/** Of a store whose rules a person keeps in a file. */
export function rulesOfFile(grants: readonly Grant[]): AccessRules {
  return { mode: 'enforce', grants, issuers: [] };
}

export function formatRules({ mode, audit, grants, issuers, tls, rejected }: AccessRules): string {
  const byName = <T>(items: readonly T[], name: (item: T) => string) =>
    [...items].sort((a, b) => (name(a) < name(b) ? -1 : 1));
  return JSON.stringify({
    mode,
    audit,
    tls,
    rejected,
    grants: byName(grants, ({ name }) => name).map(formatted),
    issuers: byName(issuers, ({ issuer }) => issuer).map(({ issuer, audiences, isKubernetes, keys }) => ({
      issuer,
      audiences: [...audiences].sort(),
      isKubernetes,
      keys: byName(keys, (key) => JSON.stringify(key)),
    })),
  });
}

function formatted({ name, subjects, rules, limits }: Grant): object {
  // JSON knows no infinity.
  const given = Object.entries(limits ?? {}).filter(([, amount]) => Number.isFinite(amount));
  const limited = given.length === 0 ? {} : { limits: Object.fromEntries(given) };
  return { name, spec: { subjects, rules: rules.map(({ keys, verbs }) => ({ keys, verbs })), ...limited } };
}

export interface ReadRules {
  rules: AccessRules;
  /** Grants that are not understood here, each with a reason. */
  leftOut: string[];
}

/** Throws {@link AccessDocumentError}. */
export function readRules(text: string): ReadRules {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw new AccessDocumentError('the document is no JSON', { cause: error });
  }
  const document = fieldsIn(value, '', 'the document', null);
  const leftOut: string[] = [];
  const grants = listOf(document.grants).flatMap((item) => {
    try {
      const { name, spec } = fieldsIn(item, '', 'a grant', null);
      if (typeof name !== 'string') throw new AccessDocumentError('a grant has no name');
      return grantOf(name, withKeys(spec), `${name}: `);
    } catch (error) {
      if (!(error instanceof AccessDocumentError)) throw error;
      leftOut.push(error.message);
      return [];
    }
  });
  // What a later release calls otherwise is no reason to let everybody in.
  const mode = authModes.find((known) => known === document.mode) ?? 'enforce';
  const audit = auditLevels.find((known) => known === document.audit);
  const tls =
    document.tls === undefined ? undefined : (tlsModes.find((known) => known === document.tls) ?? 'required');
  const issuers = issuersIn(document.issuers);
  const rejected = typeof document.rejected === 'string' ? document.rejected : undefined;
  return { rules: { mode, audit, grants, issuers, tls, rejected }, leftOut };
}

/** A rule for views names no keys. */
function withKeys(spec: unknown): unknown {
  const { rules, ...rest } = fieldsIn(spec, '', 'spec', null);
  const written = listOf(rules).map((rule) => {
    const { keys, ...others } = fieldsIn(rule, '', 'a rule', null);
    return listOf(keys).length === 0 ? others : { ...others, keys };
  });
  return { ...rest, rules: written };
}

/** Returns the well-formed issuers of a list. Tokens of the others are rejected. */
export function issuersIn(value: unknown): TokenIssuer[] {
  return listOf(value)
    .filter(isFields)
    .flatMap(({ issuer, audiences, isKubernetes, keys }) => {
      if (typeof issuer !== 'string') return [];
      return {
        issuer,
        audiences: listOf(audiences).filter((audience) => typeof audience === 'string'),
        isKubernetes: isKubernetes === true,
        keys: publicKeysIn(keys),
      };
    });
}

function listOf(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}
