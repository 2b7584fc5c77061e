/** Runtime validation of option names, for JavaScript callers, who get no type errors. */
import { invalidRequestError } from './errors.js';

/** Explains why an option or a row with `owner` is rejected, and names the alternatives. */
export const ownerUnsupported =
  'dependent keys ("owner") are not supported; give each key a TTL, or use lease() in the TypeScript client';

/** Options that are unsafe to ignore: a key would not expire, a read could be stale, or data be overwritten. */
const unsupportedOptions = Object.entries({
  owner: ownerUnsupported,
  with: 'the option "with" is not supported; use "ttl"',
  atLeast: 'the option "atLeast" is not supported; use "minVersion"',
  existing: 'the option "existing" is not supported; use "onConflict"',
});

/**
 * Rejects options that do not exist and are unsafe to ignore.
 *
 * @throws {@link InvalidRequestError} with a message that names the alternative.
 */
export function rejectUnsupportedOptions(options: object): void {
  for (const [name, reason] of unsupportedOptions) {
    if ((options as Record<string, unknown>)[name] !== undefined)
      throw invalidRequestError(`Nothing was applied: ${reason}`);
  }
}
