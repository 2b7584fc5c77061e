/**
 * Generates the JSON Schemas of request bodies for the OpenAPI specification, from the zod schemas that
 * validate those bodies. Client code generators handle `oneOf` and `anyOf` poorly, so those keywords are
 * replaced by a single object schema or by conditional rules under `allOf`.
 */
import * as z from 'zod';
import { batchSchema } from '../routes/batch-endpoint.js';
import { multiplexSchema } from '../routes/multiplex-endpoint.js';
import { transactionSchema } from '../routes/transaction-endpoint.js';

type Schema = z.core.JSONSchema.JSONSchema;

/**
 * Merges the schemas of several operation types into one object schema that has all of their fields. If
 * several define a field, the first definition is used.
 */
function mergeOperations(variants: Schema[]): Schema {
  const properties: Schema['properties'] = {};
  for (const [name, field] of variants.flatMap((variant) => Object.entries(variant.properties ?? {})))
    properties[name] ??= field;
  const opOf = (variant: Schema) => variant.properties?.op as Schema;
  return {
    type: 'object',
    properties: {
      ...properties,
      op: { type: 'string', enum: variants.flatMap((variant) => opOf(variant).enum ?? []) },
    },
    required: ['op', 'key'],
    additionalProperties: false,
    allOf: variants.map((variant) => ({ if: { properties: { op: opOf(variant) } }, then: variant })),
  };
}

/**
 * A `JSON.parse` reviver that rewrites a JSON Schema into a form that client code generators support. `const`
 * becomes a one-value `enum`, the variants of `oneOf` are merged into one object schema, and `anyOf` becomes
 * an `if`/`else` rule. An `anyOf` alternative that only allows null is dropped.
 */
function simplify(_name: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  const { const: constant, anyOf: [first, second] = [], oneOf, $schema: _dialect, ...rest } = value as Schema;
  if (constant !== undefined) return { ...rest, enum: [constant] };
  if (oneOf !== undefined) return { ...rest, ...mergeOperations(oneOf) };
  if (first === undefined || second === undefined) return rest;
  // Null is accepted in place of some absent fields, but is not advertised.
  return second.type === 'null' ? { ...rest, ...first } : { ...rest, allOf: [{ if: first, else: second }] };
}

function toOpenApi(schema: z.ZodType): object {
  return JSON.parse(JSON.stringify(z.toJSONSchema(schema, { io: 'input' })), simplify) as object;
}

export const requestSchemas = {
  Batch: toOpenApi(batchSchema),
  Multiplex: toOpenApi(multiplexSchema),
  Transaction: toOpenApi(transactionSchema),
};
