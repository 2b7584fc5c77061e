/** Validates JSON input against zod schemas, with errors that name the row and the field. */
import * as z from 'zod';
import { malformedBodyError } from './json-fields.js';

const shownLength = 60;
/** Maximum number of values in a JSON text. The largest valid transaction has about 12,000. */
export const jsonValuesMax = 16_384;
/** V8 hashes longer strings by their length only, which makes parsing them as field names quadratic. */
const nameLengthMax = 16_000;

/**
 * Returns why parsing a JSON text would take too much time or memory, or null. The cost of `JSON.parse` depends on
 * the number of values, which also bounds the depth: 8 MiB of empty objects take seconds and hundreds of megabytes.
 */
export function jsonStructureProblem(text: string): string | null {
  if (text.length <= nameLengthMax) return null;
  let values = 0;
  let stringLength = 0;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '"') {
      stringLength = closingQuote(text, at) - at;
      at += stringLength;
    } else if (character === ',' || character === '[' || character === '{') {
      values += 1;
      if (values > jsonValuesMax) return `it has more than ${jsonValuesMax} JSON values`;
    } else if (character === ':' && stringLength > nameLengthMax) return 'a field name is too long';
  }
  return null;
}

/** Returns the index of the quote that ends the string at `start`, or an index beyond an unterminated string. */
function closingQuote(text: string, start: number): number {
  const next = text.indexOf('"', start + 1);
  if (next >= 0 && text[next - 1] !== '\\') return next;
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === '\\' ? 2 : 1;
  return at;
}

/** Quotes a name from the input for an error message, and shortens it if it is long. */
export function quoteFieldName(name: string): string {
  return JSON.stringify(name.length > shownLength ? `${name.slice(0, shownLength)}...` : name);
}

/** Returns the default message for a zod validation issue, as a fragment to append to the field's name. */
function describeIssue(issue: z.core.$ZodRawIssue): string {
  if (issue.code === 'unrecognized_keys') {
    const allowed = Object.keys((issue.inst as z.ZodObject).shape).join(', ');
    return `unknown field ${quoteFieldName(issue.keys[0] ?? '')}; allowed fields are ${allowed}`;
  }
  if (issue.input === undefined) return 'is required';
  return issue.code === 'invalid_type' ? `must be a JSON ${issue.expected}` : 'is invalid';
}

/**
 * Validates and parses a value with a zod schema.
 *
 * @param where - Names the value in errors, such as `line 3`.
 * @param itemName - Names the items of a value that is an array, such as `operation`.
 * @throws KvorumError `malformed-body` for the first problem, such as `do 2: ttl must be a number`.
 */
export function validateJson<Output>(
  schema: z.ZodType<Output>,
  value: unknown,
  where: string,
  itemName = '',
): Output {
  const result = schema.safeParse(value, { error: describeIssue });
  if (result.success) return result.data;
  const { path = [], message = '' } = result.error.issues[0] ?? {};
  const rowEnd = path.findLastIndex((step) => typeof step === 'number') + 1;
  const row = rowEnd === 0 ? where : [itemName, ...path.slice(0, rowEnd)].join(' ').trim();
  throw malformedBodyError(row, [...path.slice(rowEnd), message].join(' '));
}

/**
 * Returns the schema of an array that has at most `maxItems` items. The length is checked before the items,
 * because zod would otherwise collect an error for each of possibly thousands of invalid items.
 */
export function boundedArraySchema<Item extends z.ZodType>(item: Item, maxItems: number) {
  return z.preprocess((input, context) => {
    if (Array.isArray(input) && input.length > maxItems)
      context.addIssue(`has ${input.length} items, but at most ${maxItems} are allowed`);
    return input;
  }, z.array(item).max(maxItems));
}

/** Returns the schema of a row whose `op` field selects one of several schemas. */
export function operationUnionSchema<const Variants extends readonly [Operation, ...Operation[]]>(
  variants: Variants,
) {
  const message = `must be one of ${variants.map(({ shape }) => shape.op.value).join(', ')}`;
  return z.discriminatedUnion('op', variants, {
    error: ({ code }: { code: string }) => (code === 'invalid_union' ? message : undefined),
  });
}

type Operation = z.ZodObject<{ op: z.ZodLiteral<string> }, z.core.$strict>;

/** Constraints on the combination of an object's fields. */
interface FieldRules<Field> {
  exactlyOne?: readonly Field[];
  atMostOne?: readonly (readonly Field[])[];
  /**
   * Additional constraints, as JSON Schemas, that only appear in the OpenAPI specification. The operation's
   * own code enforces them.
   */
  documented?: readonly object[];
}

/**
 * Returns the schema of an object that rejects unknown fields. `rules` constrain combinations of fields; they
 * are enforced and also appear in the OpenAPI specification.
 */
export function strictObjectSchema<Shape extends z.ZodRawShape>(
  shape: Shape,
  { exactlyOne, atMostOne = [], documented = [] }: FieldRules<keyof Shape & string> = {},
) {
  const groups = exactlyOne === undefined ? atMostOne : [exactlyOne, ...atMostOne];
  const allOf = groups.flatMap((names) =>
    names.flatMap((name, index) =>
      names.slice(index + 1).map((other): object => ({ not: { required: [name, other] } })),
    ),
  );
  if (exactlyOne !== undefined)
    allOf.push({ not: { allOf: exactlyOne.map((name) => ({ not: { required: [name] } })) } });
  return z
    .strictObject(shape)
    .check(({ value, issues }) => {
      for (const names of groups) {
        let count = 0;
        for (const name of names) if ((value as Record<string, unknown>)[name] !== undefined) count += 1;
        if (count === 1 || (count === 0 && names !== exactlyOne)) continue;
        const message = `specify ${names === exactlyOne ? 'exactly' : 'at most'} one of ${names.join(', ')}`;
        issues.push({ code: 'custom', input: value, message });
      }
    })
    .meta({ allOf: [...allOf, ...documented] });
}
