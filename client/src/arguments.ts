/** Runtime validation of arguments and options, so that a call from JavaScript never ignores one. */
import { invalidRequestError } from './errors.js';

const isString = (value: unknown) => typeof value === 'string';
const isNumber = (value: unknown) => typeof value === 'number' && !Number.isNaN(value);
const has = (property: PropertyKey) => (value: unknown) => property in (Object(value) as object);

const checks = {
  any: () => true,
  undefined: (value) => value === undefined,
  null: (value) => value === null,
  string: isString,
  /** Unlike other options, it cannot be undefined: `ifMatch: found?.version` must not drop the condition. */
  version: isString,
  number: isNumber,
  /** For a field of a JSON body, in which an infinite number would become null. */
  'finite number': Number.isFinite,
  'non-negative number': (value) => typeof value === 'number' && value >= 0,
  boolean: (value) => typeof value === 'boolean',
  function: (value) => typeof value === 'function',
  array: Array.isArray,
  iterable: (value) => has(Symbol.iterator)(value) || has(Symbol.asyncIterator)(value),
  AbortSignal: has('aborted'),
  Collection: has('transport'),
  Codec: has('decode'),
  StandardSchema: has('~standard'),
  WriteResult: has('version'),
  'express-session': has('Store'),
} satisfies Record<string, (value: unknown) => boolean>;

/** A named type, or a string literal in double quotes. */
type SimpleType = keyof typeof checks | `"${string}"`;
/** A simple type, a union, or an optional object of options. */
type Type = SimpleType | readonly SimpleType[] | { readonly [option: string]: Type };

export const callOptionTypes = { signal: 'AbortSignal', timeoutMs: 'non-negative number' } as const;
export const writeOptionTypes = {
  ifAbsent: 'boolean',
  ifMatch: 'version',
  ttl: ['finite number', '"keep"'],
} as const;

/**
 * Validates the arguments of a public function.
 *
 * @param parameters - The type of each parameter, in order.
 * @throws {@link InvalidRequestError} for a wrong type, an unknown option or a surplus argument.
 */
export function checkArguments(given: ArrayLike<unknown>, parameters: Record<string, Type>): void {
  let at = 0;
  for (const name in parameters) checkValue(name, given[at++], parameters[name] ?? 'any');
  for (; at < given.length; at += 1)
    if (given[at] !== undefined) rejectArgument(`unexpected argument ${at + 1}`);
}

/** Throws an `InvalidRequestError` unless `value` has the given type. */
export function checkValue(name: string, value: unknown, type: Type): void {
  if (typeof type === 'string') {
    if (!matches(value, type)) rejectArgument(`${name} must be of type ${type}`);
  } else if (Array.isArray(type)) {
    if (!type.some((one: SimpleType) => matches(value, one)))
      rejectArgument(`${name} must be of type ${type.join(' | ')}`);
  } else if (value !== undefined) {
    if (Object.prototype.toString.call(value) !== '[object Object]')
      rejectArgument(`${name} must be an object`);
    checkOptions(value as Record<string, unknown>, type as Record<string, Type>);
  }
}

function checkOptions(options: Record<string, unknown>, types: Record<string, Type>): void {
  for (const name in options) {
    const type = Object.hasOwn(types, name) ? types[name] : undefined;
    if (options[name] === undefined && type !== 'version') continue;
    if (type === undefined)
      rejectArgument(`unknown option "${name}"; expected ${Object.keys(types).join(', ')}`);
    checkValue(name, options[name], type);
  }
}

function matches(value: unknown, type: SimpleType): boolean {
  return type in checks ? checks[type as keyof typeof checks](value) : value === type.slice(1, -1);
}

/** Throws the `InvalidRequestError` for an argument that is rejected before a request is sent. */
export function rejectArgument(problem: string): never {
  throw invalidRequestError(`Nothing was applied: ${problem}`);
}
