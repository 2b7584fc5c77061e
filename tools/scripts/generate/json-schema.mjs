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

const rulesKeyword = 'x-kubernetes-validations';

/** Returns `schema` with `has(self.NAME)` replaced by `expression` in its CEL rules. */
function replaceInRules(schema, name, expression) {
  const rules = schema[rulesKeyword]?.map(({ rule, message }) => ({
    rule: rule.replaceAll(`has(self.${name})`, expression),
    message,
  }));
  return rules ? { ...schema, [rulesKeyword]: rules } : schema;
}

function addRule(schema, rule, message) {
  return { ...schema, [rulesKeyword]: [...(schema[rulesKeyword] ?? []), { rule, message }] };
}

/** Returns the schema of the field at `path` as it was before the renames. */
function previousSchema(schema, path, renames) {
  const { values = {} } = renames.find((rename) => rename.path === path) ?? {};
  if (schema.enum) return { ...schema, enum: schema.enum.map((value) => values[value] ?? value) };
  if (!schema.properties) return schema;
  const previousName = (name) =>
    renames.find((rename) => rename.path === `${path}.${name}`)?.previous ?? name;
  let result = {
    ...schema,
    properties: {},
    ...(schema.required && { required: schema.required.map(previousName) }),
  };
  for (const [name, child] of Object.entries(schema.properties)) {
    result.properties[previousName(name)] = previousSchema(child, `${path}.${name}`, renames);
    result = replaceInRules(result, name, `has(self.${previousName(name)})`);
  }
  return result;
}

/**
 * Adds the previous name of each renamed field to the schema of the field at `path`.
 *
 * @param renames - Entries of `renamedFields`.
 */
export function withDeprecatedFields(schema, path, renames) {
  if (!schema.properties) return schema;
  let result = { ...schema, properties: { ...schema.properties } };
  for (const [name, child] of Object.entries(schema.properties)) {
    const childPath = `${path}.${name}`;
    const { previous, values, hadDefault } = renames.find((rename) => rename.path === childPath) ?? {};
    if (previous === undefined) result.properties[name] = withDeprecatedFields(child, childPath, renames);
    else if (previous === name && child.enum) {
      const aliases = Object.entries(values).map(([value, alias]) => `${alias} (use ${value})`);
      const description = `${child.description} Deprecated values: ${aliases.join(', ')}.`;
      result.properties[name] = { ...child, description, enum: [...child.enum, ...Object.values(values)] };
    } else if (previous !== name) {
      const description = `Deprecated: use ${name}.`;
      result.properties[previous] = { ...previousSchema(child, childPath, renames), description };
      const hasEither = `(has(self.${name}) || has(self.${previous}))`;
      result = replaceInRules(result, name, hasEither);
      if (result.required?.includes(name)) {
        result.required = result.required.filter((other) => other !== name);
        result = addRule(result, hasEither, `${name} is required`);
      }
      if (path.startsWith('spec') && !hadDefault) {
        const message = `${previous} is the deprecated name of ${name}; set only one of them`;
        result = addRule(result, `!(has(self.${name}) && has(self.${previous}))`, message);
      }
    }
  }
  if (result.required?.length === 0) delete result.required;
  return result;
}
