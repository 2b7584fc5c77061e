/**
 * Schemas for the JSON form of puts and deletes in batches, transactions and imports. They are used to
 * validate requests and to generate the OpenAPI specification.
 *
 * The schemas do not check the configurable size limits for keys and values. The functions that convert a row
 * to a write, such as `rowToPut`, check those.
 */
/// <reference lib="es2024.string" />
import { Buffer } from 'node:buffer';
import * as z from 'zod';
import { keyBytesUpperBound, type Limits } from '../../core/limits.js';
import { strictObjectSchema } from './json-validation.js';
import { malformedBodyError, notAppliedError } from './json-fields.js';
import { parseVersion, versionPattern } from './key-versions.js';
import {
  checkPut,
  keyAbsentCondition,
  secondsToMs,
  ttlSecondsMax,
  noWriteCondition,
  type Condition,
  type Delete,
  type Expiry,
  type Put,
} from './write.js';

/** Regular expression source that matches a key with a hash tag, such as `{user1}/cart`. */
export const hashTagKeyPattern = '^[^{\\x00]*[{][^}\\x00]+[}][^\\x00]*$';

const base64Characters = /^[A-Za-z0-9+/]*={0,2}$/;
const mediaType = /^([!#$%&'*+.^_`|~A-Za-z0-9-]+[/][!#$%&'*+.^_`|~A-Za-z0-9-]+ *(;[ -~]*)?)?$/;
const mediaTypeMessage = 'must be a media type of at most 255 ASCII characters';
const ttlMessage = `must be a number of seconds above 0, up to ${ttlSecondsMax}`;
const versionMessage = 'must be a version such as 486597520-17';

/**
 * Schema of a string without unpaired surrogates. They have no UTF-8 encoding and would be stored as a
 * different character.
 */
const text = z
  .string({
    error: ({ input }) =>
      input === undefined ? undefined : 'must be a string; numbers and objects need quotes',
  })
  .refine((input) => input.isWellFormed(), 'must not contain an unpaired surrogate');

export { text as textFieldSchema };

export const keyFieldSchema = text
  .min(1, 'must not be empty')
  .refine((input) => !input.includes('\0'), 'must not contain a zero byte')
  .meta({ maxLength: keyBytesUpperBound, pattern: '^[^\\x00]*$' });

export const ttlFieldSchema = z.number(ttlMessage).positive(ttlMessage).max(ttlSecondsMax, ttlMessage);

function toVersion(input: string, context: z.RefinementCtx) {
  const version = parseVersion(input);
  if (version === null) context.addIssue(versionMessage);
  return version ?? z.NEVER;
}

export const versionFieldSchema = z
  .string(versionMessage)
  .meta({ pattern: `^${versionPattern}$` })
  .transform(toVersion);

/**
 * Schema of the JSON fields `ifMatch` and `ifNoneMatch`. A version is parsed to an array that contains that
 * version. `*` (any version) is parsed to null.
 */
const versionOrAny = z
  .string(`${versionMessage}, or *`)
  .meta({ pattern: `^([*]|${versionPattern})$` })
  .transform((input, context) => (input === '*' ? null : [toVersion(input, context)]));

export const ifMatchFieldSchema = versionOrAny.describe(
  'Requires the key to have this version, or with `*` to exist.',
);

export const base64FieldSchema = z
  .string()
  // The published pattern would overflow the stack of the regular expression engine on a large value.
  .refine(
    (input) => input.length % 4 === 0 && base64Characters.test(input),
    'must be padded base64 (RFC 4648 section 4)',
  )
  .meta({ pattern: '^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$' });

export const rowValueFieldSchemas = {
  value: text.describe('The value, if it is text.').optional(),
  valueBase64: base64FieldSchema.describe('The value, if it is binary.').optional(),
  contentType: z
    .string()
    .max(255, mediaTypeMessage)
    .regex(mediaType, mediaTypeMessage)
    .describe('The content type of the value.')
    .optional(),
};
export const valueFieldNames = ['value', 'valueBase64'] as const;

const deleteShape = {
  key: keyFieldSchema,
  ifMatch: ifMatchFieldSchema.optional(),
  ifNoneMatch: versionOrAny
    .describe('Requires the key not to have this version, or with `*` to be absent.')
    .optional(),
};

export const preconditionFieldSchemas = {
  ...deleteShape,
  ifAbsent: z.boolean().describe('Requires the key to be absent.').optional(),
};
export const conditionFieldNames = ['ifMatch', 'ifNoneMatch', 'ifAbsent'] as const;

const putShape = {
  ...preconditionFieldSchemas,
  ...rowValueFieldSchemas,
  ttl: z
    .union([ttlFieldSchema, z.literal('keep')], `${ttlMessage}, or "keep"`)
    .describe(
      'The TTL in seconds. A put also accepts "keep", which preserves the expiry of an existing key. ' +
        'An increment sets the TTL only if it creates the key.',
    )
    .optional(),
};

/**
 * JSON Schema constraints that document the valid field combinations of a put in the OpenAPI specification.
 * They are not used for validation: {@link checkPut} enforces the actual rules.
 */
const putRules = [
  {
    if: { required: ['ttl'], properties: { ttl: { enum: ['keep'] } } },
    then: { properties: { ifAbsent: { enum: [false] }, ifNoneMatch: { not: { enum: ['*'] } } } },
  },
];

/** Returns the schema of a put with additional fields. */
export function putSchema<Shape extends z.ZodRawShape>(shape: Shape) {
  return strictObjectSchema(
    { ...shape, ...putShape },
    { exactlyOne: valueFieldNames, atMostOne: [conditionFieldNames], documented: putRules },
  );
}

/** Returns the schema of a delete with additional fields. */
export function deleteSchema<Shape extends z.ZodRawShape>(shape: Shape) {
  return strictObjectSchema({ ...shape, ...deleteShape }, { atMostOne: [['ifMatch', 'ifNoneMatch']] });
}

type Parsed<Shape extends z.ZodRawShape> = z.output<z.ZodObject<Shape>>;

/**
 * Converts a validated row to a put.
 *
 * @param where - The position of the row in its request, such as `operation 3`.
 * @throws KvorumError `malformed-body` or `value-too-large`.
 */
export function rowToPut(row: Parsed<typeof putShape>, where: string, limits: Limits): Put {
  const put: Put = {
    type: 'put',
    key: parseKeyField(row.key, where, limits.maxKeyBytes),
    value: decodeRowValueBytes(row, where, limits),
    contentType: row.contentType ?? '',
    condition: rowToWriteCondition(row),
    expiry: toExpiry(row),
  };
  checkPut(put, where);
  return put;
}

/**
 * Converts a validated JSON row to a delete. The configured key size limit is not applied, because a stored
 * key can be longer than the current limit.
 */
export function rowToDelete(row: Parsed<typeof deleteShape>, where: string): Delete {
  return { type: 'delete', key: parseKeyField(row.key, where), condition: rowToWriteCondition(row) };
}

/** Returns the bytes of a key. Throws `malformed-body` if there are more than `maxBytes`. */
export function parseKeyField(key: string, where: string, maxBytes = keyBytesUpperBound): Buffer {
  const bytes = Buffer.from(key);
  if (bytes.length <= maxBytes) return bytes;
  const problem = `the key is ${bytes.length} bytes long, ${maxBytes} are allowed (--max-key-bytes)`;
  throw malformedBodyError(where, problem);
}

/** Returns the bytes of a row's value. Throws `value-too-large`. */
export function decodeRowValueBytes(
  row: Parsed<typeof rowValueFieldSchemas>,
  where: string,
  { maxValueBytes }: Limits,
): Buffer {
  const { value, valueBase64 = '' } = row;
  const bytes = value === undefined ? Buffer.from(valueBase64, 'base64') : Buffer.from(value);
  if (bytes.length <= maxValueBytes) return bytes;
  const problem = `the value is ${bytes.length} bytes long, ${maxValueBytes} are allowed (--max-value-bytes)`;
  throw notAppliedError('value-too-large', `${where}: ${problem}`);
}

/**
 * Converts the `ifMatch`, `ifNoneMatch` or `ifAbsent` field of a validated JSON row to the condition of a
 * write.
 */
export function rowToWriteCondition(row: Parsed<typeof preconditionFieldSchemas>): Condition {
  if (row.ifMatch !== undefined) return { type: 'ifMatch', versions: row.ifMatch };
  if (row.ifNoneMatch !== undefined) return { type: 'ifNoneMatch', versions: row.ifNoneMatch };
  return row.ifAbsent === true ? keyAbsentCondition : noWriteCondition;
}

function toExpiry({ ttl }: Parsed<typeof putShape>): Expiry | null {
  if (ttl === undefined) return null;
  return ttl === 'keep' ? { type: 'keep' } : { type: 'ttl', ttlMs: secondsToMs(ttl) };
}
