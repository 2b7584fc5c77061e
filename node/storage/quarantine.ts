/**
 * Quarantine of local stores. Quarantined files stay in the data directory, under names that give the store's
 * number and the kind of quarantine.
 *
 *   log.db.disowned-3       untrusted or corrupt; a new store is rebuilt from the other replicas
 *   table.db.kept-4-wal     may also have data that no other store has, so it is never deleted automatically
 *   take-back-3             an administrator wants store 3 unquarantined at the worker's next start
 *   put-aside-kept-4        store 4 is being quarantined; a start that finds this marker finishes the job
 */
import { closeSync, existsSync, openSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import type { QuarantinedStore } from '../../core/protocol/model/quarantine.js';
import { syncPath } from '../../platform/file-sync.js';

/**
 * Retention class of quarantined database files. `disowned` files may be deleted automatically to free space.
 * `kept` files are retained for manual review.
 */
export type QuarantineKind = 'disowned' | 'kept';

/**
 * The database files of a local store, in the order in which they are renamed for quarantine. The log comes
 * first, because the remaining files are not a valid store without it.
 */
const files = ['log.db', 'table.db'] as const;
type DatabaseFile = (typeof files)[number];
const sidecars = ['', '-wal', '-shm'] as const;
const requestPrefix = 'take-back-';
const markerPattern = /^put-aside-(disowned|kept)-(\d+)$/;
const quarantinedNamePattern = /^(log\.db|table\.db)\.(disowned|kept)-(\d+)(-wal|-shm)?$/;

interface QuarantinedFile {
  name: string;
  /** The name that this file had before it was quarantined, such as `log.db`. */
  original: string;
  kind: string;
  number: number;
}

function parseNames(names: readonly string[]): QuarantinedFile[] {
  return names.toSorted().flatMap((name) => {
    const [, file, kind = '', number, sidecar = ''] = quarantinedNamePattern.exec(name) ?? [];
    return file === undefined ? [] : { name, original: `${file}${sidecar}`, kind, number: Number(number) };
  });
}

/**
 * Lists the sets of database files that have been quarantined in the data directory, oldest first. Files that
 * are added or removed during the call may not be reflected until the next call.
 */
export async function listQuarantinedStores(directory: string): Promise<QuarantinedStore[]> {
  const found = new Map<number, QuarantinedStore>();
  for (const { name, kind, number } of parseNames(await readdir(directory))) {
    const store = found.get(number) ?? { number, bytes: 0, isRetained: false };
    const { size } = await stat(path.join(directory, name)).catch(() => ({ size: 0 }));
    found.set(number, { number, bytes: store.bytes + size, isRetained: store.isRetained || kind === 'kept' });
  }
  return [...found.values()].sort((a, b) => a.number - b.number);
}

/**
 * Returns the number to assign to the next quarantined store, which is one more than the highest in the
 * directory.
 */
export function nextQuarantineNumber(directory: string): number {
  return Math.max(0, ...parseNames(readdirSync(directory)).map(({ number }) => number)) + 1;
}

/**
 * Returns the quarantine numbers of the sets of database files that can be restored from quarantine, oldest
 * first. A set can be restored only if it still has both `log.db` and `table.db`.
 */
export function listRestorableQuarantineNumbers(directory: string): number[] {
  const found = parseNames(readdirSync(directory));
  const numbersOf = (file: string) =>
    found.filter((candidate) => candidate.original === file).map((candidate) => candidate.number);
  const tables = numbersOf('table.db');
  return numbersOf('log.db')
    .filter((number) => tables.includes(number))
    .sort((a, b) => a - b);
}

/**
 * Returns whether moving a store out of quarantine was interrupted halfway: its table file has been renamed
 * back, but its log file has not.
 */
export function isUnquarantineInterrupted(directory: string, number: number): boolean {
  const names = readdirSync(directory);
  const quarantined = parseNames(names).filter((file) => file.number === number);
  const isQuarantined = (file: string) => quarantined.some(({ original }) => original === file);
  const isTableRestored = names.includes('table.db') && !isQuarantined('table.db');
  return isTableRestored && isQuarantined('log.db') && !names.includes('log.db');
}

/** Returns the path of a file of the quarantined store with this number. */
export function quarantinedFilePath(directory: string, fileName: DatabaseFile, number: number): string {
  const found = parseNames(readdirSync(directory)).filter((file) => file.number === number);
  return path.join(directory, found.find(({ original }) => original === fileName)?.name ?? '');
}

/**
 * Quarantines the local store by renaming its database files, and returns their new paths. The caller must
 * hold the directory lock.
 *
 * If an earlier quarantine was interrupted, it is completed with its original kind, and `requestedKind` is
 * ignored. This prevents files that must be retained from being marked as deletable.
 */
export function quarantineFiles(directory: string, requestedKind: QuarantineKind): string[] {
  const marker =
    findInterruptedQuarantine(directory) ?? `put-aside-${requestedKind}-${nextQuarantineNumber(directory)}`;
  const [, kind = requestedKind, number = ''] = markerPattern.exec(marker) ?? [];
  deleteMarkers(directory, marker);
  createMarker(directory, marker);
  const present = files.flatMap((file) => sidecars.map((sidecar) => ({ file, sidecar })));
  const renamed = present
    .filter(({ file, sidecar }) => existsSync(path.join(directory, `${file}${sidecar}`)))
    .map(({ file, sidecar }) => {
      const target = path.join(directory, `${file}.${kind}-${number}${sidecar}`);
      renameSync(path.join(directory, `${file}${sidecar}`), target);
      return target;
    });
  syncPath(directory);
  deleteMarkers(directory);
  return renamed;
}

/**
 * Detects a quarantine that was interrupted after it renamed the log file. Returns the name of the marker
 * file that it left behind, or undefined if no quarantine was interrupted.
 */
export function findInterruptedQuarantine(directory: string): string | undefined {
  const names = readdirSync(directory);
  return names.includes('log.db') ? undefined : names.find((name) => markerPattern.test(name));
}

function deleteMarkers(directory: string, except?: string): void {
  const markers = readdirSync(directory).filter((name) => markerPattern.test(name) && name !== except);
  for (const name of markers) rmSync(path.join(directory, name), { force: true });
}

/**
 * Durably creates an empty file whose name records a pending quarantine operation. It has no content, so that
 * it can be created even on a full disk.
 */
function createMarker(directory: string, name: string): void {
  closeSync(openSync(path.join(directory, name), 'w'));
  syncPath(directory);
}

/**
 * Moves the database files with this quarantine number out of quarantine. The directory must be locked, and
 * must have no active database files. The log file is renamed last, because the files are not valid without
 * it.
 */
export function unquarantineFiles(directory: string, number: number): void {
  const found = parseNames(readdirSync(directory)).filter((file) => file.number === number);
  for (const { name, original } of found.reverse()) {
    renameSync(path.join(directory, name), path.join(directory, original));
    syncPath(directory);
  }
}

/** Requests that the store with this number be unquarantined at the next start. */
export function writeUnquarantineRequest(directory: string, number: number): void {
  clearUnquarantineRequest(directory);
  createMarker(directory, `${requestPrefix}${number}`);
}

/** Returns the number of the store to unquarantine at the next start, or null if none was requested. */
export function readUnquarantineRequest(directory: string): number | null {
  const name = existsSync(directory) ? readdirSync(directory).find(isRequestMarker) : undefined;
  return name === undefined ? null : Number(name.slice(requestPrefix.length));
}

export function clearUnquarantineRequest(directory: string): void {
  for (const name of readdirSync(directory).filter(isRequestMarker))
    rmSync(path.join(directory, name), { force: true });
}

function isRequestMarker(name: string): boolean {
  return name.startsWith(requestPrefix) && /^\d+$/.test(name.slice(requestPrefix.length));
}

/** Deletes the files of a quarantined store, unless it is retained for manual review. */
export async function deleteQuarantinedStore(directory: string, number: number): Promise<void> {
  for (const { name, kind, ...file } of parseNames(await readdir(directory))) {
    if (file.number === number && kind === 'disowned') await rm(path.join(directory, name), { force: true });
  }
}
