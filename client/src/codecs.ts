/**
 * Codecs, which convert between application values and stored bytes. The format is never inferred from stored
 * data.
 */
import { checkArguments } from './arguments.js';
import { InvalidValueError } from './errors.js';
import type { SchemaIssue, StandardSchema } from './standard-schema.js';
import { strictDecoder } from './utf8.js';

/** Converts the values of a collection to and from bytes. Pass one to {@link Collection.collection}. */
export interface Codec<Value> {
  /** Media type that is stored and served with each value. */
  readonly contentType: string;
  /**
   * Serializes a value.
   *
   * @param value - The value to store.
   * @returns Bytes, or a string to store as UTF-8.
   * @throws If the value is invalid. The client reports this as an {@link InvalidValueError}.
   * @example
   * await json().encode({ a: 1 }); // '{"a":1}'
   */
  encode(value: Value): string | Uint8Array | Promise<string | Uint8Array>;
  /**
   * Deserializes a value.
   *
   * @param bytes - The stored bytes.
   * @returns The decoded value.
   * @throws If the bytes are invalid. The client reports this as an {@link InvalidValueError}.
   * @example
   * await text.decode(new Uint8Array([104, 105])); // 'hi'
   */
  decode(bytes: Uint8Array): Value | Promise<Value>;
}

/**
 * The default codec, which stores strings as UTF-8. Decoding fails if the bytes are not valid UTF-8. Encoding
 * fails if the string contains an unpaired UTF-16 surrogate, which UTF-8 cannot represent.
 */
export const text: Codec<string> = {
  contentType: 'text/plain; charset=utf-8',
  encode(value) {
    if (/\p{Surrogate}/u.test(value)) throw invalidValueError('The text contains an unpaired surrogate');
    return value;
  },
  decode: (value) => strictDecoder.decode(value),
};

/** Codec for raw bytes, stored as `application/octet-stream`. */
export const bytes: Codec<Uint8Array> = {
  contentType: 'application/octet-stream',
  encode: (value) => value,
  decode: (value) => value,
};

/**
 * Creates a JSON codec with optional validation. Values are validated on both reads and writes, so a value
 * that could not be read back is never stored.
 *
 * @param schema - A {@link StandardSchema}, such as a Zod schema. By default, values are not validated.
 * @returns A codec for `application/json`. Calls that use it throw {@link InvalidValueError} for invalid
 *   values.
 * @example
 * const users = kv.collection('users/', json(z.object({ name: z.string() })));
 */
export function json<Value = unknown>(schema?: StandardSchema<unknown, Value>): Codec<Value> {
  checkArguments(arguments, { schema: ['StandardSchema', 'undefined'] });
  const parse = async (source: string): Promise<Value> => {
    const value = JSON.parse(source) as Value;
    if (schema === undefined) return value;
    const result = await schema['~standard'].validate(value);
    if (result.issues !== undefined) throw invalidValueError(result.issues.map(formatIssue).join('; '));
    return result.value;
  };
  return {
    contentType: 'application/json',
    async encode(value) {
      const source = JSON.stringify(value) as string | undefined;
      if (source === undefined) throw invalidValueError('The value cannot be serialized as JSON');
      if (schema !== undefined) await parse(source);
      return source;
    },
    decode: (value) => parse(strictDecoder.decode(value)),
  };
}

function formatIssue({ message, path = [] }: SchemaIssue): string {
  const steps = path.map((step) => String(typeof step === 'object' ? step.key : step));
  return steps.length === 0 ? message : `${steps.join('.')}: ${message}`;
}

function invalidValueError(message: string): InvalidValueError {
  return new InvalidValueError(message, { code: 'invalid-value', applied: 'nothing' });
}
