/** Building blocks of the JSON schemas in the OpenAPI specification. */

/** Epochs and byte counts exceed 32 bits. */
export const integer = { type: 'integer', format: 'int64' } as const;
export const count = { ...integer, minimum: 0 } as const;
export const text = { type: 'string' } as const;
export const version = { type: 'string', pattern: '^[1-9][0-9]*-[1-9][0-9]*$' } as const;
export const valueForms = {
  value: { ...text, description: 'The value, if it is valid UTF-8.' },
  base64: { ...text, description: 'The value, if it is binary.' },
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
