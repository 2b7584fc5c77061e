/**
 * Checks the permissions of a request against access rules. Rules can only grant access, never deny it.
 *
 * For each verb, such as `read`, the key ranges of all rules are sorted, and ranges that overlap or touch are
 * merged. A request is allowed if one merged range contains all of the keys that it requests.
 */
import { rangeBoundAfterKey, type KeyRange, compareKeys } from '../protocol/model/key-range.js';

export const accessVerbs = ['read', 'write', 'delete', 'view'] as const;
/**
 * An action that a rule can allow. `view` covers cluster status and involves no key; the other verbs apply to
 * keys.
 */
export type AccessVerb = (typeof accessVerbs)[number];

/**
 * A permission that a request requires. `keys` is the key or key range that the request reads or writes. It
 * is null for the `view` verb, which covers only the cluster status.
 */
export interface RequiredPermission {
  verb: AccessVerb;
  keys: Uint8Array | KeyRange | null;
}

/** An access rule, which allows `verbs` on `keys`. */
export interface PermissionRule {
  verbs: readonly AccessVerb[];
  keys: readonly KeyRange[];
}

/** The combined permissions that a set of access rules grants. */
export class Permissions {
  private readonly allowed: ReadonlyMap<AccessVerb, readonly KeyRange[]>;
  private readonly mayView: boolean;
  /** Whether the rules allow nothing. */
  readonly isEmpty: boolean;

  constructor(rules: readonly PermissionRule[]) {
    const rulesFor = (verb: AccessVerb) => rules.filter((rule) => rule.verbs.includes(verb));
    this.allowed = new Map(
      accessVerbs.map((verb) => [verb, mergeRanges(rulesFor(verb).flatMap(({ keys }) => keys))]),
    );
    this.mayView = rulesFor('view').length > 0;
    this.isEmpty = !this.mayView && [...this.allowed.values()].every((ranges) => ranges.length === 0);
  }

  /** Returns the first required permission that is missing, or null if all are granted. */
  findMissing(required: readonly RequiredPermission[]): RequiredPermission | null {
    for (const need of required) if (!this.allows(need)) return need;
    return null;
  }

  private allows({ verb, keys }: RequiredPermission): boolean {
    if (keys === null) return verb === 'view' && this.mayView;
    const isKey = keys instanceof Uint8Array;
    const start = isKey ? keys : keys.start;
    const range = this.findRangeAt(this.allowed.get(verb) ?? [], start);
    if (range === undefined) return false;
    if (range.end === null) return true;
    // A single key is allowed if it is below the exclusive end of the range.
    if (isKey) return compareKeys(start, range.end) < 0;
    return keys.end !== null && compareKeys(keys.end, range.end) <= 0;
  }

  /** Returns the last range that starts at or before `key`, using binary search. */
  private findRangeAt(ranges: readonly KeyRange[], key: Uint8Array): KeyRange | undefined {
    let low = 0;
    let high = ranges.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareKeys(ranges[middle]?.start ?? key, key) <= 0) low = middle + 1;
      else high = middle;
    }
    return ranges[low - 1];
  }
}

/** Sorts ranges and merges those that are adjacent or overlap. */
function mergeRanges(ranges: readonly KeyRange[]): KeyRange[] {
  const sorted = [...ranges].sort((a, b) => compareKeys(a.start, b.start));
  const found: KeyRange[] = [];
  for (const range of sorted) {
    const last = found.at(-1);
    if (last === undefined || (last.end !== null && compareKeys(last.end, range.start) < 0)) {
      found.push({ ...range });
    } else if (last.end !== null && (range.end === null || compareKeys(last.end, range.end) < 0)) {
      last.end = range.end;
    }
  }
  return found;
}

/** Returns the range that contains exactly one key. */
export function singleKeyRange(key: Uint8Array): KeyRange {
  return { start: key, end: rangeBoundAfterKey(key) };
}
