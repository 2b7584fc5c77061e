/** Object types and JSON patch helpers of the fake API server, which treats objects as mostly opaque JSON. */
import type { Metadata } from '../../../operator/kubernetes/api/api-objects.js';

export interface StoredObject {
  apiVersion: string;
  kind: string;
  metadata: Metadata & { name: string; uid: string; resourceVersion: string };
  [field: string]: unknown;
}

export interface ApiResponse {
  status: number;
  body: unknown;
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function failure(status: number, reason: string, message: string, name = ''): ApiResponse {
  const details = name === '' ? {} : { details: { name } };
  return {
    status,
    body: { kind: 'Status', apiVersion: 'v1', status: 'Failure', reason, message, code: status, ...details },
  };
}

/** Returns whether two values are equal as JSON, where an undefined field is absent. */
export function sameJson(a: unknown, b: unknown): boolean {
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((item, index) => sameJson(item, b[index]));
  if (!isObject(a) || !isObject(b)) return a === b;
  for (const name in a) if (!sameJson(a[name], b[name])) return false;
  for (const name in b) if (a[name] === undefined && b[name] !== undefined) return false;
  return true;
}

/** Returns a deep copy of a JSON value. It is several times faster than `structuredClone`. */
export function cloneJson<T>(value: T): T {
  if (Array.isArray(value)) return value.map(cloneJson) as T;
  if (!isObject(value)) return value;
  const copy: Record<string, unknown> = { ...value };
  for (const name in copy) if (typeof copy[name] === 'object') copy[name] = cloneJson(copy[name]);
  return copy as T;
}

export function canonical(value: unknown): string {
  return JSON.stringify(value, (_key, inner: unknown) => {
    if (!isObject(inner)) return inner;
    return Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)));
  });
}

/** Applies a JSON Merge Patch (RFC 7386): null removes a field, objects merge, and other values replace. */
export function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isObject(patch)) return patch;
  const result: Record<string, unknown> = isObject(target) ? { ...target } : {};
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) Reflect.deleteProperty(result, name);
    else result[name] = mergePatch(result[name], value);
  }
  return result;
}

/**
 * Implements the subset of server-side apply that the operator uses. Applied fields are merged, fields that
 * the same manager no longer applies are removed, and lists are replaced atomically.
 */
export function applyPatch(target: unknown, before: unknown, applied: unknown): unknown {
  if (!isObject(applied)) return applied;
  const result: Record<string, unknown> = isObject(target) ? { ...target } : {};
  for (const name of Object.keys(isObject(before) ? before : {})) {
    if (!(name in applied)) Reflect.deleteProperty(result, name);
  }
  for (const [name, value] of Object.entries(applied)) {
    result[name] = applyPatch(result[name], isObject(before) ? before[name] : undefined, value);
  }
  return result;
}
