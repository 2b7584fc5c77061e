/**
 * Protects the spec of a KvorumCluster against a CRD downgrade, by keeping a copy of the spec in a ConfigMap
 * (`record` in this module).
 *
 * With an older CRD, the API server omits newer fields from its responses, and any write deletes them
 * permanently. This is called pruning. It looks the same as a user removing the fields.
 *
 * To tell the two apart, the operator writes a marker field, `status.schema.revisionN`, which only CRDs of
 * revision N or later define. An older CRD prunes the marker too. If the marker is missing, the missing spec
 * fields are therefore taken from the copy.
 *
 * If the marker is present, the copy is used only if `status.schema.pruned` records an earlier loss of
 * fields. Otherwise, a user who can write only the ConfigMap could inject spec fields.
 */
import { uidOf, type ApiObject } from '../api/api-objects.js';
import { withCurrentFieldNames } from '../schemas/renamed-fields.js';
import { isJsonObject } from '../../../platform/access/field-validation.js';
import { asObject, truncateNesting, type UntrustedObject } from './untrusted-fields.js';

export interface LastCompleteSpec {
  /** The UID of the KvorumCluster that `spec` was read from. */
  uid: string;
  generation: number;
  /** The operator's CRD schema revision at the time when the spec was saved. */
  revision: number;
  spec: UntrustedObject;
  /**
   * The last known values of the spec fields that an outdated CRD removed from the KvorumCluster. The keys
   * are field paths, such as `backup.target`. The operator keeps using each value until the field appears in
   * the spec again.
   */
  retained: UntrustedObject;
}

export const emptyLastCompleteSpec: LastCompleteSpec = {
  uid: '',
  generation: 0,
  revision: 0,
  spec: {},
  retained: {},
};

/**
 * Paths of the spec fields whose absence is always treated as intentional. Other missing fields are restored
 * from the operator's saved copy of the spec if an outdated CRD may have removed them.
 */
const neverRetained = new Set([
  // These fields authorize the loss or deletion of data.
  ...['acceptDataLoss', 'storage.whenScaled'],
  // Every released CRD defines these, so only a user can have removed them.
  ...['replicationFactor', 'image', 'imagePullSecrets', 'storage.className'],
  ...['resources', 'resources.requests', 'resources.limits'],
  ...['pod', 'pod.annotations', 'pod.labels', 'pod.nodeSelector'],
  ...['pod.priorityClassName', 'pod.tolerations', 'pod.affinity'],
]);

/**
 * Builds `status.schema` of a KvorumCluster, with which the operator detects that an outdated CRD has removed
 * spec fields. It has two fields:
 *
 * - `revisionN`, where N is `revision`, is always true. Older CRDs do not define it, so it disappears when
 *   one is installed.
 * - `pruned` is true while the operator takes removed spec fields from its saved copy of the spec (`record`).
 */
export function buildSchemaStatusField(revision: number, record: LastCompleteSpec) {
  return { schema: { [`revision${revision}`]: true, pruned: Object.keys(record.retained).length > 0 } };
}

export function hasSchemaMarker(object: ApiObject, revision: number): boolean {
  return asObject(statusOf(object).schema)[`revision${revision}`] === true;
}

function statusOf(object: ApiObject): UntrustedObject {
  return asObject(asObject(object).status);
}

/**
 * Returns the spec fields that are missing from the KvorumCluster `object`, possibly because an outdated CRD
 * removed them. The result maps each field's path to its last known value, which comes from `record`, the
 * operator's saved copy of the spec.
 */
function possiblyPruned(record: LastCompleteSpec, object: ApiObject, revision: number): UntrustedObject {
  const { schema, observedGeneration } = statusOf(object);
  if (hasSchemaMarker(object, revision) || hasSchemaMarker(object, record.revision))
    return asObject(schema).pruned === true ? record.retained : {};
  // After a rollback, an operator that keeps no record has put a later spec into effect.
  const isSuperseded = typeof observedGeneration === 'number' && observedGeneration > record.generation;
  return { ...record.retained, ...(isSuperseded ? {} : missingFields(record.spec, specOf(object))) };
}

/**
 * Returns the saved copy of the spec, updated from a newly read KvorumCluster.
 *
 * @param revision - The CRD schema revision of this operator.
 */
export function updateLastCompleteSpec(
  saved: LastCompleteSpec,
  object: ApiObject,
  revision: number,
): LastCompleteSpec {
  const spec = specOf(object);
  const record = saved.uid === uidOf(object) ? saved : emptyLastCompleteSpec;
  const retained = Object.fromEntries(
    Object.entries(possiblyPruned(record, object, revision)).filter(([path]) => isMissing(spec, path)),
  );
  if (!hasSchemaMarker(object, revision)) return { ...record, retained };
  const generation = object.metadata?.generation ?? 0;
  return { uid: uidOf(object), generation, revision, spec, retained };
}

/**
 * Returns the spec of the KvorumCluster `object`, with any fields that an outdated CRD removed filled in from
 * the saved spec.
 *
 * @param record - The saved spec, as returned by {@link updateLastCompleteSpec} for this `object`.
 */
export function effectiveSpec(record: LastCompleteSpec, object: ApiObject): UntrustedObject {
  // Prefer the recorded copy of an unchanged spec: an older CRD also adds its own defaults.
  const isUnchanged = record.uid === uidOf(object) && record.generation === object.metadata?.generation;
  const spec = { ...(isUnchanged ? record.spec : specOf(object)) };
  for (const [path, value] of Object.entries(record.retained)) {
    const [name = '', member] = path.split('.');
    spec[name] = member === undefined ? value : { ...asObject(spec[name]), [member]: value };
  }
  return spec;
}

/**
 * Returns the spec of a KvorumCluster with deprecated field names replaced by current ones. Otherwise, a
 * user's switch between the two names would look as if an outdated CRD had removed the field.
 */
function specOf(object: ApiObject): UntrustedObject {
  return withCurrentFieldNames('kvorumclusters', object).spec;
}

/**
 * Returns the fields that are in `complete` (a saved copy of the spec) but missing from `spec`, as a map from
 * path to value. Only paths up to two levels deep, such as `backup.target`, are compared. Deeper fields can
 * be alternatives, such as `s3` and `persistentVolumeClaim`, so restoring one could conflict with the other.
 */
function missingFields(complete: UntrustedObject, spec: UntrustedObject): UntrustedObject {
  const candidates = Object.entries(complete).flatMap(([name, value]) => {
    const members = Object.entries(asObject(value)).map(([key, inner]) => [`${name}.${key}`, inner] as const);
    return [[name, value] as const, ...members];
  });
  const missing = candidates.filter(([path]) => isMissing(spec, path) && !isMissing(complete, path));
  return Object.fromEntries(missing);
}

/**
 * Returns whether the field at `path`, such as `backup.target`, is missing from a KvorumCluster spec. Returns
 * false if the parent object (here `backup`) is missing too, or if the path is listed in `neverRetained`.
 */
function isMissing(spec: UntrustedObject, path: string): boolean {
  if (neverRetained.has(path) || !/^[a-zA-Z]\w*(\.\w+)?$/.test(path)) return false;
  const [name = '', member] = path.split('.');
  const parent = member === undefined ? spec : spec[name];
  if (!isJsonObject(parent)) return false;
  const value = parent[member ?? name];
  // Pruning leaves an empty target if the CRD does not define its kind.
  return value === undefined || (path === 'backup.target' && Object.keys(asObject(value)).length === 0);
}

/** Parses the saved copy of a spec. Returns an empty `LastCompleteSpec` if the text is malformed. */
export function parseLastCompleteSpec(text: string): LastCompleteSpec {
  let fields: UntrustedObject;
  try {
    fields = asObject(truncateNesting(JSON.parse(text), 34));
  } catch {
    return emptyLastCompleteSpec;
  }
  const { uid, generation, revision, spec, retained } = fields;
  if (typeof uid !== 'string' || typeof generation !== 'number' || typeof revision !== 'number')
    return emptyLastCompleteSpec;
  if (!isJsonObject(spec) || !isJsonObject(retained)) return emptyLastCompleteSpec;
  return { uid, generation, revision, spec, retained };
}
