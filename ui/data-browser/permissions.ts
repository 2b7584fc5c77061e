/** Evaluates the access rules from `/v1/whoami`, so that the UI offers only permitted actions. */

export type Verb = 'read' | 'write' | 'delete' | 'view';

export interface Rule {
  /** Key patterns: an exact key, or a prefix followed by `*`. */
  keys: readonly string[];
  verbs: readonly Verb[];
}

function isCovered(pattern: string, key: string): boolean {
  return pattern.endsWith('*') ? key.startsWith(pattern.slice(0, -1)) : key === pattern;
}

export function isPermitted(rules: readonly Rule[], verb: Verb, key: string): boolean {
  return rules.some(({ keys, verbs }) => verbs.includes(verb) && keys.some((one) => isCovered(one, key)));
}

/**
 * Returns whether the user may conditionally write or delete `key`. This requires `read` permission in
 * addition to `verb`, because the result of a condition reveals whether the key has changed.
 */
export function canWrite(rules: readonly Rule[], verb: 'write' | 'delete', key: string): boolean {
  return isPermitted(rules, verb, key) && isPermitted(rules, 'read', key);
}

/** Returns whether the user may read all keys with `prefix`. */
export function canList(rules: readonly Rule[], prefix: string): boolean {
  return readable(rules).some((one) => one.endsWith('*') && prefix.startsWith(one.slice(0, -1)));
}

/**
 * Returns the key patterns, such as `shop/*`, that start with `prefix` and that the user may read, in sorted
 * order. The data browser shows these patterns when the user lacks permission to list all keys with `prefix`.
 */
export function readablePatternsUnder(rules: readonly Rule[], prefix: string): string[] {
  return [...new Set(readable(rules).filter((one) => one.startsWith(prefix)))].sort();
}

function readable(rules: readonly Rule[]): string[] {
  return rules.flatMap(({ keys, verbs }) => (verbs.includes('read') ? keys : []));
}
