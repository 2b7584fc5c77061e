/**
 * Evaluates a write precondition against the current version (null if the key is absent), independently of
 * the implementation under test.
 */
import type { Precondition, Version } from '../../../core/protocol/model/operation.js';

export function preconditionMatches(precondition: Precondition, current: Version | null): boolean {
  const { type, versions } = precondition;
  if (type === 'none') return true;
  const named =
    current !== null &&
    (versions === null ||
      versions.some((version) => version.epoch === current.epoch && version.seq === current.seq));
  return type === 'ifMatch' ? named : !named;
}
