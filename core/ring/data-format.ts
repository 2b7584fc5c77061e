/**
 * Data formats. The format in the ring determines what workers may write to their logs and files. Formats are
 * numbered consecutively, and a number is never reused.
 *
 * A released format never changes. A change requires a new format and a migration.
 */
import { assert } from '../assert.js';
import { KvorumError } from '../errors.js';

/** The oldest data format that this release reads. */
export const oldestDataFormat = 4;

/** The release that introduced each supported format, starting with {@link oldestDataFormat}. */
export const formatReleases: readonly string[] = ['0.4.0'];

/** Returns the latest data format that this release reads and writes. */
export function latestDataFormat(): number {
  return oldestDataFormat + formatReleases.length - 1;
}

/** Returns the earliest release that reads a supported format. */
export function minReleaseForFormat(format: number): string {
  const release = formatReleases[format - oldestDataFormat];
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
    'Start the release that wrote it (or restore the backup with that release), run "kvorum export", ' +
    'and load the file into a new cluster with "kvorum import".'
  );
}

/**
 * Returns an error message if a backup or a restore point is too new for this release, and null otherwise.
 *
 * @param subject - The name to use in the message.
 */
export function checkBackupFormat(
  subject: string,
  { dataFormat, release }: { dataFormat: number; release: string },
): string | null {
  if (dataFormat > latestDataFormat())
    return `${subject} has a newer data format. Restore it with release ${release}.`;
  return null;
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
