/**
 * Generates the JSON Schemas of request bodies from the zod schemas that validate them. Client generators
 * handle unions poorly, so unions become flat schemas whose conditional rules are in `allOf`.
 */
import * as z from 'zod';
import { batchSchema } from '../routes/batch-endpoint.js';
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

/** A JSON reviver that replaces the keywords `const`, `anyOf` and `oneOf`. */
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

export const requestSchemas = { Batch: toOpenApi(batchSchema), Transaction: toOpenApi(transactionSchema) };
