/** Building blocks of the JSON schemas in the OpenAPI specification. */
import { keyBytesUpperBound } from '../../../core/limits.js';
import { ttlSecondsMax } from '../../service/write.js';

/** Schema of a 64-bit integer. 32 bits are not enough for replication epochs and byte counts. */
export const int64Schema = { type: 'integer', format: 'int64' } as const;
export const nonNegativeIntSchema = { ...int64Schema, minimum: 0 } as const;
export const stringSchema = { type: 'string' } as const;
export const keyVersionSchema = { type: 'string', pattern: '^[1-9][0-9]*-[1-9][0-9]*$' } as const;

export const safeIntegerSchema = {
  ...int64Schema,
  minimum: Number.MIN_SAFE_INTEGER,
  maximum: Number.MAX_SAFE_INTEGER,
};
export const ttlSecondsSchema = { type: 'number', exclusiveMinimum: 0, maximum: ttlSecondsMax } as const;
/**
 * JSON Schema of a key prefix, or of the start or end of a key range. `maxLength` counts characters, whereas
 * the server's limit is in bytes. The server may therefore reject a non-ASCII string that this schema allows.
 */
export const prefixSchema = {
  ...stringSchema,
  maxLength: keyBytesUpperBound,
  pattern: '^[^\\x00]*$',
} as const;
export const keySchema = { ...prefixSchema, minLength: 1 } as const;

/**
 * Returns an object schema that allows additional properties, because a later release may add some. A
 * property is required unless its name in `fields` ends in `?`.
 */
export function objectSchema(fields: Record<string, object>, description?: string) {
  const entries = Object.entries(fields).map(([name, schema]) => [name.replace('?', ''), schema] as const);
  const required = Object.keys(fields).filter((name) => !name.endsWith('?'));
  return describeSchema({ type: 'object', properties: Object.fromEntries(entries), required }, description);
}

/** Returns the schema of an array whose elements match `items`. */
export function arraySchema(items: object, description?: string) {
  return describeSchema({ type: 'array', items }, description);
}

/** Returns the schema of a boolean. */
export function booleanSchema(description?: string) {
  return describeSchema({ type: 'boolean' }, description);
}

/** Returns the schema of a non-negative integer with a description. */
export function countSchema(description: string) {
  return { ...nonNegativeIntSchema, description };
}

/** Returns the schema of a string with a description. */
export function textSchema(description: string) {
  return { ...stringSchema, description };
}

/** Adds a description to a schema, unless `description` is undefined. */
export function describeSchema<Schema extends object>(
  schema: Schema,
  description: string | undefined,
): Schema {
  return description === undefined ? schema : { ...schema, description };
}

/** Returns the schema of a string with a fixed set of values. */
export function oneOfSchema(...values: string[]) {
  return { type: 'string', enum: values };
}

/** Returns the OpenAPI `content` object of a JSON body that references the schema with the given name. */
export function json(schema: string) {
  return { 'application/json': { schema: { $ref: `#/components/schemas/${schema}` } } };
}

/** Returns an OpenAPI response whose JSON body references the schema with the given name. */
export function responseOf(schema: string, description: string, headers?: object) {
  return { description, ...(headers === undefined ? {} : { headers }), content: json(schema) };
}
