/**
 * Detects and compensates for pruning of a KvorumCluster.
 *
 * While an older CRD is installed, the API server omits newer fields from every response, and any write
 * removes them permanently. Neither changes the generation. To distinguish pruning from an edit, the operator
 * writes a marker, `status.schema.revisionN`, which only CRDs of revision N or later define. The marker is
 * pruned whenever spec fields are, so an object that has it is complete.
 *
 * The record holds the last complete spec. It supplies the fields that an object without the marker lacks.
 * Its ConfigMap may be writable by users who cannot write the KvorumCluster, so the record adds fields to an
 * object with the marker only if `status.schema.pruned` confirms that some were lost.
 */
import { uidOf, type ApiObject } from '../api/api-objects.js';
import { withCurrentNames } from '../schemas/renamed-fields.js';
import { asObject, isJsonObject, limitDepth, type Fields } from './untrusted-fields.js';

export interface SavedClusterSpec {
  /** The UID of the KvorumCluster that `spec` was read from. */
  uid: string;
  generation: number;
  /** The CRD schema revision in the object's status marker at the time when the spec was saved. */
  revision: number;
  spec: Fields;
  /**
   * Spec values that an outdated CRD removed, by path, such as `backup.target`. They stay in effect until the
   * spec sets them again.
   */
  retained: Fields;
}

export const emptySavedSpec: SavedClusterSpec = {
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
 * Returns the status marker that shows that a KvorumCluster was compared with its saved spec (`record`) under
 * the CRD schema revision `revision`.
 */
export function schemaMarker(
  revision: number,
  record: SavedClusterSpec,
): { schema: Record<string, boolean> } {
  return { schema: { [`revision${revision}`]: true, pruned: Object.keys(record.retained).length > 0 } };
}

export function hasSchemaMarker(object: ApiObject, revision: number): boolean {
  return asObject(statusOf(object).schema)[`revision${revision}`] === true;
}

function statusOf(object: ApiObject): Fields {
  return asObject(asObject(object).status);
}

/** Returns the values in the saved spec that an outdated CRD may have removed from `object`, by path. */
function possiblyPruned(record: SavedClusterSpec, object: ApiObject, revision: number): Fields {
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
export function updateSavedSpec(
  previous: SavedClusterSpec,
  object: ApiObject,
  revision: number,
): SavedClusterSpec {
  const spec = specOf(object);
  const record = previous.uid === uidOf(object) ? previous : emptySavedSpec;
  const retained = Object.fromEntries(
    Object.entries(possiblyPruned(record, object, revision)).filter(([path]) => isMissing(spec, path)),
  );
  if (!hasSchemaMarker(object, revision)) return { ...record, retained };
  const generation = object.metadata?.generation ?? 0;
  return { uid: uidOf(object), generation, revision, spec, retained };
}

/**
 * Returns the spec of `object`, with the fields that an outdated CRD removed filled in from `record`.
 * `record` must already have been updated with `object`.
 */
export function effectiveSpec(record: SavedClusterSpec, object: ApiObject): Fields {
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
 * Returns the spec of `object` with deprecated field names replaced, so that switching a field to its other
 * name is not mistaken for its removal by an outdated CRD.
 */
function specOf(object: ApiObject): Fields {
  return withCurrentNames('kvorumclusters', object).spec;
}

/**
 * Returns the fields of `complete` that `spec` lacks. Only two levels are compared, because deeper fields can
 * be mutually exclusive alternatives, such as the kinds of backup target.
 */
function missingFields(complete: Fields, spec: Fields): Fields {
  const candidates = Object.entries(complete).flatMap(([name, value]): [string, unknown][] => [
    [name, value],
    ...Object.entries(asObject(value)).map(([member, inner]): [string, unknown] => [
      `${name}.${member}`,
      inner,
    ]),
  ]);
  return Object.fromEntries(
    candidates.filter(([path]) => isMissing(spec, path) && !isMissing(complete, path)),
  );
}

/** Returns whether the field is absent although its parent is present. */
function isMissing(spec: Fields, path: string): boolean {
  if (neverRetained.has(path) || !/^[a-zA-Z]\w*(\.\w+)?$/.test(path)) return false;
  const [name = '', member] = path.split('.');
  const parent = member === undefined ? spec : spec[name];
  if (!isJsonObject(parent)) return false;
  const value = parent[member ?? name];
  // Pruning leaves an empty target if the CRD does not define its kind.
  return value === undefined || (path === 'backup.target' && Object.keys(asObject(value)).length === 0);
}

/** Parses the saved copy of a spec. Returns an empty `SavedClusterSpec` if the text is malformed. */
export function parseSavedSpec(text: string): SavedClusterSpec {
  let fields: Fields;
  try {
    fields = asObject(limitDepth(JSON.parse(text), 34));
  } catch {
    return emptySavedSpec;
  }
  const { uid, generation, revision, spec, retained } = fields;
  if (typeof uid !== 'string' || typeof generation !== 'number' || typeof revision !== 'number')
    return emptySavedSpec;
  if (!isJsonObject(spec) || !isJsonObject(retained)) return emptySavedSpec;
  return { uid, generation, revision, spec, retained };
}
