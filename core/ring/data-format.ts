/** Checks on the data format, which determines what workers may write to their logs and files. */
import { KvorumError } from '../errors.js';

/**
 * Rejects a request that would write data in a format that the ring has not enabled yet.
 *
 * @param ring - The current ring, or null if none has been received. The request then fails later, in routing.
 * @param format - The lowest data format that can represent the request.
 * @throws {@link KvorumError} `not-enabled` while a rollback to a release without `format` is still possible.
 */
export function requireDataFormat(ring: { formatVersion: number } | null, format: number): void {
  if (ring === null || ring.formatVersion >= format) return;
  throw new KvorumError(
    'not-enabled',
    `Nothing was applied: this request needs data format ${format}, and the cluster uses format ${ring.formatVersion}. The format is raised when every worker is upgraded and --rollback-window has elapsed.`,
  );
}
