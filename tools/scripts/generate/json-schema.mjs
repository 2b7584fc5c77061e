// Converts zod schemas to JSON Schema, for the CRDs and the Helm values schema.
import { z } from 'zod';

/** Returns a copy of `schema` in which `convert` has replaced every subschema, children first. */
export function mapSchema(schema, convert) {
  const copy = { ...schema };
  const map = (child) => mapSchema(child, convert);
  if (copy.properties)
    copy.properties = Object.fromEntries(
      Object.entries(copy.properties).map(([name, child]) => [name, map(child)]),
    );
  for (const keyword of ['items', 'additionalProperties'])
    if (typeof copy[keyword] === 'object') copy[keyword] = map(copy[keyword]);
  return convert(copy);
}

/** Returns the JSON Schema of the input of `schema`, without the constraints that zod adds implicitly. */
export function toJsonSchema(schema) {
  const converted = { ...z.toJSONSchema(schema, { target: 'draft-7', io: 'input' }) };
  delete converted.$schema;
  return mapSchema(converted, (node) => {
    if (node.minimum === Number.MIN_SAFE_INTEGER) delete node.minimum;
    if (node.maximum === Number.MAX_SAFE_INTEGER) delete node.maximum;
    if (node.propertyNames?.pattern === undefined) delete node.propertyNames;
    // JavaScript escapes slashes in the source of a regular expression.
    if (node.pattern) node.pattern = node.pattern.replaceAll('\\/', '/');
    if (!node.anyOf) return node;
    // The only unions are those of a number and a string, whose constraints do not overlap.
    const { anyOf, ...rest } = node;
    const { pattern, minimum } = Object.assign({}, ...anyOf);
    const constraints = { ...(pattern && { pattern }), ...(minimum > 0 && { minimum }) };
    return { ...rest, ...constraints, type: anyOf.map(({ type }) => type) };
  });
}
