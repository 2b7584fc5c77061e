/** `deleteKeys`: deletes a range of keys. */
import { checkArguments, rejectArgument } from '../arguments.js';
import type { Collection } from '../collection.js';
import { partialOutcomeError } from '../errors.js';
import { requestJson, asHttpCollection, buildRequestTarget } from '../transport/json-request.js';
import { rangeOptionTypes, rangeQuery, type RangeOptions } from './key-range.js';
import { count } from './list.js';

/**
 * Options for {@link deleteKeys}. The deletion is split into requests of up to about five seconds each, and
 * `timeoutMs` applies to each request.
 */
export interface DeleteKeysOptions extends RangeOptions {
  /** Deletes the whole collection. It is required without a range, and cannot be combined with one. */
  all?: boolean | undefined;
  /** Counts the keys without deleting them. @defaultValue false */
  dryRun?: boolean | undefined;
}

/**
 * Deletes a range of keys. The operation is not atomic, and a key that is written concurrently may
 * remain.
 *
 * @param collection - The collection that contains the keys.
 * @param options - The range or `all`, `dryRun`, abort signal and timeout per request.
 * @returns The number of keys that were deleted, or would be in a dry run.
 * @throws {@link InvalidRequestError} unless exactly one of a range and `all` is specified.
 * @throws {@link KvorumError} if a request fails. If `applied` is `unknown`, some keys may have been deleted.
 *   The call can be repeated.
 * @example
 * const deleted = await deleteKeys(kv, { prefix: 'tmp/' });
 */
export async function deleteKeys(
  collection: Collection<unknown>,
  options: DeleteKeysOptions,
): Promise<number> {
  checkArguments(arguments, {
    collection: 'Collection',
    options: { ...rangeOptionTypes, all: 'boolean', dryRun: 'boolean' },
  });
  const { prefix = '', start = '', end, all = false, dryRun = false, signal, timeoutMs } = { ...options };
  if (all !== (prefix === '' && start === '' && end === undefined))
    rejectArgument(
      'specify either a non-empty prefix, start or end, or all: true to delete the whole collection',
    );
  const store = asHttpCollection(collection);
  if (dryRun) return count(store, { prefix, start: options.start, end, signal, timeoutMs });
  const query = {
    ...rangeQuery(store.prefix, options),
    all: all && store.prefix === '' ? 'true' : undefined,
  };
  const target = buildRequestTarget('/v1/keys', query);
  const call = { method: 'DELETE', target, field: 'deleted', signal, timeoutMs } as const;
  const send = () => requestJson<{ deleted: number; complete: boolean }>(store, call);
  let { deleted, complete } = await send();
  while (!complete) {
    const next = await send().catch((error: unknown) => {
      throw partialOutcomeError(`deleting ${deleted} key(s)`, error);
    });
    deleted += next.deleted;
    complete = next.complete;
  }
  return deleted;
}
