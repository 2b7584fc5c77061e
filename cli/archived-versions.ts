/**
 * Reads old versions of a key, which the cluster no longer retains, from the log archive: the copy of all
 * committed writes in a backup target.
 */
import { tmpdir } from 'node:os';
import {
  inspect,
  InvalidRequestError,
  UnavailableError,
  type Collection,
  type ExpiryOptions,
  type UndoResult,
} from '../client/src/index.js';
import { runningClusterId } from './commands/backup.js';
import type { ConnectionOptions } from './connection/connection-options.js';
import { createPrivateDirectory } from '../platform/private-directory.js';

export interface ArchivedVersion {
  version: string;
  deleted: boolean;
  type: string;
  bytes: number;
  /** Time of the write. */
  time: string;
  value: Uint8Array;
  /** Whether the version had a TTL. */
  isExpiring: boolean;
}

export interface ArchiveLookupOptions extends ConnectionOptions {
  /**
   * ID of the cluster whose archived log is read from the backup target. Defaults to the running cluster, if
   * the target contains backups of it.
   *
   * A cluster starts a new backup history (a timeline) after data loss. The value may also name one such
   * timeline.
   */
  sourceCluster?: string;
}

/** Yields the archived versions of a key, latest first. `target` is the location of the backups. */
export async function* listArchivedVersions(
  target: string,
  key: string,
  options: ArchiveLookupOptions,
): AsyncGenerator<ArchivedVersion, void, undefined> {
  const { BackupCatalog, openTargetAtLocation, readArchivedVersions } = await import('../backup/index.js');
  const { sourceCluster: store = '' } = options;
  const defaultStore = options.sourceCluster === undefined ? await runningClusterId(options) : '';
  try {
    const catalog = await BackupCatalog.open(await openTargetAtLocation(target));
    const workDirectory = createPrivateDirectory(tmpdir(), 'kvorum-history-');
    const versions = readArchivedVersions(catalog, { store, defaultStore }, Buffer.from(key), workDirectory);
    for await (const { epoch, seq, isDelete, contentType, value, logTimeMs, isExpiring } of versions) {
      const version = `${epoch}-${seq}`;
      const time = new Date(logTimeMs).toISOString();
      yield { version, deleted: isDelete, type: contentType, bytes: value.length, time, value, isExpiring };
    }
  } catch (cause) {
    const message = `Cannot read the log archive in ${target}: ${(cause as Error).message}`;
    throw new UnavailableError(message, { code: 'archive-unreadable', applied: 'nothing', cause });
  }
}

/** Restores an archived version with a conditional write, which fails if the key is modified concurrently. */
export async function restoreArchivedVersion(
  store: Collection<Uint8Array>,
  key: string,
  found: ArchivedVersion,
  expiry: ExpiryOptions,
): Promise<UndoResult> {
  const current = await inspect(store, key);
  if (found.deleted) {
    const result = current && (await store.delete(key, { ifMatch: current.version }));
    return { key, version: result?.version ?? found.version, restored: undefined };
  }
  const condition = current === undefined ? { ifAbsent: true } : { ifMatch: current.version };
  const keepsExpiry = found.isExpiring && expiry.ttl === undefined;
  if (keepsExpiry && current?.expiresIn === undefined) {
    const message = `The earlier value of ${JSON.stringify(key)} had a TTL: specify --ttl to restore it`;
    throw new InvalidRequestError(message, { code: 'expiry-required', applied: 'nothing' });
  }
  const newExpiry = keepsExpiry ? ({ ttl: 'keep' } as const) : expiry;
  const { version } = await store.put(key, found.value, { ...condition, ...newExpiry });
  return { key, version, restored: found.version };
}
