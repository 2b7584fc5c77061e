/**
 * Keys of a backup on their way back into a store that runs, as `/v1/import` takes them. What a client cannot
 * write stays behind: versions, answers to idempotency keys, and who holds a job.
 */
import { Buffer } from 'node:buffer';
import { keyText } from '../../core/protocol/entry.js';
import { deadlineKey, parseDeadline } from '../../core/protocol/expiry.js';
import type { Deadline } from '../../core/protocol/expiry.js';
import { rangeOfPrefix } from '../../core/protocol/key-range.js';
import { holds } from '../../core/rules.js';
import type { ReturnedRow } from '../../platform/restore/key-reader.js';
import type { RestoredPartition } from '../backup/restored-partition.js';
import type { StoredRow } from '../storage/table/table-row.js';
import { valueFields } from '../service/row-form.js';

export interface WantedKeys {
  prefix: Uint8Array;
  /** Since the instant that the backup shows. */
  passedMs: number;
  /** Told of each key whose time is over by now: an old session or lock must not begin again. */
  ended: () => void;
}

type Source = Pick<RestoredPartition, 'rows' | 'logTime'>;

/** Keys that end with others come after all that do not. */
export function* returnedRows(
  source: Source,
  { prefix, passedMs, ended }: WantedKeys,
): Generator<ReturnedRow, void, undefined> {
  const range = rangeOfPrefix(prefix);
  const deadlines = deadlinesOf(source, prefix);
  const deadlineOf = ({ key, epoch, seq }: StoredRow): Deadline | undefined => {
    const deadline = deadlines.get(keyText(key));
    // One of an earlier value, which does not end this one.
    const isOwn = deadline?.version.epoch === epoch && deadline.version.seq === seq;
    return isOwn ? deadline : undefined;
  };
  let hasTied = false;
  for (const row of source.rows(range)) {
    const deadline = deadlineOf(row);
    const leftMs = deadline === undefined ? null : deadline.at - source.logTime - passedMs;
    if (deadline?.owner !== undefined) hasTied = true;
    else if (leftMs === null || !holds('ended-stays-away')) yield rowOf(row);
    else if (leftMs > 0) yield { ...rowOf(row), ttl: leftMs / 1_000 };
    else ended();
  }
  if (!hasTied) return;
  for (const row of source.rows(range)) {
    const owner = deadlineOf(row)?.owner;
    if (owner !== undefined) yield { ...rowOf(row), with: Buffer.from(owner, 'latin1').toString('utf8') };
  }
}

function deadlinesOf(source: Source, prefix: Uint8Array): ReadonlyMap<string, Deadline> {
  const deadlines = new Map<string, Deadline>();
  for (const { key, value } of source.rows(rangeOfPrefix(deadlineKey(prefix))))
    deadlines.set(keyText(key.subarray(2)), parseDeadline(value));
  return deadlines;
}

function rowOf({ key, value, contentType }: StoredRow): ReturnedRow {
  const type = contentType === '' ? {} : { type: contentType };
  return { key: Buffer.from(key).toString('utf8'), ...valueFields(value), ...type };
}
