/** Parses access policies: YAML files with one or more `KvorumAccess` documents, and single documents. */
import { parseAllDocuments, type Document } from 'yaml';
import { z } from 'zod';
import { isJsonObject } from '../../core/json.js';
import type { PermissionRule, AccessVerb } from '../../core/access/permissions.js';
import { accessSpecSchema, type Subject } from './access-schema.js';
import { AccessDocumentError, parseWithSchema } from './field-validation.js';
import { keyPatternRange } from './key-pattern.js';
import type { RateLimits } from './rate-limits.js';

export { AccessDocumentError };

export interface AccessRule {
  /** Key patterns, as written in the document. */
  keys: readonly string[];
  verbs: readonly AccessVerb[];
}

/** The permissions that one document grants to each of its subjects. */
export interface AccessGrant {
  name: string;
  subjects: readonly Subject[];
  rules: readonly AccessRule[];
  /** Rate limits, applied separately to each client identity in `subjects`. Null means unlimited. */
  limits: RateLimits | null;
}

export const maxPolicyDocumentBytes = 1024 * 1024;
const kind = 'KvorumAccess';
const documentName = z.string().regex(/^[\w.-]{1,253}$/, 'expected letters, digits, _, . and -');

const accessDocument = z.strictObject({
  apiVersion: z.literal('kvorum.dev/v1alpha1'),
  kind: z.literal(kind),
  metadata: z.object({ name: documentName }),
  spec: z.unknown().optional(),
  status: z.unknown().optional(),
});

export interface ParsedPolicyDocuments {
  grants: AccessGrant[];
  /**
   * One error for each invalid document in the access policy file. `name` is the name of the document, or
   * null if that is unreadable. A file without any documents yields a single error with an empty `name`.
   */
  rejected: { name: string | null; reason: string }[];
}

/**
 * Parses each YAML document of an access policy file separately, so that an invalid one does not affect the
 * others. Only static tokens are allowed as subjects.
 */
export function parsePolicyDocuments(text: string): ParsedPolicyDocuments {
  if (text.length > maxPolicyDocumentBytes)
    return { grants: [], rejected: [{ name: null, reason: 'the file is larger than 1 MiB' }] };
  const parsed: ParsedPolicyDocuments = { grants: [], rejected: [] };
  const documents = parseAllDocuments(text);
  for (const [index, document] of [...documents].entries()) {
    const where = documents.length === 1 ? '' : `document ${index + 1}: `;
    let value: unknown;
    try {
      value = documentValue(document, where);
      // A document that has only comments, or nothing after the last `---`, is null.
      if (value !== null) parsed.grants.push(requireTokenSubjects(parseGrant(value, where), where));
    } catch (error) {
      if (!(error instanceof AccessDocumentError)) throw error;
      parsed.rejected.push({ name: parseDocumentName(value), reason: error.message });
    }
  }
  if (parsed.grants.length + parsed.rejected.length === 0)
    parsed.rejected.push({ name: '', reason: `the file contains no ${kind} document` });
  return parsed;
}

/**
 * Parses an access file in which every document must be valid.
 *
 * @throws {@link AccessDocumentError} for the first invalid document.
 */
export function parseAccessPolicy(text: string): AccessGrant[] {
  const { grants, rejected } = parsePolicyDocuments(text);
  if (rejected[0] !== undefined) throw new AccessDocumentError(rejected[0].reason);
  return grants;
}

function documentValue(document: Document, where: string): unknown {
  try {
    if (document.errors[0] !== undefined) throw document.errors[0];
    // Throws for an unresolved alias, and for aliases that expand without bound.
    return document.toJS();
  } catch (cause) {
    const [reason] = (cause as Error).message.split('\n');
    throw new AccessDocumentError(`${where}${reason ?? ''}`, { cause });
  }
}

function parseDocumentName(document: unknown): string | null {
  const name = isJsonObject(document) && isJsonObject(document.metadata) ? document.metadata.name : null;
  return documentName.safeParse(name).data ?? null;
}

function requireTokenSubjects(grant: AccessGrant, where: string): AccessGrant {
  const other = grant.subjects.find((subject) => !('tokenSha256' in subject));
  if (other === undefined) return grant;
  throw new AccessDocumentError(
    `${where}${grant.name}: the subject ${JSON.stringify(other)} is supported only on Kubernetes; use tokenSha256`,
  );
}

/** Converts a rule's key patterns into key ranges. */
export function compileRule({ keys, verbs: allowed }: AccessRule): PermissionRule {
  return { verbs: allowed, keys: keys.map(keyPatternRange) };
}

/**
 * Parses one `KvorumAccess` document from its YAML or JSON value.
 *
 * @param where - Prefix for error messages.
 * @throws {@link AccessDocumentError} if it is invalid.
 */
export function parseGrant(value: unknown, where = ''): AccessGrant {
  const { metadata, spec } = parseWithSchema(accessDocument, value, where);
  return parseGrantSpec(metadata.name, spec, `${where}${metadata.name}: `);
}

/**
 * Parses the `spec` of a `KvorumAccess` document.
 *
 * @throws {@link AccessDocumentError} if it is invalid.
 */
export function parseGrantSpec(name: string, value: unknown, where = ''): AccessGrant {
  const { subjects, rules, limits } = parseWithSchema(accessSpecSchema, value, where, ['spec']);
  const { requestsPerSecond = Infinity, bytesPerSecond = Infinity } = limits ?? {};
  return {
    name,
    subjects,
    rules: rules.flatMap(({ keys = [], verbs }) => {
      // `view` applies to the cluster, so it is the only verb that grants something without keys.
      const effective = keys.length > 0 ? verbs : verbs.filter((verb) => verb === 'view');
      return effective.length === 0 ? [] : [{ verbs: effective, keys }];
    }),
    limits: limits === undefined ? null : { requestsPerSecond, bytesPerSecond },
  };
}
