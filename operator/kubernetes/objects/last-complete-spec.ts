/**
 * Detects when an outdated CRD has pruned (removed) spec fields of a KvorumCluster, and restores them from a
 * saved copy of the last complete spec.
 *
 * While an older CRD is installed, the API server omits newer fields from every response, and any write
 * removes them permanently. Neither changes `metadata.generation`. To distinguish pruning from a user's edit,
 * the operator writes a schema marker: the status field `status.schema.revisionN`, which only CRDs of
 * revision N or later define. A CRD that prunes spec fields also prunes the marker, so an object that has the
 * marker is complete.
 *
 * The saved copy (`record` in this module) supplies the fields that an object without the marker lacks. Users
 * who cannot write the KvorumCluster may be able to write the copy's ConfigMap. For an object with the
 * marker, the copy therefore adds fields only if `status.schema.pruned` confirms that some were lost.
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
   * Spec values that an outdated CRD removed, by path, such as `backup.target`. They stay in effect until the
   * spec sets them again.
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
 * Optional spec fields that are never filled in from the saved spec, even if an outdated CRD may have removed
 * them.
 */
const neverRetained = new Set([
  // This field authorizes an unsafe operation.
  'acceptDataLoss',
  // Every released CRD defines these, so only a user can have removed them.
  ...['replicationFactor', 'image', 'imagePullSecrets', 'storage.className'],
  ...['resources', 'resources.requests', 'resources.limits'],
  ...['pod', 'pod.annotations', 'pod.labels', 'pod.nodeSelector'],
  ...['pod.priorityClassName', 'pod.tolerations', 'pod.affinity'],
]);

/**
 * Builds `status.schema` of a KvorumCluster, which has two fields:
 *
 * - `revisionN` is the schema marker. A CRD older than `revision` removes it, which reveals that spec fields
 *   may have been removed too.
 * - `pruned` is true while removed spec fields are being filled in from `record`, the saved copy of the spec.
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
 * Returns the spec fields that an outdated CRD may have removed from `object`. The result maps each field's
 * path to its value in the saved spec `record`.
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
 * Returns the fields that the saved spec `complete` has and `spec` lacks, by path. Only the top two levels
 * are compared, because deeper fields can be mutually exclusive, such as `s3` and `persistentVolumeClaim`.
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
 * Returns whether `spec` lacks the field at `path` although it has that field's parent object. Always false
 * for the fields in `neverRetained`.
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
