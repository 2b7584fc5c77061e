/** Rejects the `owner` option. Ignoring it would store a permanent key that the caller expects to expire. */
import { invalidRequestError } from './errors.js';

/** Explains why an option or a row with `owner` is rejected, and names the alternatives. */
export const ownerUnsupported =
  'dependent keys ("owner") are not supported; give each key a TTL, or use lease() in the TypeScript client';

/**
 * Rejects options that contain `owner`, for which JavaScript callers get no type error.
 *
 * @throws {@link InvalidRequestError} if `owner` is set.
 */
export function rejectOwnerOption(options: object): void {
  if ('owner' in options && options.owner !== undefined)
    throw invalidRequestError(`Nothing was applied: ${ownerUnsupported}`);
}
