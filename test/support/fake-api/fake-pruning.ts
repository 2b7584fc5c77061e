/** Pruning of custom resources: the API server removes the fields that the installed CRD does not define. */
import { isObject, type StoredObject } from './fake-objects.js';

export const definitionCollection = 'apis/apiextensions.k8s.io/v1/customresourcedefinitions';

export interface Schema {
  title?: string;
  properties?: Record<string, Schema>;
  items?: Schema;
}

export function schemaOf(definition: object): Schema {
  const { spec } = definition as { spec: { versions: { schema: { openAPIV3Schema: Schema } }[] } };
  return spec.versions[0]?.schema.openAPIV3Schema ?? {};
}

/** Returns `object` without the spec and status fields that the CRD, if any, does not define. */
export function pruned(object: StoredObject, definition: object | undefined): StoredObject {
  if (definition === undefined) return object;
  const { properties = {} } = schemaOf(definition);
  const copy = { ...object };
  for (const part of ['spec', 'status']) if (part in copy) copy[part] = prune(copy[part], properties[part]);
  return copy;
}

function prune(value: unknown, { properties, items }: Schema = {}): unknown {
  if (Array.isArray(value)) return value.map((item) => prune(item, items));
  if (!isObject(value) || properties === undefined) return value;
  const defined = Object.entries(value).filter(([name]) => Object.hasOwn(properties, name));
  return Object.fromEntries(defined.map(([name, inner]) => [name, prune(inner, properties[name])]));
}
