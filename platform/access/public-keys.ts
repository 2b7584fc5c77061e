/** Validation of JSON Web Key Sets (RFC 7517), as published by token issuers and stored in policies. */
import { isJsonObject } from '../../core/json.js';
import type { PublicKey } from './jwt-verifier.js';

const maxKeys = 64;
/**
 * The fields of a JSON Web Key that are copied. All others are dropped, so that private key material is never
 * passed on.
 */
const publicFields = ['kty', 'kid', 'alg', 'use', 'crv', 'x', 'y', 'n', 'e'];

/**
 * Extracts the public keys from the `keys` array of a JSON Web Key Set (RFC 7517). Only the public fields of
 * each key are copied, always in the same order. Symmetric keys, keys without a `kid` and malformed entries
 * are skipped.
 */
export function parsePublicKeys(keys: unknown): PublicKey[] {
  if (!Array.isArray(keys)) return [];
  return keys
    .slice(0, maxKeys)
    .filter(isJsonObject)
    .filter((key) => key.kid !== undefined && key.kty !== 'oct')
    .map((key) => publicFields.filter((name) => name in key).map((name) => [name, key[name]] as const))
    .filter((members) => members.every(([, value]) => typeof value === 'string'))
    .map((members) => Object.fromEntries(members));
}
