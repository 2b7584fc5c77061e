/** Reconstructs the versions of one key from a history, and finds the write that produced each of them. */
import type { Version } from '../../../../core/protocol/model/operation.js';
import { compareVersions, formatVersion, type Finding } from '../../../simulation/checkers/history.js';
import type { KeyRead, KeyWrite, TransactionRecord } from '../transaction-history.js';

export interface RecordedWrite extends KeyWrite {
  record: TransactionRecord;
}

export interface RecordedRead extends KeyRead {
  record: TransactionRecord;
}

export interface KeyVersion {
  version: Version;
  value: string | undefined;
  /** Undefined if several writes whose versions are not known could have produced this version. */
  write: RecordedWrite | undefined;
}

/**
 * Returns the acknowledged and the observed versions of a key in ascending order, or a violation: a value that was
 * never committed, or a write that was applied twice.
 */
export function findVersions(
  key: string,
  writes: readonly RecordedWrite[],
  reads: readonly RecordedRead[],
): KeyVersion[] | string {
  const versions = new Map<string, KeyVersion>();
  const unversioned: RecordedWrite[] = [];
  for (const write of writes) {
    const { version, value, record } = write;
    if (value === null || record.outcome === 'aborted') continue;
    if (version === undefined) {
      unversioned.push(write);
      continue;
    }
    const other = versions.get(formatVersion(version))?.write?.record.id;
    if (other !== undefined) return `${other} and ${record.id} both wrote ${key}@${formatVersion(version)}`;
    versions.set(formatVersion(version), { version, value, write });
  }
  const identified = new Set<RecordedWrite>();
  for (const { row, record } of reads) {
    if (row?.value === undefined || record.outcome !== 'committed') continue;
    const { version, value } = row;
    const observation = () => `${record.id} read ${value} as ${key}@${formatVersion(version)}`;
    const known = versions.get(formatVersion(version));
    if (known !== undefined) {
      known.value ??= value;
      if (known.value !== value) return `${observation()}, but that version has the value ${known.value}`;
      continue;
    }
    const [first, second] = unversioned.filter((write) => (write.value ?? value) === value);
    const write = second === undefined ? first : undefined;
    if (first === undefined || (write !== undefined && identified.has(write)))
      return `${observation()}, ${explainValue(value, write ?? writes.find((each) => each.value === value))}`;
    if (write !== undefined) identified.add(write);
    versions.set(formatVersion(version), { version, value, write });
  }
  return [...versions.values()].sort((a, b) => compareVersions(a.version, b.version));
}

function explainValue(value: string, write: RecordedWrite | undefined): string {
  if (write === undefined) return `but no call wrote ${value}`;
  const { id, outcome } = write.record;
  return outcome === 'aborted' ? `but ${id} was aborted` : `so ${id} was applied twice`;
}

/** Checks that each change of a permanent counter is explained by increments, and that none is used twice. */
export function checkIncrements(
  key: string,
  writes: readonly RecordedWrite[],
  versions: readonly KeyVersion[],
): Finding {
  const possible = writes.filter(({ record }) => record.outcome !== 'aborted');
  if (possible.some(({ by, expires }) => by === undefined || expires === true)) return undefined;
  const identified = new Set(versions.map(({ write }) => write));
  const unused = { up: 0, down: 0 };
  for (const write of possible) {
    const { by = 0 } = write;
    if (!identified.has(write)) unused[by > 0 ? 'up' : 'down'] += Math.abs(by);
  }
  let expected = 0;
  for (const { version, value, write } of versions) {
    expected += write?.by ?? 0;
    if (value === undefined) continue;
    const excess = Number(value) - expected;
    unused[excess > 0 ? 'up' : 'down'] -= Math.abs(excess);
    if (!(unused.up >= 0 && unused.down >= 0))
      return `${key}@${formatVersion(version)} is ${value} instead of ${expected}: an increment was lost or applied twice`;
    expected = Number(value);
  }
  return undefined;
}
