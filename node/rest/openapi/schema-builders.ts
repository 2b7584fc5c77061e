/** Building blocks of the JSON schemas in the OpenAPI specification. */
import { keyBytesUpperBound } from '../../../core/limits.js';
import { ttlSecondsMax } from '../../service/write.js';

/** Schema of a 64-bit integer. 32 bits are not enough for replication epochs and byte counts. */
export const integer = { type: 'integer', format: 'int64' } as const;
export const count = { ...integer, minimum: 0 } as const;
export const text = { type: 'string' } as const;
export const version = { type: 'string', pattern: '^[1-9][0-9]*-[1-9][0-9]*$' } as const;

export const safeInteger = {
  ...integer,
  minimum: Number.MIN_SAFE_INTEGER,
  maximum: Number.MAX_SAFE_INTEGER,
} as const;
export const ttlSeconds = { type: 'number', exclusiveMinimum: 0, maximum: ttlSecondsMax } as const;
/**
 * Schema of a key prefix or a range bound. `maxLength` counts characters but the server counts bytes, so it
 * can reject a shorter non-ASCII string.
 */
export const prefixSchema = { ...text, maxLength: keyBytesUpperBound, pattern: '^[^\\x00]*$' } as const;
export const keySchema = { ...prefixSchema, minLength: 1 } as const;

export const valueFieldSchemas = {
  value: { ...text, description: 'The value, if it is valid UTF-8.' },
  valueBase64: { ...text, description: 'The value, if it is binary.' },
};

/** Returns an object schema that allows additional properties, because a later release may add some. */
export function object(properties: Record<string, object>, optional: string[] = []) {
  const required = Object.keys(properties).filter((name) => !optional.includes(name));
  return { type: 'object', properties, required };
}

/** Returns the schema of a string with a fixed set of values. */
export function oneOf(...values: string[]) {
  return { type: 'string', enum: values };
}

export const booleanFlagSchema = { type: 'boolean', default: false };
export const waitSecondsSchema = { type: 'integer', minimum: 0, maximum: 60 };
export const nextAfterSchema = {
  ...text,
  description: 'Present if more may follow. Pass it as `after` to get the next page.',
};

/** Returns the OpenAPI `content` object of a JSON body that references the schema with the given name. */
export function json(schema: string) {
  return { 'application/json': { schema: { $ref: `#/components/schemas/${schema}` } } };
}
