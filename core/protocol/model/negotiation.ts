/** Decides whether two processes may communicate, with which protocol version, and with which features. */
import { latestDataFormat, oldestDataFormat } from '../../ring/data-format.js';
import { isRuleEnabled } from '../../safety-rules.js';

/** An inclusive range of peer protocol versions. */
export interface ProtocolVersionRange {
  min: number;
  max: number;
}

/** The peer protocol versions that this release supports. */
export const localProtocolVersions: ProtocolVersionRange = { min: 2, max: 2 };

/** Returns the highest protocol version that is in both ranges, or null if there is none. */
export function negotiateProtocolVersion(
  own: ProtocolVersionRange,
  other: ProtocolVersionRange,
): number | null {
  const version = Math.min(own.max, other.max);
  return version >= Math.max(own.min, other.min) ? version : null;
}

/** Returns the capability of a process that can read the given data format. */
export function dataFormatCapability(format: number): string {
  return `format${format}`;
}

/** Returns the capabilities that this process advertises. A peer ignores the ones that it does not know. */
export function localCapabilities(): string[] {
  const length = latestDataFormat() - oldestDataFormat + 1;
  return Array.from({ length }, (_, index) => dataFormatCapability(oldestDataFormat + index));
}

/**
 * Returns whether two deployment IDs are compatible. An empty ID, as used by a manually started process,
 * matches any other.
 *
 * A deployment ID identifies the location of the ring store. It is passed to a process at startup instead of
 * being read from its disk, so a clone of a cluster that is started elsewhere does not inherit it.
 */
export function isSameDeployment(own: string, other: string): boolean {
  if (!isRuleEnabled('peer-matches-deployment')) return true;
  return own === '' || other === '' || own === other;
}
