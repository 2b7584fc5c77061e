/**
 * Data formats. The format in the ring determines what workers may write to their logs and files. Formats are
 * numbered consecutively, and a number is never reused.
 */
import { assert } from '../assert.js';
import { KvorumError } from '../errors.js';

/** The oldest data format that this release reads. */
export const oldestDataFormat = 2;

/**
 * The release that introduced each supported format, starting with {@link oldestDataFormat}. Format 3 adds
 * the intents and commit records of cross-partition transactions, which release 0.2.0 would ignore.
 */
const releases = ['0.2.0', '0.3.0'];

/** Returns the latest data format that this release reads and writes. */
export function latestDataFormat(): number {
  return oldestDataFormat + releases.length - 1;
}

/** Returns the earliest release that reads a supported format. */
export function minReleaseForFormat(format: number): string {
  const release = releases[format - oldestDataFormat];
  assert(release !== undefined, 'the data format must be supported', { format });
  return release;
}

/**
 * Returns the error message for data that predates {@link oldestDataFormat}, including the upgrade path.
 *
 * @param subject - The rejected file or document.
 */
export function obsoleteFormatMessage(subject: string): string {
  return (
    `${subject} predates data format ${oldestDataFormat}, the oldest that this release supports; nothing was changed. ` +
    `Run release ${minReleaseForFormat(oldestDataFormat)} until the data format is ${oldestDataFormat} ` +
    "(formatVersion in a worker's /v1/ring; it is raised after --rollback-window), then upgrade"
  );
}

/**
 * Returns why a backup or a restore point cannot be restored by this release, or null if it can.
 *
 * @param subject - The name to use in the message.
 */
export function checkBackupFormat(
  subject: string,
  { dataFormat, release }: { dataFormat: number; release: string },
): string | null {
  if (dataFormat > latestDataFormat())
    return `${subject} has a newer data format. Restore it with release ${release}.`;
  if (dataFormat >= oldestDataFormat) return null;
  return (
    `${subject} has data format ${dataFormat}, which this release does not support; nothing was changed. ` +
    `Restore it with release ${minReleaseForFormat(oldestDataFormat)}, ` +
    `run that release until the data format is ${oldestDataFormat}, then upgrade.`
  );
}

/**
 * Rejects a request that would write data in a format that the ring has not enabled yet.
 *
 * @param ring - The current ring, or null if none has been received. The request then fails later, in routing.
 * @param format - The lowest data format that can represent the request.
 * @throws {@link KvorumError} `upgrade-not-finalized` while a rollback to a release without `format` is still possible.
 */
export function requireDataFormat(ring: { formatVersion: number } | null, format: number): void {
  if (ring === null || ring.formatVersion >= format) return;
  throw new KvorumError(
    'upgrade-not-finalized',
    `Nothing was applied: this request needs data format ${format}, and the cluster uses format ${ring.formatVersion}. ` +
      'The format is raised when every worker is upgraded and running, and the rollback window has ended. ' +
      'To finalize the upgrade now and give up the rollback, set KVORUM_ROLLBACK_WINDOW=1s on the operator, ' +
      'or start a local cluster with --rollback-window 1s.',
  );
}
