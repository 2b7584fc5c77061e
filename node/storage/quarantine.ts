/**
 * Quarantine of local stores. Quarantined files stay in the data directory, under names that give the store's
 * number and the kind of quarantine.
 *
 *   log.db.disowned-3       untrusted or corrupt; a new store is rebuilt from the other replicas
 *   table.db.kept-4-wal     may also have data that no other store has, so it is never deleted automatically
 *   take-back-3             an administrator wants store 3 unquarantined at the worker's next start
 *   put-aside-kept-4        store 4 is being quarantined; a start that finds this marker finishes the job
 */
import { closeSync, existsSync, fsyncSync, openSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import type { QuarantinedStore } from '../../core/protocol/model/quarantine.js';

/** Kind of quarantine: `disowned` may be deleted to free space, `kept` is retained for manual review. */
export type QuarantineKind = 'disowned' | 'kept';

/** The log is renamed first, because the remaining files are not a valid store without it. */
const files = ['log.db', 'table.db'] as const;
const sidecars = ['', '-wal', '-shm'] as const;
const askedPrefix = 'take-back-';
const begunPattern = /^put-aside-(disowned|kept)-(\d+)$/;
const pattern = /^(log\.db|table\.db)\.(disowned|kept)-(\d+)(-wal|-shm)?$/;

interface AsideFile {
  name: string;
  /** The file's name before it was quarantined. */
  original: string;
  word: string;
  number: number;
}

function parseName(name: string): AsideFile | null {
  const [, file, word = '', number, sidecar = ''] = pattern.exec(name) ?? [];
  if (file === undefined) return null;
  return { name, original: `${file}${sidecar}`, word, number: Number(number) };
}

function asideFiles(names: readonly string[]): AsideFile[] {
  return [...names].sort().flatMap((name) => parseName(name) ?? []);
}

/** Lists the quarantined stores, oldest first. Concurrent changes are reflected by the next call. */
export async function listQuarantinedStores(folder: string): Promise<QuarantinedStore[]> {
  const found = new Map<number, QuarantinedStore>();
  for (const { name, word, number } of asideFiles(await readdir(folder))) {
    const store = found.get(number) ?? { number, bytes: 0, isRetained: false };
    const { size } = await stat(path.join(folder, name)).catch(() => ({ size: 0 }));
    found.set(number, { number, bytes: store.bytes + size, isRetained: store.isRetained || word === 'kept' });
  }
  return [...found.values()].sort((a, b) => a.number - b.number);
}

/**
 * Returns the number for the next quarantined store. It exceeds all existing ones, so the highest is latest.
 */
export function nextQuarantineNumber(folder: string): number {
  return Math.max(0, ...asideFiles(readdirSync(folder)).map(({ number }) => number)) + 1;
}

/** Returns the numbers of the stores that have both files and can be unquarantined, oldest first. */
export function completeQuarantineNumbers(folder: string): number[] {
  const found = asideFiles(readdirSync(folder));
  const numbersOf = (file: string) => found.filter((one) => one.original === file).map((one) => one.number);
  const tables = numbersOf('table.db');
  return numbersOf('log.db')
    .filter((number) => tables.includes(number))
    .sort((a, b) => a - b);
}

/** Returns whether unquarantining was interrupted: the table has been restored, but the log has not. */
export function isUnquarantineInterrupted(folder: string, number: number): boolean {
  const names = readdirSync(folder);
  const beside = asideFiles(names).filter((file) => file.number === number);
  return (
    beside.some(({ original }) => original === 'log.db') &&
    !beside.some(({ original }) => original === 'table.db') &&
    names.includes('table.db') &&
    !names.includes('log.db')
  );
}

/** Returns the path of a file of the quarantined store with this number. */
export function quarantinedFilePath(folder: string, wanted: (typeof files)[number], number: number): string {
  const found = asideFiles(readdirSync(folder)).filter((file) => file.number === number);
  return path.join(folder, found.find(({ original }) => original === wanted)?.name ?? '');
}

/**
 * Quarantines the store and returns the new paths. The caller must hold the directory lock.
 *
 * An interrupted quarantine is finished with its original kind and number. Otherwise half of a `kept` store
 * could get a `disowned` name and be deleted.
 */
export function quarantineFiles(folder: string, wanted: QuarantineKind): string[] {
  const begun = findInterruptedQuarantine(folder) ?? `put-aside-${wanted}-${nextQuarantineNumber(folder)}`;
  const [, word = wanted, number = ''] = begunPattern.exec(begun) ?? [];
  forgetBegun(folder, begun);
  makeNote(folder, begun);
  const present = files.flatMap((file) => sidecars.map((sidecar) => ({ file, sidecar })));
  const renamed = present
    .filter(({ file, sidecar }) => existsSync(path.join(folder, `${file}${sidecar}`)))
    .map(({ file, sidecar }) => {
      const target = path.join(folder, `${file}.${word}-${number}${sidecar}`);
      renameSync(path.join(folder, `${file}${sidecar}`), target);
      return target;
    });
  syncDirectory(folder);
  forgetBegun(folder);
  return renamed;
}

/**
 * Returns the marker of an interrupted quarantine, or undefined if there is none or the log is not renamed.
 */
export function findInterruptedQuarantine(folder: string): string | undefined {
  const names = readdirSync(folder);
  return names.includes('log.db') ? undefined : names.find((name) => begunPattern.test(name));
}

function forgetBegun(folder: string, except?: string): void {
  const notes = readdirSync(folder).filter((name) => begunPattern.test(name) && name !== except);
  for (const name of notes) rmSync(path.join(folder, name), { force: true });
}

/** Creates a marker. It is an empty file, so that this works on a full disk. */
function makeNote(folder: string, name: string): void {
  closeSync(openSync(path.join(folder, name), 'w'));
  syncDirectory(folder);
}

/**
 * Unquarantines a store. The directory must be locked and have no active store. The log is renamed last,
 * because the store is not valid until then.
 */
export function unquarantineFiles(folder: string, number: number): void {
  const found = asideFiles(readdirSync(folder)).filter((file) => file.number === number);
  for (const { name, original } of found.reverse()) {
    renameSync(path.join(folder, name), path.join(folder, original));
    syncDirectory(folder);
  }
}

/** Requests that the store with this number be unquarantined at the next start. */
export function writeUnquarantineRequest(folder: string, number: number): void {
  clearUnquarantineRequest(folder);
  makeNote(folder, `${askedPrefix}${number}`);
}

/** Returns the number of the store to unquarantine at the next start, or null if none was requested. */
export function readUnquarantineRequest(folder: string): number | null {
  const name = existsSync(folder) ? readdirSync(folder).find(isAsking) : undefined;
  return name === undefined ? null : Number(name.slice(askedPrefix.length));
}

export function clearUnquarantineRequest(folder: string): void {
  for (const name of readdirSync(folder).filter(isAsking)) rmSync(path.join(folder, name), { force: true });
}

function isAsking(name: string): boolean {
  return name.startsWith(askedPrefix) && /^\d+$/.test(name.slice(askedPrefix.length));
}

/** Deletes the files of a quarantined store, unless it is `kept`. */
export async function deleteQuarantinedStore(folder: string, number: number): Promise<void> {
  for (const { name, word, ...file } of asideFiles(await readdir(folder))) {
    if (file.number === number && word === 'disowned') await rm(path.join(folder, name), { force: true });
  }
}

export function syncDirectory(folder: string): void {
  const descriptor = openSync(folder, 'r');
  try {
    fsyncSync(descriptor);
  } finally {
    closeSync(descriptor);
  }
}
