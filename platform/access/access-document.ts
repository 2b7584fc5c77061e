/** Parses access policies: YAML files with one or more `KvorumAccess` documents, and single documents. */
import { parseAllDocuments } from 'yaml';
import type { Document } from 'yaml';
import { verbs } from '../../core/access/rights.js';
import type { Rule, Verb } from '../../core/access/rights.js';
import { AccessDocumentError, fieldsIn, isFields, json, listIn } from './document-fields.js';
import { ownNamespace, patternProblem, patternRange } from './key-pattern.js';
import { limitsIn } from './subject-limits.js';
import type { SubjectLimits } from './subject-limits.js';
import { subjectIn } from './subject.js';
import type { Subject } from './subject.js';

export { AccessDocumentError };

export interface AccessRule {
  /** Key patterns, as written in the document. */
  keys: readonly string[];
  verbs: readonly Verb[];
}

/** The permissions that one document grants to each of its subjects. */
export interface Grant {
  name: string;
  subjects: readonly Subject[];
  rules: readonly AccessRule[];
  /** Limits that apply to each subject separately; null for no limits. */
  limits: SubjectLimits | null;
}

export const documentBytesMax = 1024 * 1024;
const apiVersion = 'kvorum.dev/v1alpha1';
const kind = 'KvorumAccess';
const verbList = verbs.join(', ');

export interface ParsedDocuments {
  grants: Grant[];
  /** `name` is the name of the document; null if it cannot be determined, and '' if there is no document. */
  rejected: { name: string | null; reason: string }[];
}

/** Parses the documents of an access file independently of each other. Only token subjects are allowed. */
export function parseDocuments(text: string): ParsedDocuments {
  if (text.length > documentBytesMax)
    return { grants: [], rejected: [{ name: null, reason: 'it is larger than 1 MiB' }] };
  const parsed: ParsedDocuments = { grants: [], rejected: [] };
  const documents = parseAllDocuments(text);
  for (const [index, document] of [...documents].entries()) {
    const where = documents.length === 1 ? '' : `document ${index + 1}: `;
    let value: unknown;
    try {
      value = valueOf(document, where);
      // A document that has only comments, or nothing after the last `---`, is null.
      if (value !== null) parsed.grants.push(withTokensAlone(parseGrant(value, where), where));
    } catch (error) {
      if (!(error instanceof AccessDocumentError)) throw error;
      parsed.rejected.push({ name: nameOf(value), reason: error.message });
    }
  }
  if (parsed.grants.length + parsed.rejected.length === 0)
    parsed.rejected.push({ name: '', reason: `there is no document of the kind ${kind} in it` });
  return parsed;
}

/**
 * Parses an access file in which every document must be valid.
 *
 * @throws {@link AccessDocumentError} for the first invalid document.
 */
export function parseAccess(text: string): Grant[] {
  const { grants, rejected } = parseDocuments(text);
  if (rejected[0] !== undefined) throw new AccessDocumentError(rejected[0].reason);
  return grants;
}

function valueOf(document: Document, where: string): unknown {
  try {
    if (document.errors[0] !== undefined) throw document.errors[0];
    // Throws for an unresolved alias, and for aliases that expand without bound.
    return document.toJS();
  } catch (cause) {
    const [reason] = (cause as Error).message.split('\n');
    throw new AccessDocumentError(`${where}${reason ?? ''}`, { cause });
  }
}

function nameOf(document: unknown): string | null {
  const name = isFields(document) && isFields(document.metadata) ? document.metadata.name : null;
  return typeof name === 'string' && /^[\w.-]{1,253}$/.test(name) ? name : null;
}

function withTokensAlone(grant: Grant, where: string): Grant {
  const other = grant.subjects.find((subject) => !('tokenSha256' in subject));
  if (other === undefined) return grant;
  throw new AccessDocumentError(
    `${where}${grant.name}: outside Kubernetes nobody vouches for ${JSON.stringify(other)}; clients are known by tokenSha256`,
  );
}

/** Converts a rule's key patterns into key ranges. */
export function ruleOf({ keys, verbs: allowed }: AccessRule): Rule {
  return { verbs: allowed, keys: keys.map(patternRange) };
}

/**
 * Parses one `KvorumAccess` document from its YAML or JSON value.
 *
 * @param where - Prefix for error messages.
 * @throws {@link AccessDocumentError} if it is invalid.
 */
export function parseGrant(value: unknown, where = ''): Grant {
  const document = fieldsIn(value, where, 'the document', [
    'apiVersion',
    'kind',
    'metadata',
    'spec',
    'status',
  ]);
  if (document.apiVersion !== apiVersion || document.kind !== kind)
    throw new AccessDocumentError(`${where}it begins with 'apiVersion: ${apiVersion}' and 'kind: ${kind}'`);
  const name = nameOf(document);
  if (name === null)
    throw new AccessDocumentError(`${where}metadata.name is missing, or no name of letters, digits, _ . -`);
  return grantOf(name, document.spec, `${where}${name}: `);
}

/**
 * Parses the `spec` of a `KvorumAccess` document.
 *
 * @throws {@link AccessDocumentError} if it is invalid.
 */
export function grantOf(name: string, value: unknown, where = ''): Grant {
  // `cluster` is used only on Kubernetes, where a namespace may have several clusters.
  const spec = fieldsIn(value, where, 'spec', ['cluster', 'subjects', 'rules', 'limits']);
  const subjects = listIn(spec.subjects, where, 'spec.subjects').map((subject, at) =>
    subjectIn(subject, where, `spec.subjects[${at}]`),
  );
  const rules = listIn(spec.rules, where, 'spec.rules').flatMap((rule, at) =>
    ruleIn(rule, where, `spec.rules[${at}]`),
  );
  const isPersonal = rules.some(({ keys }) => keys.some((key) => key.includes(ownNamespace)));
  if (isPersonal && subjects.some((subject) => !('serviceAccount' in subject)))
    throw new AccessDocumentError(
      `${where}${ownNamespace} stands for the namespace of a ServiceAccount, and not all subjects are such`,
    );
  return { name, subjects, rules, limits: limitsIn(spec.limits, where) };
}

/** Returns the rule, or no rule if an empty list leaves nothing for it to grant. */
function ruleIn(value: unknown, where: string, path: string): AccessRule[] {
  const rule = fieldsIn(value, where, path, ['keys', 'verbs']);
  const allowed = listIn(rule.verbs, where, `${path}.verbs`).map((verb) => {
    const known = verbs.find((one) => one === verb);
    if (known !== undefined) return known;
    throw new AccessDocumentError(`${where}${path}.verbs has ${json(verb)}, and there are ${verbList}`);
  });
  // `view` applies to the cluster, not to keys, so `keys` is optional.
  const isView = allowed.every((verb) => verb === 'view');
  const keys = rule.keys === undefined && isView ? [] : listIn(rule.keys, where, `${path}.keys`);
  const patterns = keys.map((key) => patternIn(key, where, `${path}.keys`));
  const effective = patterns.length > 0 ? allowed : allowed.filter((verb) => verb === 'view');
  return effective.length === 0 ? [] : [{ verbs: effective, keys: patterns }];
}

function patternIn(key: unknown, where: string, path: string): string {
  const problem = typeof key === 'string' ? patternProblem(key) : 'is no text: put it in quotes';
  if (problem === '') return key as string;
  throw new AccessDocumentError(`${where}${json(key)} in ${path} ${problem}`);
}
